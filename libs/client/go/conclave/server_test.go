//go:build go1.22

// These tests use scripted servers. The end-to-end suite runs the client against real ones.

package conclave

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync"
	"testing"
	"time"
)

// A short TTL would shorten each attempt, and a slow machine would then repeat requests.
const longTTL = 600 * time.Second

func TestMain(m *testing.M) {
	for _, name := range []string{"ENDPOINTS", "LOGIN", "LOGIN_FILE", "CA_FILE", "CERT_FILE", "http_proxy", "HTTP_PROXY"} {
		os.Unsetenv(name)
	}
	slog.SetDefault(slog.New(slog.NewTextHandler(io.Discard, nil)))
	os.Exit(m.Run())
}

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

func found(value, etag string) reply { return respond(200, value, "ETag", etag) }

func page(body string) reply { return respond(200, body, "Conclave-Event-Id", "1") }

func written(etag string) reply { return respond(204, "", "ETag", etag) }

func grant(ttl string) reply {
	return respond(204, "", "Conclave-TTL", ttl, "Conclave-Fencing-Token", "7", "Conclave-Lock", "a%20b/id@7", "ETag", `"9"`)
}

func frozen(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }

// canceling ends a context while its request is in progress.
func canceling(cancel func()) reply {
	return func(w http.ResponseWriter, r *http.Request) { cancel(); frozen(w, r) }
}

var (
	done        = respond(204, "", "ETag", `"2"`, "Conclave-TTL", "600")
	empty       = found("", `"2"`)
	permanent   = respond(200, `{"header":{"revision":"4"},"kvs":[{"key":"YQ=="}]}`)
	clusterTime = respond(409, `{"code":"write-id-rejected","writeIdTime":1800000000000}`)
	denied      = reject(403, "permission-denied")
	missing     = reject(404, "key-not-found")
	lockLost    = reject(409, "lock-lost")
	conflict    = reject(412, "precondition-failed")
	lockHeld    = reject(423, "lock-held")
	unavailable = reject(503, "unavailable")
)

type received struct {
	*http.Request
	body string
}

type server struct {
	*httptest.Server
	mutex    sync.Mutex
	requests []received
}

// serveAt sends the replies in order, and then repeats the last.
func serveAt(t *testing.T, address string, script ...reply) *server {
	listener, err := net.Listen("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	s := &server{}
	handler := reply(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		s.mutex.Lock()
		next := script[min(len(s.requests), len(script)-1)]
		s.requests = append(s.requests, received{r, string(body)})
		s.mutex.Unlock()
		next(w, r)
	})
	s.Server = &httptest.Server{Listener: listener, Config: &http.Server{Handler: handler}}
	s.Start()
	t.Cleanup(s.Close)
	return s
}

func serve(t *testing.T, script ...reply) *server { return serveAt(t, "127.0.0.1:0", script...) }

// down closes each connection without a response.
func down(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }

func (s *server) each(field func(received) string) (values []string) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	for _, one := range s.requests {
		values = append(values, field(one))
	}
	return values
}

func (s *server) methods() string {
	return strings.Join(s.each(func(r received) string { return r.Method }), " ")
}

// expectRelease accepts repetitions of the final DELETE, whose first attempt has little time.
func (s *server) expectRelease(t *testing.T, before string) {
	t.Helper()
	methods := s.methods()
	expect(t, strings.ReplaceAll(methods, " DELETE", ""), before)
	expectText(t, methods, before+" DELETE")
}

func (s *server) bodies() []string { return s.each(func(r received) string { return r.body }) }

func (s *server) parameter(name string) []string {
	return s.each(func(r received) string { return r.URL.Query().Get(name) })
}

func (s *server) header(name string) []string {
	return s.each(func(r received) string { return r.Header.Get(name) })
}

func connect(t *testing.T, urls ...string) *Client { return connectWith(t, WithEndpoints(urls...)) }

func connectWith(t *testing.T, options ...Option) *Client {
	t.Helper()
	client, err := NewClient(options...)
	expectError(t, err, nil)
	t.Cleanup(func() { expectError(t, client.Close(), nil) })
	return client
}

// start makes a test parallel, and returns a context that ends by itself only if the test fails.
func start(t *testing.T) (context.Context, func()) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	t.Cleanup(cancel)
	return ctx, cancel
}

func expect(t *testing.T, actual, expected any) {
	t.Helper()
	if fmt.Sprint(actual) != fmt.Sprint(expected) {
		t.Fatalf("got %v, expected %v", actual, expected)
	}
}

// expectError also requires that err matches no other error of the package.
func expectError(t *testing.T, err, target error) {
	t.Helper()
	if !errors.Is(err, target) {
		t.Fatalf("got the error %v, expected %v", err, target)
	}
	for _, other := range []error{ErrConditionFailed, ErrKeyHasTTL, ErrLocked, ErrConclaveLockLost,
		ErrUnauthenticated, ErrPermissionDenied, ErrUnavailable, ErrClosed} {
		if other != target && errors.Is(err, other) {
			t.Fatalf("the error %v also matches %v", err, other)
		}
	}
}

func expectText(t *testing.T, actual any, part string) {
	t.Helper()
	if !strings.Contains(fmt.Sprint(actual), part) {
		t.Fatalf("got %v, expected a text with %q", actual, part)
	}
}

func details(t *testing.T, err error) (failure *Error) {
	t.Helper()
	if !errors.As(err, &failure) {
		t.Fatalf("got %v, expected an *Error", err)
	}
	return failure
}

func errorOf[A, B any](_ A, _ B, err error) error { return err }

// timeoutFor is short only if the test expects it to end.
func timeoutFor(expected error) Option {
	if expected == ErrUnavailable {
		return WithTimeout(time.Second)
	}
	return WithTimeout(time.Minute)
}
