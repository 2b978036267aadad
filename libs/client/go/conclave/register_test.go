//go:build go1.22

package conclave

import (
	"context"
	"io"
	"testing"
	"time"
)

func TestKeyExistsWhileTheWorkRuns(t *testing.T) {
	ctx, _ := start(t)
	s := serve(t, unavailable, clusterTime, written(`"1"`), done)
	client := connect(t, s.URL)
	expectText(t, client.Register(ctx, "a", "", time.Millisecond, nil), "whole seconds")
	expectError(t, client.Register(ctx, "a", "v", longTTL, func(context.Context) error {
		expect(t, s.methods(), "DELETE DELETE PUT")
		return io.EOF
	}), io.EOF)
	expect(t, s.parameter("ttl")[2], 600)
	expect(t, s.methods(), "DELETE DELETE PUT DELETE")
	expect(t, s.header("If-Match")[3], `"1"`)
}

func TestDeniedRegistrationIsAnError(t *testing.T) {
	ctx, _ := start(t)
	atStart := connect(t, serve(t, clusterTime, denied).URL)
	expectError(t, atStart.Register(ctx, "a", "", longTTL, nil), ErrPermissionDenied)
	later := connect(t, serve(t, clusterTime, written(`"1"`), reject(507, "quota-exceeded"), denied).URL)
	expectError(t, later.RegisterWithTTL(ctx, "a", "", longTTL), ErrPermissionDenied)
	expectError(t, ctx.Err(), nil)
}

func TestRegistrationThatFindsAnotherKey(t *testing.T) {
	t.Parallel()
	for name, one := range map[string]struct {
		script           []reply
		methods, deleted string
	}{
		"shares the same value":  {[]reply{found("v", `"2"`), done}, "GET POST POST", `"1"`},
		"yields to another":      {[]reply{found("other", `"2"`)}, "GET GET", `"1"`},
		"replaces a missing one": {[]reply{missing, written(`"3"`)}, "GET PUT POST", `"3"`},
		"adds a missing TTL":     {[]reply{found("v", `"2"`), reject(409, "no-ttl"), written(`"3"`)}, "GET POST PUT POST", `"3"`},
	} {
		t.Run(name, func(t *testing.T) {
			ctx, cancel := start(t)
			script := append([]reply{clusterTime, written(`"1"`), conflict}, one.script...)
			s := serve(t, append(script, canceling(cancel), done)...)
			expectError(t, connect(t, s.URL).RegisterWithTTL(ctx, "a", "v", longTTL), nil)
			expect(t, s.methods(), "DELETE PUT POST "+one.methods+" DELETE")
			expect(t, s.header("If-Match")[len(script)+1], one.deleted)
		})
	}
}
