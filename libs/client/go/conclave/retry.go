//go:build go1.22

package conclave

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"strings"
	"time"
)

const (
	// attemptTimeoutMax is longer than a server's own timeout for a request, which gives a better error.
	attemptTimeoutMax = 10 * time.Second
	firstDelay        = 100 * time.Millisecond
	delayMax          = 2 * time.Second
)

// A request describes the attempts of one HTTP request.
type request struct {
	method, route, body string
	headers             Headers

	ttl        time.Duration // If set, every endpoint is tried within half of this time.
	wait       time.Duration // The time for which the server may delay its response.
	persistent bool          // Only the context limits the retries, and not the client's timeout.
	isRenewal  bool
	isJSONAPI  bool // The request is a read, and its route follows "/v3/".
	// stream consumes the body of a successful response, and returns why it has ended.
	stream func(body io.Reader) error
}

// Send repeats a request until it has a final status, for a part of the API that has no method of
// its own. The route follows "/api/", so pass keys through [net/url.QueryEscape]. Use [Client.Write]
// for a write, which Send could apply twice.
func (c *Client) Send(ctx context.Context, method, route, body string, headers Headers) Response {
	ctx, end := c.begin(ctx)
	defer end()
	r := request{method: method, route: route, body: body, headers: headers}
	if r.isRenewal = strings.HasPrefix(route, "renew"); r.isRenewal && len(c.endpoints) > 1 {
		r.ttl = 4 * time.Second // The key's TTL is unknown, and may be short.
	}
	return c.send(ctx, r)
}

// send repeats a request on the endpoints in turn. Each round waits twice as long for a response as
// the one before, in case all servers are slow instead of frozen.
func (c *Client) send(ctx context.Context, r request) Response {
	round := max(2, len(c.endpoints)) // One endpoint can stand for several servers.
	timeout, delays := attemptTimeoutMax, backoff{limit: firstDelay, limitMax: delayMax}
	if r.ttl > 0 {
		timeout = min(timeout, r.ttl/2/time.Duration(round))
		delays.limitMax = min(delayMax, r.ttl/10)
	}
	if !r.persistent {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeoutCause(ctx, c.settings.timeout, errNoResponse)
		defer cancel()
	}
	// A frozen server must not use up a short deadline.
	if deadline, ok := ctx.Deadline(); ok {
		timeout = min(timeout, max(time.Until(deadline)/2, time.Second))
	}
	// The failure to report if ctx ends the first attempt. A server that may wait has not failed.
	last := failure(&Error{Server: c.endpoints[c.current.Load()].url, temporary: r.wait == 0})
	for attempts := 1; ctx.Err() == nil; attempts++ {
		limited, cancel := context.WithTimeoutCause(ctx, timeout+r.wait, errNoResponse)
		response := c.attempt(limited, r)
		cancel()
		if !response.isTemporary() {
			return response
		} else if ctx.Err() != nil {
			break // The attempt before this one has the reason for the failure.
		}
		last = response
		if attempts%round == 0 {
			timeout = min(2*timeout, attemptTimeoutMax)
		}
		if attempts == 2*round {
			c.log().Warn("conclave: no server is available; retrying", "error", last.err)
		}
		if attempts < round {
			delays.limit = min(firstDelay, timeout/4)
		}
		delays.sleep(ctx)
	}
	return last.endedBy(ctx)
}

// endedBy adds the caller's reason for giving up to the last failure of a request.
func (r Response) endedBy(ctx context.Context) Response {
	ended := contextError(ctx)
	if context.Cause(ctx) == errNoResponse {
		ended = errNoResponse
	} else if ended != context.DeadlineExceeded {
		r.err.temporary = false // The caller has given up, and the servers may be fine.
	}
	if r.err.Err == nil {
		r.err.Err = ended
	} else if ended != errNoResponse {
		r.err.Err = fmt.Errorf("%w: %w", r.err.Err, ended)
	}
	if r.Status == 0 {
		r.Body = r.err.Error()
	}
	return r
}

// A backoff gives growing delays, which are random so that clients do not retry together.
type backoff struct{ limit, limitMax time.Duration }

func (b *backoff) sleep(ctx context.Context) {
	b.limit = min(b.limit, b.limitMax)
	sleep(ctx, b.limit/2+rand.N(b.limit/2+1))
	b.limit *= 2
}

func sleep(ctx context.Context, delay time.Duration) {
	timer := time.NewTimer(delay)
	defer timer.Stop()
	select {
	case <-ctx.Done():
	case <-timer.C:
	}
}

// cleanUp deletes a lock or a registration, even if ctx has ended. It gives up after 5 to 60 seconds.
// The key then remains for its TTL, so a longer TTL gets more time.
func (c *Client) cleanUp(ctx context.Context, route string, headers Headers, ttl time.Duration) {
	limit := min(max(ttl/6, 5*time.Second), time.Minute)
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), limit)
	defer cancel()
	r := request{method: "DELETE", route: route, headers: headers, ttl: limit, persistent: true}
	if response := c.send(ctx, r); response.isTemporary() {
		c.log().Warn("conclave: a lock or registration may remain until its TTL ends", "error", response.err)
	}
}

func checkTTL(ttl time.Duration) error {
	if ttl < time.Second || ttl%time.Second != 0 {
		return fmt.Errorf("conclave: ttl must be a positive number of whole seconds, got %v", ttl)
	}
	return nil
}
