package main

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
)

const (
	concurrentVisitors = 64
	// The shortest TTL that the default election timeout allows.
	visitorLeaseSeconds = 2
	// A lease that must not expire during a visit, even on a busy machine.
	lockLeaseSeconds = 20
	// Their product exceeds the 131,070 combinations of user, address and operation in the revision metadata.
	fillUsers, fillAddresses = 128, 1040
	// Their product exceeds a gateway's read cache of 8 MiB.
	fillKeys, fillKeyBytes = 10_000, 1000
	// Above the number of any other visitor.
	firstFillVisitor = 15_000_000
	// The endpoints start with the members.
	churnMembers = 3
)

// Large enough to fill the members' caches early.
var visitorValue = strings.Repeat("v", 500)

// A visitor is a client that connects once. No other has its name, address, certificate or keys.
type visitor struct {
	number int64
	name   string
	config clientv3.Config
	dialer net.Dialer
}

// churn runs the visitors with the numbers from first up to, but not including, end. It exits if a request fails.
//
//	client --churn FIRST END CERTIFICATE_DIRECTORY PASSWORD ENDPOINT...
func churn(first, end int64, directory, password string, endpoints []string) {
	ca := must(tls.LoadX509KeyPair(filepath.Join(directory, "ca.crt"), filepath.Join(directory, "ca.key")))
	shared := clientConfig(directory, password)
	visits := []func(visitor, context.Context){visitor.register, visitor.lock, visitor.writeOnce, visitor.callHTTP}
	fmt.Println("ready")
	if first == 0 {
		fillCaches(shared, ca, endpoints)
	}
	visitAll(first, end, func(ctx context.Context, n int64) {
		endpoint := endpoints[int(n)/len(visits)%len(endpoints)]
		visits[int(n)%len(visits)](newVisitor(n, shared, ca, endpoint), ctx)
	})
	fmt.Println("done")
}

func visitAll(first, end int64, visit func(context.Context, int64)) {
	var started atomic.Int64
	var running sync.WaitGroup
	for range concurrentVisitors {
		running.Go(func() {
			for n := first + started.Add(1) - 1; n < end; n = first + started.Add(1) - 1 {
				ctx, cancel := context.WithTimeout(context.Background(), requestTimeout)
				visit(ctx, n)
				cancel()
			}
		})
	}
	running.Wait()
}

// fillCaches exceeds the bounds that ordinary visitors would reach only after half a million visits.
func fillCaches(shared clientv3.Config, ca tls.Certificate, endpoints []string) {
	for _, gateway := range endpoints[churnMembers:] {
		shared.Endpoints = []string{gateway}
		client := must(clientv3.New(shared))
		visitAll(0, fillKeys, func(ctx context.Context, n int64) {
			must(client.Get(ctx, fmt.Sprintf("%0*d", fillKeyBytes, n)))
		})
		client.Close()
	}
	shared.Endpoints = endpoints[:1]
	root := must(clientv3.New(shared))
	defer root.Close()
	ctx, tokens := context.Background(), make([]string, fillUsers)
	for n := range tokens {
		must(root.UserAdd(ctx, fmt.Sprint("u", n), shared.Password))
		must(root.UserGrantRole(ctx, fmt.Sprint("u", n), "root"))
	}
	visitAll(0, fillUsers, func(ctx context.Context, n int64) {
		tokens[n] = must(root.Authenticate(ctx, fmt.Sprint("u", n), shared.Password)).Token
	})
	shared.Username, shared.Password = "", ""
	visitAll(0, churnMembers*fillAddresses, func(_ context.Context, n int64) {
		client := newVisitor(firstFillVisitor+n, shared, ca, endpoints[n%churnMembers]).connect()
		defer client.Close()
		var writers sync.WaitGroup
		// Visitors start with different users, so that no token expires unused.
		at := n * 37 % fillUsers
		for group := range slices.Chunk(slices.Concat(tokens[at:], tokens[:at]), fillUsers/8) {
			writers.Go(func() {
				for _, token := range group {
					ctx, cancel := context.WithTimeout(ctx, requestTimeout)
					must(client.Put(metadata.AppendToOutgoingContext(ctx, "token", token), "fill", ""))
					cancel()
				}
			})
		}
		writers.Wait()
	})
}

func newVisitor(n int64, config clientv3.Config, ca tls.Certificate, endpoint string) visitor {
	config.Endpoints = []string{endpoint}
	v := visitor{number: n, name: fmt.Sprint("client-", n), config: config}
	own := config.TLS.Certificates[0]
	template := x509.Certificate{Subject: pkix.Name{CommonName: v.name}, NotBefore: ca.Leaf.NotBefore, NotAfter: ca.Leaf.NotAfter}
	own.Certificate = [][]byte{must(x509.CreateCertificate(rand.Reader, &template, ca.Leaf, own.Leaf.PublicKey, ca.PrivateKey))}
	own.Leaf = nil
	v.config.TLS = &tls.Config{RootCAs: config.TLS.RootCAs, Certificates: []tls.Certificate{own}}
	// Linux treats all of 127.0.0.0/8 as local addresses.
	v.dialer.LocalAddr = &net.TCPAddr{IP: net.IPv4(127, byte(1+n>>16), byte(n>>8), byte(n))}
	return v
}

func (v visitor) connect() *clientv3.Client {
	dial := func(ctx context.Context, address string) (net.Conn, error) {
		return v.dialer.DialContext(ctx, "tcp", address)
	}
	v.config.DialOptions = []grpc.DialOption{grpc.WithContextDialer(dial), grpc.WithUserAgent(v.name)}
	return must(clientv3.New(v.config))
}

// register leaves with an open watch, and with a lease that expires later.
func (v visitor) register(ctx context.Context) {
	client, key := v.connect(), v.name+"/instance"
	defer client.Close()
	created := <-client.Watch(ctx, v.name+"/", clientv3.WithPrefix(), clientv3.WithCreatedNotify())
	must(0, created.Err())
	must(client.Put(ctx, key, visitorValue, clientv3.WithLease(must(client.Grant(ctx, visitorLeaseSeconds)).ID)))
	must(client.Get(ctx, key))
}

// lock acquires a lock, and releases it by revoking its lease.
func (v visitor) lock(ctx context.Context) {
	client := v.connect()
	defer client.Close()
	session := must(concurrency.NewSession(client, concurrency.WithTTL(lockLeaseSeconds)))
	must(0, concurrency.NewMutex(session, v.name+"/lock").Lock(ctx))
	must(0, session.Close())
}

// writeOnce opens a session of write IDs, as the SDK does.
func (v visitor) writeOnce(ctx context.Context) {
	client, key := v.connect(), v.name+"/status"
	defer client.Close()
	now := time.Now().UnixMilli()
	uuid := fmt.Sprintf("%08x-%04x-7000-8000-%012x", now>>16, now&0xffff, v.number)
	must(client.Put(metadata.AppendToOutgoingContext(ctx, "write-id", uuid+"/1/1"), key, visitorValue))
	must(client.Delete(metadata.AppendToOutgoingContext(ctx, "write-id", uuid+"/2/2"), key))
}

// callHTTP registers through the plain HTTP API, and closes a stream of events without reading it.
func (v visitor) callHTTP(ctx context.Context) {
	transport := &http.Transport{DialContext: v.dialer.DialContext, TLSClientConfig: v.config.TLS}
	defer transport.CloseIdleConnections()
	send := func(method, path, body string) *http.Response {
		request := must(http.NewRequestWithContext(ctx, method, v.config.Endpoints[0]+"/api/"+path, strings.NewReader(body)))
		request.SetBasicAuth(v.config.Username, v.config.Password)
		request.Header.Set("User-Agent", v.name)
		response := must(transport.RoundTrip(request))
		if response.StatusCode >= 300 {
			log.Fatalf("%s %s: %s", method, path, must(io.ReadAll(response.Body)))
		}
		return response
	}
	put := send("PUT", fmt.Sprintf("keys/%s/instance?ttl=%d", v.name, visitorLeaseSeconds), visitorValue)
	must(io.ReadAll(put.Body))
	must(0, send("GET", "events?prefix="+v.name+"/", "").Body.Close())
}
