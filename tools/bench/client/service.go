package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/types/known/emptypb"
)

const lockContenders = 2

// service loads the gateways with one client that has the settings of the manual.
//
//	client --service KEY_PREFIX CERTIFICATE_DIRECTORY PASSWORD ENDPOINT...
//
// It prints "ready" after a warm-up. When standard input closes, it stops the load and prints the result.
func service(prefix, directory, password string, endpoints []string) {
	config := clientConfig(directory, password, endpoints...)
	config.DialKeepAliveTime, config.DialKeepAliveTimeout = 10*time.Second, 3*time.Second
	client := must(clientv3.New(config))
	ctx := context.Background()
	t := newTrial(prefix)
	t.clients = append(t.clients, client)
	// The trial has no lease: each renewal opens a stream, for which the client would log in again.
	quiet := openWatch(client, "quiet/"+prefix, clientv3.WithProgressNotify())

	stop := make(chan struct{})
	t.requests.Go(func() { t.generate(stop) })
	for range lockContenders {
		lease := must(client.Grant(ctx, leaseSeconds)).ID
		must(client.KeepAlive(ctx, lease))
		t.requests.Go(func() { t.contend(client, lease, stop) })
	}
	time.Sleep(warmUp)
	t.measuring.Store(true)
	fmt.Println("ready")
	must(io.Copy(io.Discard, os.Stdin))
	close(stop)
	t.requests.Wait()

	t.awaitRecovery()
	t.checkKeys()
	must(client.Put(ctx, "quiet/"+prefix, ""))
	if err := receive(quiet, 1); err != nil {
		t.record("watch", 0, err)
	}
	fmt.Println(string(must(json.Marshal(t.result))))
}

// clientConfig selects mutual TLS and the root user, unless the password is empty.
func clientConfig(directory, password string, endpoints ...string) clientv3.Config {
	config := clientv3.Config{Endpoints: endpoints, Logger: zap.NewNop()}
	if password == "" {
		return config
	}
	config.TLS = clientTLS(directory)
	config.Username, config.Password = "root", password
	return config
}

func clientTLS(directory string) *tls.Config {
	file := func(name string) string { return filepath.Join(directory, name) }
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(must(os.ReadFile(file("ca.crt"))))
	certificate := must(tls.LoadX509KeyPair(file("shared.crt"), file("shared.key")))
	return &tls.Config{RootCAs: roots, Certificates: []tls.Certificate{certificate}}
}

// openWatch makes several attempts, because with authentication, etcd's proxy leaves some unanswered.
func openWatch(client *clientv3.Client, key string, option clientv3.OpOption) (watch clientv3.WatchChan) {
	for range 5 {
		ctx, cancel := context.WithCancel(context.Background())
		timer := time.AfterFunc(time.Second, cancel)
		watch = clientv3.NewWatcher(client).Watch(ctx, key, option, clientv3.WithCreatedNotify())
		if response := <-watch; timer.Stop() && response.Created {
			break
		}
	}
	return watch
}

// contend acquires and releases a lock through the Lock service. Its messages are defined in etcd's
// large server module, so this function writes their fields into empty messages.
func (t *trial) contend(client *clientv3.Client, lease clientv3.LeaseID, stop <-chan struct{}) {
	name := "lock/" + t.prefix
	bytesField := func(value string) []byte {
		return protowire.AppendString(protowire.AppendTag(nil, 1, protowire.BytesType), value)
	}
	lock := protowire.AppendVarint(protowire.AppendTag(bytesField(name), 2, protowire.VarintType), uint64(lease))
	unlock := bytesField(fmt.Sprintf("%s/%x", name, int64(lease)))
	call := func(method string, fields []byte) bool {
		request := &emptypb.Empty{}
		request.ProtoReflect().SetUnknown(fields)
		ctx, cancel := context.WithTimeout(context.Background(), requestTimeout)
		defer cancel()
		err := client.ActiveConnection().Invoke(ctx, "/v3lockpb.Lock/"+method, request, &emptypb.Empty{}, grpc.WaitForReady(true))
		if err != nil && t.measuring.Load() {
			t.record("lock", 0, err)
		}
		return err == nil
	}
	for {
		select {
		case <-stop:
			return
		default:
		}
		call("Lock", lock)
		time.Sleep(5 * interval)
		// A failed Lock may also have left its key in the queue.
		for end := time.Now().Add(requestTimeout); !call("Unlock", unlock) && time.Now().Before(end); {
			time.Sleep(5 * interval)
		}
	}
}
