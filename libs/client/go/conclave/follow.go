//go:build go1.22

package conclave

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/url"
	"strings"
	"time"
)

// silenceMax is the time after which a stream counts as dead. Heartbeats arrive every 10 seconds.
const silenceMax = 25 * time.Second

// A FollowOption adds to what [Client.Follow] reports.
type FollowOption func(*follower)

// OnStale calls report with true when the stream has failed or has been silent for 25 seconds, so the
// last state may be out of date. It calls report with false when the stream has resumed.
func OnStale(report func(isStale bool)) FollowOption {
	return func(f *follower) { f.onStale = report }
}

// Follow calls changed with the keys of a prefix, and again after each change, until ctx ends. It
// never shows half of a transaction, and it resumes after an outage, a compaction or a recovery.
//
// All calls are made in the caller's goroutine. If changes arrive faster than changed returns, it
// gets the newest state, and skips those in between.
func (c *Client) Follow(ctx context.Context, prefix string, changed func(State), options ...FollowOption) error {
	ctx, end := c.begin(ctx)
	defer end()
	f := &follower{client: c, prefix: prefix, updates: make(chan update, 1)}
	for _, option := range options {
		option(f)
	}
	var err error
	go func() {
		err = f.run(ctx)
		close(f.updates)
	}()
	var reported update
	for next := range f.updates {
		if next.state != reported.state && ctx.Err() == nil {
			changed(*next.state)
		}
		if next.isStale != reported.isStale && f.onStale != nil && ctx.Err() == nil {
			f.onStale(next.isStale)
		}
		reported = next
	}
	return err
}

// FollowContext is [Client.Follow] with a new map for each call, which suits a small prefix. With a
// large one, it skips states so that copying takes at most a tenth of the time. onStale may be nil.
func (c *Client) FollowContext(ctx context.Context, prefix string, changed func(map[string]string), onStale func(bool)) error {
	return c.Follow(ctx, prefix, func(state State) {
		start := time.Now()
		entries := state.Map()
		copying := time.Since(start)
		changed(entries)
		sleep(ctx, 10*copying-time.Since(start))
	}, OnStale(onStale))
}

// FollowWithStaleness is [Client.FollowContext] without a context. [Client.Close] ends it.
func (c *Client) FollowWithStaleness(prefix string, changed func(map[string]string), onStale func(bool)) error {
	return c.FollowContext(context.Background(), prefix, changed, onStale)
}

type update struct {
	state   *State // Nil until the first state is complete.
	isStale bool
}

// A follower reads events in its own goroutine, so that a slow caller never delays the stream.
type follower struct {
	client  *Client
	prefix  string
	onStale func(bool)
	updates chan update // Holds only the newest.

	newest      update
	draft       State // Between two sync events, the store may never have had this state.
	isResetting bool
	lastID      string
}

// run returns when ctx ends, or with an error that a retry cannot correct.
func (f *follower) run(ctx context.Context) error {
	for delays := (backoff{limit: firstDelay, limitMax: delayMax}); ctx.Err() == nil; delays.sleep(ctx) {
		stream, cancel := context.WithCancelCause(ctx)
		silence := time.AfterFunc(attemptTimeoutMax, func() { cancel(errNoResponse) })
		response := f.client.attempt(stream, request{
			method:  "GET",
			route:   "events?prefix=" + url.QueryEscape(f.prefix),
			headers: Headers{"Last-Event-ID": f.lastID},
			stream:  func(body io.Reader) error { return f.read(body, silence) },
		})
		silence.Stop()
		cancel(nil)
		if ctx.Err() != nil {
			break
		} else if !response.isTemporary() {
			return fmt.Errorf("cannot follow %q: %w", f.prefix, response.Err())
		} else if !f.newest.isStale {
			f.client.log().Warn("conclave: the stream has failed; resuming", "prefix", f.prefix, "error", response.err)
			f.publish(update{f.newest.state, true})
			delays.limit = firstDelay
		}
	}
	return contextError(ctx)
}

// read applies server-sent events until the stream fails. Conclave's have one line of data.
func (f *follower) read(body io.Reader, silence *time.Timer) error {
	fields := map[string]string{}
	for lines := bufio.NewReader(body); ; {
		silence.Reset(silenceMax)
		line, err := lines.ReadString('\n')
		if err != nil {
			return fmt.Errorf("the stream has ended: %w", err)
		}
		if line = strings.TrimRight(line, "\r\n"); line != "" {
			name, value, _ := strings.Cut(line, ":")
			fields[name] = strings.TrimPrefix(value, " ")
			continue
		}
		if err := f.apply(fields["event"], fields["data"]); err != nil {
			return err
		}
		f.lastID = cmp.Or(fields["id"], f.lastID)
		clear(fields)
	}
}

func (f *follower) apply(event, data string) error {
	switch event {
	case "reset":
		f.draft, f.isResetting = State{}, true
	case "put", "delete":
		var encoded entryJSON
		if err := json.Unmarshal([]byte(data), &encoded); err != nil {
			return fmt.Errorf("invalid %s event: %w", event, err)
		}
		if entry := encoded.entry(); event == "put" {
			f.draft = f.draft.with(entry.Key, entry.Value)
		} else {
			f.draft = f.draft.without(entry.Key)
		}
	case "sync":
		state := f.draft
		f.isResetting = false
		f.publish(update{&state, false})
	case "heartbeat":
		if f.newest.isStale && !f.isResetting {
			f.publish(update{f.newest.state, false})
		}
	case "error":
		return fmt.Errorf("the stream has ended: %s", data)
	}
	return nil
}

// publish replaces an update that the caller has not received. It is the only sender, so it never blocks.
func (f *follower) publish(newest update) {
	f.newest = newest
	select {
	case <-f.updates:
	default:
	}
	f.updates <- newest
}
