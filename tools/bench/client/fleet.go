// The services of the storm benchmark: their connections, leases and requests.

package main

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/encoding"
	"google.golang.org/grpc/mem"
)

const (
	configKeys, configBytes = 300, 200
	dataKeys, dataBytes     = 2000, 4096
	// Linux's IP_BIND_ADDRESS_NO_PORT, without which an address cannot reuse the ports of closed connections.
	bindAddressNoPort = 24
	// If clients have all endpoints, one service in this many holds a short lease.
	shortLeaseEvery = 10
	shortLeaseTTL   = 5 * time.Second
)

var randomBytes = make([]byte, 1<<20)

func randomValue(size int) []byte { return randomBytes[rand.N(len(randomBytes)-size):][:size] }
func dataKey() string             { return fmt.Sprint("data/", rand.N(dataKeys)) }

// Each function makes one attempt.
var stormRequests = map[string]func(*instance, context.Context) error{
	"writes": func(s *instance, ctx context.Context) error {
		return invoke(ctx, s.client, "KV/Put", &pb.PutRequest{Key: []byte(dataKey()), Value: randomValue(dataBytes)})
	},
	"gets": func(s *instance, ctx context.Context) error { return getConfig(ctx, s.client) },
	"lists": func(s *instance, ctx context.Context) error {
		return invoke(ctx, s.client, "KV/Range", &pb.RangeRequest{Key: []byte("config/"), RangeEnd: []byte("config0")})
	},
	// These start keys precede the same 300 keys, and differ so that a gateway cannot combine the requests.
	"distinct-lists": func(s *instance, ctx context.Context) error {
		return invoke(ctx, s.client, "KV/Range", &pb.RangeRequest{Key: fmt.Append(nil, "config/-", rand.Uint64()), RangeEnd: []byte("config0")})
	},
	"watches": (*instance).createWatch,
	"logins": func(s *instance, ctx context.Context) error {
		return invoke(ctx, s.client, "Auth/Authenticate", &pb.AuthenticateRequest{Name: s.config.Username, Password: s.config.Password})
	},
	"connections": func(s *instance, ctx context.Context) error {
		client := s.connect()
		defer client.Close()
		return getConfig(ctx, client)
	},
	"http-writes": func(s *instance, ctx context.Context) error {
		_, err := sendHTTP(ctx, s.http, "PUT", s.api+"keys/"+dataKey(), "", randomValue(dataBytes))
		return err
	},
	"http-gets": func(s *instance, ctx context.Context) error {
		_, err := sendHTTP(ctx, s.http, "GET", fmt.Sprint(s.api, "keys/config/", rand.N(configKeys)), "", nil)
		return err
	},
	"http-watches": func(s *instance, ctx context.Context) error {
		_, err := sendHTTP(ctx, s.http, "GET", s.api+"events?prefix=config/", "", nil)
		return err
	},
	"http-lists": func(s *instance, ctx context.Context) error {
		_, err := sendHTTP(ctx, s.http, "GET", s.api+"list?prefix=config/", "", nil)
		return err
	},
}

// An instance is a service with its own address. It uses either client or http.
type instance struct {
	visitor
	client *clientv3.Client
	http   *http.Transport
	api    string
	// Ends the renewals of the current lease, and waits for them.
	stopRenewals func()
	hasLease     atomic.Bool
	// Ends the renewals of the short lease, and returns whether it was lost.
	stopShortLease func() bool
}

func newInstance(n int, config clientv3.Config, endpoints []string, usesHTTP bool) *instance {
	config.Endpoints = endpoints
	s := &instance{visitor: visitor{name: fmt.Sprint("service-", n), config: config}, api: endpoints[0] + "/api/", stopRenewals: func() {}}
	s.dialer.LocalAddr = &net.TCPAddr{IP: net.IPv4(127, 1, byte(n/250), byte(1+n%250))}
	s.dialer.Control = func(_, _ string, socket syscall.RawConn) error {
		return socket.Control(func(fd uintptr) { _ = syscall.SetsockoptInt(int(fd), syscall.IPPROTO_IP, bindAddressNoPort, 1) })
	}
	if usesHTTP {
		// A transport keeps dialing after its request has ended.
		s.dialer.Timeout = 3 * time.Second
		s.http = &http.Transport{DialContext: s.dialer.DialContext, MaxIdleConnsPerHost: 1000, DisableCompression: true}
	} else {
		s.client = s.connect()
	}
	return s
}

// acquireLease writes the service's key with a new lease, and renews the lease until it is lost.
func (s *instance) acquireLease(setup context.Context, ttl, timeout time.Duration) {
	s.stopRenewals()
	ctx, cancel := context.WithCancel(context.Background())
	stopped := make(chan struct{})
	s.stopRenewals = func() { cancel(); <-stopped }
	var renew func()
	if s.http == nil {
		lease := must(s.client.Grant(setup, int64(ttl.Seconds()))).ID
		must(s.client.Put(setup, s.name, "", clientv3.WithLease(lease)))
		responses := must(s.client.KeepAlive(ctx, lease))
		renew = func() {
			for range responses {
			}
		}
	} else {
		transport := s.http.Clone()
		etag := must(sendHTTP(setup, transport, "PUT", fmt.Sprint(s.api, "keys/", s.name, "?ttl=", ttl.Seconds()), "", nil))
		renew = func() { s.renewHTTP(ctx, transport, etag, ttl, timeout) }
	}
	s.hasLease.Store(true)
	go func() {
		renew()
		s.hasLease.Store(false)
		close(stopped)
	}()
}

// holdShortLease renews a lease, each time on a new stream. Until isStorming is set, it uses admin,
// because a server may treat a connection differently once it has carried a lease call.
func (s *instance) holdShortLease(setup context.Context, admin *clientv3.Client, isStorming *atomic.Bool) {
	renewed := time.Now()
	lease := must(admin.Grant(setup, int64(shortLeaseTTL.Seconds()))).ID
	ctx, cancel := context.WithCancel(context.Background())
	isLost := make(chan bool, 1)
	s.stopShortLease = func() bool { cancel(); return <-isLost }
	go func() {
		for time.Since(renewed) < shortLeaseTTL && pause(ctx, max(retryPause, shortLeaseTTL/3-time.Since(renewed))) {
			client, sent := admin, time.Now()
			if isStorming.Load() {
				client = s.client
			}
			attempt, cancel := context.WithDeadline(ctx, renewed.Add(shortLeaseTTL))
			if _, err := client.KeepAliveOnce(attempt, lease); err == nil {
				renewed = sent
			}
			cancel()
		}
		isLost <- time.Since(renewed) >= shortLeaseTTL
	}()
}

// renewHTTP returns when no renewal has succeeded for one TTL.
func (s *instance) renewHTTP(ctx context.Context, transport *http.Transport, etag string, ttl, timeout time.Duration) {
	defer transport.CloseIdleConnections()
	for renewed := time.Now(); time.Since(renewed) < ttl && pause(ctx, max(retryPause, ttl/3-time.Since(renewed))); {
		sent := time.Now()
		attempt, cancel := context.WithTimeout(ctx, timeout)
		if _, err := sendHTTP(attempt, transport, "POST", s.api+"renew/"+s.name, etag, nil); err == nil {
			renewed = sent
		}
		cancel()
	}
}

// createWatch opens a stream, because on a shared stream, etcd's client creates only one watch at a time.
func (s *instance) createWatch(ctx context.Context) error {
	stream, err := pb.NewWatchClient(s.client.ActiveConnection()).Watch(ctx, grpc.WaitForReady(true))
	if err != nil {
		return err
	}
	create := &pb.WatchCreateRequest{Key: []byte("config/"), RangeEnd: []byte("config0")}
	// Recv returns the cause of a failed Send.
	_ = stream.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: create}})
	response, err := stream.Recv()
	if err == nil && response.Canceled {
		return errorCode("WatchCanceled")
	}
	return err
}

func getConfig(ctx context.Context, client *clientv3.Client) error {
	return invoke(ctx, client, "KV/Range", &pb.RangeRequest{Key: fmt.Append(nil, "config/", rand.N(configKeys))})
}

// encodeOnly saves the generator the CPU time of decoding responses.
type encodeOnly struct{ encoding.CodecV2 }

func (encodeOnly) Unmarshal(mem.BufferSlice, any) error { return nil }

// Name is empty, so that the content type is that of an ordinary client.
func (encodeOnly) Name() string { return "" }

func invoke(ctx context.Context, client *clientv3.Client, method string, request any) error {
	codec := grpc.ForceCodecV2(encodeOnly{encoding.GetCodecV2("proto")})
	return client.ActiveConnection().Invoke(ctx, "/etcdserverpb."+method, request, nil, codec, grpc.WaitForReady(true))
}

// An errorCode is a failure that has no gRPC status.
type errorCode string

func (code errorCode) Error() string { return string(code) }

const errGeneratorLimit = errorCode("GeneratorLimit")

// sendHTTP returns the ETag of the response.
func sendHTTP(ctx context.Context, transport *http.Transport, method, url, ifMatch string, body []byte) (string, error) {
	request := must(http.NewRequestWithContext(ctx, method, url, bytes.NewReader(body)))
	if ifMatch != "" {
		request.Header.Set("If-Match", ifMatch)
	}
	response, err := transport.RoundTrip(request)
	if err == nil {
		defer response.Body.Close()
		err = readBody(response)
	}
	switch {
	case errors.Is(err, syscall.EMFILE), errors.Is(err, syscall.EADDRNOTAVAIL):
		return "", errGeneratorLimit
	case errors.Is(err, context.DeadlineExceeded):
		return "", errorCode("DeadlineExceeded")
	case err != nil:
		return "", errorCode("ConnectionFailed")
	case response.StatusCode >= 300:
		return "", errorCode(fmt.Sprint("HTTP", response.StatusCode))
	}
	return response.Header.Get("ETag"), nil
}

// readBody reads an event stream only until it has delivered the current keys.
func readBody(response *http.Response) error {
	if !strings.HasPrefix(response.Header.Get("Content-Type"), "text/event-stream") {
		_, err := io.Copy(io.Discard, response.Body)
		return err
	}
	for lines := bufio.NewReader(response.Body); ; {
		if line, _, err := lines.ReadLine(); err != nil || string(line) == "event: sync" {
			return err
		}
	}
}

// pause returns false if the context has ended.
func pause(ctx context.Context, duration time.Duration) bool {
	if duration > 0 {
		select {
		case <-ctx.Done():
		case <-time.After(duration):
		}
	}
	return ctx.Err() == nil
}
