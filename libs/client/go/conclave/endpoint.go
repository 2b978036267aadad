//go:build go1.22

package conclave

import (
	"context"
	"errors"
	"net"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// An endpoint is one URL with its connections. Each has its own transports, so that the failure of
// one closes no connection to another.
type endpoint struct {
	url      string // Without credentials or a final slash.
	user     *url.Userinfo
	requests *http.Transport
	renewals *http.Transport // Separate, so that a renewal never waits for a TLS handshake.
	dialer   dialer

	tlsFailures atomic.Int64 // The number of consecutive attempts with wrong TLS settings.
}

func newEndpoint(text string, s *settings) (*endpoint, error) {
	u, err := url.Parse(text)
	if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Hostname() == "" ||
		strings.ContainsAny(text, "?#") || strings.Contains(u.Path, "@") {
		return nil, errors.New("must be a URL such as https://conclave:2379; put credentials in LOGIN")
	}
	if s.tls != nil && u.Scheme == "http" && (s.login != "" || s.loginFile != "" || u.User != nil) {
		return nil, errors.New("would receive the password without TLS; " +
			"use an https URL, or remove the TLS settings, such as CA_FILE and CERT_FILE")
	}
	e := &endpoint{user: u.User}
	u.User = nil
	e.url = strings.TrimRight(u.String(), "/")
	e.dialer.lookUp = net.DefaultResolver.LookupHost
	e.dialer.connect = (&net.Dialer{Timeout: attemptTimeoutMax}).DialContext
	// HTTP/2 stays off. Its requests share a connection, and would all stay with a frozen server.
	config := s.tls.Clone()
	if config != nil {
		config.NextProtos = nil
	}
	e.requests = &http.Transport{
		Proxy:               http.ProxyFromEnvironment,
		DialContext:         e.dialer.dial,
		TLSClientConfig:     config,
		TLSHandshakeTimeout: time.Minute, // A handshake can outlast its attempt, and serve the next.
		MaxIdleConnsPerHost: 64,          // Enough for a typical pool of workers.
		IdleConnTimeout:     time.Minute, // Load balancers and NAT silently drop older connections.
	}
	e.renewals = e.requests.Clone()
	return e, nil
}

// trace returns a context for a request on transport, and a function to call if the server fails.
// Later requests then prefer another address of the endpoint's name.
func (e *endpoint) trace(ctx context.Context, transport *http.Transport) (context.Context, func()) {
	var dialed, connected atomic.Value
	ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
		ConnectStart: func(_, address string) { dialed.Store(address) },
		ConnectDone: func(_, address string, err error) {
			if err == nil { // The first of two parallel attempts can still win.
				dialed.Store(address)
			}
		},
		GotConn: func(got httptrace.GotConnInfo) { connected.Store(got.Conn.RemoteAddr().String()) },
	})
	return ctx, func() {
		if address, ok := connected.Load().(string); ok {
			e.dialer.addFailure(address)
			transport.CloseIdleConnections()
		} else if address, ok := dialed.Load().(string); ok {
			// CloseIdleConnections would cancel the handshake, and a slow one would never complete.
			e.dialer.addFailure(address)
		}
	}
}

// A dialer moves to another address of a DNS name after a failure. net.Dialer would return to a
// frozen server, because its kernel still accepts connections.
type dialer struct {
	lookUp  func(ctx context.Context, host string) ([]string, error)
	connect func(ctx context.Context, network, address string) (net.Conn, error)

	mutex  sync.Mutex
	failed []string // Addresses, with the most recent failure last.
}

// dial tries the addresses of a name, starting with the one that has failed least recently. If none
// has failed, it dials the name, because Go then falls back quickly between IPv6 and IPv4.
func (d *dialer) dial(ctx context.Context, network, address string) (conn net.Conn, err error) {
	d.mutex.Lock()
	failed := slices.Clone(d.failed)
	d.mutex.Unlock()
	var addresses []string
	if len(failed) > 0 {
		host, port, _ := net.SplitHostPort(address)
		hosts, err := d.lookUp(ctx, host)
		if err != nil {
			return nil, err
		}
		for _, host := range hosts {
			addresses = append(addresses, net.JoinHostPort(host, port))
		}
	}
	rank := func(address string) int { return slices.Index(failed, address) }
	if !slices.ContainsFunc(addresses, func(address string) bool { return rank(address) >= 0 }) {
		return d.connect(ctx, network, address)
	}
	slices.SortStableFunc(addresses, func(a, b string) int { return rank(a) - rank(b) })
	for _, address := range addresses {
		if conn, err = d.connect(ctx, network, address); err == nil || ctx.Err() != nil {
			break
		}
		d.addFailure(address)
	}
	return conn, err
}

func (d *dialer) addFailure(address string) {
	const addressesMax = 64 // More than the gateways of one cluster.
	d.mutex.Lock()
	defer d.mutex.Unlock()
	others := slices.DeleteFunc(d.failed, func(other string) bool { return other == address })
	d.failed = append(others[max(0, len(others)+1-addressesMax):], address)
}
