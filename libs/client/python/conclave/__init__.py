"""A client of Conclave's plain HTTP API. It needs only the standard library, and is thread-safe."""

from __future__ import annotations

import base64
import builtins
import json
import logging
import math
import os
import random
import socket
import ssl
import string
import threading
import time
import uuid
import weakref
from collections.abc import Callable, Generator, Iterable, Iterator, Mapping
from contextlib import AbstractContextManager, contextmanager, suppress
from http.client import HTTPConnection, HTTPException, HTTPResponse, HTTPSConnection
from typing import Any, NamedTuple, Union
from urllib.parse import quote, unquote, urlencode, urljoin, urlsplit
from urllib.request import getproxies, proxy_bypass

_Data = Union[str, bytes]
_Text = Union[str, Any]  # Bytes if they are not UTF-8. With Any, callers need not check for that.

log = logging.getLogger("conclave")
# No cluster accepts this ID, and no key has this ETag. The rejection contains the cluster's time.
TIME_PROBE = {"Write-Id": "ffffffff-ffff-7fff-bfff-ffffffffffff", "If-Match": '"1"'}
_IDLE_MAX = 16  # Enough for a typical thread pool. Further connections are closed after use.
_IDLE_SECONDS = 60  # Below the time after which load balancers and NAT silently drop a connection.
_FAILED_ADDRESSES_MAX = 64  # More than the gateways of one cluster.
_REDIRECTS_MAX = 10  # As in urllib.
_USER_AGENT = {"User-Agent": "conclave-python"}  # Some firewalls reject a request without one.


class Response(NamedTuple):
    status: int
    headers: Any
    body: bytes
    sent: Any = None  # When the last attempt began, in time.monotonic().


class Error(Exception):
    """A request has failed. If it was a write, an earlier attempt may have been applied."""

    def __init__(self, status: int, text: str) -> None:
        super().__init__(f"{status} {text}".strip() if status else text)
        self.status = status
        self.fields: dict[str, Any] = {}
        with suppress(ValueError, TypeError):  # A proxy sends another body.
            self.fields = dict(json.loads(text))
        self.code: str | None = self.fields.get("code")
        self.is_temporary = status in (0, 408, 429) or (status >= 500 and status not in (501, 507))


class LockLost(Error):
    """A write was not applied, because its lock is no longer held."""


class Lock:
    """A lock from Client.lock or Client.campaign. The event `lost` is set as soon as another client may
    hold it. `key` is the lock's name, and the fencing `token` is the create revision of that key.
    `queue_token` is the fencing token that is ordered with those of the SDK and etcd's clients."""

    queue_token: int = 0  # Only Client sets it.
    _is_rejected = False  # A server has responded with lock-lost.

    def __init__(self, client: Client, key: _Text, token: int) -> None:
        self.key, self.token, self.lost, self._client = key, token, threading.Event(), client

    def put(
        self,
        key: _Data,
        value: _Data,
        ttl: int | None = None,
        if_match: str | None = None,
        create: bool = False,
    ) -> str | None:
        """Like Client.put, but raises LockLost unless the lock is held when the write is applied."""
        return self._client.put(key, value, ttl, if_match, create, lock=self)

    def delete(self, key: _Data, if_match: str | None = None) -> bool:
        return self._client.delete(key, if_match, lock=self)


class Client:
    def __init__(self, settings: Mapping[str, str] = os.environ, retry_seconds: float = 60) -> None:
        """Reads ENDPOINTS, LOGIN or LOGIN_FILE, CA_FILE, CERT_FILE and KEY_FILE from settings."""
        urls = settings.get("ENDPOINTS", "http://127.0.0.1:2379").split(",")
        self._endpoints, self._current = [url.strip().rstrip("/") for url in urls], 0
        self._connections, self._retry_seconds = _Connections(settings), retry_seconds
        self._offset_ms: int | None = None
        self._fixed_login, self._login_file = settings.get("LOGIN", ""), settings.get("LOGIN_FILE")
        self._was_accepted = False
        if any("@" in url for url in urls):
            raise ValueError("ENDPOINTS must not contain credentials; set LOGIN instead")
        if self._login() and (settings.get("CA_FILE") or settings.get("CERT_FILE")):
            for url in self._endpoints:
                if urlsplit(url).scheme != "https":
                    raise ValueError(
                        f"{url} would receive the password without TLS; use an https URL in ENDPOINTS, "
                        "or unset CA_FILE and CERT_FILE"
                    )
        weakref.finalize(self, self._connections.close)

    def get(self, key: _Data) -> tuple[bytes | None, str | None]:
        """Returns the value and its ETag, or two Nones."""
        status, headers, body, _ = self._send("GET", "keys", {"key": key})
        return (None, None) if status == 404 else (body, headers["ETag"])

    def list(self, prefix: _Data, delimiter: _Data | None = None) -> dict[_Text, _Text | None]:
        """Returns a dict of the keys with the prefix, at one revision. With a delimiter, it has one level,
        and the value of each folder is None."""
        query = {"prefix": prefix} if delimiter is None else {"prefix": prefix, "delimiter": delimiter}
        entries = sorted(self._list(query), key=lambda entry: _bytes(_field(entry, "key")))
        return {_field(one, "key"): _field(one, "value") if "revision" in one else None for one in entries}

    def put(
        self,
        key: _Data,
        value: _Data,
        ttl: int | None = None,
        if_match: str | None = None,
        create: bool = False,
        lock: Lock | None = None,
    ) -> str | None:
        """Returns the new ETag, or None if the condition has failed."""
        condition = {"If-None-Match": "*"} if create else {"If-Match": if_match} if if_match else {}
        query = {"key": key} if ttl is None else {"key": key, "ttl": ttl}
        etag: str | None = self._write("PUT", query, condition, value, lock).headers["ETag"]
        return etag

    def delete(self, key: _Data, if_match: str | None = None, lock: Lock | None = None) -> bool:
        """Returns False if the key does not exist, or if the condition has failed."""
        condition = {"If-Match": if_match} if if_match else {}
        return self._write("DELETE", {"key": key}, condition, None, lock).status == 204

    def renew(self, key: _Data, etag: str) -> bool:
        """Restarts the TTL. Returns False if the key has expired or was replaced."""
        # The TTL is unknown, and may be short. Short attempts help only if there is time for another server.
        can_move = self._retry_seconds >= 10 and len(self._endpoints) > 1
        return self._renew(key, etag, 4 if can_move else math.inf)

    def follow(
        self, prefix: _Data, on_stale: Callable[[bool], object] = lambda is_stale: None
    ) -> Generator[dict[_Text, _Text], None, None]:
        """Yields a dict of all keys with the prefix, and again after each change. It outlasts outages. It
        calls on_stale with True when the last dict may be out of date, and with False when changes resume."""
        draft: dict[_Text, _Text] = {}
        last_id, delays, is_stale = "", _delays(), False

        def set_stale(value: bool) -> None:
            nonlocal is_stale
            if is_stale != value:
                is_stale = value
                on_stale(value)

        while True:
            try:
                # Heartbeats arrive every 10 seconds, so a longer silence is a dead connection.
                headers = {"Last-Event-ID": last_id}
                with self._open("GET", "events", {"prefix": prefix}, headers, None, 25) as stream:
                    for event in _events(stream):
                        kind, data = event["event"], json.loads(event["data"])
                        last_id = event.get("id", last_id)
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

    @contextmanager
    def register(self, key: _Data, value: _Data, ttl: int = 30) -> Iterator[None]:
        """Keeps a key while the block runs, and writes it again if it is lost."""
        stop = threading.Event()

        def keep() -> None:
            etag, delay = None, 0.0
            while not stop.wait(delay):
                try:
                    if not (etag and self._renew(key, etag, ttl)):
                        etag = self._write("PUT", {"key": key, "ttl": ttl}, {}, value, ttl=ttl).headers[
                            "ETag"
                        ]
                        log.info("registered")
                    delay = min(ttl / 3, 3)
                except Error as error:
                    log.warning("cannot register: %s", error)
                    delay = 1
            if etag:
                self._remove("keys", {"key": key}, {"If-Match": etag}, ttl)

        thread = threading.Thread(target=keep, daemon=True)
        thread.start()
        try:
            yield
        finally:
            stop.set()
            thread.join(5)

    @contextmanager
    def lock(
        self, key: _Data, ttl: int = 30, value: _Data = "", timeout: float | None = None
    ) -> Iterator[Lock]:
        """Waits for a lock, and holds it while the block runs. Raises TimeoutError after timeout seconds.
        The default value is HOST:PID."""
        if not isinstance(ttl, int) or ttl < 1:
            raise ValueError(f"ttl must be a positive number of whole seconds, got {ttl!r}")
        query: dict[str, Any] = {"key": key, "id": uuid.uuid4().hex}
        lock, until = None, math.inf if timeout is None else time.monotonic() + timeout
        try:
            granted = self._acquire(query, value or f"{socket.gethostname()}:{os.getpid()}", ttl, until)
            lock = Lock(self, key, _number(granted, "ETag"))
            lock.queue_token = query["token"] = _number(granted, "Conclave-Fencing-Token")
            threading.Thread(target=self._hold, args=(lock, query, ttl, granted), daemon=True).start()
            yield lock
        finally:
            if lock:
                lock.lost.set()
            # This also leaves the queue. A caller that has given up gets the shortest delay.
            self._remove("locks", query, {}, ttl if lock else 0)

    def campaign(
        self, name: _Data, value: _Data = "", ttl: int = 30, timeout: float | None = None
    ) -> AbstractContextManager[Lock]:
        """Waits to be elected, and leads while the block runs. An election is a lock with a value."""
        return self.lock(name, ttl, value, timeout)

    def leader(self, name: _Data) -> _Text | None:
        """Returns the value of an election's leader or a lock's holder, or None if there is none."""
        return _leader_of(self._send("GET", "locks", {"key": name}))

    def follow_leader(self, name: _Data) -> Generator[_Text | None, None, None]:
        """Yields the result of `leader`, and again after each change. It outlasts outages, and can skip a
        leader whose term was short."""
        query: dict[str, Any] = {"key": name}
        etag = None
        while True:
            response = self._send(
                "GET", "locks", query, {"If-None-Match": etag} if etag else {}, until=math.inf
            )
            if response.status != 304 and ("wait" not in query or response.headers["ETag"] != etag):
                etag = response.headers["ETag"]
                yield _leader_of(response)
            query["wait"] = 15  # With the timeout, a dead connection is noticed as soon as in `follow`.

    def _acquire(self, query: Mapping[str, Any], value: _Data, ttl: int, until: float) -> Response:
        """The server keeps the place in the queue for one TTL, and each request with the same ID resumes
        there. A wait lasts a third of the TTL, which leaves time to move away from a frozen server.
        The first is shorter, so that a frozen server does not delay a free lock by a whole wait."""
        delays, wait_max = _delays(ttl), 1.0
        while True:
            left = until - time.monotonic()
            wait = {"wait": math.ceil(min(left, wait_max))} if left > 0 else {}
            wait_max = min(ttl / 3, 30)
            try:
                granted = self._send("PUT", "locks", {**query, "ttl": ttl, **wait}, {}, value, ttl, until)
                if time.monotonic() < _expiry(granted):
                    return granted
            except Error as error:
                if error.code == "lock-lost":  # The place has expired, so the next request joins at the end.
                    time.sleep(next(delays))
                elif error.code != "lock-held" and not error.is_temporary:
                    raise
            if time.monotonic() >= until:
                raise TimeoutError(f"timed out waiting for the lock {query['key']!r}")

    def _hold(self, lock: Lock, query: Mapping[str, Any], ttl: int, granted: Response) -> None:
        """A timer signals the end of the TTL, because a renewal can block."""
        expiry = _expiry(granted)
        while not lock.lost.wait(expiry - ttl * 2 / 3 - time.monotonic()):
            timer = threading.Timer(expiry - time.monotonic(), lock.lost.set)
            timer.start()
            try:
                expiry = _expiry(self._send("POST", "locks", query, {}, None, ttl, expiry))
            except Error as error:
                if not lock.lost.is_set():
                    log.warning("cannot renew the lock %r: %s", lock.key, error)
                if error.code == "lock-lost":
                    lock._is_rejected = True
                lock.lost.set()
            timer.cancel()
        # If only NAME was deleted, the ticket blocks the queue, but no longer guards the running block.
        # After any other failure, the lock may still be held, and the block has the rest of the TTL to stop.
        if lock._is_rejected:
            self._remove("locks", query, {}, ttl)

    def _renew(self, key: _Data, etag: str, ttl: float) -> bool:
        return self._send("POST", "renew", {"key": key}, {"If-Match": etag}, ttl=ttl).status == 204

    def _remove(self, route: str, query: Mapping[str, Any], headers: Mapping[str, str], ttl: int) -> None:
        """After a failure, the key remains for its TTL, so a longer TTL gets more time."""
        limit = min(max(ttl / 6, 5), 60)
        with suppress(Error):
            self._send("DELETE", route, query, headers, ttl=limit, until=time.monotonic() + limit)

    def _list(self, query: Mapping[str, Any], restarts: int = 2) -> builtins.list[dict[str, Any]]:
        entries = []
        page: dict[str, Any] = {"next": ""}
        try:
            while "next" in page:
                page = json.loads(self._send("GET", "list", {**query, "page": page["next"]}).body)
                entries += page["keys"] + page.get("folders", [])
        except Error as error:
            if restarts == 0 or error.code != "page-expired":
                raise
            return self._list(query, restarts - 1)
        return entries

    def _write(
        self,
        method: str,
        query: Mapping[str, Any],
        headers: Mapping[str, str],
        body: _Data | None = None,
        lock: Lock | None = None,
        ttl: float = math.inf,
    ) -> Response:
        """All attempts have one ID, so the write is applied at most once."""
        if lock:
            if lock.lost.is_set():
                raise LockLost(409, '{"code":"lock-lost","message":"the lock was lost or released"}')
            query = {**query, "lock": b"%b@%d" % (_bytes(lock.key), lock.token)}
        if self._offset_ms is None:
            try:
                self._send("DELETE", "keys", {"key": query["key"]}, TIME_PROBE, ttl=ttl)
            except Error as error:
                if "writeIdTime" not in error.fields:
                    raise
        if self._offset_ms is None:
            raise Error(501, "a proxy has removed the header Write-Id")
        restarts = 2
        while True:
            write_id = uuid.UUID(f"{_monotonic_ms() + self._offset_ms:012x}7{uuid.uuid4().hex[13:]}")
            try:
                return self._send(method, "keys", query, {**headers, "Write-Id": str(write_id)}, body, ttl)
            except Error as error:
                if lock and error.code == "lock-lost":
                    lock._is_rejected = True
                    lock.lost.set()
                    raise LockLost(error.status, json.dumps(error.fields)) from None
                if restarts == 0 or error.code != "not-applied":
                    raise
            restarts -= 1

    def _send(
        self,
        method: str,
        route: str,
        query: Mapping[str, Any],
        headers: Mapping[str, str] = {},
        body: _Data | None = None,
        ttl: float = math.inf,
        until: float | None = None,
    ) -> Response:
        """Tries all endpoints within half of ttl, in case some are frozen. Each further round waits twice as
        long, in case all are slow."""
        until, count = until or time.monotonic() + self._retry_seconds, max(2, len(self._endpoints))
        timeout, delays, attempt = min(ttl / 2 / count, 10), _delays(ttl), 0
        while True:
            sent, attempt = time.monotonic(), attempt + 1
            try:
                with self._open(
                    method, route, query, headers, body, timeout + query.get("wait", 0)
                ) as response:
                    return Response(response.status, response.headers, response.read(), sent)
            except Error as error:
                is_result = error.status == 304 or error.code in ("key-not-found", "precondition-failed")
                self._was_accepted |= is_result or error.code == "lock-held"
                if is_result:
                    return Response(error.status, {"ETag": None}, b"", sent)
                if "writeIdTime" in error.fields:
                    self._offset_ms = error.fields["writeIdTime"] - _monotonic_ms()
                if not error.is_temporary or time.monotonic() > until:
                    raise
            if attempt % count == 0:
                timeout = min(2 * timeout, 10)
            time.sleep(next(delays) if attempt >= count else min(next(delays), timeout / 4))

    @contextmanager
    def _open(
        self,
        method: str,
        route: str,
        query: Mapping[str, Any],
        headers: Mapping[str, str],
        body: _Data | None,
        timeout: float,
    ) -> Iterator[HTTPResponse]:
        """Makes one attempt. After a temporary failure, the next goes to another endpoint or address."""
        current = self._current
        endpoint, path = self._endpoints[current], f"/api/{route}?{urlencode(query)}"
        try:
            login = self._login()
            headers, base = {**_USER_AGENT, **login, **headers}, endpoint
            for redirects in range(_REDIRECTS_MAX + 1):
                request = (method, path, None if body is None else _bytes(body), headers)
                with self._connections.exchange(base, request, timeout, redirects == 0) as (response, avoid):
                    if response.status // 100 == 2:
                        self._was_accepted = True
                        yield response
                        return
                    error = Error(response.status, response.read().decode(errors="replace"))
                    # After 408 and 429, the connection remains, because a handshake would add to an overload.
                    if error.is_temporary and error.status not in (408, 429):
                        avoid()
                if method != "GET" or not (target := _redirect_of(response, base + path, bool(login))):
                    break
                base, path = target
            if self._login_file and error.status in (401, 403):  # The file has changed, or may change soon.
                error.is_temporary = login != self._login() or (error.status == 401 and self._was_accepted)
        except (OSError, HTTPException) as cause:
            error = Error(0, str(cause))
            # The certificate may have been renewed. Loading the CAs is slow, and would cause more timeouts.
            if not isinstance(cause, socket.timeout):
                with suppress(OSError):
                    self._connections.load_certificates()
        if error.is_temporary:
            log.warning("%s: %s", endpoint, error)
            if self._current == current:  # Another thread may already have found a working endpoint.
                self._current = (current + 1) % len(self._endpoints)
        raise error

    def _login(self) -> dict[str, str]:
        login = self._fixed_login.encode()
        if self._login_file:
            with open(self._login_file, "rb") as file:
                login = file.read().rstrip(b"\r\n")
            if b":" not in login:
                raise OSError(f"{self._login_file} must contain USER:PASSWORD")
        return {"Authorization": _basic(login)} if login else {}


class _Connection(NamedTuple):
    http: HTTPConnection
    address: Any  # None for a proxy, which resolves the name itself.
    prefix: str  # Precedes the path of each request.
    headers: dict[str, str]


class _Connections:
    """Reuses connections, and opens new ones to the address of a name that has failed least recently.

    It has no mutex, which a fork could copy while it is locked. Each access to a list is atomic instead.
    """

    def __init__(self, settings: Mapping[str, str]) -> None:
        self._settings = settings
        self._idle: dict[object, list[tuple[_Connection, float]]] = {}
        self._failed: list[object] = []  # The most recent failure is last.
        self.load_certificates()

    def load_certificates(self) -> None:
        context = ssl.create_default_context(cafile=self._settings.get("CA_FILE") or None)
        if self._settings.get("CERT_FILE"):
            context.load_cert_chain(self._settings["CERT_FILE"], self._settings.get("KEY_FILE"))
        self._tls = context

    def close(self) -> None:
        for idle in list(self._idle.values()):
            _close_all(idle)

    @contextmanager
    def exchange(
        self,
        endpoint: str,
        request: tuple[str, str, bytes | None, dict[str, str]],
        timeout: float,
        is_pooled: bool,
    ) -> Iterator[tuple[HTTPResponse, Callable[[], None]]]:
        """Yields the response, and a function that moves later requests away from its server. The targets
        of redirects are not pooled, because their number is unbounded."""
        method, path, body, headers = request
        # Only renewals use POST. They have their own connections, so that other requests cannot force them
        # into a handshake. A forked process must not use the connections of its parent.
        idle = self._idle.setdefault((os.getpid(), endpoint, method == "POST"), []) if is_pooled else []
        reused = _take(idle)
        connection = reused or self._connect(endpoint, timeout)

        def send() -> HTTPResponse:
            connection.http.sock.settimeout(timeout)
            connection.http.request(method, connection.prefix + path, body, {**connection.headers, **headers})
            return connection.http.getresponse()

        def avoid() -> None:
            self._add_failure(connection.address)
            connection.http.close()
            _close_all(idle)

        is_reusable = False
        try:
            try:
                response = send()
            except OSError as error:
                if not reused or isinstance(error, socket.timeout):
                    raise
                # The server has closed the idle connection. Every request of this client is safe to repeat.
                connection.http.close()
                connection = self._connect(endpoint, timeout)
                response = send()
            with response:
                yield response, avoid
                is_reusable = response.isclosed() and connection.http.sock is not None
        except (OSError, HTTPException):
            avoid()
            raise
        finally:
            if is_pooled and is_reusable and len(idle) < _IDLE_MAX:
                idle.append((connection, time.monotonic()))
            else:
                connection.http.close()

    def _connect(self, endpoint: str, timeout: float) -> _Connection:
        url = urlsplit(endpoint)
        if url.scheme not in ("http", "https"):
            raise ValueError(f"an endpoint must start with http:// or https://, got {endpoint!r}")

        def create(host: str) -> HTTPConnection:
            if url.scheme == "http":
                return HTTPConnection(host, timeout=timeout)
            return HTTPSConnection(host, timeout=timeout, context=self._tls)

        if (setting := getproxies().get(url.scheme)) and not proxy_bypass(url.netloc):
            proxy = urlsplit(setting if "://" in setting else f"//{setting}")
            login, _, host = proxy.netloc.rpartition("@")
            http, headers = create(host), {"Proxy-Authorization": _basic(unquote(login))} if login else {}
            if url.scheme == "http":
                http.connect()
                return _Connection(http, None, endpoint, headers)
            http.set_tunnel(url.netloc, headers=headers)
            http.connect()
            return _Connection(http, None, url.path, {})

        http = create(url.netloc)
        ranks = {address: rank for rank, address in enumerate(self._failed)}
        addresses = [
            entry[4][:2] for entry in socket.getaddrinfo(http.host, http.port, type=socket.SOCK_STREAM)
        ]
        failure = OSError(f"{http.host} has no address")
        for address in sorted(addresses, key=lambda address: ranks.get(address, -1)):
            try:
                http.sock = socket.create_connection((str(address[0]), http.port), timeout)
                http.sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                if url.scheme == "https":  # The kernel accepts for a frozen server, so this step times out.
                    http.sock = self._tls.wrap_socket(http.sock, server_hostname=http.host)
                return _Connection(http, address, url.path, {})
            except OSError as error:
                self._add_failure(address)
                failure = error
                if http.sock is not None:  # The next attempt has the next address, and a full timeout.
                    http.close()
                    break
        raise failure

    def _add_failure(self, address: object) -> None:
        self._failed = [*(other for other in self._failed if other != address), address][
            -_FAILED_ADDRESSES_MAX:
        ]


def _take(idle: list[tuple[_Connection, float]]) -> _Connection | None:
    with suppress(IndexError):
        while True:
            connection, since = idle.pop()
            if time.monotonic() - since < _IDLE_SECONDS:
                return connection
            connection.http.close()
    return None


def _close_all(idle: list[tuple[_Connection, float]]) -> None:
    while connection := _take(idle):
        connection.http.close()


def _redirect_of(response: HTTPResponse, url: str, has_login: bool) -> tuple[str, str] | None:
    """Returns the origin and the path with its query. A request keeps its TLS, and a login its host."""
    if response.status not in (301, 302, 303, 307, 308) or not response.headers["Location"]:
        return None
    source = urlsplit(url)
    target = urlsplit(urljoin(url, quote(response.headers["Location"], string.punctuation, "latin-1")))
    if target.scheme not in ("https", source.scheme) or (has_login and target.hostname != source.hostname):
        return None
    return f"{target.scheme}://{target.netloc}", (target.path or "/") + (target.query and f"?{target.query}")


def _number(response: Response, header: str) -> int:
    if not (text := response.headers.get(header)):
        raise Error(501, f"a proxy has removed the header {header}")
    return int(text.strip('W/"'))


def _expiry(granted: Response) -> float:
    """The TTL counts from when the request was sent, and includes the wait."""
    return float(granted.sent + _number(granted, "Conclave-TTL"))


def _leader_of(response: Response) -> _Text | None:
    try:
        return None if response.status == 404 else response.body.decode()
    except UnicodeDecodeError:
        return response.body


def _delays(ttl: float = math.inf) -> Iterator[float]:
    """Yields growing delays in seconds. They are random, so that clients do not retry together."""
    limit = 0.25
    while True:
        limit = min(limit, ttl / 10, 2)
        yield random.uniform(limit / 2, limit)
        limit *= 2


def _basic(login: _Data) -> str:
    return f"Basic {base64.b64encode(_bytes(login)).decode()}"


def _monotonic_ms() -> int:
    return time.monotonic_ns() // 10**6


def _bytes(text: _Data) -> bytes:
    return text.encode() if isinstance(text, str) else text


def _field(data: Mapping[str, Any], name: str) -> _Text:
    """Returns text, or bytes if they are not UTF-8."""
    return data[name] if name in data else base64.b64decode(data[f"{name}Base64"])


def _events(stream: Iterable[bytes]) -> Iterator[dict[str, str]]:
    fields: dict[str, str] = {}
    for line in stream:
        if line == b"\n":
            yield fields
            fields = {}
        else:
            name, _, value = line.decode(errors="replace").rstrip("\n").partition(": ")
            fields[name] = value
