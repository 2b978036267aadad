// Follows config/, registers itself under services/, and increments a shared counter.
//
// Usage: go run service.go NAME, in a module that requires the package. Replace the host in the import
// with that of your clone. See README.md for the variables.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"os/signal"
	"strconv"
	"syscall"
	"time"

	"example.com/conclave.git/libs/client/go/conclave"
)

func printConfig(config conclave.State) {
	text := "config"
	for key, value := range config.All() {
		text += " " + key + "=" + value
	}
	fmt.Println(text)
}

func increment(value string, exists bool) (string, error) {
	if !exists {
		return "1", nil
	}
	count, err := strconv.Atoi(value)
	return strconv.Itoa(count + 1), err
}

func main() {
	if len(os.Args) != 2 {
		log.Fatal("usage: service NAME")
	}
	client, err := conclave.NewClient()
	if err != nil {
		log.Fatal(err)
	}
	defer client.Close()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()

	go func() {
		if err := client.Follow(ctx, "config/", printConfig); ctx.Err() == nil {
			log.Fatal(err)
		}
	}()
	err = client.Register(ctx, "services/"+os.Args[1], "10.0.0.5:8080", 30*time.Second, func(ctx context.Context) error {
		for ; ctx.Err() == nil; time.Sleep(time.Second) {
			if count, err := client.Update(ctx, "counter", increment); err == nil {
				fmt.Println("count", count)
			} else if ctx.Err() == nil {
				log.Print("cannot count: ", err)
			}
		}
		return nil
	})
	if err != nil {
		log.Fatal(err)
	}
}
