//go:build go1.22

package conclave

import (
	"context"
	"encoding/json"
	"unicode/utf8"
)

// A Txn is a transaction. If all conditions hold, its writes are applied atomically. It may write
// each key only once.
type Txn struct {
	If             []Condition
	Put            map[string]string
	Delete         []string
	DeletePrefixes []string
}

// A Condition holds if a key still has the ETag from [Client.Get] or [Entry.ETag]. With an empty
// ETag, it holds if the key does not exist.
type Condition struct{ Key, ETag string }

// Commit applies a transaction. If a condition fails, it writes nothing and returns
// [ErrConditionFailed], with the keys of all failed conditions in [Error.FailedKeys].
func (c *Client) Commit(ctx context.Context, txn Txn) error { return commit(ctx, c, txn) }

func commit(ctx context.Context, w writer, txn Txn) error {
	body, err := txn.encode()
	if err != nil {
		return err
	}
	response := w.Write(ctx, "POST", "txn", string(body), Headers{"Content-Type": "application/json"})
	var result struct{ Failed []uint }
	if response.Code == "precondition-failed" && json.Unmarshal([]byte(response.Body), &result) == nil {
		for _, index := range result.Failed {
			if index < uint(len(txn.If)) {
				response.err.FailedKeys = append(response.err.FailedKeys, txn.If[index].Key)
			}
		}
	}
	return response.Err()
}

func (t Txn) encode() ([]byte, error) {
	lists := map[string][]object{}
	for _, condition := range t.If {
		one := object{"revision": nil}.with("key", condition.Key)
		if condition.ETag != "" {
			revision, err := revisionOf(condition.ETag)
			if err != nil {
				return nil, err
			}
			one["revision"] = revision
		}
		lists["if"] = append(lists["if"], one)
	}
	for key, value := range t.Put {
		lists["put"] = append(lists["put"], object{}.with("key", key).with("value", value))
	}
	for _, key := range t.Delete {
		lists["delete"] = append(lists["delete"], object{}.with("key", key))
	}
	for _, prefix := range t.DeletePrefixes {
		lists["delete"] = append(lists["delete"], object{}.with("prefix", prefix))
	}
	return json.Marshal(lists)
}

type object map[string]any

// with sets a field, in base64 if it is not UTF-8, because encoding/json would replace such bytes.
func (o object) with(name, text string) object {
	if utf8.ValidString(text) {
		o[name] = text
	} else {
		o[name+"Base64"] = []byte(text)
	}
	return o
}
