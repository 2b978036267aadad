//go:build go1.22

package conclave

import (
	"context"
	"fmt"
	"net/url"
	"os"
	"time"
)

const (
	// waitMax is below the read timeout of common proxies, which is 60 seconds.
	waitMax = 30 * time.Second
	// tryTimeout limits the request that ends a limited wait. It outlasts an election.
	tryTimeout = 10 * time.Second
)

// A LockOption changes how [Client.RunLocked] or [Client.Campaign] waits.
type LockOption func(*acquisition)

// WithMaxWait limits the wait for a lock. Unlike a deadline of the context, it does not limit the
// function that runs under the lock.
//
// When the time is over, the call asks a server once more, and returns [ErrLocked] if another client
// holds the lock. If no server responds within 10 more seconds, it returns [ErrUnavailable].
func WithMaxWait(limit time.Duration) LockOption {
	return func(a *acquisition) { a.isLimited, a.limit = true, limit }
}

// An acquisition is one attempt to get a lock. Its ID is in the route, so any server can continue it.
type acquisition struct {
	client      *Client
	name, value string
	route       string
	ttl         time.Duration
	isLimited   bool
	limit       time.Duration
}

func (c *Client) newAcquisition(name, value string, ttl time.Duration, options []LockOption) *acquisition {
	if value == "" {
		host, _ := os.Hostname()
		value = fmt.Sprint(host, ":", os.Getpid())
	}
	// The servers recognize an overwritten key as a lock's only by this form of ID.
	a := &acquisition{client: c, name: name, value: value, ttl: ttl,
		route: fmt.Sprintf("%s&id=lock-%x", lockRoute(name), randomBytes(16))}
	for _, option := range options {
		option(a)
	}
	return a
}

func lockRoute(name string) string { return "locks?key=" + url.QueryEscape(name) }

// acquire returns a grant whose TTL has not ended, or the final failure.
func (a *acquisition) acquire(ctx context.Context) Response {
	if !a.isLimited {
		return a.repeat(ctx, true)
	}
	if a.limit > 0 {
		// A deadline would count as a failure of the server.
		waiting, cancel := context.WithCancel(ctx)
		defer cancel()
		defer time.AfterFunc(a.limit, cancel).Stop()
		if response := a.repeat(waiting, true); response.OK() || waiting.Err() == nil {
			return response
		}
	}
	// The end of the wait says nothing about the lock: the server may have been frozen.
	trying, cancel := context.WithTimeoutCause(ctx, min(tryTimeout, a.client.settings.timeout), errNoResponse)
	defer cancel()
	return a.repeat(trying, false)
}

// repeat sends one request until it has a result. The server keeps the place in the queue for one
// TTL, and each request resumes there. A wait lasts a third of the TTL, which leaves time to move away
// from a frozen server. The first is shorter, so that such a server does not delay a free lock as long.
func (a *acquisition) repeat(ctx context.Context, waits bool) Response {
	r := request{method: "PUT", body: a.value, ttl: min(a.ttl, tryTimeout), persistent: true}
	if waits {
		r.ttl, r.wait = a.ttl, time.Second
	}
	delays := backoff{limit: firstDelay, limitMax: min(delayMax, a.ttl/10)}
	for {
		r.route = fmt.Sprintf("%s&ttl=%d", a.route, a.ttl/time.Second)
		if waits {
			r.route += fmt.Sprintf("&wait=%d", r.wait/time.Second)
		}
		response := a.client.send(ctx, r)
		expiry, _ := response.expiry()
		switch {
		case response.OK() && time.Now().Before(expiry):
			return response
		case response.OK() || response.Code == "lock-lost": // The next request takes a new place.
			delays.sleep(ctx)
		case response.Code != "lock-held" || !waits:
			return response
		}
		if waits {
			r.wait = min(max(a.ttl/3, time.Second), waitMax)
		}
	}
}

// expiry returns the end of a granted TTL on the monotonic clock. It counts from when the request was
// sent, so it is never later than the server's.
func (r Response) expiry() (expiry time.Time, ok bool) {
	if !r.OK() {
		return expiry, false
	}
	ttl, err := time.ParseDuration(r.header.Get("Conclave-TTL") + "s")
	return r.sent.Add(ttl), err == nil
}
