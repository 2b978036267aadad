// The constraint sets the language version, because there is no go.mod. A go.mod would name one Git URL,
// and "go get" would reject all others.
//go:build go1.22

// Package conclave is a client of Conclave's plain HTTP API. It needs only the standard library.
//
// Names have the prefix "conclave", because a copy of this file can share a program's package. There,
// even an import conflicts with a function of the same name, and a field or method with a method that the
// program has added to the type. Do not add a name without the prefix.
package conclave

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
	conclavenet "net"
	"net/http"
	conclavetrace "net/http/httptrace"
	"net/url"
	"os"
	conclaveslices "slices"
	"strings"
	conclavesync "sync"
	"sync/atomic"
	"time"
)

const conclaveFirstDelay = 250 * time.Millisecond

// Headers are the additional headers of a request.
type Headers = map[string]string

// Response is the result of a request. Its status is 0 if no server has responded.
type Response struct {
	Status      int    `json:"-"`
	ETag, Body  string `json:"-"`
	Code        string
	WriteIDTime int64
	awaitsLogin bool // LOGIN_FILE has changed, or may change soon.

	conclaveUnusable bool      // A retry can help only on another server.
	conclaveFinal    bool      // Every server is unusable.
	conclaveExpiry   time.Time // When the granted TTL ends.
	conclaveToken    string    // The header Conclave-Fencing-Token.
}

// OK reports whether the status is 2xx.
func (r Response) OK() bool { return r.Status/100 == 2 }

func (r Response) err() error {
	if r.Code == "lock-lost" {
		return ErrConclaveLockLost
	} else if !r.OK() {
		return fmt.Errorf("status %d: %s", r.Status, strings.TrimSpace(r.Body))
	}
	return nil
}

// conclaveErr wraps the error of ctx if that has ended the request.
func (r Response) conclaveErr(ctx context.Context) error {
	if r.temporary() && ctx.Err() != nil {
		return fmt.Errorf("%w: %w", ctx.Err(), r.err())
	}
	return r.err()
}

func (r Response) conclaveServerFailed() bool {
	return r.Status == 0 || r.Status >= 500 && r.Status != 501 && r.Status != 507
}

func (r Response) temporary() bool {
	return !r.conclaveFinal && (r.conclaveServerFailed() || r.awaitsLogin || r.Status == 408 || r.Status == 429)
}

// Client is safe for concurrent use.
type Client struct {
	http      http.Client
	endpoints []string
	current   atomic.Int64
	start     time.Time
	startMs   atomic.Int64 // The cluster's time at start, or 0 until it is known.
	accepted  atomic.Bool  // A server has accepted a login.

	conclaveMethods
	conclaveDialer   conclaveDialer
	conclaveRenewals atomic.Pointer[http.Transport]
}

// conclaveMethods has exported methods that a program may also declare. A program's own method of Client
// hides the one here instead of conflicting with it, so this file must not call them through a Client.
type conclaveMethods struct{ conclaveClient *Client }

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
			if err != nil {
				return nil, fmt.Errorf("tls: cannot load the client certificate: %w", err)
			}
			return &pair, nil
		}
	}
	endpoints := strings.Split(cmp.Or(os.Getenv("ENDPOINTS"), "http://127.0.0.1:2379"), ",")
	c := &Client{endpoints: endpoints, start: time.Now()}
	c.conclaveClient = c
	c.conclaveDialer.lookUp = conclavenet.DefaultResolver.LookupHost
	c.conclaveDialer.connect = (&conclavenet.Dialer{Timeout: 10 * time.Second}).DialContext // The longest attempt.
	c.http.Transport = &http.Transport{
		TLSClientConfig:     config,
		DialContext:         c.conclaveDialer.dial,
		TLSHandshakeTimeout: time.Minute, // A handshake can outlast its request, and then serves the next.
		MaxIdleConnsPerHost: 16,          // Enough for a typical pool of workers.
		IdleConnTimeout:     time.Minute, // Load balancers and NAT silently drop older connections.
	}
	c.http.CheckRedirect = conclaveCheckRedirect
	login, err := c.readLogin()
	if err != nil {
		return nil, err
	}
	expectsTLS := config.RootCAs != nil || config.GetClientCertificate != nil
	for i, endpoint := range endpoints {
		// The errors omit the endpoint, which may contain a password.
		parsed, err := url.Parse(strings.Trim(endpoint, " /"))
		if err != nil && strings.Contains(strings.Join(endpoints, ","), "@") {
			return nil, fmt.Errorf("URL %d in ENDPOINTS is invalid; put credentials in LOGIN", i+1)
		}
		if err == nil && expectsTLS && parsed.Scheme == "http" && (login != "" || parsed.User != nil) {
			return nil, fmt.Errorf("URL %d in ENDPOINTS would receive the password without TLS; "+
				"use an https URL, or unset CA_FILE and CERT_FILE", i+1)
		}
	}
	return c, nil
}

// conclaveCheckRedirect keeps TLS. Go removes the password for another host, but not for another scheme.
func conclaveCheckRedirect(next *http.Request, via []*http.Request) error {
	if len(via) >= 10 || via[len(via)-1].URL.Scheme == "https" && next.URL.Scheme != "https" {
		return http.ErrUseLastResponse
	}
	return nil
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

type conclaveDialer struct {
	lookUp  func(ctx context.Context, host string) ([]string, error)
	connect func(ctx context.Context, network, address string) (conclavenet.Conn, error)
	failed  atomic.Value // The addresses that have failed, as a []string with the most recent last.
}

// dial tries the addresses of a name, starting with the one that has failed least recently. If none has
// failed, it dials the name, because Go then falls back quickly between IPv6 and IPv4.
func (d *conclaveDialer) dial(ctx context.Context, network, address string) (conn conclavenet.Conn, err error) {
	failed, _ := d.failed.Load().([]string)
	var addresses []string
	if len(failed) > 0 {
		host, port, _ := conclavenet.SplitHostPort(address)
		hosts, err := d.lookUp(ctx, host)
		if err != nil {
			return nil, err
		}
		for _, host := range hosts {
			addresses = append(addresses, conclavenet.JoinHostPort(host, port))
		}
	}
	rank := func(address string) int { return conclaveslices.Index(failed, address) }
	if !conclaveslices.ContainsFunc(addresses, func(one string) bool { return rank(one) >= 0 }) {
		return d.connect(ctx, network, address)
	}
	conclaveslices.SortStableFunc(addresses, func(a, b string) int { return rank(a) - rank(b) })
	for _, address := range addresses {
		if conn, err = d.connect(ctx, network, address); err == nil || ctx.Err() != nil {
			break
		}
		d.addFailure(address)
	}
	return conn, err
}

// addFailure can lose a concurrent update, which costs one more failed attempt.
func (d *conclaveDialer) addFailure(address string) {
	const limit = 64 // More than the gateways of one cluster.
	failed, _ := d.failed.Load().([]string)
	failed = conclaveslices.Clone(failed[max(0, len(failed)-limit):])
	failed = conclaveslices.DeleteFunc(failed, func(other string) bool { return other == address })
	d.failed.Store(append(failed, address))
}

// attempt sends a request once. After a temporary failure, the next goes to another endpoint or address.
func (c *Client) attempt(ctx context.Context, method, route, body string, headers Headers, stream func(io.Reader)) (result Response) {
	current, sent, pool := c.current.Load(), time.Now(), c.http
	// Only renewals use POST. They have their own connections, so that other requests cannot force a handshake.
	// The copy is made here, because a program may have changed the transport after NewClient.
	if transport, ok := pool.Transport.(*http.Transport); ok && method == "POST" {
		if c.conclaveRenewals.Load() == nil {
			c.conclaveRenewals.CompareAndSwap(nil, transport.Clone())
		}
		pool.Transport = c.conclaveRenewals.Load()
	}
	var address atomic.Value
	ctx = conclavetrace.WithClientTrace(ctx, &conclavetrace.ClientTrace{
		ConnectStart: func(_, to string) { address.Store(to) },
		ConnectDone: func(_, to string, err error) {
			if err == nil { // The first of two parallel attempts can still win.
				address.Store(to)
			}
		},
		GotConn: func(got conclavetrace.GotConnInfo) { address.Store(got.Conn.RemoteAddr().String()) },
	})
	defer func() {
		// A canceled request is no sign of a failure, but a stream is canceled when it is silent.
		if ctx.Err() == context.Canceled && (stream == nil || context.Cause(ctx) != os.ErrDeadlineExceeded) {
			return
		}
		if result.temporary() {
			c.current.CompareAndSwap(current, (current+1)%int64(len(c.endpoints)))
		}
		// Other temporary errors keep the connection, because a handshake would add to an overload.
		if used, ok := address.Load().(string); ok && result.conclaveServerFailed() {
			c.conclaveDialer.addFailure(used)
			pool.CloseIdleConnections()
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
	// With this header, which is not sent, Go repeats a request if the server has closed an idle connection.
	if method == "POST" || headers["Write-Id"] != "" || strings.HasPrefix(route, "locks") {
		request.Header["Idempotency-Key"] = nil
	}
	for name, value := range headers {
		request.Header.Set(name, value)
	}
	response, err := pool.Do(request)
	if conclaveIsCertificateError(err) {
		// If the settings have worked before, a certificate has expired or changed, and may be replaced soon.
		log.Printf("cannot connect to %s: %v", request.URL.Host, err.(*url.Error).Err)
		return Response{Body: err.Error(), conclaveUnusable: !c.accepted.Load()}
	} else if err != nil {
		return Response{Body: err.Error()}
	}
	defer response.Body.Close()
	if status := response.StatusCode; status < 400 || status == 404 || status == 412 || status == 423 {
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
	result = Response{Status: response.StatusCode, ETag: response.Header.Get("ETag"), Body: string(text)}
	if ttl, err := time.ParseDuration(response.Header.Get("Conclave-TTL") + "s"); err == nil {
		result.conclaveExpiry, result.conclaveToken = sent.Add(ttl), response.Header.Get("Conclave-Fencing-Token")
	}
	if os.Getenv("LOGIN_FILE") != "" && (result.Status == 401 || result.Status == 403) {
		latest, _ := c.readLogin()
		result.awaitsLogin = latest != login || result.Status == 401 && c.accepted.Load()
	}
	if !result.OK() && json.Unmarshal(text, &result) == nil && result.WriteIDTime != 0 {
		c.startMs.Store(result.WriteIDTime - time.Since(c.start).Milliseconds())
	}
	return result
}

// conclaveIsCertificateError examines the text, because the server's TLS alerts have no exported type.
func conclaveIsCertificateError(err error) bool {
	failure, ok := err.(*url.Error)
	return ok && strings.Contains(failure.Err.Error(), "tls: ") && strings.Contains(failure.Err.Error(), "certificate")
}

// conclaveStreak has the endpoints of the latest consecutive attempts whose server was unusable.
type conclaveStreak []int64

// conclaveAdd reports whether all endpoints are unusable. A single one gets two attempts, because it may be
// a load balancer.
func (s *conclaveStreak) conclaveAdd(response Response, endpoint int64, endpoints int) bool {
	if !response.conclaveUnusable {
		*s = nil
		return false
	}
	*s = append(*s, endpoint)
	conclaveslices.Sort(*s)
	return len(*s) >= 2 && len(conclaveslices.Compact(conclaveslices.Clone(*s))) == endpoints
}

// conclaveBackOff sleeps for a random time, so that clients do not retry together, and returns the next limit.
func conclaveBackOff(ctx context.Context, limit, ttl time.Duration) time.Duration {
	limit = min(limit, ttl/10, 2*time.Second)
	conclaveSleep(ctx, limit/2+time.Duration(conclaverand.Int63n(int64(limit/2))))
	return 2 * limit
}

func conclaveSleep(ctx context.Context, delay time.Duration) {
	timer := time.NewTimer(delay)
	defer timer.Stop()
	select {
	case <-ctx.Done():
	case <-timer.C:
	}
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
	var streak conclaveStreak
	timeout := min(ttl/2/time.Duration(count), 10*time.Second)
	for start, attempt, delay := time.Now(), 1, conclaveFirstDelay; ; attempt++ {
		limited, cancel := context.WithTimeout(ctx, timeout+wait)
		current := c.current.Load()
		response := c.attempt(limited, method, route, body, headers, nil)
		cancel()
		response.conclaveFinal = streak.conclaveAdd(response, current, len(c.endpoints))
		if !response.temporary() || ctx.Err() != nil || time.Since(start) > time.Minute {
			return response
		}
		if attempt < count {
			delay = min(delay, timeout/4)
		} else if attempt%count == 0 {
			timeout = min(2*timeout, 10*time.Second)
		}
		delay = conclaveBackOff(ctx, delay, ttl)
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

// Get returns the value of a key and its ETag. If the key does not exist, both are empty.
func (m conclaveMethods) Get(ctx context.Context, key string) (value, etag string, err error) {
	response := m.conclaveClient.Send(ctx, "GET", "keys?key="+url.QueryEscape(key), "", nil)
	if response.OK() {
		return response.Body, response.ETag, nil
	} else if response.Code == "key-not-found" {
		return "", "", nil
	}
	return "", "", response.conclaveErr(ctx)
}

// Put writes a key at most once. After an error, the write may have been applied.
func (m conclaveMethods) Put(ctx context.Context, key, value string) error {
	return m.conclaveClient.Write(ctx, "PUT", "keys?key="+url.QueryEscape(key), value, nil).conclaveErr(ctx)
}

// ConclaveEntry is a key or a folder of a list.
type ConclaveEntry struct {
	Key, Value string
	Revision   int64 // 0 for a folder
}

// ListKeys returns the keys of a prefix in order, at one revision. With a delimiter, it returns one level.
func (c *Client) ListKeys(ctx context.Context, prefix, delimiter string) ([]ConclaveEntry, error) {
	var entries []ConclaveEntry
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
		response := c.Send(ctx, "GET", "list?"+query.Encode(), "", nil)
		if response.Code == "page-expired" && restarts < 2 {
			entries, restarts = nil, restarts+1
		} else if !response.OK() {
			return nil, response.conclaveErr(ctx)
		} else if err := json.Unmarshal([]byte(response.Body), &page); err != nil {
			return nil, err
		}
		for _, one := range append(page.Keys, page.Folders...) {
			entries = append(entries, ConclaveEntry{one.Key + string(one.KeyBase64), one.Value + string(one.ValueBase64), one.Revision})
		}
		if response.OK() && page.Next == "" {
			conclaveslices.SortFunc(entries, func(a, b ConclaveEntry) int { return cmp.Compare(a.Key, b.Key) })
			return entries, nil
		}
		query.Set("page", page.Next)
	}
}

// Register is RegisterWithTTL with a TTL of 30 seconds.
func (c *Client) Register(ctx context.Context, key, value string) {
	c.keepKey(ctx, key, value, 30*time.Second)
}

// RegisterWithTTL keeps a key until ctx ends, and then deletes it. It writes the key again if it is lost,
// and returns an error only if ttl is invalid.
func (m conclaveMethods) RegisterWithTTL(ctx context.Context, key, value string, ttl time.Duration) error {
	if err := conclaveCheckTTL(ttl); err != nil {
		return err
	}
	m.conclaveClient.keepKey(ctx, key, value, ttl)
	return nil
}

func (c *Client) keepKey(ctx context.Context, key, value string, ttl time.Duration) {
	query, etag := "?key="+url.QueryEscape(key), ""
	for ; ctx.Err() == nil; conclaveSleep(ctx, min(ttl/3, 3*time.Second)) {
		if etag != "" && c.sendWithin(ctx, ttl, 0, "POST", "renew"+query, "", Headers{"If-Match": etag}).OK() {
			continue
		}
		if put := c.writeWithin(ctx, ttl, "PUT", fmt.Sprintf("keys%s&ttl=%d", query, ttl/time.Second), value, nil); put.OK() {
			etag = put.ETag
		} else if ctx.Err() == nil {
			log.Print("cannot register: ", put.Body)
		}
	}
	if etag != "" {
		c.conclaveRemove("keys"+query, Headers{"If-Match": etag}, ttl)
	}
}

func conclaveCheckTTL(ttl time.Duration) error {
	if ttl < time.Second || ttl%time.Second != 0 {
		return fmt.Errorf("ttl must be a positive number of whole seconds, got %v", ttl)
	}
	return nil
}

// conclaveRemove gives up after 5 to 60 seconds. The key then remains for its TTL, so a longer TTL gets more time.
func (c *Client) conclaveRemove(route string, headers Headers, ttl time.Duration) {
	limit := min(max(ttl/6, 5*time.Second), time.Minute)
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	c.sendWithin(ctx, limit, 0, "DELETE", route, "", headers)
}

// ErrConclaveLockLost is the error of a write that was not applied because its lock is no longer held.
var ErrConclaveLockLost = fmt.Errorf("the lock was lost or released")

// ConclaveLock is a lock from RunLocked or Campaign. Its writes are applied only while it is held.
type ConclaveLock struct {
	Key    string // The name of the lock.
	Token  int64  // The fencing token, which is higher for each holder. It is the create revision of Key.
	client *Client
	held   context.Context
	lose   func() // Ends the lock after a server has responded with lock-lost.
}

// conclaveQueueToken is a key in ConclaveLock.held. A field would break the programs that create a
// ConclaveLock from five values.
type conclaveQueueToken struct{}

// QueueToken returns the fencing token that is ordered with those of the SDK and etcd's clients.
func (l *ConclaveLock) QueueToken() int64 {
	token, _ := l.held.Value(conclaveQueueToken{}).(int64)
	return token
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

// Put is like Client.Put. If the lock is not held, it returns ErrConclaveLockLost.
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
// it, the context of work is canceled with the cause ErrConclaveLockLost. The lock's value is HOST:PID.
func (c *Client) RunLocked(ctx context.Context, key string, ttl time.Duration, work func(context.Context, *ConclaveLock) error) error {
	return conclaveMethods{c}.Campaign(ctx, key, "", ttl, work)
}

// Campaign is RunLocked with a value, which Leader reports while work runs.
func (m conclaveMethods) Campaign(ctx context.Context, name, value string, ttl time.Duration, work func(context.Context, *ConclaveLock) error) error {
	c := m.conclaveClient
	if err := conclaveCheckTTL(ttl); err != nil {
		return err
	}
	id := make([]byte, 16)
	rand.Read(id)
	route := fmt.Sprintf("locks?key=%s&id=%x", url.QueryEscape(name), id)
	host, _ := os.Hostname()
	granted, err := c.conclaveAcquire(ctx, route, cmp.Or(value, fmt.Sprint(host, ":", os.Getpid())), ttl)
	if err != nil {
		c.conclaveRemove(route, nil, 0) // Leaves the queue. A caller that has given up gets the shortest delay.
		return fmt.Errorf("cannot acquire the lock %s: %w", name, err)
	}
	release := conclavesync.OnceFunc(func() { c.conclaveRemove(route, nil, ttl) })
	defer release()
	var token, queueToken int64
	if _, err := fmt.Sscan(strings.Trim(granted.ETag, `W/"`)+" "+granted.conclaveToken, &token, &queueToken); err != nil {
		return fmt.Errorf("cannot acquire the lock %s: a proxy has removed the header ETag or Conclave-Fencing-Token", name)
	}
	route += fmt.Sprint("&token=", queueToken)
	// The renewals outlast ctx, because work may still be running.
	held, endHold := context.WithCancel(context.WithValue(context.Background(), conclaveQueueToken{}, queueToken))
	ctx, cancel := context.WithCancelCause(ctx)
	stop := func() { endHold(); cancel(ErrConclaveLockLost) }
	defer stop()
	// If only NAME was deleted, the ticket blocks the queue, but no longer guards the running work. After any
	// other failure, the lock may still be held, and work has the rest of the TTL to stop.
	lock := &ConclaveLock{name, token, c, held, func() { stop(); go release() }}
	go lock.renew(route, granted.conclaveExpiry, ttl, stop)
	return work(ctx, lock)
}

// conclaveAcquire repeats one request. The server keeps the place in the queue for one TTL, and each request
// resumes there. A wait lasts a third of the TTL, which leaves time to move away from a frozen server.
// The first is shorter, so that a frozen server does not delay a free lock by a whole wait.
func (c *Client) conclaveAcquire(ctx context.Context, route, value string, ttl time.Duration) (Response, error) {
	longWait := min(max(ttl/3, time.Second), 30*time.Second)
	for wait, delay := time.Second, conclaveFirstDelay; ctx.Err() == nil; wait = longWait {
		limits := fmt.Sprintf("&ttl=%d&wait=%d", ttl/time.Second, wait/time.Second)
		switch last := c.sendWithin(ctx, ttl, wait, "PUT", route+limits, value, nil); {
		case last.OK() && last.conclaveExpiry.IsZero():
			return last, fmt.Errorf("a proxy has removed the header Conclave-TTL")
		case last.OK() && time.Now().Before(last.conclaveExpiry):
			return last, nil
		case last.Code == "lock-held":
		case last.OK() || last.temporary() || last.Code == "lock-lost": // A lost place is taken again at the end.
			delay = conclaveBackOff(ctx, delay, ttl)
		default:
			return last, last.err()
		}
	}
	return Response{}, ctx.Err()
}

// renew signals the end of the TTL with a timer, because a renewal can block.
func (l *ConclaveLock) renew(route string, expiry time.Time, ttl time.Duration, stop func()) {
	timer := time.AfterFunc(time.Until(expiry), stop)
	defer timer.Stop()
	for l.held.Err() == nil {
		conclaveSleep(l.held, time.Until(expiry)-ttl/3*2)
		if last := l.client.sendWithin(l.held, ttl, 0, "POST", route, "", nil); last.OK() {
			expiry = last.conclaveExpiry
			timer.Reset(time.Until(expiry))
		} else if last.Code == "lock-lost" {
			l.lose()
		} else if !last.temporary() {
			stop()
		}
	}
}

// Leader returns the value of an election's leader or a lock's holder, and whether there is one.
func (m conclaveMethods) Leader(ctx context.Context, name string) (value string, exists bool, err error) {
	response := m.conclaveClient.Send(ctx, "GET", "locks?key="+url.QueryEscape(name), "", nil)
	if response.OK() {
		return response.Body, true, nil
	} else if response.Code == "key-not-found" {
		return "", false, nil
	}
	return "", false, response.conclaveErr(ctx)
}

// FollowLeader calls changed with the result of Leader, and again after each change, until ctx ends. It
// outlasts outages, and can skip a leader whose term was short.
func (m conclaveMethods) FollowLeader(ctx context.Context, name string, changed func(value string, exists bool)) error {
	var wait time.Duration
	for known := (Headers{}); ctx.Err() == nil; {
		route := "locks?key=" + url.QueryEscape(name)
		if wait > 0 {
			route += fmt.Sprintf("&wait=%d", wait/time.Second)
		}
		switch last := m.conclaveClient.sendWithin(ctx, time.Hour, wait, "GET", route, "", known); {
		case last.temporary() || last.Status == 304:
			continue
		case last.OK():
			known["If-None-Match"] = last.ETag
			changed(last.Body, true)
		case last.Code != "key-not-found":
			return fmt.Errorf("cannot follow the leader of %s: %w", name, last.err())
		case wait == 0 || len(known) > 0:
			clear(known)
			changed("", false)
		}
		wait = 15 * time.Second // With the timeout, a dead connection is noticed as soon as in Follow.
	}
	return ctx.Err()
}

// Follow calls changed with all keys of a prefix, and again after each change. It outlasts outages.
func (c *Client) Follow(prefix string, changed func(map[string]string)) error {
	return c.FollowWithStaleness(prefix, changed, func(bool) {})
}

// FollowWithStaleness also calls onStale with true when the last keys may be out of date, and with false when
// changes arrive again.
func (c *Client) FollowWithStaleness(prefix string, changed func(map[string]string), onStale func(bool)) error {
	return conclaveMethods{c}.FollowContext(context.Background(), prefix, changed, onStale)
}

// FollowContext is like FollowWithStaleness, but returns the error of ctx when that ends. onStale may be nil.
func (m conclaveMethods) FollowContext(ctx context.Context, prefix string, changed func(map[string]string), onStale func(bool)) error {
	draft, lastID, isStale := map[string]string{}, "", false
	setStale := func(value bool) {
		if isStale != value && onStale != nil {
			isStale = value
			onStale(value)
		}
	}
	var streak conclaveStreak
	for delay := conclaveFirstDelay; ; delay = conclaveBackOff(ctx, delay, time.Hour) {
		current := m.conclaveClient.current.Load()
		// Heartbeats arrive every 10 seconds, so a longer silence is a dead connection.
		stream, cancel := context.WithCancelCause(ctx)
		silence := time.AfterFunc(25*time.Second, func() { cancel(os.ErrDeadlineExceeded) })
		response := m.conclaveClient.attempt(stream, "GET", "events?prefix="+url.QueryEscape(prefix), "", Headers{"Last-Event-ID": lastID}, func(body io.Reader) {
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
		cancel(nil)
		if ctx.Err() != nil {
			return ctx.Err()
		} else if !response.temporary() || streak.conclaveAdd(response, current, len(m.conclaveClient.endpoints)) {
			return fmt.Errorf("cannot follow %s: %s", prefix, response.Body)
		}
		setStale(true)
	}
}
