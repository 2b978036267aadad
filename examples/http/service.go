// Follows config/, registers itself under services/, and increments a shared counter.
//
// Usage: go run service.go conclave.go NAME. See README.md for the variables.
package main

import (
	"context"
	"fmt"
	"log"
	"maps"
	"os"
	"os/signal"
	"slices"
	"strconv"
	"syscall"
	"time"
)

func printConfig(config map[string]string) {
	text := "config"
	for _, key := range slices.Sorted(maps.Keys(config)) {
		text += " " + key + "=" + config[key]
	}
	fmt.Println(text)
}

func count(ctx context.Context, client *Client) {
	for ; ctx.Err() == nil; time.Sleep(time.Second) {
		current := client.Send(ctx, "GET", "keys/counter", "", nil)
		value, err := strconv.Atoi(current.Body)
		condition := Headers{"If-Match": current.ETag}
		if current.Code == "key-not-found" {
			condition = Headers{"If-None-Match": "*"}
		} else if err != nil {
			log.Print("cannot count: ", current.Body)
			continue
		}
		if put := client.Write(ctx, "PUT", "keys/counter", strconv.Itoa(value+1), condition); put.OK() {
			fmt.Println("count", value+1)
		} else if put.Status != 412 {
			log.Print("cannot count: ", put.Body)
		}
	}
}

func main() {
	client, err := NewClient()
	if err != nil {
		log.Fatal(err)
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	go func() { log.Fatal(client.Follow("config/", printConfig)) }()
	go count(ctx, client)
	client.Register(ctx, "services/"+os.Args[1], "10.0.0.5:8080")
}
