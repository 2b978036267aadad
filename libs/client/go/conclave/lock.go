//go:build go1.22

package conclave

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync/atomic"
	"time"
)

// A ConclaveLock is a held lock, or a term as leader. The server applies its writes only while it is
// held, and they return [ErrConclaveLockLost] otherwise.
type ConclaveLock struct {
	// Key is the name of the lock.
	Key string
	// Token is the fencing token. It is higher for each holder, whichever client that uses.
	Token int64

	client *Client
	guard  string // The value of the parameter "lock", already encoded.
	expiry atomic.Pointer[time.Time]
	held   context.Context // Ends when the lock is lost or released.
	end    func()          // Ends held, and the context of the work.
}

// QueueToken returns the same number as Token.
func (l *ConclaveLock) QueueToken() int64 { return l.Token }

// RunLocked waits for a lock, holds it while work runs, releases it, and returns the error of work.
// Waiters are served in order, and a lock is not reentrant. If the process dies, the lock passes on
// after ttl, which must be whole seconds.
//
// When another client may hold the lock, the context of work is canceled with the cause
// [ErrConclaveLockLost], and RunLocked returns that error even if work does not. If ctx ends, the
// lock stays held until work returns.
func (c *Client) RunLocked(ctx context.Context, name string, ttl time.Duration, work func(context.Context, *ConclaveLock) error, options ...LockOption) error {
	return c.Campaign(ctx, name, "", ttl, work, options...)
}

// TryRunLocked is like [Client.RunLocked], but returns [ErrLocked] instead of waiting. If no server
// responds within 10 seconds, it returns [ErrUnavailable].
func (c *Client) TryRunLocked(ctx context.Context, name string, ttl time.Duration, work func(context.Context, *ConclaveLock) error) error {
	return c.RunLocked(ctx, name, ttl, work, WithMaxWait(0))
}

// run acquires the lock, and holds it while work runs. ctx must be from Client.begin.
func (a *acquisition) run(ctx context.Context, work func(context.Context, *ConclaveLock) error) (wasLost bool, err error) {
	if err := checkTTL(a.ttl); err != nil {
		return false, err
	} else if ctx.Err() != nil {
		return false, contextError(ctx)
	}
	grant := a.acquire(ctx)
	lock, err := a.lockOf(grant)
	if err != nil {
		a.client.cleanUp(ctx, a.route, nil, 0) // Leaves the queue, with the shortest delay for the caller.
		return false, fmt.Errorf("cannot acquire the lock %q: %w", a.name, err)
	}
	route := fmt.Sprint(a.route, "&token=", lock.Token)
	defer a.client.cleanUp(ctx, route, nil, a.ttl)

	// The renewals outlast ctx, because work may still be running.
	held, endHold := context.WithCancel(context.WithoutCancel(ctx))
	working, endWork := context.WithCancelCause(ctx)
	lock.held, lock.end = held, func() { endHold(); endWork(ErrConclaveLockLost) }
	renewed := make(chan struct{})
	go func() {
		defer close(renewed)
		lock.renew(route, a.ttl)
	}()
	defer func() {
		lock.end()
		<-renewed
	}()

	err = work(lockContext{working, lock}, lock)
	if lock.isHeld() {
		return false, err
	}
	if err == nil {
		err = ErrConclaveLockLost
	} else if !errors.Is(err, ErrConclaveLockLost) {
		err = fmt.Errorf("%w: %w", ErrConclaveLockLost, err)
	}
	return true, err
}

func (a *acquisition) lockOf(grant Response) (*ConclaveLock, error) {
	if !grant.OK() {
		return nil, grant.Err()
	}
	token, err := strconv.ParseInt(grant.header.Get("Conclave-Fencing-Token"), 10, 64)
	if err != nil {
		return nil, grant.unusable("the header Conclave-Fencing-Token").Err()
	}
	lock := &ConclaveLock{Key: a.name, Token: token, client: a.client, guard: grant.header.Get("Conclave-Lock")}
	if lock.guard == "" {
		return nil, grant.unusable("the header Conclave-Lock").Err()
	}
	expiry, _ := grant.expiry()
	lock.expiry.Store(&expiry)
	return lock, nil
}

// renew keeps the lock until it ends. Only lock-lost or the end of the TTL is a loss. Any other
// failure says nothing about the lock.
func (l *ConclaveLock) renew(route string, ttl time.Duration) {
	// A timer signals the end of the TTL, because a renewal can block.
	timer := time.AfterFunc(l.remaining(), l.end)
	defer timer.Stop()
	r := request{method: "POST", route: route, ttl: ttl, persistent: true, isRenewal: true}
	for {
		if sleep(l.held, l.remaining()-ttl/3*2); !l.isHeld() {
			return
		}
		response := l.client.send(l.held, r)
		expiry, hasTTL := response.expiry()
		if response.Code == "lock-lost" || !l.isHeld() {
			l.end()
			return
		} else if hasTTL {
			l.expiry.Store(&expiry)
			timer.Reset(l.remaining())
			continue
		}
		l.client.log().Warn("conclave: cannot renew the lock", "name", l.Key, "error", response.err)
		sleep(l.held, ttl/10)
	}
}

func (l *ConclaveLock) remaining() time.Duration { return time.Until(*l.expiry.Load()) }

// isHeld reads the clock, because after a pause of the process, the work may run before the timer.
func (l *ConclaveLock) isHeld() bool {
	if l.remaining() <= 0 {
		l.end()
	}
	return l.held.Err() == nil
}

// A lockContext has ended as soon as the TTL has, whether or not the timer has run.
type lockContext struct {
	context.Context
	lock *ConclaveLock
}

func (c lockContext) Done() <-chan struct{} {
	c.lock.isHeld()
	return c.Context.Done()
}

func (c lockContext) Err() error {
	c.lock.isHeld()
	return c.Context.Err()
}

// Write is like [Client.Write]. If the lock is not held, the code of the response is lock-lost.
func (l *ConclaveLock) Write(ctx context.Context, method, route, body string, conditions Headers) Response {
	if !l.isHeld() {
		return Response{Status: 409, Code: "lock-lost", Body: ErrConclaveLockLost.Error()}
	}
	separator := "?"
	if strings.Contains(route, "?") {
		separator = "&"
	}
	response := l.client.Write(ctx, method, route+separator+"lock="+l.guard, body, conditions)
	if response.Code == "lock-lost" {
		l.end()
	}
	return response
}

// Put is [Client.Put] under the lock.
func (l *ConclaveLock) Put(ctx context.Context, key, value string) error {
	return l.Write(ctx, "PUT", keyRoute(key), value, nil).Err()
}

// PutIf is [Client.PutIf] under the lock.
func (l *ConclaveLock) PutIf(ctx context.Context, key, value, etag string) error {
	return putIf(ctx, l, key, value, etag)
}

// Delete removes a key under the lock. It also succeeds if the key does not exist.
func (l *ConclaveLock) Delete(ctx context.Context, key string) error {
	_, err := deleteKey(ctx, l, key)
	return err
}

// Commit is [Client.Commit] under the lock.
func (l *ConclaveLock) Commit(ctx context.Context, txn Txn) error { return commit(ctx, l, txn) }
