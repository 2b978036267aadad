// The Go client's driver for the conformance suite. It reads operations as JSON lines, and runs them
// concurrently with the client's defaults.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"os"
	"strconv"
	"sync"
	"time"

	"example.com/conclave.git/libs/client/go/conclave"
)

type operation struct {
	ID                           int
	Op, Key, Value, Prefix, Name string
	Version                      *string
	Lock                         *int
	TTL                          float64
	Wait                         *float64
	If                           []struct{ Key, Version string }
	Put                          map[string]string
	Delete, DeletePrefixes       []string
}

type object = map[string]any

// A writer is the client or a lock.
type writer interface {
	Put(ctx context.Context, key, value string) error
	PutIf(ctx context.Context, key, value, etag string) error
	Commit(ctx context.Context, txn conclave.Txn) error
}

type driver struct {
	client *conclave.Client
	locks  sync.Map // The latest lock of each operation, by its ID.
	mutex  sync.Mutex
}

func (d *driver) print(line object) {
	d.mutex.Lock()
	defer d.mutex.Unlock()
	if err := json.NewEncoder(os.Stdout).Encode(line); err != nil {
		log.Fatal(err)
	}
}

func (d *driver) event(op operation, event any) { d.print(object{"id": op.ID, "event": event}) }

func seconds(count float64) time.Duration { return time.Duration(count * float64(time.Second)) }

func orNull(value string, exists bool) any {
	if !exists {
		return nil
	}
	return value
}

func increment(value string, exists bool) (string, error) {
	if !exists {
		return "1", nil
	}
	count, err := strconv.Atoi(value)
	return strconv.Itoa(count + 1), err
}

func (d *driver) write(ctx context.Context, op operation) (isApplied bool, err error) {
	var target writer = d.client
	if op.Lock != nil {
		lock, exists := d.locks.Load(*op.Lock)
		if !exists {
			return false, fmt.Errorf("operation %d has held no lock", *op.Lock)
		}
		target = lock.(*conclave.ConclaveLock)
	}
	if op.Op == "txn" {
		txn := conclave.Txn{Put: op.Put, Delete: op.Delete, DeletePrefixes: op.DeletePrefixes}
		for _, condition := range op.If {
			txn.If = append(txn.If, conclave.Condition{Key: condition.Key, ETag: condition.Version})
		}
		err = target.Commit(ctx, txn)
	} else if op.Version != nil {
		err = target.PutIf(ctx, op.Key, op.Value, *op.Version)
	} else {
		err = target.Put(ctx, op.Key, op.Value)
	}
	if errors.Is(err, conclave.ErrConditionFailed) {
		return false, nil
	}
	return true, err
}

// hold returns when the lock is lost or the operation is canceled.
func (d *driver) hold(held context.Context, op operation, lock *conclave.ConclaveLock) {
	d.locks.Store(op.ID, lock)
	d.event(op, object{"token": lock.Token})
	<-held.Done()
	if errors.Is(context.Cause(held), conclave.ErrConclaveLockLost) {
		d.event(op, "lost")
	}
}

func (d *driver) awaitKey(ctx context.Context, op operation) (map[string]string, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var found map[string]string
	err := d.client.Follow(ctx, op.Prefix, func(state conclave.State) {
		d.event(op, state.Len())
		if _, exists := state.Get(op.Key); exists {
			found = state.Map()
			cancel()
		}
	})
	if found != nil {
		return found, nil
	}
	return nil, err
}

func (d *driver) run(ctx context.Context, op operation) (any, error) {
	switch op.Op {
	case "get":
		value, etag, err := d.client.Get(ctx, op.Key)
		return object{"value": orNull(value, etag != ""), "version": etag}, err
	case "put", "txn":
		return d.write(ctx, op)
	case "delete":
		return d.client.Delete(ctx, op.Key)
	case "list":
		entries, err := d.client.ListKeys(ctx, op.Prefix, "")
		values := object{}
		for _, entry := range entries {
			values[entry.Key] = entry.Value
		}
		return values, err
	case "increment":
		value, err := d.client.Update(ctx, op.Key, increment)
		return json.Number(value), err
	case "lock":
		var options []conclave.LockOption
		if op.Wait != nil {
			options = append(options, conclave.WithMaxWait(seconds(*op.Wait)))
		}
		return nil, d.client.RunLocked(ctx, op.Name, seconds(op.TTL), func(held context.Context, lock *conclave.ConclaveLock) error {
			d.hold(held, op, lock)
			<-ctx.Done()
			return nil
		}, options...)
	case "lead":
		return nil, d.client.RunAsLeader(ctx, op.Name, op.Value, seconds(op.TTL), func(held context.Context, term *conclave.ConclaveLock) error {
			d.hold(held, op, term)
			return nil
		})
	case "leader":
		value, exists, err := d.client.Leader(ctx, op.Name)
		return orNull(value, exists), err
	case "register":
		return nil, d.client.Register(ctx, op.Key, op.Value, seconds(op.TTL), func(ctx context.Context) error {
			d.event(op, "registered")
			<-ctx.Done()
			return nil
		})
	case "follow":
		return nil, d.client.Follow(ctx, op.Prefix, func(state conclave.State) { d.event(op, state.Map()) })
	case "await-key":
		return d.awaitKey(ctx, op)
	}
	return nil, fmt.Errorf("unknown operation %q", op.Op)
}

func kindOf(err error) string {
	for kind, target := range map[string]error{
		"taken":           conclave.ErrLocked,
		"lock-lost":       conclave.ErrConclaveLockLost,
		"denied":          conclave.ErrPermissionDenied,
		"unauthenticated": conclave.ErrUnauthenticated,
		"unavailable":     conclave.ErrUnavailable,
	} {
		if errors.Is(err, target) {
			return kind
		}
	}
	return "other"
}

func (d *driver) respond(ctx context.Context, op operation) {
	if result, err := d.run(ctx, op); err == nil {
		d.print(object{"id": op.ID, "result": result})
	} else if ctx.Err() != nil {
		d.print(object{"id": op.ID, "result": nil})
	} else {
		d.print(object{"id": op.ID, "error": kindOf(err), "message": err.Error()})
	}
}

func main() {
	client, err := conclave.NewClient()
	if err != nil {
		log.Fatal(err)
	}
	defer client.Close()
	d := &driver{client: client}
	var running sync.WaitGroup
	defer running.Wait()
	all, cancelAll := context.WithCancel(context.Background())
	defer cancelAll()
	cancels := map[int]context.CancelFunc{}
	for input := json.NewDecoder(os.Stdin); ; {
		var op operation
		if err := input.Decode(&op); err == io.EOF {
			return
		} else if err != nil {
			log.Fatal(err)
		} else if op.Op == "cancel" {
			cancels[op.ID]()
			continue
		}
		ctx, cancel := context.WithCancel(all)
		cancels[op.ID] = cancel
		running.Add(1)
		go func() {
			defer running.Done()
			defer cancel()
			d.respond(ctx, op)
		}()
	}
}
