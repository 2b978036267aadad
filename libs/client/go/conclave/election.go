//go:build go1.22

package conclave

import (
	"context"
	"fmt"
	"time"
)

// Campaign leads an election for one term. It is [Client.RunLocked] with a value, which
// [Client.Leader] reports while work runs. The default value is HOST:PID.
func (c *Client) Campaign(ctx context.Context, name, value string, ttl time.Duration, work func(context.Context, *ConclaveLock) error, options ...LockOption) error {
	ctx, end := c.begin(ctx)
	defer end()
	_, err := c.newAcquisition(name, value, ttl, options).run(ctx, work)
	return err
}

// RunAsLeader is like [Client.Campaign], but campaigns again after a loss, once work has returned.
// It ends when work returns without a loss, or when ctx ends.
func (c *Client) RunAsLeader(ctx context.Context, name, value string, ttl time.Duration, work func(context.Context, *ConclaveLock) error) error {
	ctx, end := c.begin(ctx)
	defer end()
	for {
		wasLost, err := c.newAcquisition(name, value, ttl, nil).run(ctx, work)
		if !wasLost {
			return err
		}
		c.log().Warn("conclave: campaigning again", "name", name, "error", err)
		sleep(ctx, firstDelay)
	}
}

// Leader returns the value of an election's leader or a lock's holder, and whether there is one.
func (c *Client) Leader(ctx context.Context, name string) (value string, exists bool, err error) {
	return leaderOf(c.Send(ctx, "GET", lockRoute(name), "", nil))
}

func leaderOf(response Response) (value string, exists bool, err error) {
	if response.Code == "key-not-found" {
		return "", false, nil
	} else if !response.OK() {
		return "", false, response.Err()
	}
	return response.Body, true, nil
}

// FollowLeader calls changed with the result of [Client.Leader], and again after each change, until
// ctx ends. It outlasts outages, and can skip a leader whose term was short.
func (c *Client) FollowLeader(ctx context.Context, name string, changed func(value string, exists bool)) error {
	ctx, end := c.begin(ctx)
	defer end()
	r := request{method: "GET", route: lockRoute(name), persistent: true}
	for {
		response := c.send(ctx, r)
		if ctx.Err() != nil {
			return contextError(ctx)
		} else if response.Status == 304 && r.headers != nil {
			continue
		}
		value, exists, err := leaderOf(response)
		if err != nil {
			return fmt.Errorf("cannot follow the leader of %q: %w", name, err)
		}
		isFirst, hadLeader := r.wait == 0, r.headers != nil
		if isFirst || hadLeader || exists {
			changed(value, exists)
		}
		if r.headers = nil; exists {
			r.headers = Headers{"If-None-Match": response.ETag}
		}
		r.wait = silenceMax - attemptTimeoutMax // A dead connection is noticed as soon as in Follow.
		r.route = fmt.Sprintf("%s&wait=%d", lockRoute(name), r.wait/time.Second)
	}
}
