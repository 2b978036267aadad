//go:build go1.22

package conclave

import (
	"context"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"net/http"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
)

const resetEvent, heartbeatEvent = "event: reset\nid: reset\ndata: {}\n\n", "event: heartbeat\ndata: {}\n\n"

func putEvent(key string, value any) string {
	return fmt.Sprintf("event: put\ndata: {\"key\":%q,\"value\":\"%v\"}\n\n", key, value)
}

func syncEvent(id int) string { return fmt.Sprintf("event: sync\nid: %d\ndata: {}\n\n", id) }

// streaming sends events, and ends the stream when it receives from end.
func streaming(end <-chan struct{}, events ...string) reply {
	return func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "text/event-stream")
		io.WriteString(w, strings.Join(events, ""))
		w.(http.Flusher).Flush()
		select {
		case <-end:
		case <-r.Context().Done():
		}
	}
}

func TestFollowerResumesAndShowsOnlyCompleteStates(t *testing.T) {
	ctx, _ := start(t)
	end, stale := make(chan struct{}, 1), make(chan struct{}, 1)
	afterStale := func(next reply) reply {
		return func(w http.ResponseWriter, r *http.Request) { <-stale; next(w, r) }
	}
	s := serve(t,
		streaming(end, resetEvent, ": comment\r\n\r\n", putEvent("a", 1), syncEvent(1), putEvent("half", 2)),
		afterStale(streaming(end, heartbeatEvent)),
		afterStale(streaming(end, resetEvent, heartbeatEvent, putEvent("b", 3), putEvent("c", 3),
			"event: delete\ndata: {\"keyBase64\":\"Yw==\"}\n\n", syncEvent(3))),
		afterStale(denied))
	var seen []any
	err := connect(t, s.URL).Follow(ctx, "", func(state State) {
		if seen = append(seen, state); len(seen) == 1 {
			end <- struct{}{}
		}
	}, OnStale(func(isStale bool) {
		if seen = append(seen, isStale); isStale {
			stale <- struct{}{}
		} else {
			end <- struct{}{}
		}
	}))
	expectError(t, err, ErrPermissionDenied)
	expect(t, seen, "[map[a:1] true false true map[b:3] false true]")
	expect(t, s.header("Last-Event-ID"), []string{"", "1", "1", "3"})
}

func TestFollowWithStalenessReportsMapsAndOutages(t *testing.T) {
	ctx, cancel := start(t)
	end := make(chan struct{})
	afterStale := func(w http.ResponseWriter, r *http.Request) { <-ctx.Done(); denied(w, r) }
	s := serve(t, streaming(end, putEvent("a", 1), syncEvent(1)), afterStale)
	var seen []any
	expectError(t, connect(t, s.URL).FollowWithStaleness("",
		func(entries map[string]string) { seen = append(seen, entries); close(end) },
		func(isStale bool) { seen = append(seen, isStale); cancel() }), ErrPermissionDenied)
	expect(t, seen, "[map[a:1] true]")
}

func TestSlowFollowerSkipsToTheNewestState(t *testing.T) {
	ctx, cancel := start(t)
	var changes strings.Builder
	for i := 1; i <= 1000; i++ {
		changes.WriteString(putEvent("a", i) + syncEvent(i))
	}
	// The client reconnects only after it has read all changes.
	busy, read := make(chan struct{}), make(chan struct{})
	s := serve(t, streaming(busy, putEvent("a", 0), syncEvent(0)), streaming(busy, changes.String()),
		canceling(func() { close(read) }))
	var seen []string
	expectError(t, connect(t, s.URL).FollowContext(ctx, "", func(entries map[string]string) {
		if seen = append(seen, entries["a"]); len(seen) > 1 {
			cancel()
			return
		}
		close(busy)
		<-read
	}, nil), context.Canceled)
	expect(t, seen, "[0 1000]")
}

func TestStatesMatchAMapAndNeverChange(t *testing.T) {
	seed, err := strconv.ParseUint(os.Getenv("SEED"), 10, 64)
	if err != nil {
		seed = rand.Uint64()
	}
	t.Log("SEED", seed)
	random := rand.New(rand.NewPCG(seed, 0))
	states, models := []State{{}}, []map[string]string{{}}
	for i := range 2000 {
		state, model, key := states[i], maps.Clone(models[i]), strconv.Itoa(random.IntN(60))
		if random.IntN(3) == 0 {
			state = state.without(key)
			delete(model, key)
		} else {
			state, model[key] = state.with(key, strconv.Itoa(i)), strconv.Itoa(i)
		}
		states, models = append(states, state), append(models, model)
	}
	for i, state := range states {
		expect(t, maps.Equal(state.Map(), models[i]), true)
		expect(t, state.Len(), len(models[i]))
		value, _ := state.Get("7")
		expect(t, value, models[i]["7"])
		var keys []string
		state.All()(func(key, _ string) bool {
			keys = append(keys, key)
			return len(keys) < 20
		})
		expect(t, len(keys), min(20, state.Len()))
		expect(t, slices.IsSorted(keys), true)
	}
}

func TestChangeDoesNotCopyAllKeys(t *testing.T) {
	var state State
	for i := range 20_000 {
		state = state.with(fmt.Sprintf("%05d", i), "")
	}
	// The depth of a key is about 20, and exceeds 100 with a probability below 1e-20.
	if count := testing.AllocsPerRun(10, func() { state.with("19999", "x").without("00000") }); count > 200 {
		t.Fatalf("two changes took %v allocations", count)
	}
}
