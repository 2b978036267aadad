//go:build go1.22

// Package conclave is a client of Conclave's plain HTTP API: keys, transactions, locks, elections,
// registrations and change streams. It needs only the standard library.
//
// [NewClient] reads its settings from the environment, and each [Option] overrides one of them. A
// [Client] is safe for concurrent use, so a program needs only one.
//
// # Failures
//
// If a server fails or does not respond, a call repeats its request on the next one, until its
// context ends or for at most a minute. A write carries an ID, so it is applied at most once.
// After [ErrConditionFailed] or [ErrConclaveLockLost], it was not applied. After any other error,
// it may have been.
//
// Calls that wait or follow outlast any outage. They end with their context, with [Client.Close],
// or with an error that a retry cannot correct, such as [ErrPermissionDenied].
//
// # Locks
//
// [Client.RunLocked] and [Client.RunAsLeader] run a function while they hold a lock, and cancel its
// context when another client may hold it. A paused process notices that too late, so write through
// the [ConclaveLock], or pass its fencing token to the resource that it protects.
package conclave
