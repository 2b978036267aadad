//go:build go1.22

// These tests use scripted servers. The end-to-end suite runs the client against real ones.

package conclave

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

// The signatures that programs rely on.
var (
	_ func() (*Client, error) = NewClient
	_ interface {
		Send(ctx context.Context, method, route, body string, headers Headers) Response
		Write(ctx context.Context, method, route, body string, conditions Headers) Response
		ListKeys(ctx context.Context, prefix, delimiter string) ([]ConclaveEntry, error)
		Register(ctx context.Context, key, value string)
		RunLocked(context.Context, string, time.Duration, func(context.Context, *ConclaveLock) error) error
		Follow(prefix string, changed func(map[string]string)) error
		FollowWithStaleness(prefix string, changed func(map[string]string), onStale func(bool)) error
	} = &Client{}
	_ = Response{Status: 200, ETag: "", Body: "", Code: "", WriteIDTime: 0} == Response{}
)

const longTTL = 600 * time.Second

type reply = http.HandlerFunc

func respond(status int, body string, headers ...string) reply {
	return func(w http.ResponseWriter, _ *http.Request) {
		for i := 0; i < len(headers); i += 2 {
			w.Header().Set(headers[i], headers[i+1])
		}
		w.WriteHeader(status)
		io.WriteString(w, body)
	}
}

func reject(status int, code string) reply { return respond(status, `{"code":"`+code+`"}`) }

func grant(ttl string) reply {
	return respond(204, "", "Conclave-TTL", ttl, "Conclave-Fencing-Token", "7", "ETag", `W/"9"`)
}

func frozen(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }

// canceling ends a context while its request is in progress.
func canceling(cancel func()) reply {
	return func(w http.ResponseWriter, r *http.Request) { cancel(); frozen(w, r) }
}

var done, clusterTime = respond(204, ""), respond(409, `{"writeIdTime":1800000000000}`)

type request struct {
	*http.Request
	body string
}

type server struct {
	*httptest.Server
	mutex    sync.Mutex
	requests []request
}

// serveAt sends the replies in order, and then 204.
func serveAt(t *testing.T, address string, script ...reply) *server {
	listener, err := net.Listen("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	s := &server{}
	handler := reply(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		s.mutex.Lock()
		next := append(slices.Clip(script), done)[min(len(s.requests), len(script))]
		s.requests = append(s.requests, request{r, string(body)})
		s.mutex.Unlock()
		next(w, r)
	})
	s.Server = &httptest.Server{Listener: listener, Config: &http.Server{Handler: handler}}
	s.Start()
	t.Cleanup(s.Close)
	return s
}

func serve(t *testing.T, script ...reply) *server { return serveAt(t, "127.0.0.1:0", script...) }

func (s *server) each(field func(request) string) (values []string) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	for _, one := range s.requests {
		values = append(values, field(one))
	}
	return values
}

func (s *server) methods() string {
	return strings.Join(s.each(func(r request) string { return r.Method }), " ")
}

func (s *server) parameter(name string) []string {
	return s.each(func(r request) string { return r.URL.Query().Get(name) })
}

func connect(t *testing.T, urls ...string) (*Client, context.Context, func()) {
	t.Setenv("ENDPOINTS", strings.Join(urls, ","))
	client, err := NewClient()
	expect(t, err, nil)
	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second) // Only a failing test waits.
	t.Cleanup(cancel)
	return client, ctx, cancel
}

func expect(t *testing.T, actual, expected any) {
	t.Helper()
	if fmt.Sprint(actual) != fmt.Sprint(expected) {
		t.Fatalf("got %v, expected %v", actual, expected)
	}
}

func idle(context.Context, *ConclaveLock) error { return nil }

func untilLost(ctx context.Context, _ *ConclaveLock) error { <-ctx.Done(); return context.Cause(ctx) }

func TestPasswordOfAClientWithTLSFilesNeedsTLS(t *testing.T) {
	problem := func(endpoints, login string) string {
		t.Setenv("ENDPOINTS", endpoints)
		t.Setenv("LOGIN", login)
		_, err := NewClient()
		text, _, _ := strings.Cut(fmt.Sprint(err), ";")
		return text
	}
	expect(t, problem("http://a", "a:b"), nil)
	expect(t, problem("http://a:hunter2/@b", ""), "URL 1 in ENDPOINTS is invalid")
	t.Setenv("CA_FILE", os.DevNull)
	expect(t, problem("https://a, http://b", "a:b"), "URL 2 in ENDPOINTS would receive the password without TLS")
	expect(t, problem("http://a:b@c", ""), "URL 1 in ENDPOINTS would receive the password without TLS")
	expect(t, problem("https://a", "a:b"), nil)
	expect(t, problem("http://a", ""), nil)
}

func TestRedirectDoesNotRemoveTLS(t *testing.T) {
	plain := serve(t)
	secure := httptest.NewTLSServer(respond(307, "", "Location", plain.URL))
	defer secure.Close()
	client, ctx, _ := connect(t, secure.URL)
	client.http.Transport = secure.Client().Transport
	expect(t, client.Send(ctx, "GET", "keys/a", "", nil).Status, 307)
	client, ctx, _ = connect(t, serve(t, respond(307, "", "Location", plain.URL)).URL)
	expect(t, client.Send(ctx, "GET", "keys/a", "", nil).Status, 204)
}

func TestFreeLockTakesTwoRequestsAndNamesItsHolder(t *testing.T) {
	s := serve(t, grant("600"), done, grant("600"))
	client, ctx, _ := connect(t, s.URL)
	expect(t, client.RunLocked(ctx, "a b", longTTL, func(ctx context.Context, lock *ConclaveLock) error {
		expect(t, []any{lock.Key, lock.Token, lock.QueueToken()}, "[a b 9 7]")
		return ctx.Err()
	}), nil)
	expect(t, client.Campaign(ctx, "a b", "me", longTTL, idle), nil)
	host, _ := os.Hostname()
	expect(t, s.methods(), "PUT DELETE PUT DELETE")
	expect(t, s.each(func(r request) string { return r.body }), []any{fmt.Sprint(host, ":", os.Getpid()), "", "me", ""})
	expect(t, len(slices.Compact(s.parameter("id"))), 2)
}

func TestWriteIsGuardedByTheNameAndItsRevision(t *testing.T) {
	s := serve(t, grant("600"), clusterTime)
	client, ctx, _ := connect(t, s.URL)
	expect(t, client.RunLocked(ctx, "a b", longTTL, func(ctx context.Context, lock *ConclaveLock) error {
		return lock.Put(ctx, "k", "v")
	}), nil)
	expect(t, s.parameter("lock")[2], "a b@9")
}

func TestGrantWithoutAHeaderIsReleased(t *testing.T) {
	headers := []string{"Conclave-TTL", "600", "Conclave-Fencing-Token", "7", "ETag", `"9"`}
	for i := 0; i < len(headers); i += 2 {
		s := serve(t, respond(204, "", slices.Delete(slices.Clone(headers), i, i+2)...))
		client, ctx, _ := connect(t, s.URL)
		expect(t, strings.Contains(fmt.Sprint(client.RunLocked(ctx, "a", longTTL, idle)), headers[i]), true)
		expect(t, s.methods(), "PUT DELETE")
	}
}

func TestWaiterKeepsItsIDOnEveryServer(t *testing.T) {
	first := serve(t, reject(423, "lock-held"), reject(503, "unavailable"))
	second := serve(t, reject(409, "lock-lost"), grant("0"), grant("600"))
	client, ctx, _ := connect(t, first.URL, second.URL)
	expect(t, client.RunLocked(ctx, "a", 30*time.Second, idle), nil)
	expect(t, second.methods(), "PUT PUT PUT DELETE")
	expect(t, first.parameter("wait"), "[1 10]")
	expect(t, len(slices.Compact(append(first.parameter("id"), second.parameter("id")...))), 1)
}

func TestWaiterThatGivesUpLeavesTheQueue(t *testing.T) {
	ctx, cancel := context.WithCancel(context.Background())
	s := serve(t, canceling(cancel))
	client, _, _ := connect(t, s.URL)
	expect(t, errors.Is(client.RunLocked(ctx, "a", longTTL, nil), context.Canceled), true)
	expect(t, s.methods(), "PUT DELETE")
}

func TestLockIsLostWhenTheGrantedTTLEnds(t *testing.T) {
	renewalsHang := func(w http.ResponseWriter, r *http.Request) {
		if r.Method == "POST" {
			frozen(w, r)
		}
	}
	client, ctx, _ := connect(t, serve(t, grant("2"), renewalsHang, renewalsHang, renewalsHang).URL)
	expect(t, client.RunLocked(ctx, "a", longTTL, untilLost), ErrConclaveLockLost)
}

func TestRejectedRenewalEndsTheLock(t *testing.T) {
	s := serve(t, grant("300"), grant("300"), reject(409, "lock-lost"))
	client, ctx, _ := connect(t, s.URL)
	expect(t, client.RunLocked(ctx, "a", longTTL, untilLost), ErrConclaveLockLost)
	expect(t, s.methods(), "PUT POST POST DELETE")
	expect(t, s.parameter("token"), []string{"", "7", "7", "7"})
}

func TestLockThatWasTakenAwayIsReleasedWhileTheWorkRuns(t *testing.T) {
	released, signal := context.WithTimeout(context.Background(), 30*time.Second)
	defer signal()
	s := serve(t, grant("300"), reject(409, "lock-lost"), func(http.ResponseWriter, *http.Request) { signal() })
	client, ctx, _ := connect(t, s.URL)
	expect(t, client.RunLocked(ctx, "a", longTTL, func(ctx context.Context, _ *ConclaveLock) error {
		<-released.Done()
		return errors.Join(released.Err(), context.Cause(ctx))
	}), errors.Join(context.Canceled, ErrConclaveLockLost))
	expect(t, s.methods(), "PUT POST DELETE")
}

func TestRejectedWriteReleasesTheLockWhileTheWorkRuns(t *testing.T) {
	released, signal := context.WithTimeout(context.Background(), 30*time.Second)
	defer signal()
	s := serve(t, grant("600"), clusterTime, reject(409, "lock-lost"), func(http.ResponseWriter, *http.Request) { signal() })
	client, ctx, _ := connect(t, s.URL)
	expect(t, client.RunLocked(ctx, "a", longTTL, func(ctx context.Context, lock *ConclaveLock) error {
		expect(t, lock.Put(ctx, "k", "v"), ErrConclaveLockLost)
		expect(t, context.Cause(ctx), ErrConclaveLockLost)
		<-released.Done()
		return released.Err()
	}), context.Canceled)
	expect(t, s.methods(), "PUT PUT PUT DELETE")
}

func TestAnotherFailureOfARenewalDoesNotReleaseTheLock(t *testing.T) {
	for _, failure := range []reply{reject(403, "permission-denied"), done} { // done lacks the TTL.
		client, ctx, _ := connect(t, serve(t, failure, frozen).URL)
		held, stop := context.WithCancel(ctx)
		lock := &ConclaveLock{"a", 9, client, held, func() { t.Error("released"); stop() }}
		lock.renew("locks?key=a&token=7", time.Now().Add(longTTL/2), longTTL, stop)
		expect(t, held.Err(), context.Canceled)
	}
}

func TestMissingRouteIsAnError(t *testing.T) {
	s := httptest.NewServer(reject(404, "route-not-found"))
	defer s.Close()
	client, ctx, _ := connect(t, s.URL)
	_, _, err := client.Leader(ctx, "a")
	for _, err := range []error{err, client.RunLocked(ctx, "a", longTTL, nil), client.FollowLeader(ctx, "a", nil)} {
		expect(t, strings.Contains(fmt.Sprint(err), "route-not-found"), true)
	}
}

func serveTLS(t *testing.T, clientAuth tls.ClientAuthType) *httptest.Server {
	s := httptest.NewUnstartedServer(done)
	s.TLS, s.Config.ErrorLog = &tls.Config{ClientAuth: clientAuth}, log.New(io.Discard, "", 0)
	s.StartTLS()
	t.Cleanup(s.Close)
	return s
}

func captureLog(t *testing.T) *strings.Builder {
	output := &strings.Builder{}
	log.SetOutput(output)
	t.Cleanup(func() { log.SetOutput(os.Stderr) })
	return output
}

func TestCertificateErrorOfEveryEndpointIsReturned(t *testing.T) {
	captureLog(t)
	s := serveTLS(t, tls.RequireAnyClientCert)
	trusted := s.Client().Transport.(*http.Transport).TLSClientConfig.RootCAs
	for _, one := range []struct {
		isTrusted      bool
		certFile, text string
	}{
		{text: "unknown authority"},
		{isTrusted: true, text: "certificate required"},
		{isTrusted: true, certFile: filepath.Join(t.TempDir(), "missing.crt"), text: "missing.crt"},
	} {
		t.Setenv("CERT_FILE", one.certFile)
		client, ctx, _ := connect(t, s.URL)
		if one.isTrusted {
			client.http.Transport.(*http.Transport).TLSClientConfig.RootCAs = trusted
		}
		for name, err := range map[string]error{
			"Put":           client.Put(ctx, "a", ""),
			"RunLocked":     client.RunLocked(ctx, "a", longTTL, nil),
			"FollowLeader":  client.FollowLeader(ctx, "a", nil),
			"FollowContext": client.FollowContext(ctx, "a", nil, nil),
		} {
			if !strings.Contains(fmt.Sprint(err), one.text) || ctx.Err() != nil {
				t.Errorf("%s returned %v, expected %q at once", name, err, one.text)
			}
		}
	}
}

func TestCertificateErrorIsLoggedAndRetriedIfAServerWorksOrHasWorked(t *testing.T) {
	output, untrusted := captureLog(t), serveTLS(t, tls.NoClientCert)
	client, ctx, _ := connect(t, untrusted.URL, serve(t).URL)
	expect(t, client.Send(ctx, "GET", "keys/a", "", nil).Status, 204)
	expect(t, strings.Contains(output.String(), "unknown authority"), true)

	// The certificate is valid for one request, invalid for three attempts, and then valid again.
	client, ctx, _ = connect(t, untrusted.URL)
	transport, handshakes := client.http.Transport.(*http.Transport), 0
	transport.DisableKeepAlives = true
	transport.TLSClientConfig = untrusted.Client().Transport.(*http.Transport).TLSClientConfig.Clone()
	transport.TLSClientConfig.VerifyConnection = func(tls.ConnectionState) error {
		if handshakes++; handshakes > 1 && handshakes < 5 {
			return &tls.CertificateVerificationError{Err: errors.New("expired")}
		}
		return nil
	}
	for range 2 {
		expect(t, client.Send(ctx, "GET", "keys/a", "", nil).Status, 204)
	}
}

func TestOnlyAWaiterWhoseLoginHasWorkedOutlastsANewPassword(t *testing.T) {
	login := filepath.Join(t.TempDir(), "login")
	expect(t, os.WriteFile(login, []byte("ann:secret"), 0o600), error(nil))
	t.Setenv("LOGIN_FILE", login)
	rejected := reject(401, "unauthenticated")
	client, ctx, _ := connect(t, serve(t, rejected, reject(423, "lock-held"), rejected).URL)
	for _, expected := range []int{401, 423, 204} {
		expect(t, client.Send(ctx, "GET", "locks/a", "", nil).Status, expected)
	}
}

func TestFollowerReceivesEachLeaderOnce(t *testing.T) {
	ctx, cancel := context.WithCancel(context.Background())
	none := reject(404, "key-not-found")
	s := serve(t, none, none, respond(200, "a", "ETag", "1"), respond(304, ""), none, none, canceling(cancel))
	client, _, _ := connect(t, s.URL)
	var seen []any
	err := client.FollowLeader(ctx, "e", func(value string, exists bool) { seen = append(seen, value, exists) })
	expect(t, append(seen, err), []any{"", false, "a", true, "", false, context.Canceled})
	tags := s.each(func(r request) string { return r.Header.Get("If-None-Match") })
	expect(t, tags, []string{"", "", "", "1", "1", "", ""})
}

func TestGetAndPut(t *testing.T) {
	s := serve(t, respond(200, "v", "ETag", "1"), reject(404, "key-not-found"), reject(404, "route-not-found"), clusterTime)
	client, ctx, _ := connect(t, s.URL)
	for _, expected := range []string{"v,1,false", ",,false", ",,true"} {
		value, etag, err := client.Get(ctx, "a#b")
		expect(t, fmt.Sprintf("%s,%s,%t", value, etag, err != nil), expected)
	}
	expect(t, client.Put(ctx, "a#b", "w"), nil)
	expect(t, slices.Compact(s.parameter("key")), "[a#b]")
	expect(t, s.each(func(r request) string { return r.body })[4], "w")
}

func TestFollowEndsWithItsContext(t *testing.T) {
	client, ctx, cancel := connect(t, serve(t, func(w http.ResponseWriter, r *http.Request) {
		io.WriteString(w, "event: sync\ndata: {}\n\n")
		w.(http.Flusher).Flush()
		frozen(w, r)
	}).URL)
	onStale := func(bool) { t.Error("a canceled stream is not stale") }
	expect(t, client.FollowContext(ctx, "a", func(map[string]string) { cancel() }, onStale), context.Canceled)
}

func TestRegistrationHasItsTTL(t *testing.T) {
	ctx, cancel := context.WithCancel(context.Background())
	s := serve(t, clusterTime, respond(201, "", "ETag", "1"), canceling(cancel))
	client, _, _ := connect(t, s.URL)
	expect(t, client.RegisterWithTTL(ctx, "a", "", time.Millisecond) != nil, true)
	expect(t, client.RegisterWithTTL(ctx, "a", "", 4*time.Second), nil)
	expect(t, s.methods(), "PUT PUT POST DELETE")
	expect(t, s.parameter("ttl")[1], 4)
}

func TestConnectionsAreReusedAndRenewalsHaveTheirOwn(t *testing.T) {
	s := serve(t, done, done, reject(429, "too-many-requests"))
	client, ctx, _ := connect(t, s.URL)
	for range 2 {
		client.Get(ctx, "a")
		client.Send(ctx, "POST", "renew/a", "", nil)
	}
	peers := s.each(func(r request) string { return r.RemoteAddr })
	expect(t, peers, []string{peers[0], peers[1], peers[0], peers[0], peers[1]})
	expect(t, peers[0] != peers[1], true)
}

func TestFailureMovesRequestsToAnotherAddressOfTheName(t *testing.T) {
	for _, failure := range []reply{frozen, reject(503, "unavailable")} {
		first := serve(t, failure)
		_, port, _ := net.SplitHostPort(first.Listener.Addr().String())
		second := serveAt(t, "127.0.0.2:"+port, grant("600"))
		client, ctx, _ := connect(t, "http://gateways.test:"+port)
		dialed := resolve(client)
		expect(t, client.RunLocked(ctx, "a", 2*time.Second, idle), nil)
		expect(t, []string{first.methods(), second.methods()}, []string{"PUT", "PUT DELETE"})
		expect(t, []string{<-dialed, <-dialed}, "[gateways.test 127.0.0.2]")
	}
}

func TestNameIsDialedWhileNoneOfItsAddressesHasFailed(t *testing.T) {
	failing := serve(t, reject(503, "unavailable"))
	client, ctx, _ := connect(t, failing.URL, strings.Replace(serve(t).URL, "127.0.0.1", "gateways.test", 1))
	dialed := resolve(client)
	expect(t, client.Send(ctx, "GET", "keys/a", "", nil).Status, 204)
	expect(t, []string{<-dialed, <-dialed}, "[127.0.0.1 gateways.test]")
}

// resolve gives gateways.test two addresses, and returns the hosts that the client dials.
func resolve(client *Client) <-chan string {
	dialed, connect := make(chan string, 100), client.conclaveDialer.connect
	client.conclaveDialer.lookUp = func(context.Context, string) ([]string, error) {
		return []string{"127.0.0.1", "127.0.0.2"}, nil
	}
	client.conclaveDialer.connect = func(ctx context.Context, network, address string) (net.Conn, error) {
		host, _, _ := net.SplitHostPort(address)
		dialed <- host
		return connect(ctx, network, strings.Replace(address, "gateways.test", "127.0.0.1", 1))
	}
	return dialed
}

func TestClientThatAProgramHasBuiltRenewsWithItsTransport(t *testing.T) {
	s := serve(t, grant("300"), reject(409, "lock-lost"))
	proxy, _ := url.Parse(s.URL)
	direct := serve(t)
	client := &Client{http: http.Client{Transport: &http.Transport{Proxy: http.ProxyURL(proxy)}}, endpoints: []string{direct.URL}}
	_, ctx, _ := connect(t)
	expect(t, client.RunLocked(ctx, "a", longTTL, untilLost), ErrConclaveLockLost)
	expect(t, s.methods(), "PUT POST DELETE")
}

// A program adds a method for each field and method in the file, except for the reserved names.
func TestProgramCanDeclareEveryNewName(t *testing.T) {
	reserved := strings.Fields(`Status ETag Body Code WriteIDTime awaitsLogin OK err temporary
		http endpoints current start startMs accepted readLogin attempt Send sendWithin Write writeWithin ListKeys
		Register keepKey RunLocked Follow FollowWithStaleness
		Key Token client held lose renew Delete Value Revision Headers Response Client NewClient _`)
	source, err := os.ReadFile("conclave.go")
	expect(t, err, nil)
	file, err := parser.ParseFile(token.NewFileSet(), "", source, 0)
	expect(t, err, nil)
	var names []string
	ast.Inspect(file, func(node ast.Node) bool {
		switch node := node.(type) {
		case *ast.FuncDecl:
			names = append(names, node.Name.Name)
			return false
		case *ast.Field:
			for _, name := range node.Names {
				names = append(names, name.Name)
			}
			return false
		}
		return true
	})
	slices.Sort(names)
	program := "package conclave\nvar _ = ConclaveLock{``, 0, nil, nil, nil}\n"
	for _, name := range slices.Compact(names) {
		if slices.Contains(reserved, name) || strings.HasPrefix(name, "conclave") {
			continue
		}
		program += fmt.Sprintf("func %s() {}\nfunc (*Client) %[1]s() {}\nfunc (Response) %[1]s() {}\n", name)
		if name != "Put" && name != "QueueToken" {
			program += fmt.Sprintf("func (*ConclaveLock) %s() {}\n", name)
		}
	}
	expect(t, strings.Contains(program, "Campaign") && strings.Contains(program, "dial"), true)
	build := exec.Command("go", "build", "conclave.go", "program.go")
	build.Dir = t.TempDir()
	expect(t, os.WriteFile(filepath.Join(build.Dir, "conclave.go"), source, 0o600), nil)
	expect(t, os.WriteFile(filepath.Join(build.Dir, "program.go"), []byte(program), 0o600), nil)
	output, err := build.CombinedOutput()
	expect(t, []any{string(output), err}, []any{"", nil})
}
