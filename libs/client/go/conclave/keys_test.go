//go:build go1.22

package conclave

import (
	"errors"
	"io"
	"slices"
	"testing"
	"time"
)

func TestKeyIsEncoded(t *testing.T) {
	ctx, _ := start(t)
	const key = "/web#1 &%+\xff"
	s := serve(t, clusterTime, done, found("v", `"3"`), done, missing)
	client := connect(t, s.URL)
	expectError(t, client.Put(ctx, key, "v"), nil)
	value, etag, err := client.Get(ctx, key)
	expectError(t, err, nil)
	expect(t, value+etag, `v"3"`)
	for _, expected := range []bool{true, false} {
		existed, err := client.Delete(ctx, key)
		expectError(t, err, nil)
		expect(t, existed, expected)
	}
	expect(t, slices.Compact(s.parameter("key")[1:]), []string{key})
}

func TestETagOfAMissingKeyIsACondition(t *testing.T) {
	ctx, _ := start(t)
	s := serve(t, missing, clusterTime, conflict, done)
	client := connect(t, s.URL)
	_, etag, err := client.Get(ctx, "a")
	expectError(t, err, nil)
	err = client.PutIf(ctx, "a", "", etag)
	expectError(t, err, ErrConditionFailed)
	expect(t, details(t, err).FailedKeys, "[a]")
	expectError(t, client.PutIf(ctx, "a", "", `"3"`), nil)
	expect(t, s.header("If-None-Match")[2:], []string{"*", ""})
	expect(t, s.header("If-Match")[2:], []string{"", `"3"`})
}

func TestUpdateRepeatsOnlyAfterAConflict(t *testing.T) {
	ctx, _ := start(t)
	s := serve(t, missing, clusterTime, conflict, found("", `"3"`), permanent, done,
		found("x", `"4"`), permanent, denied, found("x", `"4"`), permanent)
	client := connect(t, s.URL)
	var seen []bool
	change := func(value string, exists bool) (string, error) {
		seen = append(seen, exists)
		return value + "x", nil
	}
	value, err := client.Update(ctx, "a", change)
	expectError(t, err, nil)
	expect(t, value, "x")
	_, err = client.Update(ctx, "a", change)
	expectError(t, err, ErrPermissionDenied)
	expect(t, seen, "[false true true]")
	_, err = client.Update(ctx, "a", func(string, bool) (string, error) { return "", io.EOF })
	expectError(t, err, io.EOF)
	expect(t, s.methods(), "GET DELETE PUT GET POST PUT GET POST PUT GET POST")
}

func TestUpdateChangesNothingUnlessTheKeyIsPermanent(t *testing.T) {
	ctx, _ := start(t)
	leased := respond(200, `{"header":{"revision":"4"},"kvs":[{"key":"YQ==","lease":"5"}]}`)
	s := serve(t, empty, leased, empty, respond(200, "{}"))
	client := connect(t, s.URL)
	_, err := client.Update(ctx, "a", nil)
	expectError(t, err, ErrKeyHasTTL)
	_, err = client.Update(ctx, "a", nil)
	expect(t, details(t, err).Status, 200)
	expect(t, s.each(func(r received) string { return r.URL.Path }), "[/api/keys /v3/kv/range /api/keys /v3/kv/range]")
	expect(t, s.bodies()[1], `{"key":"YQ==","keys_only":true}`)
}

func TestUpdateGivesUpAfterTheTimeout(t *testing.T) {
	ctx, _ := start(t)
	client := connectWith(t, WithEndpoints(serve(t, missing, clusterTime, conflict).URL), WithTimeout(5*time.Second))
	_, err := client.Update(ctx, "a", func(string, bool) (string, error) {
		sleep(ctx, 5*time.Second)
		return "", nil
	})
	expectError(t, err, ErrConditionFailed)
}

func TestListRestartsAfterACompaction(t *testing.T) {
	ctx, _ := start(t)
	s := serve(t, page(`{"keys":[{"key":"old"}],"next":"1"}`), reject(410, "page-expired"),
		page(`{"keys":[{"key":"b","valueBase64":"eA==","revision":3}],"folders":[{"key":"a/"}],"next":"2"}`),
		page(`{"keys":[]}`))
	entries, err := connect(t, s.URL).ListKeys(ctx, "", "/")
	expectError(t, err, nil)
	expect(t, entries, []Entry{{"a/", "", 0}, {"b", "x", 3}})
	expect(t, entries[1].ETag(), `"3"`)
	expect(t, s.parameter("page"), []string{"", "1", "", "2"})
}

func TestTransactionNamesItsFailedConditions(t *testing.T) {
	ctx, _ := start(t)
	s := serve(t, clusterTime, respond(412, `{"code":"precondition-failed","failed":[1]}`), done)
	client := connect(t, s.URL)
	txn := Txn{If: []Condition{{"a", `W/"12"`}, {"b", ""}}, Put: map[string]string{"a": "\xff"},
		Delete: []string{"\xff"}, DeletePrefixes: []string{"old/"}}
	err := client.Commit(ctx, txn)
	expectError(t, err, ErrConditionFailed)
	expect(t, details(t, err).FailedKeys, "[b]")
	expect(t, s.bodies()[1], `{"delete":[{"keyBase64":"/w=="},{"prefix":"old/"}],`+
		`"if":[{"key":"a","revision":12},{"key":"b","revision":null}],"put":[{"key":"a","valueBase64":"/w=="}]}`)
	expectError(t, client.Commit(ctx, txn), nil)

	err = client.Commit(ctx, Txn{If: []Condition{{"a", "value"}}})
	expectText(t, err, "not the ETag")
	expect(t, errors.Is(err, ErrConditionFailed), false)
	expect(t, s.methods(), "DELETE POST POST")
}
