//go:build go1.22

package conclave

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// closeTimeout keeps a function that ignores its context from blocking Close forever.
const closeTimeout = 30 * time.Second

// A Client is a connection to a cluster. It is safe for concurrent use.
type Client struct {
	// A pointer, so that printing a Client shows an address instead of the password.
	settings  *settings
	endpoints []*endpoint
	current   atomic.Int64 // The index of the endpoint for the next attempt.
	accepted  atomic.Bool  // A server has accepted the client's certificate and login.
	clock     clusterClock

	closeMutex sync.RWMutex // Orders additions to calls before the wait in Close.
	calls      sync.WaitGroup
	open       context.Context // Ends with Close.
	endOpen    context.CancelFunc
}

// NewClient checks the settings and returns a client, which connects at its first call. Unless an
// option overrides them, it reads these environment variables:
//
//	ENDPOINTS            Comma-separated URLs, by default http://127.0.0.1:2379
//	LOGIN                USER:PASSWORD
//	LOGIN_FILE           A file with USER:PASSWORD, which overrides LOGIN
//	CA_FILE              The CA of the servers' certificates, by default the host's CAs
//	CERT_FILE, KEY_FILE  The client certificate and its key
//
// A client with TLS settings refuses to send a password to an http URL. Proxies are selected by
// [net/http.ProxyFromEnvironment], and no redirect is followed.
func NewClient(options ...Option) (*Client, error) {
	s, err := newSettings(options)
	if err != nil {
		return nil, fmt.Errorf("conclave: %w", err)
	}
	c := &Client{settings: &s, clock: clusterClock{start: time.Now()}}
	for i, url := range s.urls {
		if url = strings.TrimSpace(url); url == "" {
			continue
		}
		e, err := newEndpoint(url, &s)
		if err != nil {
			// The error omits the URL, which may contain a password.
			return nil, fmt.Errorf("conclave: endpoint %d %w", i+1, err)
		}
		c.endpoints = append(c.endpoints, e)
	}
	if len(c.endpoints) == 0 {
		return nil, errors.New("conclave: the list of endpoints is empty")
	}
	c.open, c.endOpen = context.WithCancel(context.Background())
	return c, nil
}

// Close cancels all calls in progress, waits until they have released their locks and deleted their
// registrations, and closes the connections. Those calls and all later ones return [ErrClosed], which
// is also the cause with which the context of a running function ends.
//
// A lock stays held until its function returns. If that takes more than 30 seconds, as it does when
// the function itself calls Close, Close returns an error.
func (c *Client) Close() error {
	c.closeMutex.Lock()
	c.endOpen()
	c.closeMutex.Unlock()
	closed := make(chan struct{})
	go func() {
		c.calls.Wait()
		for _, e := range c.endpoints {
			e.requests.CloseIdleConnections()
			e.renewals.CloseIdleConnections()
		}
		close(closed)
	}()
	timer := time.NewTimer(closeTimeout)
	defer timer.Stop()
	select {
	case <-closed:
		return nil
	case <-timer.C:
		return fmt.Errorf("conclave: a call is still running %v after Close", closeTimeout)
	}
}

// begin returns a context that also ends with Close, which waits until end is called.
func (c *Client) begin(ctx context.Context) (_ context.Context, end func()) {
	ctx, cancel := context.WithCancelCause(ctx)
	c.closeMutex.RLock()
	defer c.closeMutex.RUnlock()
	if c.open.Err() != nil {
		cancel(ErrClosed)
		return ctx, func() {}
	}
	c.calls.Add(1)
	stop := context.AfterFunc(c.open, func() { cancel(ErrClosed) })
	return ctx, func() {
		stop()
		cancel(nil)
		c.calls.Done()
	}
}

// contextError is ctx.Err, or ErrClosed if Close has ended ctx.
func contextError(ctx context.Context) error {
	if context.Cause(ctx) == ErrClosed {
		return ErrClosed
	}
	return ctx.Err()
}

func (c *Client) log() *slog.Logger { return cmp.Or(c.settings.logger, slog.Default()) }
