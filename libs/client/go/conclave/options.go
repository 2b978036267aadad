//go:build go1.22

package conclave

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"slices"
	"strings"
	"time"
)

// An Option of [NewClient] overrides a default or an environment variable.
type Option func(*settings)

type settings struct {
	urls      []string
	login     string // USER:PASSWORD, or empty.
	loginFile string
	tls       *tls.Config
	logger    *slog.Logger
	timeout   time.Duration
}

// WithEndpoints overrides ENDPOINTS with the URLs of gateways, members or a proxy.
func WithEndpoints(urls ...string) Option {
	return func(s *settings) { s.urls = urls }
}

// WithLogin overrides LOGIN and LOGIN_FILE. With an empty user and password, no login is sent.
func WithLogin(user, password string) Option {
	return func(s *settings) {
		s.login, s.loginFile = "", ""
		if user != "" || password != "" {
			s.login = user + ":" + password
		}
	}
}

// WithLoginFile overrides LOGIN and LOGIN_FILE with a file that contains USER:PASSWORD. The file is
// read for each request, so the password can be rotated while the program runs.
func WithLoginFile(path string) Option {
	return func(s *settings) { s.login, s.loginFile = "", path }
}

// WithTLSConfig overrides CA_FILE, CERT_FILE and KEY_FILE.
func WithTLSConfig(config *tls.Config) Option {
	return func(s *settings) { s.tls = config }
}

// WithLogger replaces [slog.Default]. The client logs each failed attempt at the debug level, and
// warns of outages, certificate errors, and failed renewals.
func WithLogger(logger *slog.Logger) Option {
	return func(s *settings) { s.logger = logger }
}

// WithTimeout limits the time for which a read or write is retried. The default is a minute.
func WithTimeout(timeout time.Duration) Option {
	return func(s *settings) { s.timeout = timeout }
}

func newSettings(options []Option) (settings, error) {
	s := settings{
		urls:      strings.Split(cmp.Or(os.Getenv("ENDPOINTS"), "http://127.0.0.1:2379"), ","),
		login:     os.Getenv("LOGIN"),
		loginFile: os.Getenv("LOGIN_FILE"),
		timeout:   time.Minute,
	}
	for _, option := range options {
		option(&s)
	}
	if s.timeout <= 0 {
		return s, fmt.Errorf("the timeout must be positive, got %v", s.timeout)
	}
	_, err := s.readLogin()
	if err == nil && s.tls == nil {
		s.tls, err = loadTLS(os.Getenv("CA_FILE"), os.Getenv("CERT_FILE"), os.Getenv("KEY_FILE"))
	}
	return s, err
}

// readLogin returns USER:PASSWORD, or "" if there is no login. Its errors never quote the text.
func (s *settings) readLogin() (string, error) {
	if s.loginFile == "" {
		if s.login != "" && strings.Index(s.login, ":") < 1 {
			return "", errors.New("the login must have the form USER:PASSWORD")
		}
		return s.login, nil
	}
	text, err := readText(s.loginFile)
	if err != nil {
		return "", fmt.Errorf("cannot read the login: %w", err)
	}
	// Spaces at the end of the line are part of the password.
	lines := strings.FieldsFunc(text, func(char rune) bool { return char == '\r' || char == '\n' })
	lines = slices.DeleteFunc(lines, func(line string) bool { return strings.TrimSpace(line) == "" })
	if len(lines) != 1 || strings.Index(lines[0], ":") < 1 {
		return "", fmt.Errorf("%s must contain one line with USER:PASSWORD", s.loginFile)
	}
	return lines[0], nil
}

// loadTLS returns nil if no file is named.
func loadTLS(caFile, certFile, keyFile string) (*tls.Config, error) {
	if caFile == "" && certFile == "" {
		return nil, nil
	}
	config := &tls.Config{}
	if caFile != "" {
		pem, err := readText(caFile)
		if err != nil {
			return nil, fmt.Errorf("cannot read CA_FILE: %w", err)
		}
		config.RootCAs = x509.NewCertPool()
		if !config.RootCAs.AppendCertsFromPEM([]byte(pem)) {
			return nil, fmt.Errorf("CA_FILE %s contains no certificate in PEM format", caFile)
		}
	}
	if certFile == "" {
		return config, nil
	}
	// The files are read for each connection, because certificates are renewed.
	config.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
		certificate, certErr := readText(certFile)
		key, keyErr := readText(keyFile)
		pair, err := tls.X509KeyPair([]byte(certificate), []byte(key))
		if err := cmp.Or(certErr, keyErr, err); err != nil {
			const format = "tls: cannot load the certificate in CERT_FILE %q and KEY_FILE %q: %w"
			return nil, fmt.Errorf(format, certFile, keyFile, err)
		}
		return &pair, nil
	}
	_, err := config.GetClientCertificate(nil)
	return config, err
}

// readText returns the text of a small file, without a byte order mark.
func readText(path string) (string, error) {
	const bytesMax = 4 << 20 // Many times the size of a system's CA bundle.
	file, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer file.Close()
	bytes, err := io.ReadAll(io.LimitReader(file, bytesMax+1))
	text := strings.TrimPrefix(string(bytes), "\uFEFF")
	if len(bytes) > bytesMax {
		return "", fmt.Errorf("%s is larger than 4 MiB", path)
	} else if strings.Contains(text, "\x00") {
		return "", fmt.Errorf("%s is binary or UTF-16; save it as UTF-8 text", path)
	}
	return text, err
}
