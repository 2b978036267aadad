//go:build go1.22

package conclave

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
)

// Test for these errors with [errors.Is].
var (
	// ErrConditionFailed means that a write was not applied, because a key has changed.
	ErrConditionFailed = errors.New("conclave: a condition has failed")
	// ErrKeyHasTTL means that [Client.Update] has changed nothing, because the key would no longer expire.
	ErrKeyHasTTL = errors.New("conclave: the key has a TTL or a lease; use Write with ttl and If-Match")
	// ErrLocked means that a server has reported another holder at the end of a limited wait.
	ErrLocked = errors.New("conclave: another client holds the lock")
	// ErrConclaveLockLost means that a lock is no longer held. A write under it was not applied.
	ErrConclaveLockLost = errors.New("conclave: the lock was lost or released")
	// ErrUnauthenticated means that the login is missing or wrong.
	ErrUnauthenticated = errors.New("conclave: authentication has failed")
	// ErrPermissionDenied means that the user lacks permission for a key.
	ErrPermissionDenied = errors.New("conclave: permission denied")
	// ErrUnavailable means that no server gave a result in time. A write may have been applied.
	ErrUnavailable = errors.New("conclave: no server is available")
	// ErrClosed means that [Client.Close] was called.
	ErrClosed = errors.New("conclave: the client is closed")
)

// An Error describes the last attempt of a request that has failed. Get it with [errors.As].
type Error struct {
	Server     string   // The endpoint's URL, without a password.
	Proxy      string   // The name or URL of a proxy that responded instead of Conclave, if known.
	Status     int      // The HTTP status, or 0 if there was no response.
	Code       string   // The API's error code, such as "quota-exceeded". A proxy sends none.
	Message    string   // The reason, for people.
	FailedKeys []string // The keys whose conditions have failed.
	Err        error    // The error of the connection or the context, if any.

	temporary bool // Another attempt may succeed.
}

func (e *Error) Error() string {
	text := "conclave: " + e.Server
	if e.Proxy != "" {
		text += " (proxy " + e.Proxy + ")"
	}
	if e.Status != 0 {
		text += fmt.Sprintf(" responded with %d %s", e.Status, cmp.Or(e.Code, http.StatusText(e.Status)))
	}
	if e.Message != "" {
		text += ": " + e.Message
	}
	if len(e.FailedKeys) > 0 {
		text += fmt.Sprintf(" (keys %q)", e.FailedKeys)
	}
	if e.Err != nil {
		text += ": " + e.Err.Error()
	}
	return text
}

// Unwrap returns e.Err.
func (e *Error) Unwrap() error { return e.Err }

// Is reports whether target is the package's error for this kind of failure. A result, such as a
// held lock, needs the API's code, because the status alone may be a proxy's.
func (e *Error) Is(target error) bool {
	switch target {
	case ErrConditionFailed:
		return e.Code == "precondition-failed"
	case ErrLocked:
		return e.Code == "lock-held"
	case ErrConclaveLockLost:
		return e.Code == "lock-lost"
	case ErrUnauthenticated:
		return e.Status == http.StatusUnauthorized
	case ErrPermissionDenied:
		return e.Status == http.StatusForbidden
	case ErrUnavailable:
		return e.temporary
	}
	return false
}

// isServerFailure reports whether the server is down, frozen or cut off from the cluster.
func isServerFailure(status int) bool {
	return status == 0 || status >= 500 &&
		status != http.StatusNotImplemented && status != http.StatusInsufficientStorage
}
