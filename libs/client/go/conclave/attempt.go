//go:build go1.22

package conclave

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"
)

// errNoResponse is the cause with which the context of an attempt ends when its server is silent.
var errNoResponse = errors.New("no response in time")

// routeEscaper protects a route's query, which a # would turn into a fragment that is never sent.
var routeEscaper = strings.NewReplacer("#", "%23", " ", "%20")

// Headers are the additional headers of a request.
type Headers = map[string]string

// A Response is the result of [Client.Send] or [Client.Write].
type Response struct {
	Status int    // The HTTP status, or 0 if no server gave a usable response.
	ETag   string // The header ETag.
	Body   string // With status 0, the text of the error.
	Code   string // The API's error code, such as "key-not-found".

	err    *Error // Nil exactly if the status is 2xx.
	server string
	sent   time.Time
	header *http.Header // A pointer keeps responses comparable.
}

// OK reports whether the status is 2xx.
func (r Response) OK() bool { return r.Status/100 == 2 }

// Err returns nil if the status is 2xx, and otherwise an [*Error] or [ErrConclaveLockLost].
func (r Response) Err() error {
	if r.Code == "lock-lost" {
		return ErrConclaveLockLost
	} else if r.err == nil {
		return nil
	}
	return r.err
}

func (r Response) isTemporary() bool { return r.err != nil && r.err.temporary }

// missingPart names what a 2xx response lacks to be the API's, or is empty. A proxy's own page, such
// as a login form, often has the status 200, and may have an ETag.
func (r request) missingPart(response Response) string {
	resource, _, _ := strings.Cut(strings.Replace(r.route, "?", "/", 1), "/")
	isRead := r.method == "GET" || r.method == "HEAD" || r.isJSONAPI
	switch status := response.Status; {
	case isRead && status != http.StatusOK:
		return "the status 200"
	case !isRead && status != http.StatusNoContent && (status != http.StatusCreated || r.method != "PUT"):
		return "the status 204"
	case r.method == "DELETE":
	case resource == "renew" || resource == "locks" && !isRead:
		if _, hasTTL := response.expiry(); !hasTTL {
			return "the header Conclave-TTL"
		}
	case resource == "list":
		if response.header.Get("Conclave-Event-Id") == "" {
			return "the header Conclave-Event-Id"
		}
	case resource == "keys" || resource == "locks" || resource == "txn":
		if _, err := revisionOf(response.ETag); err != nil {
			return "a revision in the header ETag"
		}
	}
	return ""
}

// unusable returns the failure for a response that lacks something that Conclave always sends.
func (r Response) unusable(missing string) Response {
	message := "the response lacks " + missing + "; check the URL, and any proxy in between"
	return failure(&Error{Server: r.server, Proxy: r.header.Get("Server"), Status: r.Status, Message: message})
}

func failure(err *Error) Response {
	return Response{Body: err.Error(), err: err, server: err.Server}
}

// attempt sends a request once. After a temporary failure, the next goes to another server.
func (c *Client) attempt(ctx context.Context, r request) Response {
	index := c.current.Load()
	e := c.endpoints[index]
	transport := e.requests
	if r.isRenewal {
		transport = e.renewals
	}
	traced, avoidAddress := e.trace(ctx, transport)
	response := c.exchange(traced, e, transport, r)
	// A caller that cancels is no sign of a failure. One whose deadline has passed is.
	if !response.isTemporary() || ctx.Err() == context.Canceled && context.Cause(ctx) != errNoResponse {
		return response
	}
	c.log().Debug("conclave: an attempt has failed", "error", response.err)
	c.current.CompareAndSwap(index, (index+1)%int64(len(c.endpoints)))
	// Other temporary errors keep the connection, because a handshake would add to an overload.
	if isServerFailure(response.Status) {
		avoidAddress()
	}
	// Settings that have worked before may work again, for example once a certificate is renewed.
	if !c.accepted.Load() && c.failsTLSEverywhere() {
		response.err.temporary = false
	}
	return response
}

// failsTLSEverywhere gives a single endpoint two attempts, because it may be a load balancer.
func (c *Client) failsTLSEverywhere() bool {
	for _, e := range c.endpoints {
		if e.tlsFailures.Load() == 0 {
			return false
		}
	}
	return len(c.endpoints) > 1 || c.endpoints[0].tlsFailures.Load() > 1
}

// exchange uses the transport directly, and thus follows no redirect. An http.Client would repeat a
// write as a GET, and report its success.
func (c *Client) exchange(ctx context.Context, e *endpoint, transport *http.Transport, r request) Response {
	broken := func(err error) Response {
		if context.Cause(ctx) == errNoResponse {
			err = errNoResponse
		}
		return failure(&Error{Server: e.url, Err: err, temporary: true})
	}
	login, err := c.settings.readLogin()
	if err != nil {
		return broken(err)
	}
	outgoing, err := newHTTPRequest(ctx, e, r, login)
	if err != nil {
		return failure(&Error{Server: e.url, Err: err})
	}
	sent := time.Now()
	incoming, err := transport.RoundTrip(outgoing)
	if isTLSError(err) {
		e.tlsFailures.Add(1)
		c.log().Warn("conclave: cannot connect", "server", e.url, "error", err)
		return broken(err)
	}
	e.tlsFailures.Store(0)
	if err != nil {
		return broken(err)
	}
	defer incoming.Body.Close()
	response := Response{Status: incoming.StatusCode, ETag: incoming.Header.Get("ETag"),
		server: e.url, sent: sent, header: &incoming.Header}
	if response.OK() && r.stream != nil {
		if !strings.HasPrefix(incoming.Header.Get("Content-Type"), "text/event-stream") {
			return response.unusable("the content type text/event-stream")
		}
		c.accepted.Store(true)
		return broken(r.stream(incoming.Body))
	}
	body, err := io.ReadAll(incoming.Body)
	if err != nil {
		return broken(err)
	}
	response.Body = string(body)
	if !response.OK() {
		response.err = c.rejection(e, outgoing, incoming, body)
		response.Code = response.err.Code
		response.err.temporary = response.err.temporary || c.awaitsLogin(response.Status, login)
	} else if missing := r.missingPart(response); missing != "" {
		return response.unusable(missing)
	}
	switch response.Code {
	case "key-not-found", "precondition-failed", "lock-held":
		c.accepted.Store(true)
	default:
		c.accepted.CompareAndSwap(false, response.OK())
	}
	return response
}

func newHTTPRequest(ctx context.Context, e *endpoint, r request, login string) (*http.Request, error) {
	target := e.url + "/api/" + routeEscaper.Replace(r.route)
	if r.isJSONAPI {
		target = e.url + "/v3/" + r.route
	}
	outgoing, err := http.NewRequestWithContext(ctx, r.method, target, strings.NewReader(r.body))
	if err != nil {
		return nil, err
	}
	if user, password, ok := strings.Cut(login, ":"); ok {
		outgoing.SetBasicAuth(user, password)
	} else if e.user != nil {
		password, _ := e.user.Password()
		outgoing.SetBasicAuth(e.user.Username(), password)
	}
	// With this header, which is not sent, Go repeats a request if its idle connection was closed.
	if r.isRenewal || r.isJSONAPI || r.headers["Write-Id"] != "" || strings.HasPrefix(r.route, "locks") {
		outgoing.Header["Idempotency-Key"] = nil
	}
	for name, value := range r.headers {
		if strings.ContainsAny(value, "\r\n\x00") {
			return nil, fmt.Errorf("the header %s has the invalid value %q", name, value)
		}
		outgoing.Header.Set(name, value)
	}
	return outgoing, nil
}

// rejection describes a response whose status is not 2xx.
func (c *Client) rejection(e *endpoint, outgoing *http.Request, incoming *http.Response, body []byte) *Error {
	status := incoming.StatusCode
	err := &Error{Server: e.url, Status: status, temporary: isServerFailure(status) ||
		status == http.StatusRequestTimeout || status == http.StatusTooManyRequests}
	var fields struct {
		Code, Message string
		WriteIDTime   int64
	}
	// The codes of etcd's JSON API and of many proxies are numbers, and fail to decode.
	if json.Unmarshal(body, &fields) == nil && (fields.Code != "" || fields.WriteIDTime != 0) {
		err.Code, err.Message = fields.Code, fields.Message
		if fields.WriteIDTime != 0 {
			c.clock.set(fields.WriteIDTime)
		}
		return err
	}
	err.Proxy = incoming.Header.Get("Server")
	if proxy, _ := e.requests.Proxy(outgoing); proxy != nil && outgoing.URL.Scheme == "http" {
		err.Proxy = cmp.Or(err.Proxy, (&url.URL{Scheme: proxy.Scheme, Host: proxy.Host}).String())
	}
	err.Message = fmt.Sprintf("%.200s", strings.Join(strings.Fields(string(body)), " "))
	if target, _ := incoming.Location(); target != nil {
		err.Message = fmt.Sprintf("redirects are not followed; if %s://%s is the cluster, make it the endpoint",
			target.Scheme, target.Host)
	}
	return err
}

// awaitsLogin reports whether the login file has changed since it was read, or may change soon.
func (c *Client) awaitsLogin(status int, login string) bool {
	if c.settings.loginFile == "" || status != http.StatusUnauthorized && status != http.StatusForbidden {
		return false
	}
	latest, _ := c.settings.readLogin()
	return latest != login || status == http.StatusUnauthorized && c.accepted.Load()
}

// isTLSError examines the text, because the alerts that a server sends have no exported type.
func isTLSError(err error) bool {
	text := fmt.Sprint(err)
	return strings.Contains(text, "tls: ") &&
		(strings.Contains(text, "certificate") || strings.Contains(text, "does not look like a TLS handshake"))
}
