// Runs the scenario that the argument names. driver.py has the same ones.
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"sync"
	"time"
)

const lockKey = "jobs/lock"

var client, _ = NewClient()
var background = context.Background()

func check(err error) {
	if err != nil {
		panic(err)
	}
}

// compete ignores the signal of a loss, so that only the lock's writes protect the key.
func compete() {
	for {
		check(client.RunLocked(background, lockKey, 2*time.Second, func(_ context.Context, lock *ConclaveLock) error {
			key := fmt.Sprint(lockKey, ".fenced/", lock.Token)
			err := lock.Put(background, key, "")
			time.Sleep(500 * time.Millisecond)
			// The original would reject the delete itself after a loss, without a request to the server.
			unaware := &ConclaveLock{lockKey, lock.Token, client, background, func() {}}
			if unaware.Delete(background, key) == nil && err == nil {
				fmt.Println("wrote")
			}
			return nil
		}))
	}
}

func queue() {
	var all sync.WaitGroup
	for range 200 {
		all.Add(1)
		go func() {
			defer all.Done()
			check(client.RunLocked(background, lockKey, 600*time.Second, func(ctx context.Context, lock *ConclaveLock) error {
				return lock.Put(ctx, "jobs/count", client.Send(ctx, "GET", "keys/jobs/count", "", nil).Body+"x")
			}))
		}()
	}
	all.Wait()
}

func lose() {
	check(client.RunLocked(background, lockKey, 600*time.Second, func(ctx context.Context, lock *ConclaveLock) error {
		limited, cancel := context.WithTimeout(ctx, time.Second)
		defer cancel()
		if errors.Is(client.RunLocked(limited, lockKey, 30*time.Second, nil), context.DeadlineExceeded) {
			fmt.Println("timeout")
		}
		client.Write(ctx, "DELETE", "keys/"+lockKey, "", nil)
		client.Write(ctx, "PUT", "keys/"+lockKey, "successor", nil)
		if lock.Put(ctx, "jobs/late", "") == ErrConclaveLockLost {
			fmt.Println("rejected", context.Cause(ctx) == ErrConclaveLockLost)
		}
		return nil
	}))
}

func renew() {
	fmt.Println("renewed", client.Send(background, "POST", "renew/"+lockKey, "", Headers{"If-Match": "1"}).OK())
}

func release() {
	check(client.RunLocked(background, lockKey, 600*time.Second, func(context.Context, *ConclaveLock) error { return nil }))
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
	go client.Register(background, "services/a", "")
	go client.RunLocked(background, lockKey, 8*time.Second, func(ctx context.Context, _ *ConclaveLock) error {
		fmt.Println("held")
		<-ctx.Done()
		fmt.Println("lost")
		return nil
	})
	changed := func(config map[string]string) { fmt.Println("config", len(config)) }
	check(client.FollowWithStaleness("config/", changed, func(isStale bool) { fmt.Println("stale", isStale) }))
}

func main() {
	map[string]func(){"compete": compete, "queue": queue, "lose": lose, "renew": renew, "release": release, "level": level, "serve": serve}[os.Args[1]]()
}
