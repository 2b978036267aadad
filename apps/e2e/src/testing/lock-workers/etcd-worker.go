// Increments the counter under the mutex of etcd's concurrency package, until the file "stop" exists.
package main

import (
	"context"
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"

	"go.etcd.io/etcd/client/pkg/v3/transport"
	etcd "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
	"go.uber.org/zap"
)

// must repeats a step that is safe to repeat, because the client does not retry after a lost connection.
func must[T any](step func(context.Context) (T, error)) T {
	for {
		ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
		result, err := step(ctx)
		cancel()
		if err == nil {
			return result
		}
		fmt.Println(err)
		time.Sleep(100 * time.Millisecond)
	}
}

func main() {
	files := transport.TLSInfo{TrustedCAFile: os.Getenv("CA_FILE"), CertFile: os.Getenv("CERT_FILE"), KeyFile: os.Getenv("KEY_FILE")}
	tls, _ := files.ClientConfig()
	user, password, _ := strings.Cut(os.Getenv("LOGIN"), ":")
	client := must(func(context.Context) (*etcd.Client, error) {
		endpoints := strings.Split(os.Getenv("ENDPOINTS"), ",")
		return etcd.New(etcd.Config{Endpoints: endpoints, TLS: tls, Username: user, Password: password, Logger: zap.NewNop()})
	})
	log, _ := os.OpenFile("log", os.O_WRONLY|os.O_APPEND, 0)
	ttl, _ := strconv.Atoi(os.Getenv("TTL"))
	session := must(func(context.Context) (*concurrency.Session, error) {
		return concurrency.NewSession(client, concurrency.WithTTL(ttl))
	})
	for _, err := os.Stat("stop"); err != nil; _, err = os.Stat("stop") {
		mutex := concurrency.NewMutex(session, "app/lock")
		// A timeout would lose the place in the queue.
		must(func(context.Context) (any, error) { return nil, mutex.Lock(context.Background()) })
		fmt.Fprintln(log, "begin", os.Args[1])
		read := must(func(ctx context.Context) (*etcd.GetResponse, error) { return client.Get(ctx, "app/counter") }).Kvs[0]
		count, _ := strconv.Atoi(string(read.Value))
		// An attempt that is applied late must not overwrite the count of a later holder.
		unchanged := etcd.Compare(etcd.ModRevision("app/counter"), "=", read.ModRevision)
		must(func(ctx context.Context) (*etcd.TxnResponse, error) {
			return client.Txn(ctx).If(mutex.IsOwner(), unchanged).Then(etcd.OpPut("app/counter", strconv.Itoa(count+1))).Commit()
		})
		fmt.Fprintln(log, "end", os.Args[1], count+1)
		// A late attempt of Unlock would delete the key of the next acquisition.
		must(func(ctx context.Context) (*etcd.TxnResponse, error) {
			return client.Txn(ctx).If(mutex.IsOwner()).Then(etcd.OpDelete(mutex.Key())).Commit()
		})
	}
	session.Close()
}
