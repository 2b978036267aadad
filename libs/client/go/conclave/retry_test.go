//go:build go1.22

package conclave

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"log"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

func TestWriteKeepsItsIDOnEveryServerUntilItIsNotApplied(t *testing.T) {
	ctx, _ := start(t)
	first, second := serve(t, clusterTime, unavailable), serve(t, reject(409, "not-applied"), done)
	expectError(t, connect(t, first.URL, second.URL).Put(ctx, "a", "b"), nil)
	ids := append(first.header("Write-Id")[1:], second.header("Write-Id")...)
	expect(t, ids[0], ids[1])
	expect(t, ids[1] == ids[2], false)
	expect(t, ids[0][:8], "01a3185c") // The cluster's time.
}

func TestRedirectIsAnErrorAndItsTargetGetsNoRequest(t *testing.T) {
	ctx, _ := start(t)
	target := serve(t, found("old", "1"))
	for _, status := range []int{301, 302, 303, 307, 308} {
		moved := respond(status, "", "Location", target.URL+"/api/keys/a")
		for _, s := range []*server{serve(t, moved), serve(t, clusterTime, moved)} {
			client := connectWith(t, WithEndpoints(s.URL), WithLogin("ann", "secret"))
			for _, err := range []error{client.Put(ctx, "a", "new"), errorOf(client.Get(ctx, "a"))} {
				expect(t, details(t, err).Status, status)
				expectText(t, err, target.URL)
			}
		}
	}
	expect(t, target.methods(), "")
}

func TestResponseOfAnotherProgramIsNeverAResult(t *testing.T) {
	ctx, _ := start(t)
	for _, status := range []int{200, 404, 412, 423} {
		s := serve(t, respond(status, "<html>", "Server", "nginx"))
		client := connect(t, s.URL)
		_, deleteErr := client.Delete(ctx, "a")
		_, listErr := client.ListKeys(ctx, "a", "")
		for _, err := range []error{deleteErr, listErr, client.Put(ctx, "a", ""), errorOf(client.Get(ctx, "a")),
			errorOf(client.Leader(ctx, "a")), client.FollowLeader(ctx, "a", nil), client.Follow(ctx, "a", nil),
			client.TryRunLocked(ctx, "a", longTTL, nil), client.Register(ctx, "a", "", longTTL, nil)} {
			expectError(t, err, details(t, err))
			expect(t, details(t, err).Server, s.URL)
			expect(t, details(t, err).Proxy, "nginx")
		}
	}
}

func TestSuccessNeedsTheStatusAndTheHeadersOfTheAPI(t *testing.T) {
	ctx, _ := start(t)
	for _, status := range []int{200, 201, 202, 204} {
		foreign := respond(status, "", "ETag", `"5f3-264"`)
		client := connect(t, serve(t, grant("600"), clusterTime, foreign).URL)
		expectError(t, client.RunLocked(ctx, "a", longTTL, func(ctx context.Context, lock *ConclaveLock) error {
			errs := []error{client.Put(ctx, "a", ""), client.PutIf(ctx, "a", "", ""), client.Commit(ctx, Txn{}),
				lock.Put(ctx, "a", ""), client.Write(ctx, "PUT", "keys/a?ttl=5", "", nil).Err(),
				client.Send(ctx, "POST", "renew/a", "", nil).Err(), client.Send(ctx, "PUT", "locks/a", "", nil).Err(),
				client.Send(ctx, "GET", "keys/a", "", nil).Err(), client.Send(ctx, "GET", "list?prefix=a", "", nil).Err()}
			if status != 204 {
				errs = append(errs, lock.Delete(ctx, "a"))
			}
			for _, err := range errs {
				expect(t, details(t, err).Status, status)
			}
			return nil
		}), nil)
	}
	expect(t, details(t, connect(t, serve(t, clusterTime, empty).URL).Put(ctx, "a", "")).Status, 200)
	expect(t, details(t, connect(t, serve(t, respond(304, "")).URL).FollowLeader(ctx, "a", nil)).Status, 304)
}

func TestErrorsHaveAKindAndNameTheServer(t *testing.T) {
	ctx, _ := start(t)
	for target, script := range map[error]reply{ErrPermissionDenied: denied,
		ErrUnauthenticated: reject(401, "unauthenticated"), ErrUnavailable: unavailable} {
		s := serve(t, script)
		err := errorOf(connectWith(t, WithEndpoints(s.URL), timeoutFor(target)).Get(ctx, "a"))
		expectError(t, err, target)
		expectText(t, err, s.URL)
		expect(t, errors.Is(err, context.DeadlineExceeded), false)
	}
}

func TestCanceledCallIsNoFailureOfTheServer(t *testing.T) {
	ctx, _ := start(t)
	canceled, cancel := context.WithCancel(ctx)
	first := serve(t, canceling(cancel), missing)
	client := connect(t, first.URL, serve(t, denied).URL)
	expectError(t, errorOf(client.Get(canceled, "a")), context.Canceled)
	expectError(t, errorOf(client.Get(ctx, "a")), nil)
}

func TestFrozenServerDoesNotUseUpADeadline(t *testing.T) {
	ctx, _ := start(t)
	ctx, cancel := context.WithTimeout(ctx, 6*time.Second)
	defer cancel()
	expectError(t, errorOf(connect(t, serve(t, frozen).URL, serve(t, missing).URL).Get(ctx, "a")), nil)
}

func TestOnlyALoginThatHasWorkedOutlastsANewPassword(t *testing.T) {
	ctx, _ := start(t)
	file, rejected := writeFile(t, "ann:old"), reject(401, "unauthenticated")
	rotating := func(w http.ResponseWriter, r *http.Request) {
		os.WriteFile(file, []byte("ann:new"), 0o600)
		rejected(w, r)
	}
	s := serve(t, rejected, lockHeld, rejected, rotating, empty, denied)
	client := connectWith(t, WithEndpoints(s.URL), WithLoginFile(file))
	for _, expected := range []int{401, 423, 200, 403} {
		expect(t, client.Send(ctx, "GET", "locks/a", "", nil).Status, expected)
	}
	expect(t, s.logins()[3:5], "[ann:old ann:new]")
}

func serveTLS(t *testing.T, config *tls.Config) (*httptest.Server, *tls.Config) {
	s := httptest.NewUnstartedServer(empty)
	s.TLS, s.Config.ErrorLog = config, log.New(io.Discard, "", 0)
	s.StartTLS()
	t.Cleanup(s.Close)
	return s, s.Client().Transport.(*http.Transport).TLSClientConfig.Clone()
}

func TestTLSErrorOfEveryEndpointIsReturned(t *testing.T) {
	ctx, _ := start(t)
	s, trusting := serveTLS(t, &tls.Config{ClientAuth: tls.RequireAnyClientCert})
	for text, client := range map[string]*Client{
		"unknown authority":    connect(t, s.URL),
		"certificate required": connectWith(t, WithEndpoints(s.URL), WithTLSConfig(trusting)),
		"not look like a TLS":  connect(t, strings.Replace(serve(t, done).URL, "http", "https", 1)),
	} {
		for _, err := range []error{client.Put(ctx, "a", ""), client.RunLocked(ctx, "a", longTTL, nil),
			client.FollowLeader(ctx, "a", nil), client.Follow(ctx, "a", nil)} {
			expectText(t, err, text)
			expectError(t, err, details(t, err))
		}
	}
}

func TestCertificateErrorIsLoggedAndRetriedIfAServerWorksOrHasWorked(t *testing.T) {
	ctx, _ := start(t)
	s, config := serveTLS(t, nil)
	var output strings.Builder
	logger := WithLogger(slog.New(slog.NewTextHandler(&output, nil)))
	client := connectWith(t, WithEndpoints(s.URL, serve(t, empty).URL), logger)
	expect(t, client.Send(ctx, "GET", "keys/a", "", nil).Status, 200)
	expectText(t, output.String(), "unknown authority")

	var handshakes atomic.Int64
	config.VerifyConnection = func(tls.ConnectionState) error {
		if count := handshakes.Add(1); count > 1 && count < 5 {
			return &tls.CertificateVerificationError{Err: errors.New("expired")}
		}
		return nil
	}
	client = connectWith(t, WithEndpoints(s.URL), WithTLSConfig(config))
	client.endpoints[0].requests.DisableKeepAlives = true
	for range 2 {
		expect(t, client.Send(ctx, "GET", "keys/a", "", nil).Status, 200)
	}
}

func TestHandshakeOutlastsItsAttempt(t *testing.T) {
	if strings.HasPrefix(runtime.Version(), "go1.22") {
		t.Skip("Go 1.22 cancels a handshake with its request")
	}
	ctx, _ := start(t)
	// The first handshake continues once the second attempt has begun, and no other completes.
	var handshakes atomic.Int64
	retried, ended := make(chan struct{}), make(chan struct{})
	defer close(ended)
	s, config := serveTLS(t, &tls.Config{GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) {
		switch handshakes.Add(1) {
		case 1:
			<-retried
			return nil, nil
		case 2:
			close(retried)
		}
		<-ended
		return nil, io.EOF
	}})
	client := connectWith(t, WithEndpoints(s.URL), WithTLSConfig(config), WithTimeout(20*time.Second))
	expect(t, client.send(ctx, request{method: "GET", route: "keys/a", ttl: 2 * time.Second}).Status, 200)
}

func TestConnectionsAreReusedAndRenewalsHaveTheirOwn(t *testing.T) {
	ctx, _ := start(t)
	s := serve(t, done, done, reject(429, "too-many-requests"), done)
	client := connect(t, s.URL)
	for _, route := range []string{"txn", "renew/a", "txn", "renew/a"} {
		client.Send(ctx, "POST", route, "", nil)
	}
	peers := s.each(func(r received) string { return r.RemoteAddr })
	expect(t, peers, []string{peers[0], peers[1], peers[0], peers[0], peers[1]})
	expect(t, peers[0] == peers[1], false)
}

// resolve gives gateways.test two addresses, and returns the hosts that the client dials.
func resolve(client *Client) <-chan string {
	dialed, d := make(chan string, 100), &client.endpoints[0].dialer
	connect := d.connect
	d.lookUp = func(context.Context, string) ([]string, error) {
		return []string{"127.0.0.1", "127.0.0.2"}, nil
	}
	d.connect = func(ctx context.Context, network, address string) (net.Conn, error) {
		host, _, _ := net.SplitHostPort(address)
		dialed <- host
		return connect(ctx, network, strings.Replace(address, "gateways.test", "127.0.0.1", 1))
	}
	return dialed
}

func TestFailureMovesRequestsToAnotherAddressOfTheName(t *testing.T) {
	ctx, _ := start(t)
	for _, failure := range []reply{frozen, unavailable} {
		first := serve(t, failure)
		_, port, _ := net.SplitHostPort(first.Listener.Addr().String())
		second := serveAt(t, "127.0.0.2:"+port, empty)
		client := connect(t, "http://gateways.test:"+port)
		dialed := resolve(client)
		expect(t, client.send(ctx, request{method: "GET", route: "keys/a", ttl: 20 * time.Second}).Status, 200)
		expect(t, first.methods(), "GET")
		expect(t, second.methods(), "GET")
		expect(t, []string{<-dialed, <-dialed}, "[gateways.test 127.0.0.2]")
	}
}

func TestDialerRemembersALimitedNumberOfFailures(t *testing.T) {
	var d dialer
	for i := range 200 {
		d.addFailure(string(rune(i % 100)))
	}
	expect(t, len(d.failed), 64)
	expect(t, slices.Index(d.failed, string(rune(99))), 63)
}
