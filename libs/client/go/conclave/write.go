//go:build go1.22

package conclave

import (
	"context"
	"crypto/rand"
	"fmt"
	"maps"
	"sync/atomic"
	"time"
)

// Write is like [Client.Send], and adds an ID so that the request is applied at most once. After an
// error other than key-not-found, precondition-failed or lock-lost, it may have been applied.
func (c *Client) Write(ctx context.Context, method, route, body string, conditions Headers) Response {
	ctx, end := c.begin(ctx)
	defer end()
	return c.write(ctx, request{method: method, route: route, body: body, headers: conditions})
}

func (c *Client) write(ctx context.Context, r request) (response Response) {
	if !c.clock.isSet() {
		// No cluster accepts this ID, and no key has this ETag. The rejection has the cluster's time.
		probe := r
		probe.method, probe.route, probe.body = "DELETE", "keys/time", ""
		probe.headers = Headers{"Write-Id": "ffffffff-ffff-7fff-bfff-ffffffffffff", "If-Match": `"1"`}
		switch response = c.send(ctx, probe); {
		case c.clock.isSet():
		case response.OK() || response.Code == "key-not-found" || response.Code == "precondition-failed":
			return response.unusable("the cluster's time for the header Write-Id")
		default:
			return response
		}
	}
	conditions := r.headers
	// not-applied means that a TTL ended before its key was written, which rarely happens twice.
	for range 3 {
		r.headers = Headers{"Write-Id": c.clock.newWriteID()}
		maps.Copy(r.headers, conditions)
		if response = c.send(ctx, r); response.Code != "not-applied" {
			break
		}
	}
	return response
}

// A clusterClock follows the cluster's time with the monotonic clock, so the host's may be wrong.
type clusterClock struct {
	start   time.Time
	startMs atomic.Int64 // The cluster's Unix time at start, or 0 until it is known.
}

func (c *clusterClock) isSet() bool { return c.startMs.Load() != 0 }

func (c *clusterClock) set(nowMs int64) {
	c.startMs.Store(nowMs - time.Since(c.start).Milliseconds())
}

// newWriteID returns a version 7 UUID (RFC 9562, section 5.7).
func (c *clusterClock) newWriteID() string {
	nowMs, random := c.startMs.Load()+time.Since(c.start).Milliseconds(), randomBytes(10)
	random[0], random[2] = random[0]&0x0f|0x70, random[2]&0x3f|0x80
	return fmt.Sprintf("%08x-%04x-%x-%x-%x", nowMs>>16, nowMs&0xffff, random[:2], random[2:4], random[4:])
}

func randomBytes(count int) []byte {
	bytes := make([]byte, count)
	if _, err := rand.Read(bytes); err != nil {
		panic(err) // As crypto/rand itself does since Go 1.24.
	}
	return bytes
}
