// Follows config/, registers itself under services/, and increments a shared counter.
//
// Usage: go run service.go NAME. See README.md for the variables.
package main

import (
	"bufio"
	"cmp"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"maps"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"
)

var endpoints = strings.Split(cmp.Or(os.Getenv("ENDPOINTS"), "http://127.0.0.1:2379"), ",")

// A stream has no total timeout, so this limits only the wait for the headers.
var client = &http.Client{Transport: &http.Transport{ResponseHeaderTimeout: 10 * time.Second, TLSHandshakeTimeout: 10 * time.Second}}

// send tries the endpoints in turn until one gives a final response.
func send(method, route, body string, headers map[string]string) *http.Response {
	for attempt := 0; ; attempt++ {
		request, err := http.NewRequest(method, endpoints[attempt%len(endpoints)]+"/api/"+route, strings.NewReader(body))
		if err != nil {
			log.Fatal(err)
		}
		user, password, _ := strings.Cut(os.Getenv("LOGIN"), ":")
		request.SetBasicAuth(user, password)
		for name, value := range headers {
			request.Header.Set(name, value)
		}
		if response, err := client.Do(request); err == nil {
			status := response.StatusCode
			if status < 300 || status == 404 || status == 409 || status == 412 {
				return response
			}
			if text, _ := read(response); status != 429 && status < 500 {
				log.Fatalf("%s %s failed: %s", method, route, text)
			}
		}
		time.Sleep(250 * time.Millisecond)
	}
}

func read(response *http.Response) (string, error) {
	defer response.Body.Close()
	defer time.AfterFunc(10*time.Second, func() { response.Body.Close() }).Stop()
	body, err := io.ReadAll(response.Body)
	return string(body), err
}

func followConfig() {
	draft, lastID := map[string]string{}, ""
	for ; ; time.Sleep(250 * time.Millisecond) {
		body := send("GET", "events?prefix=config/", "", map[string]string{"Last-Event-ID": lastID}).Body
		// Heartbeats arrive every 10 seconds, so a longer silence is a dead connection.
		silence := time.AfterFunc(25*time.Second, func() { body.Close() })
		lines, event := bufio.NewReader(body), map[string]string{}
		for line, err := lines.ReadString('\n'); err == nil; line, err = lines.ReadString('\n') {
			silence.Reset(25 * time.Second)
			if name, value, isField := strings.Cut(strings.TrimSuffix(line, "\n"), ": "); isField {
				event[name] = value
				continue
			}
			apply(draft, event["event"], event["data"])
			lastID = cmp.Or(event["id"], lastID)
			clear(event)
		}
		silence.Stop()
		body.Close()
	}
}

func apply(draft map[string]string, kind, data string) {
	var entry struct{ Key, Value string }
	if err := json.Unmarshal([]byte(data), &entry); err != nil {
		log.Fatal(err)
	}
	switch kind {
	case "reset":
		clear(draft)
	case "put":
		draft[entry.Key] = entry.Value
	case "delete":
		delete(draft, entry.Key)
	case "sync": // Only now is the draft a state that the store has had.
		text := "config"
		for _, key := range slices.Sorted(maps.Keys(draft)) {
			text += " " + key + "=" + draft[key]
		}
		fmt.Println(text)
	}
}

func register(name string) {
	key := "?key=" + url.QueryEscape("services/"+name)
	for {
		response := send("PUT", "keys"+key+"&ttl=30", "10.0.0.5:8080", nil)
		fmt.Println("registered")
		for read(response); response.StatusCode == 204; read(response) {
			time.Sleep(3 * time.Second)
			response = send("POST", "renew"+key, "", map[string]string{"If-Match": response.Header.Get("ETag")})
		}
	}
}

// writeID returns a version 7 UUID.
func writeID() string {
	random, now := make([]byte, 10), time.Now().UnixMilli()
	rand.Read(random)
	random[0], random[2] = random[0]&0x0f|0x70, random[2]&0x3f|0x80
	return fmt.Sprintf("%08x-%04x-%x-%x-%x", now>>16, now&0xffff, random[:2], random[2:4], random[4:])
}

func increment() {
	current := send("GET", "keys/counter", "", nil)
	text, err := read(current)
	if err != nil {
		return
	}
	// Without the ID, a repeated attempt would get 412 although the first one was applied.
	headers, value := map[string]string{"Write-Id": writeID()}, 0
	if current.StatusCode == 404 {
		headers["If-None-Match"] = "*"
	} else if value, err = strconv.Atoi(text); err != nil {
		log.Fatal(err)
	} else {
		headers["If-Match"] = current.Header.Get("ETag")
	}
	response := send("PUT", "keys/counter", strconv.Itoa(value+1), headers)
	if read(response); response.StatusCode < 300 {
		fmt.Println("count", value+1)
	}
}

func main() {
	go followConfig()
	go register(os.Args[1])
	for ; ; time.Sleep(time.Second) {
		increment()
	}
}
