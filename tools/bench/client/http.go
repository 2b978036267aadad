package main

import (
	"bytes"
	"crypto/rand"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"net/http"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

const (
	folders       = 400
	keysPerFolder = 50
	// The keys that puts write in turn.
	writtenKeys = 10_000
)

// An httpStore does the jobs of a service with the requests that are usual for its HTTP API.
type httpStore interface {
	get(key string)
	put(key string, value []byte)
	// list returns the number of keys, from all pages.
	list(prefix string) int
	txn(keys []string, value []byte)
	// register writes a key with a TTL, and removes it.
	register(key string)
	// lock takes a free lock, and releases it.
	lock(name string)
}

type httpCaller struct {
	client *http.Client
	url    string
	header http.Header
}

// call exits unless the status is 2xx. The response is valid only until use returns.
func (c httpCaller) call(method, path string, body []byte, use func(response []byte)) {
	request := must(http.NewRequest(method, c.url+path, bytes.NewReader(body)))
	request.Header = c.header
	response := must(c.client.Do(request))
	defer response.Body.Close()
	buffer := responseBuffers.Get().(*bytes.Buffer)
	defer responseBuffers.Put(buffer)
	buffer.Reset()
	must(buffer.ReadFrom(response.Body))
	if response.StatusCode/100 != 2 {
		log.Fatalf("%s %s: %d %.200s", method, path, response.StatusCode, buffer.Bytes())
	}
	if use != nil {
		use(buffer.Bytes())
	}
}

// The generator shares the machine with the servers, so it reuses its buffers.
var responseBuffers = sync.Pool{New: func() any { return new(bytes.Buffer) }}

// callJSON sends request, and returns the field ID of the response.
func (c httpCaller) callJSON(method, path string, request any) string {
	var response struct{ ID string }
	c.call(method, path, must(json.Marshal(request)), func(text []byte) {
		if bytes.Contains(text, []byte(`"ID"`)) {
			must(0, json.Unmarshal(text, &response))
		}
	})
	return response.ID
}

type object = map[string]any

type conclaveStore struct{ httpCaller }

func (s conclaveStore) get(key string) { s.call("GET", "/api/keys/"+key, nil, nil) }

func (s conclaveStore) put(key string, value []byte) { s.call("PUT", "/api/keys/"+key, value, nil) }

func (s conclaveStore) list(prefix string) (count int) {
	for page, more := "", true; more; {
		s.call("GET", "/api/list?prefix="+prefix+"&page="+page, nil, func(text []byte) {
			count += bytes.Count(text, []byte(`"key"`))
			var rest []byte
			_, rest, more = bytes.Cut(text[bytes.LastIndexByte(text, ']'):], []byte(`"next":"`))
			page, _, _ = strings.Cut(string(rest), `"`)
		})
	}
	return count
}

func (s conclaveStore) txn(keys []string, value []byte) {
	var puts []object
	for _, key := range keys {
		puts = append(puts, object{"key": key, "value": string(value)})
	}
	s.callJSON("POST", "/api/txn", object{"put": puts})
}

func (s conclaveStore) register(key string) {
	s.call("PUT", "/api/keys/"+key+"?ttl=30", []byte("a"), nil)
	s.call("DELETE", "/api/keys/"+key, nil, nil)
}

func (s conclaveStore) lock(name string) {
	path := "/api/locks/" + name + "?id=" + rand.Text()
	s.call("PUT", path, []byte("a"), nil)
	s.call("DELETE", path, nil, nil)
}

type consulStore struct{ httpCaller }

func (s consulStore) get(key string) { s.call("GET", "/v1/kv/"+key+"?raw&consistent", nil, nil) }

func (s consulStore) put(key string, value []byte) { s.call("PUT", "/v1/kv/"+key, value, nil) }

func (s consulStore) list(prefix string) (count int) {
	s.call("GET", "/v1/kv/"+prefix+"?recurse&consistent", nil, func(text []byte) {
		count = bytes.Count(text, []byte(`"Key"`))
	})
	return count
}

func (s consulStore) txn(keys []string, value []byte) {
	var operations []object
	for _, key := range keys {
		operations = append(operations, object{"KV": object{"Verb": "set", "Key": key, "Value": value}})
	}
	s.callJSON("PUT", "/v1/txn", operations)
}

func (s consulStore) register(key string) { s.lock(key) }

func (s consulStore) lock(name string) {
	session := s.callJSON("PUT", "/v1/session/create", object{"TTL": "30s", "Behavior": "delete", "LockDelay": "0s"})
	s.call("PUT", "/v1/kv/"+name+"?acquire="+session, []byte("a"), func(text []byte) {
		if !bytes.HasPrefix(text, []byte("true")) {
			log.Fatalf("Consul did not grant %s", name)
		}
	})
	s.call("PUT", "/v1/session/destroy/"+session, nil, nil)
}

type etcdStore struct{ httpCaller }

func (s etcdStore) get(key string) { s.callJSON("POST", "/v3/kv/range", object{"key": []byte(key)}) }

func (s etcdStore) put(key string, value []byte) {
	s.callJSON("POST", "/v3/kv/put", object{"key": []byte(key), "value": value})
}

func (s etcdStore) list(prefix string) (count int) {
	request := object{"key": []byte(prefix), "range_end": []byte(strings.TrimSuffix(prefix, "/") + "0")}
	s.call("POST", "/v3/kv/range", must(json.Marshal(request)), func(text []byte) {
		count = bytes.Count(text, []byte(`"key"`))
	})
	return count
}

func (s etcdStore) txn(keys []string, value []byte) {
	var operations []object
	for _, key := range keys {
		operations = append(operations, object{"request_put": object{"key": []byte(key), "value": value}})
	}
	s.callJSON("POST", "/v3/kv/txn", object{"success": operations})
}

func (s etcdStore) withLease(path, field, name string) {
	lease := s.callJSON("POST", "/v3/lease/grant", object{"TTL": 30})
	s.callJSON("POST", path, object{field: []byte(name), "lease": lease})
	s.callJSON("POST", "/v3/lease/revoke", object{"ID": lease})
}

func (s etcdStore) register(key string) { s.withLease("/v3/kv/put", "key", key) }

func (s etcdStore) lock(name string) { s.withLease("/v3/lock/lock", "name", name) }

func randomText(length int) []byte {
	data := make([]byte, length/2)
	must(rand.Read(data))
	return hex.AppendEncode(nil, data)
}

// settingsText is JSON with many quotes, as configuration is.
func settingsText() []byte {
	settings := object{}
	for i := range 12 {
		settings[fmt.Sprint("option", i)] = string(randomText(8))
	}
	return must(json.Marshal(settings))
}

func folderKeys(prefix string, folder int) (keys []string) {
	for i := range keysPerFolder {
		keys = append(keys, fmt.Sprintf("%s/%03d/%02d", prefix, folder, i))
	}
	return keys
}

// httpJobs returns the jobs by name. n counts the jobs of all callers.
func httpJobs(store httpStore) map[string]func(caller, n int) {
	small, large := randomText(256), randomText(100_000)
	list := func(prefix string, want int) {
		if got := store.list(prefix); got != want {
			log.Fatalf("listed %d of the %d keys under %s", got, want, prefix)
		}
	}
	return map[string]func(caller, n int){
		"fill": func(_, _ int) {
			for folder := range folders {
				store.txn(folderKeys("many", folder), small)
				store.txn(folderKeys("json", folder), settingsText())
			}
			store.put("large/read", large)
		},
		"get":       func(_, n int) { store.get(fmt.Sprintf("many/%03d/%02d", n%folders, n/folders%keysPerFolder)) },
		"get-large": func(_, _ int) { store.get("large/read") },
		"list":      func(_, n int) { list(fmt.Sprintf("many/%03d/", n%folders), keysPerFolder) },
		"list-all":  func(_, _ int) { list("many/", folders*keysPerFolder) },
		"list-json": func(_, _ int) { list("json/", folders*keysPerFolder) },
		"put":       func(_, n int) { store.put(fmt.Sprint("put/", n%writtenKeys), small) },
		"put-large": func(caller, _ int) { store.put(fmt.Sprint("large/", caller), large) },
		"txn":       func(caller, _ int) { store.txn(folderKeys("txn", caller)[:4], small) },
		"register":  func(caller, _ int) { store.register(fmt.Sprint("services/", caller)) },
		"lock":      func(caller, _ int) { store.lock(fmt.Sprint("locks/", caller)) },
	}
}

// runHTTP measures one round of a job over HTTP/1.1, in a closed loop.
//
//	client --http STORE JOB CALLERS DURATION CERTIFICATE_DIRECTORY PASSWORD URL
//
// It prints "ready" when each caller has done the job once, starts when standard input closes, and prints the result.
func runHTTP(kind, name string, callers int, duration time.Duration, directory, password, url string) {
	transport := &http.Transport{
		MaxIdleConnsPerHost: callers,
		DisableCompression:  true,
		TLSClientConfig:     clientConfig(directory, password, url).TLS,
	}
	login := http.Request{Header: http.Header{}}
	if password != "" && kind == "consul" {
		login.Header.Set("X-Consul-Token", password)
	} else if password != "" {
		login.SetBasicAuth("root", password)
	}
	caller := httpCaller{&http.Client{Transport: transport, Timeout: requestTimeout}, url, login.Header}
	stores := map[string]httpStore{"conclave": conclaveStore{caller}, "consul": consulStore{caller}, "etcd": etcdStore{caller}}
	job := httpJobs(stores[kind])[name]
	var done atomic.Int64
	runUntil := func(end time.Time) {
		var running sync.WaitGroup
		for caller := range callers {
			running.Go(func() {
				for first := true; first || time.Now().Before(end); first = false {
					job(caller, int(done.Add(1)))
				}
			})
		}
		running.Wait()
	}
	runUntil(time.Now())
	fmt.Println("ready")
	must(io.Copy(io.Discard, os.Stdin))

	done.Store(0)
	start := time.Now()
	if duration > 0 {
		runUntil(start.Add(duration))
	}
	result := map[string]float64{"operations": float64(done.Load()), "seconds": time.Since(start).Seconds()}
	fmt.Println(string(must(json.Marshal(result))))
}
