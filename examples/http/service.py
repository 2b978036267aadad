"""Follows config/, registers itself under services/, and increments a shared counter.

Usage: python3 service.py NAME. See README.md for the variables.
"""
import base64, json, os, ssl, sys, threading, time, uuid
from http.client import HTTPException
from itertools import count
from urllib.error import HTTPError
from urllib.parse import urlencode
from urllib.request import Request, urlopen

NAME = sys.argv[1]
ENDPOINTS = os.environ.get("ENDPOINTS", "http://127.0.0.1:2379").split(",")
LOGIN = {"Authorization": "Basic " + base64.b64encode(os.environ.get("LOGIN", ":").encode()).decode()}
TLS = ssl.create_default_context()


def log(text):
    os.write(1, f"{text}\n".encode())


def send(method, route, query, headers={}, body=None, timeout=10):
    """Tries the endpoints in turn until one gives a final response."""
    for attempt in count():
        url = f"{ENDPOINTS[attempt % len(ENDPOINTS)]}/api/{route}?{urlencode(query)}"
        request = Request(url, body, {**LOGIN, **headers}, method=method)
        try:
            return urlopen(request, timeout=timeout, context=TLS)
        except HTTPError as response:
            if response.status in (404, 409, 412):
                return response
            if response.status != 429 and response.status < 500:
                log(f"{method} {url} failed: {response.read().decode()}")
                os._exit(1)
        except (OSError, HTTPException):
            pass
        time.sleep(0.25)


def events(response):
    """Yields the fields of each complete event, until the stream ends or breaks."""
    fields = {}
    try:
        for line in response:
            if line == b"\n":
                yield fields
                fields = {}
            else:
                name, _, value = line.decode(errors="replace").rstrip("\n").partition(": ")
                fields[name] = value
    except (OSError, HTTPException):
        pass


def follow_config():
    draft, last_id = {}, ""
    while True:
        # Heartbeats arrive every 10 seconds, so a longer silence is a dead connection.
        headers = {"Last-Event-ID": last_id}
        with send("GET", "events", {"prefix": "config/"}, headers, timeout=25) as response:
            for event in events(response):
                kind, data, last_id = event["event"], json.loads(event["data"]), event.get("id", last_id)
                if kind == "reset":
                    draft = {}
                elif kind == "put":
                    draft[data.get("key", "")] = data.get("value", "")
                elif kind == "delete":
                    draft.pop(data.get("key", ""), None)
                elif kind == "sync":  # Only now is the draft a state that the store has had.
                    log("config " + " ".join(f"{key}={draft[key]}" for key in sorted(draft)))
        time.sleep(0.25)


def register():
    key = {"key": f"services/{NAME}"}
    while True:
        response = send("PUT", "keys", {**key, "ttl": 30}, body=b"10.0.0.5:8080")
        log("registered")
        while response.status == 204:
            time.sleep(3)
            response = send("POST", "renew", key, {"If-Match": response.headers["ETag"]})


def write_id():
    """Returns a version 7 UUID, like uuid.uuid7() in Python 3.14."""
    return str(uuid.UUID(f"{time.time_ns() // 10**6:012x}7{uuid.uuid4().hex[13:]}"))


def increment():
    current = send("GET", "keys", {"key": "counter"})
    if current.status == 404:
        value, condition = 1, {"If-None-Match": "*"}
    else:
        value, condition = int(current.read()) + 1, {"If-Match": current.headers["ETag"]}
    # Without the ID, a repeated attempt would get 412 although the first one was applied.
    headers = {**condition, "Write-Id": write_id()}
    if send("PUT", "keys", {"key": "counter"}, headers, str(value).encode()).status < 300:
        log(f"count {value}")


threading.Thread(target=follow_config, daemon=True).start()
threading.Thread(target=register, daemon=True).start()
while True:
    try:
        increment()
    except (OSError, HTTPException):  # The connection broke within the value.
        pass
    time.sleep(1)
