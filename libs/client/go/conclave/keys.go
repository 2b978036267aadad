//go:build go1.22

package conclave

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"
)

// A writer is a Client or a ConclaveLock.
type writer interface {
	Write(ctx context.Context, method, route, body string, conditions Headers) Response
}

// Get returns the value of a key, and its ETag for a condition. If the key does not exist, both are
// empty, and the empty ETag is the condition that it still does not.
func (c *Client) Get(ctx context.Context, key string) (value, etag string, err error) {
	response := c.Send(ctx, "GET", keyRoute(key), "", nil)
	if response.Code == "key-not-found" {
		return "", "", nil
	} else if !response.OK() {
		return "", "", response.Err()
	}
	return response.Body, response.ETag, nil
}

// Put writes a key, and removes its TTL if it had one.
func (c *Client) Put(ctx context.Context, key, value string) error {
	return c.Write(ctx, "PUT", keyRoute(key), value, nil).Err()
}

// PutIf is like [Client.Put] if the key still has the ETag from [Client.Get], and otherwise returns
// [ErrConditionFailed]. With an empty ETag, it only creates the key.
func (c *Client) PutIf(ctx context.Context, key, value, etag string) error {
	return putIf(ctx, c, key, value, etag)
}

func putIf(ctx context.Context, w writer, key, value, etag string) error {
	response := w.Write(ctx, "PUT", keyRoute(key), value, conditionOn(etag))
	if response.Code == "precondition-failed" {
		response.err.FailedKeys = []string{key}
	}
	return response.Err()
}

// Delete removes a key, and reports whether it existed.
func (c *Client) Delete(ctx context.Context, key string) (existed bool, err error) {
	return deleteKey(ctx, c, key)
}

func deleteKey(ctx context.Context, w writer, key string) (existed bool, err error) {
	response := w.Write(ctx, "DELETE", keyRoute(key), "", nil)
	if response.Code == "key-not-found" {
		return false, nil
	}
	return response.OK(), response.Err()
}

// Update replaces the value of a key with the result of change, and returns the new value. If another
// client writes the key in between, it calls change again, until the client's timeout ends with
// [ErrConditionFailed]. If change returns an error, Update writes nothing and returns that error.
//
// If the key has a TTL or a lease, which the write would remove, Update returns [ErrKeyHasTTL].
func (c *Client) Update(ctx context.Context, key string, change func(value string, exists bool) (string, error)) (string, error) {
	// Conflicts are resolved in milliseconds, and a long delay would starve the caller.
	delays := backoff{limit: 2 * time.Millisecond, limitMax: 100 * time.Millisecond}
	for start := time.Now(); ; delays.sleep(ctx) {
		value, etag, err := c.Get(ctx, key)
		if etag != "" {
			err = c.requirePermanent(ctx, key)
		}
		if err != nil {
			return "", err
		}
		if value, err = change(value, etag != ""); err != nil {
			return "", err
		}
		if err = c.PutIf(ctx, key, value, etag); err == nil {
			return value, nil
		} else if !errors.Is(err, ErrConditionFailed) || time.Since(start) > c.settings.timeout {
			return "", err
		}
	}
}

// requirePermanent uses etcd's JSON API, because the plain one reports a lease only by renewing it.
// The lease cannot change without the ETag, so the result holds for a write with an earlier ETag.
func (c *Client) requirePermanent(ctx context.Context, key string) error {
	ctx, end := c.begin(ctx)
	defer end()
	body, _ := json.Marshal(object{"key": []byte(key), "keys_only": true})
	response := c.send(ctx, request{method: "POST", route: "kv/range", body: string(body), isJSONAPI: true})
	if !response.OK() {
		return response.Err()
	}
	var result struct {
		Header struct{ Revision string }
		Kvs    []struct{ Lease string }
	}
	if json.Unmarshal([]byte(response.Body), &result) != nil || result.Header.Revision == "" {
		return response.unusable("the result of /v3/kv/range").Err()
	} else if len(result.Kvs) > 0 && result.Kvs[0].Lease != "" {
		return fmt.Errorf("cannot update %q: %w", key, ErrKeyHasTTL)
	}
	return nil
}

// An Entry is a key or a folder of a list.
type Entry struct {
	Key, Value string
	Revision   int64 // The revision of the key's last write, or 0 for a folder.
}

// ETag returns the key's ETag for a condition.
func (e Entry) ETag() string { return fmt.Sprintf(`"%d"`, e.Revision) }

// entryJSON is a key in a list or an event. Bytes that are not UTF-8 are in the base64 fields.
type entryJSON struct {
	Key, Value             string
	KeyBase64, ValueBase64 []byte
	Revision               int64
}

func (e entryJSON) entry() Entry {
	return Entry{e.Key + string(e.KeyBase64), e.Value + string(e.ValueBase64), e.Revision}
}

// ListKeys returns the keys of a prefix in order, all at one revision. With a delimiter such as "/",
// it returns one level: keys that contain the delimiter after the prefix are grouped into folders.
func (c *Client) ListKeys(ctx context.Context, prefix, delimiter string) ([]Entry, error) {
	query := url.Values{"prefix": {prefix}}
	if delimiter != "" {
		query.Set("delimiter", delimiter)
	}
	var entries []Entry
	for restarts := 0; ; {
		response := c.Send(ctx, "GET", "list?"+query.Encode(), "", nil)
		if response.Code == "page-expired" && restarts < 2 { // A compaction has removed the revision.
			entries, restarts = nil, restarts+1
			query.Del("page")
			continue
		} else if !response.OK() {
			return nil, response.Err()
		}
		var page struct {
			Keys, Folders []entryJSON
			Next          string
		}
		if json.Unmarshal([]byte(response.Body), &page) != nil || page.Keys == nil {
			return nil, response.unusable("a list of keys").Err()
		}
		for _, one := range append(page.Keys, page.Folders...) {
			entries = append(entries, one.entry())
		}
		if page.Next == "" {
			slices.SortFunc(entries, func(a, b Entry) int { return cmp.Compare(a.Key, b.Key) })
			return entries, nil
		}
		query.Set("page", page.Next)
	}
}

// keyRoute passes the key as a parameter, because proxies normalize paths.
func keyRoute(key string) string { return "keys?key=" + url.QueryEscape(key) }

func conditionOn(etag string) Headers {
	if etag == "" {
		return Headers{"If-None-Match": "*"}
	}
	return Headers{"If-Match": etag}
}

// revisionOf also accepts a weak ETag, which a proxy that compresses responses produces.
func revisionOf(etag string) (int64, error) {
	revision, err := strconv.ParseInt(strings.Trim(strings.TrimPrefix(etag, "W/"), `"`), 10, 64)
	if err != nil || revision < 1 {
		return 0, fmt.Errorf("conclave: %q is not the ETag of a key", etag)
	}
	return revision, nil
}
