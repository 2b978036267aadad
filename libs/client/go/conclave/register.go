//go:build go1.22

package conclave

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"time"
)

// checkIntervalMax limits the time for which a deleted registration is missing.
const checkIntervalMax = 3 * time.Second

// Register writes a key with a TTL of whole seconds, and then calls work, so the key exists when work
// begins. It renews the key, and writes it again if it is lost. It deletes the key as soon as ctx ends
// or work returns, and returns the error of work.
//
// Register outlasts outages, also at the start. If the first write is rejected, work is not called.
// If the user is denied later, the context of work is canceled, and Register returns that error.
//
// Processes that register the same key and value share it. If another process registers a different
// value, this one waits until that registration has ended.
func (c *Client) Register(ctx context.Context, key, value string, ttl time.Duration, work func(context.Context) error) (err error) {
	if err := checkTTL(ttl); err != nil {
		return err
	}
	ctx, end := c.begin(ctx)
	defer end()
	r := &registration{client: c, key: key, value: value, ttl: ttl}
	if response := r.put(ctx, nil); !response.OK() {
		return fmt.Errorf("cannot register %q: %w", key, response.Err())
	}
	ctx, cancel := context.WithCancelCause(ctx)
	denial := make(chan error)
	go func() {
		err := r.keep(ctx)
		cancel(err)
		c.cleanUp(ctx, keyRoute(key), conditionOn(r.written), ttl)
		denial <- err
	}()
	defer func() {
		cancel(nil)
		if denied := <-denial; denied != nil && !errors.Is(err, denied) {
			err = errors.Join(denied, err)
		}
	}()
	return work(ctx)
}

// RegisterWithTTL is [Client.Register] for a caller that has no work to start. It keeps the key until
// ctx ends, and then returns nil.
func (c *Client) RegisterWithTTL(ctx context.Context, key, value string, ttl time.Duration) error {
	return c.Register(ctx, key, value, ttl, func(ctx context.Context) error {
		<-ctx.Done()
		return nil
	})
}

// A registration renews the key whichever process wrote it, but deletes only its own write. Of
// several workers with one key, only the last to write it thus removes it when it stops.
type registration struct {
	client     *Client
	key, value string
	ttl        time.Duration
	written    string // The ETag of this registration's last write.
	renewing   string // The ETag to renew, or empty while the key has another value.
}

// keep returns nil when ctx ends, or the error if the user is denied.
func (r *registration) keep(ctx context.Context) error {
	for {
		sleep(ctx, min(r.ttl/3, checkIntervalMax))
		switch response := r.refresh(ctx); {
		case ctx.Err() != nil:
			return nil
		case response.Code == "unauthenticated" || response.Code == "permission-denied":
			return fmt.Errorf("cannot keep the registration %q: %w", r.key, response.Err())
		case !response.OK() && response.Code != "precondition-failed":
			r.client.log().Warn("conclave: cannot keep the registration", "key", r.key, "error", response.err)
		}
	}
}

func (r *registration) refresh(ctx context.Context) Response {
	if r.renewing != "" {
		if renewed := r.renew(ctx); renewed.Code != "precondition-failed" && renewed.Code != "no-ttl" {
			return renewed
		}
	}
	current := r.client.send(ctx, request{method: "GET", route: keyRoute(r.key), ttl: r.ttl, persistent: true})
	switch {
	case current.Code == "key-not-found":
		return r.put(ctx, conditionOn(""))
	case !current.OK():
		return current
	case current.Body != r.value:
		if r.renewing != "" {
			r.client.log().Warn("conclave: another value has replaced the registration", "key", r.key)
		}
		r.renewing = ""
		return current
	}
	r.renewing = current.ETag
	if renewed := r.renew(ctx); renewed.Code != "no-ttl" {
		return renewed
	}
	return r.put(ctx, conditionOn(current.ETag))
}

func (r *registration) renew(ctx context.Context) Response {
	return r.client.send(ctx, request{method: "POST", route: "renew?key=" + url.QueryEscape(r.key),
		headers: conditionOn(r.renewing), ttl: r.ttl, persistent: true, isRenewal: true})
}

// put repeats a write whose ID or TTL has expired during an outage, because that is harmless here.
func (r *registration) put(ctx context.Context, conditions Headers) (response Response) {
	route := fmt.Sprintf("%s&ttl=%d", keyRoute(r.key), r.ttl/time.Second)
	for range 3 {
		response = r.client.write(ctx, request{method: "PUT", route: route, body: r.value,
			headers: conditions, ttl: r.ttl, persistent: true})
		isGone := response.OK() && response.header.Get("Conclave-TTL") == "0"
		if !isGone && response.Code != "write-id-rejected" {
			break
		}
	}
	if response.OK() {
		r.written, r.renewing = response.ETag, response.ETag
	}
	return response
}
