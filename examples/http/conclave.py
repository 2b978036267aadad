"""A client of Conclave's plain HTTP API. It needs only the standard library, and is thread-safe."""
import base64, json, logging, math, os, random, socket, ssl, threading, time, uuid
from collections import namedtuple
from contextlib import ExitStack, contextmanager, suppress
from http.client import HTTPException
from urllib.error import HTTPError
from urllib.parse import urlencode
from urllib.request import Request, urlopen

Response = namedtuple("Response", "status headers body sent", defaults=[None])  # sent: when the last attempt began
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


class LockLost(Error):
    """A write was not applied, because its lock is no longer held."""


class Lock:
    """A lock from Client.lock. The event `lost` is set as soon as another client may hold it."""

    def __init__(self, client, key, token):
        self.key, self.token, self.lost, self._client = key, token, threading.Event(), client

    def put(self, key, value, ttl=None, if_match=None, create=False):
        """Like Client.put, but raises LockLost unless the lock is held when the write is applied."""
        return self._client.put(key, value, ttl, if_match, create, lock=self)

    def delete(self, key, if_match=None):
        return self._client.delete(key, if_match, lock=self)


class Client:
    def __init__(self, settings=os.environ, retry_seconds=60):
        """Reads ENDPOINTS, LOGIN or LOGIN_FILE, CA_FILE, CERT_FILE and KEY_FILE from settings."""
        self._endpoints = [url.strip().rstrip("/") for url in settings.get("ENDPOINTS", "http://127.0.0.1:2379").split(",")]
        self._settings, self._tls = settings, _tls_context(settings)
        self._retry_seconds, self._current, self._offset_ms = retry_seconds, 0, None
        self._fixed_login, self._login_file, self._was_accepted = settings.get("LOGIN", ""), settings.get("LOGIN_FILE"), False
        self._login()

    def get(self, key):
        """Returns the value and its ETag, or two Nones."""
        status, headers, body, _ = self._send("GET", "keys", {"key": key})
        return (None, None) if status == 404 else (body, headers["ETag"])

    def list(self, prefix, delimiter=None):
        """Returns a dict of the keys with the prefix, at one revision. With a delimiter, it has one level, and
        the value of each folder is None."""
        query = {"prefix": prefix} if delimiter is None else {"prefix": prefix, "delimiter": delimiter}
        return {_field(entry, "key"): _field(entry, "value") if "revision" in entry else None for entry in self._list(query)}

    def put(self, key, value, ttl=None, if_match=None, create=False, lock=None):
        """Returns the new ETag, or None if the condition has failed."""
        condition = {"If-None-Match": "*"} if create else {"If-Match": if_match} if if_match else {}
        query = {"key": key} if ttl is None else {"key": key, "ttl": ttl}
        return self._write("PUT", query, condition, value, lock).headers["ETag"]

    def delete(self, key, if_match=None, lock=None):
        return self._write("DELETE", {"key": key}, {"If-Match": if_match} if if_match else {}, None, lock).status == 204

    def renew(self, key, etag):
        """Restarts the TTL. Returns False if the key has expired or was replaced."""
        # The TTL is unknown, and may be short. Short attempts are useful only if there is time for another endpoint.
        can_move = self._retry_seconds >= 10 and len(self._endpoints) > 1
        return self._renew(key, etag, ttl=4 if can_move else math.inf).status == 204

    def follow(self, prefix, on_stale=lambda is_stale: None):
        """Yields a dict of all keys with the prefix, and again after each change. It outlasts outages, and
        calls on_stale with True when the last dict may be out of date, and with False when changes arrive again."""
        draft, last_id, delays, is_stale = {}, "", _delays(), False

        def set_stale(value):
            nonlocal is_stale
            if is_stale != value:
                is_stale = value
                on_stale(value)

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
                        if kind in ("sync", "heartbeat"):
                            set_stale(False)
            except Error as error:
                if not error.is_temporary:
                    raise
            set_stale(True)
            time.sleep(next(delays))

    def register(self, key, value, ttl=30):
        """Keeps a key while the block runs, and writes it again if it is lost."""
        return self._keep(key, value, ttl, min(ttl / 3, 3))

    @contextmanager
    def lock(self, key, ttl=30, value="", timeout=None):
        """Waits for a lock, and holds it while the block runs. Raises TimeoutError after timeout seconds."""
        if not isinstance(ttl, int) or ttl < 1:
            raise ValueError(f"ttl must be a positive number of whole seconds, got {ttl!r}")
        with ExitStack() as held:
            with ExitStack() as queued:
                created = self._acquire(key, value, ttl, math.inf if timeout is None else time.monotonic() + timeout, queued)
                lock, etag = Lock(self, key, int(created.headers["Conclave-Fencing-Token"])), created.headers["ETag"]
                held.callback(self._remove, key, etag, ttl)
                held.callback(lock.lost.set)
                threading.Thread(target=self._hold, args=(lock, etag, ttl, created.sent), daemon=True).start()
            yield lock

    def _acquire(self, key, value, ttl, until, queued):
        """Only the creation of the key grants the lock. Each waiter also has a ticket, and waits for the
        previous one, so that a release wakes a single waiter."""
        queue, name = _bytes(key) + b".queue/", uuid.uuid4().hex.encode()
        ticket, is_queued, delays, limits = queue + name, False, _delays(ttl), {"ttl": ttl, "until": until}
        while True:
            try:
                entries = sorted(self._list({"prefix": queue}, **limits), key=lambda entry: entry["revision"])
                line = [key, *(_bytes(_field(entry, "key")) for entry in entries), ticket]
                previous = line[line.index(ticket) - 1]
                etag = self._send("GET", "keys", {"key": previous}, **limits).headers["ETag"]
                if etag is None and previous is key:
                    created = self._write("PUT", {"key": key, "ttl": ttl}, {"If-None-Match": "*"}, value, **limits)
                    if created.status == 201:
                        return created
                if not is_queued and time.monotonic() < until:
                    own = self._write("PUT", {"key": ticket, "ttl": ttl}, {}, value, **limits).headers["ETag"]
                    queued.enter_context(self._keep(ticket, value, ttl, ttl / 3, own))
                    is_queued = True
                    continue
                while etag and (left := until - time.monotonic()) > 0:
                    query = {"key": previous, "wait": math.ceil(min(left, ttl, 30))}
                    if self._send("GET", "keys", query, {"If-None-Match": etag}, **limits).status != 304:
                        break
            except Error as error:
                if not error.is_temporary and error.code not in ("write-id-rejected", "not-applied"):
                    raise
                time.sleep(next(delays))
            if time.monotonic() >= until:
                raise TimeoutError(f"timed out waiting for the lock {key!r}")

    def _hold(self, lock, etag, ttl, sent):
        """The TTL counts from when a request was sent. A timer signals its end, because a renewal can block."""
        while not lock.lost.wait(sent + ttl / 3 - time.monotonic()):
            expiry = threading.Timer(sent + ttl - time.monotonic(), lock.lost.set)
            expiry.start()
            try:
                status, _, _, sent = self._renew(lock.key, etag, ttl=ttl, until=sent + ttl)
            except Error as error:
                log.warning("cannot renew the lock %r: %s", lock.key, error)
                status = error.status
            if status != 204:
                lock.lost.set()
            expiry.cancel()

    @contextmanager
    def _keep(self, key, value, ttl, interval, etag=None):
        stop = threading.Event()

        def keep(etag):
            delay = interval if etag else 0
            while not stop.wait(delay):
                try:
                    if not (etag and self._renew(key, etag, ttl=ttl).status == 204):
                        etag = self._write("PUT", {"key": key, "ttl": ttl}, {}, value, ttl=ttl).headers["ETag"]
                        log.info("registered")
                    delay = interval
                except Error as error:
                    log.warning("cannot register: %s", error)
                    delay = 1
            if etag:
                self._remove(key, etag, ttl)

        thread = threading.Thread(target=keep, args=(etag,), daemon=True)
        thread.start()
        try:
            yield
        finally:
            stop.set()
            thread.join(5)

    def _renew(self, key, etag, **limits):
        return self._send("POST", "renew", {"key": key}, {"If-Match": etag}, **limits)

    def _remove(self, key, etag, ttl):
        """After a failure, the key remains for its TTL, so a longer TTL gets more time."""
        limit = min(max(ttl / 6, 5), 60)
        with suppress(Error):
            self._send("DELETE", "keys", {"key": key}, {"If-Match": etag}, ttl=limit, until=time.monotonic() + limit)

    def _list(self, query, **limits):
        for is_last in (False, False, True):
            entries, page = [], {"next": ""}
            try:
                while "next" in page:
                    page = json.loads(self._send("GET", "list", {**query, "page": page["next"]}, **limits).body)
                    entries += page["keys"] + page.get("folders", [])
                return sorted(entries, key=lambda entry: _bytes(_field(entry, "key")))
            except Error as error:
                if is_last or error.code != "page-expired":
                    raise

    def _write(self, method, query, headers, body=None, lock=None, **limits):
        """All attempts have one ID, so the write is applied at most once."""
        if lock:
            if lock.lost.is_set():
                raise LockLost(409, '{"code":"lock-lost","message":"the lock was lost or released"}')
            query = {**query, "lock": b"%b@%d" % (_bytes(lock.key), lock.token)}
        if self._offset_ms is None:
            try:
                self._send("DELETE", "keys", {"key": query["key"]}, TIME_PROBE, **limits)
                raise Error(501, "a proxy has removed the header Write-Id")
            except Error as error:
                if "writeIdTime" not in error.fields:
                    raise
        for is_last in (False, False, True):
            write_id = uuid.UUID(f"{_monotonic_ms() + self._offset_ms:012x}7{uuid.uuid4().hex[13:]}")
            try:
                return self._send(method, "keys", query, {**headers, "Write-Id": str(write_id)}, _bytes(body), **limits)
            except Error as error:
                if error.code == "lock-lost":
                    lock.lost.set()
                    raise LockLost(error.status, json.dumps(error.fields)) from None
                if is_last or error.code != "not-applied":
                    raise

    def _send(self, method, route, query, headers={}, body=None, ttl=math.inf, until=None):
        """Tries all endpoints within half of ttl, in case some are frozen. Each further round waits twice as
        long, in case all are slow."""
        until, count = until or time.monotonic() + self._retry_seconds, max(2, len(self._endpoints))
        timeout = min(ttl / 2 / count, 10)
        for attempt, delay in enumerate(_delays(ttl), 1):
            sent = time.monotonic()
            try:
                with self._open(method, route, query, headers, body, timeout + query.get("wait", 0)) as response:
                    return Response(response.status, response.headers, response.read(), sent)
            except Error as error:
                if error.status == 304 or error.code in ("key-not-found", "precondition-failed"):
                    self._was_accepted = True
                    return Response(error.status, {"ETag": None}, b"", sent)
                if "writeIdTime" in error.fields:
                    self._offset_ms = error.fields["writeIdTime"] - _monotonic_ms()
                if not error.is_temporary or time.monotonic() > until:
                    raise
            if attempt % count == 0:
                timeout = min(2 * timeout, 10)
            time.sleep(delay if attempt >= count else min(delay, timeout / 4))

    @contextmanager
    def _open(self, method, route, query, headers, body, timeout):
        """Makes one attempt. After a temporary failure, the next goes to another endpoint."""
        current = self._current
        url = f"{self._endpoints[current]}/api/{route}?{urlencode(query)}"
        try:
            login = self._login()
            try:
                with urlopen(Request(url, body, {**login, **headers}, method=method), timeout=timeout, context=self._tls) as response:
                    self._was_accepted = True
                    yield response
                return
            except HTTPError as response:
                error = Error(response.status, response.read().decode(errors="replace"))
            if self._login_file and error.status in (401, 403):  # The file has changed, or may change soon.
                error.is_temporary = login != self._login() or (error.status == 401 and self._was_accepted)
        except (OSError, HTTPException) as cause:
            error = Error(0, str(cause))
            # The certificate may have been renewed. Loading the CAs is slow, and would cause more timeouts.
            if not isinstance(getattr(cause, "reason", cause), socket.timeout):
                with suppress(OSError):
                    self._tls = _tls_context(self._settings)
        if error.is_temporary:
            log.warning("%s: %s", self._endpoints[current], error)
            if self._current == current:  # Another thread may already have found a working endpoint.
                self._current = (current + 1) % len(self._endpoints)
        raise error

    def _login(self):
        login = self._fixed_login.encode()
        if self._login_file:
            with open(self._login_file, "rb") as file:
                login = file.read().rstrip(b"\r\n")
            if b":" not in login:
                raise OSError(f"{self._login_file} must contain USER:PASSWORD")
        return {"Authorization": f"Basic {base64.b64encode(login).decode()}"} if login else {}


def _delays(ttl=math.inf):
    """Yields growing delays in seconds. They are random, so that clients do not retry together."""
    limit = 0.25
    while True:
        limit = min(limit, ttl / 10, 2)
        yield random.uniform(limit / 2, limit)
        limit *= 2


def _tls_context(settings):
    context = ssl.create_default_context(cafile=settings.get("CA_FILE") or None)
    if settings.get("CERT_FILE"):
        context.load_cert_chain(settings["CERT_FILE"], settings.get("KEY_FILE"))
    return context


def _monotonic_ms():
    return time.monotonic_ns() // 10**6


def _bytes(text):
    return text.encode() if isinstance(text, str) else text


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
