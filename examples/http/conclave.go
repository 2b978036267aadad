// A client of Conclave's plain HTTP API. It needs only the standard library, and is safe for concurrent use.
// It shares your program's package, where even an import conflicts with a function of the same name. The
// prefix "conclave" avoids such conflicts.
package main

import (
	"bufio"
	"cmp"
	"context"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"maps"
	conclaverand "math/rand"
	"net/http"
	"net/url"
	"os"
	conclaveslices "slices"
	"strings"
	conclavesync "sync"
	"sync/atomic"
	"time"
)

const conclaveFirstDelay = 250 * time.Millisecond

type Headers = map[string]string

// Response is the result of a request. Its status is 0 if no server has responded.
type Response struct {
	Status      int    `json:"-"`
	ETag, Body  string `json:"-"`
	Code        string
	WriteIDTime int64
	sent        time.Time // When the last attempt began.
	awaitsLogin bool      // LOGIN_FILE has changed, or may change soon.
}

func (r Response) OK() bool { return r.Status/100 == 2 }

func (r Response) err() error {
	if r.Code == "lock-lost" {
		return ErrConclaveLockLost
	} else if !r.OK() {
		return fmt.Errorf("status %d: %s", r.Status, strings.TrimSpace(r.Body))
	}
	return nil
}

func (r Response) temporary() bool {
	return r.awaitsLogin || r.Status == 0 || r.Status == 408 || r.Status == 429 || r.Status >= 500 && r.Status != 501 && r.Status != 507
}

type Client struct {
	http      http.Client
	endpoints []string
	current   atomic.Int64
	start     time.Time
	startMs   atomic.Int64 // The cluster's time at start, or 0 until it is known.
	accepted  atomic.Bool  // A server has accepted a login.
}

// NewClient reads ENDPOINTS, LOGIN or LOGIN_FILE, CA_FILE, CERT_FILE and KEY_FILE from the environment.
func NewClient() (*Client, error) {
	config := &tls.Config{}
	if file := os.Getenv("CA_FILE"); file != "" {
		pem, err := os.ReadFile(file)
		if err != nil {
			return nil, err
		}
		config.RootCAs = x509.NewCertPool()
		config.RootCAs.AppendCertsFromPEM(pem)
	}
	if file := os.Getenv("CERT_FILE"); file != "" {
		// The files are read for each connection, because certificates are renewed.
		config.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
			pair, err := tls.LoadX509KeyPair(file, os.Getenv("KEY_FILE"))
			return &pair, err
		}
	}
	endpoints := strings.Split(cmp.Or(os.Getenv("ENDPOINTS"), "http://127.0.0.1:2379"), ",")
	c := &Client{http: http.Client{Transport: &http.Transport{TLSClientConfig: config}}, endpoints: endpoints, start: time.Now()}
	if _, err := c.readLogin(); err != nil {
		return nil, err
	}
	return c, nil
}

func (c *Client) readLogin() (string, error) {
	file := os.Getenv("LOGIN_FILE")
	if file == "" {
		return os.Getenv("LOGIN"), nil
	}
	login, err := os.ReadFile(file)
	if err == nil && !conclaveslices.Contains(login, ':') {
		err = fmt.Errorf("%s must contain USER:PASSWORD", file)
	}
	return strings.TrimRight(string(login), "\r\n"), err
}

// attempt sends a request once. After a temporary failure, the next goes to another endpoint.
func (c *Client) attempt(ctx context.Context, method, route, body string, headers Headers, stream func(io.Reader)) (result Response) {
	current, sent := c.current.Load(), time.Now()
	defer func() {
		// A canceled request is no sign of a failure, but a stream is canceled when it is silent.
		if result.temporary() && (stream != nil || ctx.Err() != context.Canceled) {
			c.current.CompareAndSwap(current, (current+1)%int64(len(c.endpoints)))
		}
	}()
	request, err := http.NewRequestWithContext(ctx, method, strings.Trim(c.endpoints[current], " /")+"/api/"+route, strings.NewReader(body))
	if err != nil {
		return Response{Status: 400, Body: err.Error()}
	}
	login, err := c.readLogin()
	if err != nil {
		return Response{Body: err.Error()}
	}
	if user, password, ok := strings.Cut(login, ":"); ok {
		request.SetBasicAuth(user, password)
	}
	for name, value := range headers {
		request.Header.Set(name, value)
	}
	response, err := c.http.Do(request)
	if err != nil {
		return Response{Body: err.Error()}
	}
	defer response.Body.Close()
	if status := response.StatusCode; status < 400 || status == 404 || status == 412 {
		c.accepted.Store(true)
	}
	if stream != nil && response.StatusCode == 200 {
		stream(response.Body)
		return Response{Body: "the stream has ended"}
	}
	text, err := io.ReadAll(response.Body)
	if err != nil {
		return Response{Body: err.Error()}
	}
	result = Response{Status: response.StatusCode, ETag: response.Header.Get("ETag"), Body: string(text), sent: sent}
	if os.Getenv("LOGIN_FILE") != "" && (result.Status == 401 || result.Status == 403) {
		latest, _ := c.readLogin()
		result.awaitsLogin = latest != login || result.Status == 401 && c.accepted.Load()
	}
	if !result.OK() && json.Unmarshal(text, &result) == nil && result.WriteIDTime != 0 {
		c.startMs.Store(result.WriteIDTime - time.Since(c.start).Milliseconds())
	}
	return result
}

// conclaveBackOff sleeps for a random time, so that clients do not retry together, and returns the next limit.
func conclaveBackOff(limit, ttl time.Duration) time.Duration {
	limit = min(limit, ttl/10, 2*time.Second)
	time.Sleep(limit/2 + time.Duration(conclaverand.Int63n(int64(limit/2))))
	return 2 * limit
}

// Send repeats a request until it has a final status, for at most a minute.
func (c *Client) Send(ctx context.Context, method, route, body string, headers Headers) Response {
	ttl := time.Hour
	if strings.HasPrefix(route, "renew") && len(c.endpoints) > 1 {
		ttl = 4 * time.Second // The key's TTL is unknown, and may be short.
	}
	return c.sendWithin(ctx, ttl, 0, method, route, body, headers)
}

// sendWithin tries all endpoints within half of ttl, in case some are frozen. Each further round waits twice
// as long, in case all are slow. The server may delay its response by wait.
func (c *Client) sendWithin(ctx context.Context, ttl, wait time.Duration, method, route, body string, headers Headers) Response {
	count := max(2, len(c.endpoints))
	timeout := min(ttl/2/time.Duration(count), 10*time.Second)
	for start, attempt, delay := time.Now(), 1, conclaveFirstDelay; ; attempt++ {
		limited, cancel := context.WithTimeout(ctx, timeout+wait)
		response := c.attempt(limited, method, route, body, headers, nil)
		cancel()
		if !response.temporary() || ctx.Err() != nil || time.Since(start) > time.Minute {
			return response
		}
		if attempt < count {
			delay = min(delay, timeout/4)
		} else if attempt%count == 0 {
			timeout = min(2*timeout, 10*time.Second)
		}
		delay = conclaveBackOff(delay, ttl)
	}
}

// Write sends a PUT or DELETE with an ID, so that it is applied at most once. After an error other than
// 404, 412 or lock-lost, it may have been applied.
func (c *Client) Write(ctx context.Context, method, route, body string, conditions Headers) Response {
	return c.writeWithin(ctx, time.Hour, method, route, body, conditions)
}

func (c *Client) writeWithin(ctx context.Context, ttl time.Duration, method, route, body string, conditions Headers) (response Response) {
	if c.startMs.Load() == 0 {
		// No cluster accepts this ID, and no key has this ETag. The rejection contains the cluster's time.
		probe := Headers{"Write-Id": "ffffffff-ffff-7fff-bfff-ffffffffffff", "If-Match": `"1"`}
		if response = c.sendWithin(ctx, ttl, 0, method, route, "", probe); response.WriteIDTime == 0 {
			return response
		}
	}
	for range 3 {
		random, now := make([]byte, 10), c.startMs.Load()+time.Since(c.start).Milliseconds()
		rand.Read(random)
		random[0], random[2] = random[0]&0x0f|0x70, random[2]&0x3f|0x80
		headers := Headers{"Write-Id": fmt.Sprintf("%08x-%04x-%x-%x-%x", now>>16, now&0xffff, random[:2], random[2:4], random[4:])}
		maps.Copy(headers, conditions)
		if response = c.sendWithin(ctx, ttl, 0, method, route, body, headers); response.Code != "not-applied" {
			break
		}
	}
	return response
}

// ConclaveEntry is a key or a folder of a list.
type ConclaveEntry struct {
	Key, Value string
	Revision   int64 // 0 for a folder
}

// ListKeys returns the keys of a prefix in order, at one revision. With a delimiter, it returns one level.
func (c *Client) ListKeys(ctx context.Context, prefix, delimiter string) ([]ConclaveEntry, error) {
	entries, response := c.listWithin(ctx, time.Hour, prefix, delimiter)
	return entries, response.err()
}

func (c *Client) listWithin(ctx context.Context, ttl time.Duration, prefix, delimiter string) (entries []ConclaveEntry, _ Response) {
	query := url.Values{"prefix": {prefix}}
	if delimiter != "" {
		query.Set("delimiter", delimiter)
	}
	for restarts := 0; ; {
		var page struct {
			Keys, Folders []struct {
				ConclaveEntry
				KeyBase64, ValueBase64 []byte
			}
			Next string
		}
		response := c.sendWithin(ctx, ttl, 0, "GET", "list?"+query.Encode(), "", nil)
		if response.Code == "page-expired" && restarts < 2 {
			entries, restarts = nil, restarts+1
		} else if !response.OK() {
			return nil, response
		} else if err := json.Unmarshal([]byte(response.Body), &page); err != nil {
			return nil, Response{Body: err.Error()}
		}
		for _, one := range append(page.Keys, page.Folders...) {
			entries = append(entries, ConclaveEntry{one.Key + string(one.KeyBase64), one.Value + string(one.ValueBase64), one.Revision})
		}
		if response.OK() && page.Next == "" {
			conclaveslices.SortFunc(entries, func(a, b ConclaveEntry) int { return cmp.Compare(a.Key, b.Key) })
			return entries, response
		}
		query.Set("page", page.Next)
	}
}

// Register keeps a key until ctx ends, and then deletes it.
func (c *Client) Register(ctx context.Context, key, value string) {
	c.keepKey(ctx, key, value, "", 30*time.Second, 3*time.Second)
}

func (c *Client) keepKey(ctx context.Context, key, value, etag string, ttl, interval time.Duration) {
	for isDue := etag == ""; ctx.Err() == nil; isDue = true {
		if isDue && (etag == "" || !c.renewKey(ctx, key, etag, ttl).OK()) {
			if put := c.putExpiring(ctx, key, value, ttl, nil); put.OK() {
				etag = put.ETag
			} else if ctx.Err() == nil {
				log.Print("cannot register: ", put.Body)
			}
		}
		select {
		case <-ctx.Done():
		case <-time.After(interval):
		}
	}
	if etag != "" {
		c.removeKey(key, etag, ttl)
	}
}

func (c *Client) putExpiring(ctx context.Context, key, value string, ttl time.Duration, conditions Headers) Response {
	return c.writeWithin(ctx, ttl, "PUT", fmt.Sprintf("keys?key=%s&ttl=%d", url.QueryEscape(key), ttl/time.Second), value, conditions)
}

func (c *Client) renewKey(ctx context.Context, key, etag string, ttl time.Duration) Response {
	return c.sendWithin(ctx, ttl, 0, "POST", "renew?key="+url.QueryEscape(key), "", Headers{"If-Match": etag})
}

// removeKey gives up after 5 to 60 seconds. The key then remains for its TTL, so a longer TTL gets more time.
func (c *Client) removeKey(key, etag string, ttl time.Duration) {
	limit := min(max(ttl/6, 5*time.Second), time.Minute)
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	c.sendWithin(ctx, limit, 0, "DELETE", "keys?key="+url.QueryEscape(key), "", Headers{"If-Match": etag})
}

// ErrConclaveLockLost is the error of a write that was not applied because its lock is no longer held.
var ErrConclaveLockLost = fmt.Errorf("the lock was lost or released")

// ConclaveLock is a lock from RunLocked. Its writes are applied only while it is held.
type ConclaveLock struct {
	Key    string
	Token  int64 // The fencing token, which is higher for each holder.
	client *Client
	held   context.Context
	lose   func()
}

// Write is like Client.Write. If the lock is not held, the code of the response is lock-lost.
func (l *ConclaveLock) Write(ctx context.Context, method, route, body string, conditions Headers) Response {
	if l.held.Err() != nil {
		return Response{Status: 409, Code: "lock-lost", Body: ErrConclaveLockLost.Error()}
	}
	// A # would turn the condition into a fragment, which is not sent.
	path, query, _ := strings.Cut(strings.ReplaceAll(route, "#", "%23"), "?")
	route = fmt.Sprintf("%s?lock=%s@%d&%s", path, url.QueryEscape(l.Key), l.Token, query)
	response := l.client.Write(ctx, method, route, body, conditions)
	if response.Code == "lock-lost" {
		l.lose()
	}
	return response
}

func (l *ConclaveLock) Put(ctx context.Context, key, value string) error {
	return l.Write(ctx, "PUT", "keys?key="+url.QueryEscape(key), value, nil).err()
}

// Delete also succeeds if the key does not exist.
func (l *ConclaveLock) Delete(ctx context.Context, key string) error {
	if response := l.Write(ctx, "DELETE", "keys?key="+url.QueryEscape(key), "", nil); response.Code != "key-not-found" {
		return response.err()
	}
	return nil
}

// RunLocked waits for a lock until ctx ends, and holds it while work runs. As soon as another client may hold
// it, the context of work is canceled with the cause ErrConclaveLockLost.
func (c *Client) RunLocked(ctx context.Context, key string, ttl time.Duration, work func(context.Context, *ConclaveLock) error) error {
	if ttl < time.Second || ttl%time.Second != 0 {
		return fmt.Errorf("ttl must be a positive number of whole seconds, got %v", ttl)
	}
	var ticket conclavesync.WaitGroup
	defer ticket.Wait()
	created, err := c.acquireKey(ctx, key, ttl, &ticket)
	if err != nil {
		return fmt.Errorf("cannot acquire the lock %s: %w", key, err)
	}
	defer c.removeKey(key, created.ETag, ttl)
	// The renewals outlast ctx, because work may still be running.
	held, endHold := context.WithCancel(context.Background())
	ctx, cancel := context.WithCancelCause(ctx)
	var token int64
	fmt.Sscan(strings.Trim(created.ETag, `W/"`), &token)
	lock := &ConclaveLock{key, token, c, held, func() { endHold(); cancel(ErrConclaveLockLost) }}
	defer lock.lose()
	go lock.renew(created, ttl)
	return work(ctx, lock)
}

// renew counts the TTL from when a request was sent. A timer signals its end, because a renewal can block.
func (l *ConclaveLock) renew(created Response, ttl time.Duration) {
	defer l.lose()
	for last, sent := created, created.sent; l.held.Err() == nil && (last.OK() || last.temporary()); {
		expiry := time.AfterFunc(time.Until(sent.Add(ttl)), l.lose)
		select {
		case <-l.held.Done():
		case <-time.After(time.Until(sent.Add(ttl / 3))):
			if last = l.client.renewKey(l.held, l.Key, created.ETag, ttl); last.OK() {
				sent = last.sent
			}
		}
		expiry.Stop()
	}
}

// acquireKey creates the key, which alone grants the lock. Each waiter also has a ticket, and waits for the
// previous one, so that a release wakes a single waiter. keeper is done when the ticket has been deleted.
func (c *Client) acquireKey(ctx context.Context, key string, ttl time.Duration, keeper *conclavesync.WaitGroup) (Response, error) {
	ctx, leave := context.WithCancel(ctx)
	defer leave()
	random := make([]byte, 16)
	rand.Read(random)
	ticket, isQueued, wait := fmt.Sprintf("%s.queue/%x", key, random), false, min(ttl, 30*time.Second)
	for delay := conclaveFirstDelay; ctx.Err() == nil; {
		entries, last := c.listWithin(ctx, ttl, key+".queue/", "")
		conclaveslices.SortFunc(entries, func(a, b ConclaveEntry) int { return cmp.Compare(a.Revision, b.Revision) })
		previous := key
		for i := 0; i < len(entries) && entries[i].Key != ticket; i++ {
			previous = entries[i].Key
		}
		route := "keys?key=" + url.QueryEscape(previous)
		if last.OK() {
			last = c.sendWithin(ctx, ttl, 0, "GET", route, "", nil)
		}
		if last.Code == "key-not-found" && previous == key {
			if last = c.putExpiring(ctx, key, "", ttl, Headers{"If-None-Match": "*"}); last.OK() {
				return last, nil
			}
		}
		if !isQueued && (last.OK() || last.Status == 412 || last.Code == "key-not-found") {
			if last = c.putExpiring(ctx, ticket, "", ttl, nil); last.OK() {
				isQueued = true
				keeper.Add(1)
				go func() { defer keeper.Done(); c.keepKey(ctx, ticket, "", last.ETag, ttl, ttl/3) }()
				continue
			}
		}
		for isSame := last.OK(); isSame; isSame = last.Status == 304 {
			last = c.sendWithin(ctx, ttl, wait, "GET", fmt.Sprintf("%s&wait=%d", route, wait/time.Second), "", Headers{"If-None-Match": last.ETag})
		}
		if last.temporary() || last.Status == 409 {
			delay = conclaveBackOff(delay, ttl)
		} else if !last.OK() && last.Status != 412 && last.Code != "key-not-found" {
			return last, last.err()
		}
	}
	return Response{}, ctx.Err()
}

// Follow calls changed with all keys of a prefix, and again after each change. It outlasts outages.
func (c *Client) Follow(prefix string, changed func(map[string]string)) error {
	return c.FollowWithStaleness(prefix, changed, func(bool) {})
}

// FollowWithStaleness also calls onStale with true when the last keys may be out of date, and with false when
// changes arrive again.
func (c *Client) FollowWithStaleness(prefix string, changed func(map[string]string), onStale func(bool)) error {
	draft, lastID, isStale := map[string]string{}, "", false
	setStale := func(value bool) {
		if isStale != value {
			isStale = value
			onStale(value)
		}
	}
	for delay := conclaveFirstDelay; ; delay = conclaveBackOff(delay, time.Hour) {
		// Heartbeats arrive every 10 seconds, so a longer silence is a dead connection.
		ctx, cancel := context.WithCancel(context.Background())
		silence := time.AfterFunc(25*time.Second, cancel)
		response := c.attempt(ctx, "GET", "events?prefix="+url.QueryEscape(prefix), "", Headers{"Last-Event-ID": lastID}, func(body io.Reader) {
			lines, event := bufio.NewReader(body), map[string]string{}
			for line, err := lines.ReadString('\n'); err == nil; line, err = lines.ReadString('\n') {
				silence.Reset(25 * time.Second)
				if name, value, isField := strings.Cut(strings.TrimSuffix(line, "\n"), ": "); isField {
					event[name] = value
					continue
				}
				var entry struct {
					Key, Value             string
					KeyBase64, ValueBase64 []byte
				}
				if json.Unmarshal([]byte(event["data"]), &entry) != nil {
					return
				}
				switch key := entry.Key + string(entry.KeyBase64); event["event"] {
				case "reset":
					clear(draft)
				case "put":
					draft[key] = entry.Value + string(entry.ValueBase64)
				case "delete":
					delete(draft, key)
				case "sync": // Only now is the draft a state that the store has had.
					delay = conclaveFirstDelay
					changed(maps.Clone(draft))
					setStale(false)
				case "heartbeat":
					setStale(false)
				}
				lastID = cmp.Or(event["id"], lastID)
				clear(event)
			}
		})
		silence.Stop()
		cancel()
		if !response.temporary() {
			return fmt.Errorf("cannot follow %s: %s", prefix, response.Body)
		}
		setStale(true)
	}
}
