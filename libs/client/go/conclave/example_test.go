//go:build go1.22

package conclave

import (
	"context"
	"errors"
	"fmt"
	"log"
	"log/slog"
	"strconv"
	"time"
)

// The examples are inside the package, because its import path depends on the Git URL.
var (
	client *Client
	ctx    context.Context
)

func ExampleNewClient() {
	client, err := NewClient(
		WithEndpoints("https://gateway-1:2379", "https://gateway-2:2379"),
		WithLoginFile("/run/secrets/conclave"),
		WithLogger(slog.With("component", "conclave")),
	)
	if err != nil {
		log.Fatal(err)
	}
	defer client.Close()
}

func ExampleClient_Update() {
	count, err := client.Update(ctx, "app/counter", func(value string, exists bool) (string, error) {
		if !exists {
			return "1", nil
		}
		count, err := strconv.Atoi(value)
		return strconv.Itoa(count + 1), err
	})
	fmt.Println(count, err)
}

func ExampleClient_Commit() {
	job, etag, err := client.Get(ctx, "app/pending/1")
	if err != nil || etag == "" {
		return
	}
	err = client.Commit(ctx, Txn{
		If:     []Condition{{Key: "app/pending/1", ETag: etag}},
		Put:    map[string]string{"app/running/1": job},
		Delete: []string{"app/pending/1"},
	})
	if errors.Is(err, ErrConditionFailed) {
		fmt.Println("another worker has the job")
	}
}

func ExampleClient_RunLocked() {
	err := client.RunLocked(ctx, "app/locks/job", 30*time.Second, func(ctx context.Context, lock *ConclaveLock) error {
		return lock.Put(ctx, "app/job/state", "done")
	}, WithMaxWait(5*time.Second))
	if errors.Is(err, ErrLocked) {
		fmt.Println("the job is running elsewhere")
	} else if err != nil {
		log.Fatal(err)
	}
}

func ExampleClient_Follow() {
	log.Fatal(client.Follow(ctx, "app/config/", func(config State) {
		color, _ := config.Get("app/config/color")
		fmt.Println(color)
	}))
}
