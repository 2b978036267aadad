// Command client is the load generator of the failover benchmark. It measures one loss of the leader.
//
//	client KEY_PREFIX ENDPOINT...
//
// It prints "ready" after a warm-up, and the caller then causes the loss and closes standard input.
// When every endpoint serves again, it stops the load and prints "recovered". When the last request
// has ended, it checks the stored keys and prints the result as JSON.
//
// service.go, workloads.go, http.go, churn.go and storm.go have the load generators of the commands with those names.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
)

const (
	// The interval between writes, and between reads.
	interval = 10 * time.Millisecond
	// One write in this many is a transaction, and is accompanied by a lease renewal. The number is
	// odd, so that these requests alternate between two endpoints.
	txnEvery = 9
	warmUp   = 500 * time.Millisecond
	coolDown = 300 * time.Millisecond
	// Longer than the servers' own timeout of 7 seconds.
	requestTimeout = 20 * time.Second
	leaseSeconds   = 60
)

type result struct {
	// The number of failures by kind of request, and by error message.
	Failed map[string]int `json:"failed"`
	Errors map[string]int `json:"errors"`
	// SlowestMs includes failed requests.
	SlowestMs        float64 `json:"slowestMs"`
	SlowestSuccessMs float64 `json:"slowestSuccessMs"`
	Acknowledged     int     `json:"acknowledged"`
	Lost             int     `json:"lost"`
	Duplicated       int     `json:"duplicated"`
}

type trial struct {
	prefix  string
	clients []*clientv3.Client
	lease   clientv3.LeaseID
	// Requests that end during the warm-up are not measured.
	measuring    atomic.Bool
	requests     sync.WaitGroup
	acknowledged sync.Map

	mu     sync.Mutex
	result result
}

func newTrial(prefix string) *trial {
	return &trial{prefix: prefix, result: result{Failed: map[string]int{}, Errors: map[string]int{}}}
}

func main() {
	integer := func(text string) int64 { return must(strconv.ParseInt(text, 10, 64)) }
	switch args := os.Args[2:]; os.Args[1] {
	case "--service":
		service(args[0], args[1], args[2], args[3:])
	case "--workload":
		runWorkload(args[0], must(time.ParseDuration(args[1])), args[2], args[3], args[4:])
	case "--http":
		runHTTP(args[0], args[1], int(integer(args[2])), must(time.ParseDuration(args[3])), args[4], args[5], args[6])
	case "--churn":
		churn(integer(args[0]), integer(args[1]), args[2], args[3], args[4:])
	case "--storm":
		storm(args[0])
	default:
		failover(os.Args[1], args)
	}
}

func failover(prefix string, endpoints []string) {
	t := newTrial(prefix)
	var watches []clientv3.WatchChan
	for _, endpoint := range endpoints {
		// MaxUnaryRetries counts the first attempt.
		config := clientv3.Config{Endpoints: []string{endpoint}, MaxUnaryRetries: 1, Logger: zap.NewNop()}
		client := must(clientv3.New(config))
		t.clients = append(t.clients, client)
		ctx := clientv3.WithRequireLeader(context.Background())
		watches = append(watches, client.Watch(ctx, t.prefix, clientv3.WithPrefix()))
	}
	t.lease = must(t.clients[0].Grant(context.Background(), leaseSeconds)).ID

	stop := make(chan struct{})
	t.requests.Go(func() { t.generate(stop) })
	time.Sleep(warmUp)
	t.measuring.Store(true)
	fmt.Println("ready")
	must(io.Copy(io.Discard, os.Stdin))
	t.awaitRecovery()
	time.Sleep(coolDown)
	close(stop)
	fmt.Println("recovered")
	t.requests.Wait()

	events := t.checkKeys()
	for _, watch := range watches {
		if err := receive(watch, events); err != nil {
			t.record("watch", 0, err)
		}
	}
	must(t.clients[0].Revoke(context.Background(), t.lease))
	fmt.Println(string(must(json.Marshal(t.result))))
}

// generate sends requests in an open loop, to the endpoints in turn. Each write has its own key.
func (t *trial) generate(stop <-chan struct{}) {
	start := time.Now()
	for n := 0; ; n++ {
		due := start.Add(time.Duration(n) * interval)
		select {
		case <-stop:
			return
		case <-time.After(time.Until(due)):
		}
		client, key := t.clients[n%len(t.clients)], fmt.Sprint(t.prefix, n)
		isTxn := n%txnEvery == 0
		t.send("write", due, func(ctx context.Context) error { return t.write(ctx, client, key, isTxn) })
		t.send("read", due, func(ctx context.Context) error {
			_, err := client.Get(ctx, t.prefix+"0")
			return err
		})
		if isTxn && t.lease != clientv3.NoLease {
			t.send("renewal", due, func(ctx context.Context) error { return t.renew(ctx, client) })
		}
	}
}

func (t *trial) send(kind string, due time.Time, request func(context.Context) error) {
	t.requests.Go(func() {
		ctx, cancel := context.WithTimeout(context.Background(), requestTimeout)
		defer cancel()
		if err := request(ctx); t.measuring.Load() {
			t.record(kind, time.Since(due), err)
		}
	})
}

func (t *trial) record(kind string, latency time.Duration, err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	ms := latency.Seconds() * 1000
	t.result.SlowestMs = max(t.result.SlowestMs, ms)
	if err == nil {
		t.result.SlowestSuccessMs = max(t.result.SlowestSuccessMs, ms)
		return
	}
	t.result.Failed[kind]++
	t.result.Errors[kind+": "+err.Error()]++
}

func (t *trial) write(ctx context.Context, client *clientv3.Client, key string, isTxn bool) error {
	op := clientv3.OpPut(key, "value")
	if isTxn {
		// Both branches write, so that a second application raises the version.
		isNew := clientv3.Compare(clientv3.Version(key), "=", 0)
		op = clientv3.OpTxn([]clientv3.Cmp{isNew}, []clientv3.Op{op}, []clientv3.Op{op})
	}
	_, err := client.Do(ctx, op)
	if err == nil {
		t.acknowledged.Store(key, nil)
	}
	return err
}

// renew uses the generated client, because KeepAliveOnce always retries.
func (t *trial) renew(ctx context.Context, client *clientv3.Client) error {
	stream, err := pb.NewLeaseClient(client.ActiveConnection()).LeaseKeepAlive(ctx)
	if err != nil {
		return err
	}
	// Recv returns the cause of a failed Send.
	_ = stream.Send(&pb.LeaseKeepAliveRequest{ID: int64(t.lease)})
	response, err := stream.Recv()
	if err == nil && response.TTL <= 0 {
		return errors.New("the lease has expired")
	}
	return err
}

// awaitRecovery returns when every endpoint has served a linearizable read.
func (t *trial) awaitRecovery() {
	deadline := time.Now().Add(requestTimeout)
	for _, client := range t.clients {
		for {
			ctx, cancel := context.WithDeadline(context.Background(), deadline)
			_, err := client.Get(ctx, t.prefix)
			cancel()
			if err == nil {
				break
			}
			if time.Now().After(deadline) {
				log.Fatalf("%s did not recover: %v", client.Endpoints()[0], err)
			}
			time.Sleep(interval)
		}
	}
}

// checkKeys compares the stored keys with the acknowledged writes, and returns the number of writes
// that were applied.
func (t *trial) checkKeys() (applied int) {
	stored := map[string]bool{}
	for _, kv := range must(t.clients[0].Get(context.Background(), t.prefix, clientv3.WithPrefix())).Kvs {
		stored[string(kv.Key)] = true
		applied += int(kv.Version)
	}
	t.result.Duplicated = applied - len(stored)
	for key := range t.acknowledged.Range {
		t.result.Acknowledged++
		if !stored[key.(string)] {
			t.result.Lost++
		}
	}
	return applied
}

// receive returns an error unless the watch delivers this many events.
func receive(watch clientv3.WatchChan, events int) error {
	timeout := time.After(requestTimeout)
	for events > 0 {
		select {
		case response, isOpen := <-watch:
			if !isOpen || response.Err() != nil {
				return fmt.Errorf("the watch ended: %v", response.Err())
			}
			events -= len(response.Events)
		case <-timeout:
			return fmt.Errorf("%d events are missing", events)
		}
	}
	return nil
}

func must[T any](value T, err error) T {
	if err != nil {
		_, file, line, _ := runtime.Caller(1)
		log.Fatalf("%s:%d: %v", filepath.Base(file), line, err)
	}
	return value
}
