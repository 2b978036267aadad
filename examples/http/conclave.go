// A client of Conclave's plain HTTP API. It needs only the standard library, and is safe for concurrent use.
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
	mathrand "math/rand"
	"net/http"
	"net/url"
	"os"
	"strings"
	"sync/atomic"
	"time"
)

const firstDelay = 250 * time.Millisecond

type Headers = map[string]string

// Response is the result of a request. Its status is 0 if no server has responded.
type Response struct {
	Status      int    `json:"-"`
	ETag, Body  string `json:"-"`
	Code        string
	WriteIDTime int64
}

func (r Response) OK() bool { return r.Status/100 == 2 }

func (r Response) temporary() bool {
	return r.Status == 0 || r.Status == 408 || r.Status == 429 || r.Status >= 500 && r.Status != 501 && r.Status != 507
}

type Client struct {
	http      http.Client
	endpoints []string
	current   atomic.Int64
	start     time.Time
	startMs   atomic.Int64 // The cluster's time at start, or 0 until it is known.
}

// NewClient reads ENDPOINTS, LOGIN, CA_FILE, CERT_FILE and KEY_FILE from the environment.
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
	return &Client{http: http.Client{Transport: &http.Transport{TLSClientConfig: config}}, endpoints: endpoints, start: time.Now()}, nil
}

// attempt sends a request once. After a temporary failure, the next goes to another endpoint.
func (c *Client) attempt(ctx context.Context, method, route, body string, headers Headers, stream func(io.Reader)) (result Response) {
	current := c.current.Load()
	defer func() {
		if result.temporary() {
			c.current.Store((current + 1) % int64(len(c.endpoints)))
		}
	}()
	request, err := http.NewRequestWithContext(ctx, method, strings.Trim(c.endpoints[current], " /")+"/api/"+route, strings.NewReader(body))
	if err != nil {
		return Response{Status: 400, Body: err.Error()}
	}
	if user, password, ok := strings.Cut(os.Getenv("LOGIN"), ":"); ok {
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
	if stream != nil && response.StatusCode == 200 {
		stream(response.Body)
		return Response{Body: "the stream has ended"}
	}
	text, err := io.ReadAll(response.Body)
	if err != nil {
		return Response{Body: err.Error()}
	}
	result = Response{Status: response.StatusCode, ETag: response.Header.Get("ETag"), Body: string(text)}
	if !result.OK() && json.Unmarshal(text, &result) == nil && result.WriteIDTime != 0 {
		c.startMs.Store(result.WriteIDTime - time.Since(c.start).Milliseconds())
	}
	return result
}

// backOff sleeps for a random time, so that clients do not retry together, and returns the next limit.
func backOff(limit time.Duration) time.Duration {
	time.Sleep(limit/2 + time.Duration(mathrand.Int63n(int64(limit/2))))
	return min(2*limit, 2*time.Second)
}

// Send repeats a request until it has a final status, for at most a minute.
func (c *Client) Send(ctx context.Context, method, route, body string, headers Headers) Response {
	for start, delay := time.Now(), firstDelay; ; delay = backOff(delay) {
		limited, cancel := context.WithTimeout(ctx, 10*time.Second)
		response := c.attempt(limited, method, route, body, headers, nil)
		cancel()
		if !response.temporary() || ctx.Err() != nil || time.Since(start) > time.Minute {
			return response
		}
	}
}

// Write sends a PUT or DELETE with an ID, so that it is applied at most once. After an error other than
// 404 or 412, it may have been applied.
func (c *Client) Write(ctx context.Context, method, route, body string, conditions Headers) (response Response) {
	if c.startMs.Load() == 0 {
		// No cluster accepts this ID, and no key has this ETag. The rejection contains the cluster's time.
		probe := Headers{"Write-Id": "ffffffff-ffff-7fff-bfff-ffffffffffff", "If-Match": `"1"`}
		if response = c.Send(ctx, method, route, "", probe); response.WriteIDTime == 0 {
			return response
		}
	}
	for range 3 {
		random, now := make([]byte, 10), c.startMs.Load()+time.Since(c.start).Milliseconds()
		rand.Read(random)
		random[0], random[2] = random[0]&0x0f|0x70, random[2]&0x3f|0x80
		headers := Headers{"Write-Id": fmt.Sprintf("%08x-%04x-%x-%x-%x", now>>16, now&0xffff, random[:2], random[2:4], random[4:])}
		maps.Copy(headers, conditions)
		if response = c.Send(ctx, method, route, body, headers); response.Code != "not-applied" {
			break
		}
	}
	return response
}

// Register keeps a key until ctx ends, and then deletes it.
func (c *Client) Register(ctx context.Context, key, value string) {
	query, own := "?key="+url.QueryEscape(key), Headers{}
	for ctx.Err() == nil {
		if len(own) == 0 || !c.Send(ctx, "POST", "renew"+query, "", own).OK() {
			if put := c.Write(ctx, "PUT", "keys"+query+"&ttl=30", value, nil); put.OK() {
				own["If-Match"] = put.ETag
			} else {
				log.Print("cannot register: ", put.Body)
			}
		}
		select {
		case <-ctx.Done():
		case <-time.After(3 * time.Second):
		}
	}
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	if len(own) > 0 {
		c.Send(ctx, "DELETE", "keys"+query, "", own)
	}
}

// Follow calls changed with all keys of a prefix, and again after each change. It outlasts outages.
func (c *Client) Follow(prefix string, changed func(map[string]string)) error {
	draft, lastID := map[string]string{}, ""
	for delay := firstDelay; ; delay = backOff(delay) {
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
					delay = firstDelay
					changed(maps.Clone(draft))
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
	}
}
