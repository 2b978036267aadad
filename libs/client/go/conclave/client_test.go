//go:build go1.22

package conclave

import (
	"context"
	"crypto/tls"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

func writeFile(t *testing.T, text string) string {
	path := filepath.Join(t.TempDir(), "file")
	expectError(t, os.WriteFile(path, []byte(text), 0o600), nil)
	return path
}

func (s *server) logins() []string {
	return s.each(func(r received) string {
		user, password, _ := r.BasicAuth()
		return user + ":" + password
	})
}

func TestOptionsOverrideTheEnvironment(t *testing.T) {
	first, second := serve(t, missing), serve(t, missing)
	t.Setenv("ENDPOINTS", " "+first.URL+"/ ,")
	t.Setenv("LOGIN", "env:1")
	get := func(options ...Option) {
		expectError(t, errorOf(connectWith(t, options...).Get(context.Background(), "a")), nil)
	}
	get()
	t.Setenv("LOGIN_FILE", writeFile(t, "file:2"))
	get()
	get(WithLogin("option", "3"))
	get(WithLoginFile(writeFile(t, "other:4")))
	get(WithLogin("", ""))
	expect(t, first.logins(), "[env:1 file:2 option:3 other:4 :]")
	t.Setenv("CA_FILE", filepath.Join(t.TempDir(), "missing"))
	get(WithEndpoints(second.URL), WithLogin("", ""), WithTLSConfig(&tls.Config{}))
	expect(t, second.methods(), "GET")
}

func TestLoginFileMayHaveAByteOrderMarkAndCRLF(t *testing.T) {
	ctx, _ := start(t)
	s := serve(t, missing)
	client := connectWith(t, WithEndpoints(s.URL), WithLoginFile(writeFile(t, "\uFEFFann:pä: s \r\n \r\n")))
	expectError(t, errorOf(client.Get(ctx, "a")), nil)
	expect(t, s.logins()[0], "ann:pä: s ")
}

func TestInvalidSettingsAreRejectedWithoutShowingThePassword(t *testing.T) {
	secure := WithTLSConfig(&tls.Config{})
	for _, one := range []struct {
		text    string
		options []Option
	}{
		{"list of endpoints is empty", []Option{WithEndpoints()}},
		{"endpoint 1 must be a URL", []Option{WithEndpoints("conclave:2379")}},
		{"endpoint 1 must be a URL", []Option{WithEndpoints("http://a:hunter2/@b")}},
		{"endpoint 1 must be a URL", []Option{WithEndpoints("http://a:1/hunter2@b")}},
		{"endpoint 2 would receive the password", []Option{secure, WithEndpoints("https://a", "http://b"), WithLogin("a", "hunter2")}},
		{"endpoint 1 would receive the password", []Option{secure, WithEndpoints("http://a:hunter2@b")}},
		{"one line with USER:PASSWORD", []Option{WithLoginFile(writeFile(t, "hunter2"))}},
		{"one line with USER:PASSWORD", []Option{WithLoginFile(writeFile(t, "a:hunter2\nb:c"))}},
		{"UTF-16", []Option{WithLoginFile(writeFile(t, "\xff\xfea\x00:\x00b\x00"))}},
		{"larger than", []Option{WithLoginFile(writeFile(t, strings.Repeat("a:", 3<<20)))}},
		{"form USER:PASSWORD", []Option{WithLogin("", "hunter2")}},
		{"timeout must be positive", []Option{WithTimeout(0)}},
	} {
		_, err := NewClient(one.options...)
		expectText(t, err, one.text)
		expect(t, strings.Contains(err.Error(), "hunter2"), false)
	}
	connectWith(t, secure, WithEndpoints("http://a"))
	for _, name := range []string{"CERT_FILE", "CA_FILE"} {
		t.Setenv(name, writeFile(t, "text"))
		_, err := NewClient()
		expectText(t, err, name)
	}
}

func TestPasswordIsNotPrinted(t *testing.T) {
	ctx, _ := start(t)
	s := serve(t, denied)
	inURL := connect(t, strings.Replace(s.URL, "//", "//ann:hunter2@", 1))
	err := errorOf(inURL.Get(ctx, "a"))
	expect(t, s.logins(), "[ann:hunter2]")
	client := connectWith(t, WithLogin("ann", "hunter2"))
	expect(t, strings.Contains(fmt.Sprintf("%+v %#[1]v %+v %v", client, inURL, err), "hunter2"), false)
}

func TestCloseEndsCallsAndReleasesLocks(t *testing.T) {
	ctx, _ := start(t)
	s := serve(t, grant("600"), done)
	client := connect(t, s.URL)
	holding, result := make(chan struct{}), make(chan error, 1)
	go func() {
		result <- client.RunLocked(ctx, "a", longTTL, func(ctx context.Context, _ *ConclaveLock) error {
			close(holding)
			<-ctx.Done()
			return context.Cause(ctx)
		})
	}()
	<-holding
	expectError(t, client.Close(), nil)
	expect(t, s.methods(), "PUT DELETE")
	for _, err := range []error{<-result, client.Put(ctx, "a", ""), client.RunLocked(ctx, "a", longTTL, nil),
		client.Follow(ctx, "a", nil), client.FollowLeader(ctx, "a", nil), client.Register(ctx, "a", "", time.Second, nil)} {
		expectError(t, err, ErrClosed)
	}
	expect(t, s.methods(), "PUT DELETE")
}
