// Runs the scenario that the argument names. driver.py has the same ones.
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"sync"
	"time"

	"example.com/conclave.git/libs/client/go/conclave"
)

const lockKey = "jobs/lock"

var client, _ = conclave.NewClient()
var background = context.Background()

func check(err error) {
	if err != nil {
		panic(err)
	}
}

// keyOf returns the holder's key, or the name of the lock if that key is gone.
func keyOf(lock *conclave.ConclaveLock) string {
	entries, err := client.ListKeys(background, lockKey+"/", "/")
	check(err)
	for _, entry := range entries {
		if entry.Revision == lock.Token {
			return entry.Key
		}
	}
	return lockKey
}

// compete ignores the signal of a loss, so that only the lock's writes protect the key.
func compete() {
	for {
		err := client.RunLocked(background, lockKey, 2*time.Second, func(_ context.Context, lock *conclave.ConclaveLock) error {
			key := fmt.Sprint(keyOf(lock), ".fenced/", lock.Token)
			err := lock.Put(background, key, "")
			time.Sleep(500 * time.Millisecond)
			// After a loss, lock.Delete would fail without a request to the server.
			route := fmt.Sprintf("keys/%s?lock=%s@%d", key, lock.Key, lock.Token)
			if client.Write(background, "DELETE", route, "", nil).OK() && err == nil {
				fmt.Println("wrote")
			}
			return nil
		})
		if !errors.Is(err, conclave.ErrConclaveLockLost) {
			check(err)
		}
	}
}

func queue() {
	var all sync.WaitGroup
	for range 200 {
		all.Add(1)
		go func() {
			defer all.Done()
			check(client.RunLocked(background, lockKey, 600*time.Second, func(ctx context.Context, lock *conclave.ConclaveLock) error {
				return lock.Put(ctx, "jobs/count", client.Send(ctx, "GET", "keys/jobs/count", "", nil).Body+"x")
			}))
		}()
	}
	all.Wait()
}

func lose() {
	err := client.RunLocked(background, lockKey, 600*time.Second, func(ctx context.Context, lock *conclave.ConclaveLock) error {
		if errors.Is(client.RunLocked(ctx, lockKey, 30*time.Second, nil, conclave.WithMaxWait(time.Second)), conclave.ErrLocked) {
			fmt.Println("timeout")
		}
		check(client.Commit(ctx, conclave.Txn{Delete: []string{keyOf(lock)}}))
		successor := "locks/" + lockKey + "?ttl=600&id=successor-of-the-first-holder"
		check(client.Send(ctx, "PUT", successor, "successor", nil).Err())
		if lock.Put(ctx, "jobs/late", "") == conclave.ErrConclaveLockLost {
			fmt.Println("rejected", context.Cause(ctx) == conclave.ErrConclaveLockLost)
		}
		return nil
	})
	if !errors.Is(err, conclave.ErrConclaveLockLost) {
		panic(err)
	}
}

func renew() {
	fmt.Println("renewed", client.Send(background, "POST", "renew/"+lockKey, "", conclave.Headers{"If-Match": "1"}).OK())
}

func release() {
	check(client.RunLocked(background, lockKey, 600*time.Second, func(context.Context, *conclave.ConclaveLock) error { return nil }))
}

func level() {
	entries, err := client.ListKeys(background, "jobs/", "/")
	check(err)
	for _, entry := range entries {
		if entry.Revision == 0 {
			fmt.Println(entry.Key, "folder")
		} else {
			fmt.Println(entry.Key, len(entry.Value))
		}
	}
}

func serve() {
	go client.RegisterWithTTL(background, "services/a", "", 30*time.Second)
	go client.RunLocked(background, lockKey, 8*time.Second, func(ctx context.Context, _ *conclave.ConclaveLock) error {
		fmt.Println("held")
		<-ctx.Done()
		fmt.Println("lost")
		return nil
	})
	changed := func(config conclave.State) { fmt.Println("config", config.Len()) }
	onStale := conclave.OnStale(func(isStale bool) { fmt.Println("stale", isStale) })
	check(client.Follow(background, "config/", changed, onStale))
}

func main() {
	map[string]func(){"compete": compete, "queue": queue, "lose": lose, "renew": renew, "release": release, "level": level, "serve": serve}[os.Args[1]]()
}
