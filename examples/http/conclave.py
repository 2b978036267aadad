"""A client of Conclave's plain HTTP API. It needs only the standard library, and is thread-safe."""
import base64, json, logging, os, random, ssl, threading, time, uuid
from collections import namedtuple
from contextlib import contextmanager, suppress
from http.client import HTTPException
from urllib.error import HTTPError
from urllib.parse import urlencode
from urllib.request import Request, urlopen

Response = namedtuple("Response", "status headers body")
log = logging.getLogger("conclave")
# No cluster accepts this ID, and no key has this ETag. The rejection contains the cluster's time.
TIME_PROBE = {"Write-Id": "ffffffff-ffff-7fff-bfff-ffffffffffff", "If-Match": '"1"'}


class Error(Exception):
    """A request has failed. If it was a write, an earlier attempt may have been applied."""

    def __init__(self, status, text):
        super().__init__(f"{status} {text}".strip() if status else text)
        self.status, self.fields = status, {}
        with suppress(ValueError, TypeError):  # A proxy sends another body.
            self.fields = dict(json.loads(text))
        self.code = self.fields.get("code")
        self.is_temporary = status in (0, 408, 429) or (status >= 500 and status not in (501, 507))


class Client:
    def __init__(self, settings=os.environ, retry_seconds=60):
        """Reads ENDPOINTS, LOGIN, CA_FILE, CERT_FILE and KEY_FILE from settings."""
        self._endpoints = [url.strip().rstrip("/") for url in settings.get("ENDPOINTS", "http://127.0.0.1:2379").split(",")]
        login = base64.b64encode(settings.get("LOGIN", "").encode()).decode()
        self._login = {"Authorization": f"Basic {login}"} if login else {}
        self._settings, self._tls = settings, _tls_context(settings)
        self._retry_seconds, self._current, self._offset_ms = retry_seconds, 0, None

    def get(self, key):
        """Returns the value and its ETag, or two Nones."""
        status, headers, body = self._send("GET", "keys", {"key": key})
        return (None, None) if status == 404 else (body, headers["ETag"])

    def put(self, key, value, ttl=None, if_match=None, create=False):
        """Returns the new ETag, or None if the condition has failed."""
        condition = {"If-None-Match": "*"} if create else {"If-Match": if_match} if if_match else {}
        query = {"key": key} if ttl is None else {"key": key, "ttl": ttl}
        return self._write("PUT", query, condition, value.encode() if isinstance(value, str) else value).headers["ETag"]

    def delete(self, key, if_match=None):
        return self._write("DELETE", {"key": key}, {"If-Match": if_match} if if_match else {}).status == 204

    def renew(self, key, etag):
        """Restarts the TTL. Returns False if the key has expired or was replaced."""
        return self._send("POST", "renew", {"key": key}, {"If-Match": etag}).status == 204

    def follow(self, prefix):
        """Yields a dict of all keys with the prefix, and again after each change. It outlasts outages."""
        draft, last_id, delays = {}, "", _delays()
        while True:
            try:
                # Heartbeats arrive every 10 seconds, so a longer silence is a dead connection.
                with self._open("GET", "events", {"prefix": prefix}, {"Last-Event-ID": last_id}, None, 25) as stream:
                    for event in _events(stream):
                        kind, data, last_id = event["event"], json.loads(event["data"]), event.get("id", last_id)
                        if kind == "reset":
                            draft = {}
                        elif kind == "put":
                            draft[_field(data, "key")] = _field(data, "value")
                        elif kind == "delete":
                            draft.pop(_field(data, "key"), None)
                        elif kind == "sync":  # Only now is the draft a state that the store has had.
                            delays = _delays()
                            yield dict(draft)
            except Error as error:
                if not error.is_temporary:
                    raise
            time.sleep(next(delays))

    @contextmanager
    def register(self, key, value, ttl=30):
        """Keeps a key while the block runs, and writes it again if it is lost."""
        stop = threading.Event()

        def keep():
            etag = None
            while not stop.is_set():
                try:
                    if not (etag and self.renew(key, etag)):
                        etag = self.put(key, value, ttl)
                        log.info("registered")
                    stop.wait(min(ttl / 3, 3))
                except Error as error:
                    log.warning("cannot register: %s", error)
                    stop.wait(1)
            if etag:
                with suppress(Error):  # The key then expires.
                    self.delete(key, etag)

        thread = threading.Thread(target=keep, daemon=True)
        thread.start()
        try:
            yield
        finally:
            stop.set()
            thread.join(5)

    def _write(self, method, query, headers, body=None):
        """All attempts have one ID, so the write is applied at most once."""
        if self._offset_ms is None:
            try:
                self._send("DELETE", "keys", {"key": query["key"]}, TIME_PROBE)
                raise Error(501, "a proxy has removed the header Write-Id")
            except Error as error:
                if "writeIdTime" not in error.fields:
                    raise
        for is_last in (False, False, True):
            write_id = uuid.UUID(f"{_monotonic_ms() + self._offset_ms:012x}7{uuid.uuid4().hex[13:]}")
            try:
                return self._send(method, "keys", query, {**headers, "Write-Id": str(write_id)}, body)
            except Error as error:
                if is_last or error.code != "not-applied":
                    raise

    def _send(self, method, route, query, headers={}, body=None):
        deadline = time.monotonic() + self._retry_seconds
        for delay in _delays():
            try:
                with self._open(method, route, query, headers, body, 10) as response:
                    return Response(response.status, response.headers, response.read())
            except Error as error:
                if error.code in ("key-not-found", "precondition-failed"):
                    return Response(error.status, {"ETag": None}, b"")
                if "writeIdTime" in error.fields:
                    self._offset_ms = error.fields["writeIdTime"] - _monotonic_ms()
                if not error.is_temporary or time.monotonic() > deadline:
                    raise
            time.sleep(delay)

    @contextmanager
    def _open(self, method, route, query, headers, body, timeout):
        """Makes one attempt. After a temporary failure, the next goes to another endpoint."""
        current = self._current
        url = f"{self._endpoints[current]}/api/{route}?{urlencode(query)}"
        try:
            try:
                with urlopen(Request(url, body, {**self._login, **headers}, method=method), timeout=timeout, context=self._tls) as response:
                    yield response
                return
            except HTTPError as response:
                error = Error(response.status, response.read().decode(errors="replace"))
        except (OSError, HTTPException) as cause:
            error = Error(0, str(cause))
            with suppress(OSError):  # The certificate may have been renewed.
                self._tls = _tls_context(self._settings)
        if error.is_temporary:
            log.warning("%s: %s", self._endpoints[current], error)
            self._current = (current + 1) % len(self._endpoints)
        raise error


def _delays():
    """Yields growing delays in seconds. They are random, so that clients do not retry together."""
    limit = 0.25
    while True:
        yield random.uniform(limit / 2, limit)
        limit = min(2 * limit, 2)


def _tls_context(settings):
    context = ssl.create_default_context(cafile=settings.get("CA_FILE") or None)
    if settings.get("CERT_FILE"):
        context.load_cert_chain(settings["CERT_FILE"], settings.get("KEY_FILE"))
    return context


def _monotonic_ms():
    return time.monotonic_ns() // 10**6


def _field(data, name):
    """Returns text, or bytes if they are not UTF-8."""
    return data[name] if name in data else base64.b64decode(data[f"{name}Base64"])


def _events(stream):
    fields = {}
    for line in stream:
        if line == b"\n":
            yield fields
            fields = {}
        else:
            name, _, value = line.decode(errors="replace").rstrip("\n").partition(": ")
            fields[name] = value
