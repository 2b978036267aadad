//go:build go1.22

package conclave

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"regexp"
	"slices"
	"testing"
	"time"
)

func idle(context.Context, *ConclaveLock) error { return nil }

func untilLost(ctx context.Context, _ *ConclaveLock) error { <-ctx.Done(); return nil }

// on replies to one method, and lets all others succeed.
func on(method string, script reply) reply {
	return func(w http.ResponseWriter, r *http.Request) {
		if r.Method == method {
			script(w, r)
		}
	}
}

func TestFreeLockTakesTwoRequestsAndNamesItsHolder(t *testing.T) {
	ctx, _ := start(t)
	s := serve(t, grant("600"))
	client := connect(t, s.URL)
	expectError(t, client.RunLocked(ctx, "a b", longTTL, func(ctx context.Context, lock *ConclaveLock) error {
		expect(t, lock.Key, "a b")
		expect(t, lock.Token, 7)
		expect(t, lock.QueueToken(), 7)
		return ctx.Err()
	}), nil)
	expectError(t, client.Campaign(ctx, "a b", "me", longTTL, func(context.Context, *ConclaveLock) error { return io.EOF }), io.EOF)
	expectText(t, client.RunLocked(ctx, "a", 30, nil), "whole seconds")
	host, _ := os.Hostname()
	expect(t, s.methods(), "PUT DELETE PUT DELETE")
	expect(t, regexp.MustCompile(`^lock-[0-9a-f]{32}$`).MatchString(s.parameter("id")[0]), true)
	expect(t, s.bodies(), []string{fmt.Sprint(host, ":", os.Getpid()), "", "me", ""})
	expect(t, len(slices.Compact(s.parameter("id"))), 2)
}

func TestWritesAreGuardedUntilTheRelease(t *testing.T) {
	ctx, _ := start(t)
	s := serve(t, grant("600"), clusterTime, done)
	var released *ConclaveLock
	expectError(t, connect(t, s.URL).RunLocked(ctx, "a b", longTTL, func(ctx context.Context, lock *ConclaveLock) error {
		released = lock
		return errors.Join(lock.Put(ctx, "k", "v"), lock.PutIf(ctx, "k", "v", ""), lock.Delete(ctx, "k"),
			lock.Commit(ctx, Txn{}), lock.Write(ctx, "PUT", "keys/web#1", "", nil).Err())
	}), nil)
	expect(t, released.Put(ctx, "k", "v") == ErrConclaveLockLost, true)
	expect(t, slices.Compact(s.parameter("lock")), []string{"", "a b/id@7", ""})
	expect(t, len(s.bodies()), 8)
}

func TestGrantWithoutAHeaderIsReleased(t *testing.T) {
	ctx, _ := start(t)
	headers := []string{"Conclave-TTL", "600", "Conclave-Fencing-Token", "7", "Conclave-Lock", "a/id@7"}
	for i := 0; i < len(headers); i += 2 {
		s := serve(t, respond(204, "", slices.Delete(slices.Clone(headers), i, i+2)...))
		expectText(t, connect(t, s.URL).RunLocked(ctx, "a", longTTL, nil), headers[i])
		s.expectRelease(t, "PUT")
	}
}

func TestWaiterKeepsItsIDOnEveryServer(t *testing.T) {
	ctx, _ := start(t)
	first, second := serve(t, lockHeld, unavailable), serve(t, lockLost, grant("0"), grant("600"))
	expectError(t, connect(t, first.URL, second.URL).RunLocked(ctx, "a", 30*time.Second, idle), nil)
	second.expectRelease(t, "PUT PUT PUT")
	expect(t, first.parameter("wait"), "[1 10]")
	expect(t, len(slices.Compact(append(first.parameter("id"), second.parameter("id")...))), 1)
}

func TestWaiterThatGivesUpLeavesTheQueue(t *testing.T) {
	ctx, cancel := start(t)
	s := serve(t, canceling(cancel), done)
	expectError(t, connect(t, s.URL).RunLocked(ctx, "a", longTTL, nil), context.Canceled)
	s.expectRelease(t, "PUT")
}

func TestTryLockNeedsAServerToReportTheHolder(t *testing.T) {
	ctx, _ := start(t)
	for _, failure := range []reply{down, frozen} {
		free := serve(t, grant("600"))
		expectError(t, connect(t, serve(t, failure).URL, free.URL).TryRunLocked(ctx, "a", longTTL, idle), nil)
		expect(t, slices.Compact(free.parameter("wait")), []string{""})
	}
	taken := connect(t, serve(t, down).URL, serve(t, on("PUT", lockHeld)).URL)
	expectError(t, taken.TryRunLocked(ctx, "a", longTTL, nil), ErrLocked)
	unknown := connectWith(t, timeoutFor(ErrUnavailable), WithEndpoints(serve(t, on("PUT", down)).URL))
	expectError(t, unknown.TryRunLocked(ctx, "a", longTTL, nil), ErrUnavailable)
}

func TestLimitedWaitEndsWithTheResultOfAServer(t *testing.T) {
	ctx, _ := start(t)
	afterWait := func(last reply) reply {
		return on("PUT", func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Query().Has("wait") {
				frozen(w, r)
			} else {
				last(w, r)
			}
		})
	}
	for expected, last := range map[error]reply{ErrLocked: lockHeld, ErrUnavailable: down, nil: grant("600")} {
		s := serve(t, afterWait(last))
		client := connectWith(t, timeoutFor(expected), WithEndpoints(s.URL))
		expectError(t, client.RunLocked(ctx, "a", longTTL, idle, WithMaxWait(100*time.Millisecond)), expected)
		expectText(t, s.methods(), "PUT DELETE")
	}
}

func TestLimitOfTheWaitDoesNotCancelTheWork(t *testing.T) {
	ctx, _ := start(t)
	client := connect(t, serve(t, grant("600")).URL)
	expectError(t, client.RunLocked(ctx, "a", longTTL, func(ctx context.Context, _ *ConclaveLock) error {
		sleep(ctx, 400*time.Millisecond)
		return ctx.Err()
	}, WithMaxWait(200*time.Millisecond)), nil)
}

func TestLockIsLostWhenTheGrantedTTLEnds(t *testing.T) {
	ctx, _ := start(t)
	hangingRenewals := func(w http.ResponseWriter, r *http.Request) {
		on("POST", frozen)(w, r)
		grant("2")(w, r)
	}
	client := connect(t, serve(t, hangingRenewals).URL)
	expectError(t, client.RunLocked(ctx, "a", longTTL, untilLost), ErrConclaveLockLost)
	expectError(t, ctx.Err(), nil)
}

func TestLossIsVisibleBeforeAnyTimerRuns(t *testing.T) {
	ctx, _ := start(t)
	client := connect(t, serve(t, grant("600")).URL)
	expectError(t, client.RunLocked(ctx, "a", longTTL, func(ctx context.Context, lock *ConclaveLock) error {
		now := time.Now()
		lock.expiry.Store(&now) // As after a pause of the process.
		expectError(t, ctx.Err(), context.Canceled)
		expectError(t, context.Cause(ctx), ErrConclaveLockLost)
		return ctx.Err()
	}), ErrConclaveLockLost)
}

func TestOnlyLockLostEndsTheRenewals(t *testing.T) {
	ctx, _ := start(t)
	s := serve(t, grant("16"), denied, respond(204, ""), lockLost, done)
	expectError(t, connect(t, s.URL).RunLocked(ctx, "a", 24*time.Second, untilLost), ErrConclaveLockLost)
	s.expectRelease(t, "PUT POST POST POST")
	expect(t, slices.Compact(s.parameter("token")), []string{"", "7"})
}

func TestRejectedWriteEndsTheWork(t *testing.T) {
	ctx, _ := start(t)
	client := connect(t, serve(t, grant("600"), clusterTime, lockLost, done).URL)
	expectError(t, client.RunLocked(ctx, "a", longTTL, func(ctx context.Context, lock *ConclaveLock) error {
		expect(t, lock.Put(ctx, "k", "v") == ErrConclaveLockLost, true)
		expectError(t, context.Cause(ctx), ErrConclaveLockLost)
		return nil
	}), ErrConclaveLockLost)
}

func TestLockIsRenewedWhileCanceledWorkStops(t *testing.T) {
	ctx, cancel := start(t)
	stopping, stop := context.WithCancel(ctx)
	defer stop()
	s := serve(t, grant("41"), canceling(cancel), done)
	expectError(t, connect(t, s.URL).RunLocked(stopping, "a", time.Minute, func(context.Context, *ConclaveLock) error {
		stop()
		<-ctx.Done()
		return nil
	}), nil)
	s.expectRelease(t, "PUT POST")
}

func TestLeaderCampaignsAgainOnlyAfterALoss(t *testing.T) {
	ctx, _ := start(t)
	s := serve(t, grant("300"), lockLost, done, grant("600"))
	terms := 0
	expectError(t, connect(t, s.URL).RunAsLeader(ctx, "a", "me", longTTL, func(ctx context.Context, _ *ConclaveLock) error {
		if terms++; terms == 1 {
			<-ctx.Done()
			return ctx.Err()
		}
		return io.EOF
	}), io.EOF)
	expect(t, s.methods(), "PUT POST DELETE PUT DELETE")
	expect(t, len(slices.Compact(s.parameter("id"))), 2)
}

func TestFollowerReceivesEachLeaderOnce(t *testing.T) {
	ctx, cancel := start(t)
	s := serve(t, missing, missing, found("a", "1"), respond(304, ""), unavailable, missing, missing, canceling(cancel))
	var seen []any
	err := connect(t, s.URL).FollowLeader(ctx, "e", func(value string, exists bool) { seen = append(seen, value, exists) })
	expectError(t, err, context.Canceled)
	expect(t, seen, []any{"", false, "a", true, "", false})
	expect(t, s.header("If-None-Match"), []string{"", "", "", "1", "1", "1", "", ""})
}
