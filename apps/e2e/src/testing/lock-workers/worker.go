// Increments the counter under the lock until the file "stop" exists.
package main

import (
	"context"
	"fmt"
	"os"
	"strconv"
	"time"

	"example.com/conclave.git/libs/client/go/conclave"
)

func main() {
	client, err := conclave.NewClient()
	check(err)
	log, err := os.OpenFile("log", os.O_WRONLY|os.O_APPEND, 0)
	check(err)
	ttl, err := time.ParseDuration(os.Getenv("TTL") + "s")
	check(err)
	for _, err := os.Stat("stop"); err != nil; _, err = os.Stat("stop") {
		check(client.RunLocked(context.Background(), "app/lock", ttl, func(ctx context.Context, lock *conclave.ConclaveLock) error {
			fmt.Fprintln(log, "begin", os.Args[1])
			count, err := strconv.Atoi(client.Send(ctx, "GET", "keys/app/counter", "", nil).Body)
			check(err)
			check(lock.Put(ctx, "app/counter", strconv.Itoa(count+1)))
			_, err = fmt.Fprintln(log, "end", os.Args[1], count+1)
			return err
		}))
	}
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}
