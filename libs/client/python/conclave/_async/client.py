"""The public methods of the client."""

from __future__ import annotations

import base64
import builtins
import json
import math
import time
from collections.abc import AsyncGenerator, AsyncIterator, Callable, Hashable, Iterable
from contextlib import AbstractAsyncContextManager, asynccontextmanager, suppress
from functools import partial
from typing import Any, TypeVar

from .. import _asyncio as runtime
from .._errors import Closed, Conflict, Error, KeyHasTTL, LockLost
from .._messages import (
    ANY,
    Data,
    IfMatch,
    Request,
    Response,
    Text,
    check_ttl,
    condition_headers,
    read_field,
    to_bytes,
    to_text,
)
from .._retries import backoff, check_timeout
from .._settings import File, Settings
from .._transactions import Conditions, Puts, Transaction, TxnResult
from .followers import follow
from .locks import AsyncAcquisition, AsyncLock
from .registrations import AsyncRegistration
from .session import AsyncSession

T = TypeVar("T")

_LIST_RESTARTS_MAX = 2
_LEADER_WAIT_SECONDS = 15  # With the timeout of an attempt, a dead connection is noticed as in `follow`.
_UNKNOWN_TTL = 4  # The TTL of a key that the program renews may be short.
_LAST_UPDATE_SECONDS = 0.25  # An update that began later could time out, which leaves its result unknown.


class AsyncClient:
    """A client of Conclave. Create one, and share it. It is safe to use after a fork.

    Each setting overrides the environment variable of the same name in upper case. `timeout` is the default
    time limit of a call in seconds, including its retries on other servers.
    """

    def __init__(
        self,
        *,
        endpoints: str | builtins.list[str] | tuple[str, ...] | None = None,
        login: str | None = None,
        login_file: File | None = None,
        ca_file: File | None = None,
        cert_file: File | None = None,
        key_file: File | None = None,
        timeout: float = 60,
    ) -> None:
        self._settings = Settings(endpoints, login, login_file, ca_file, cert_file, key_file)
        self._timeout = check_timeout(timeout)
        self._sessions: dict[Hashable, AsyncSession] = {}
        self._is_closed = False

    def __repr__(self) -> str:
        return f"<conclave.{type(self).__name__} {','.join(self._settings.endpoints)}>"

    async def __aenter__(self) -> AsyncClient:
        return self

    async def __aexit__(self, *exception: object) -> None:
        await self.close()

    async def close(self) -> None:
        """Ends all calls and loops, leaves the queues of locks, and deletes registrations. A lock that is
        held signals its loss, and is released when its block ends."""
        self._is_closed = True
        if session := self._sessions.get(runtime.owner()):
            await runtime.complete(session.close, runtime.Task)

    async def get(self, key: Data, *, timeout: float | None = None) -> tuple[bytes | None, str | None]:
        """Returns the value and its ETag, or two Nones if the key does not exist."""
        return await self._get(key, self._deadline(timeout))

    async def list(
        self, prefix: Data, delimiter: Data | None = None, *, timeout: float | None = None
    ) -> dict[Text, Text | None]:
        """Returns the keys with the prefix and their values, at one revision. With a delimiter, it returns
        one level, and the value of each folder is None."""
        query = {"prefix": to_bytes(prefix, "prefix")}
        if delimiter is not None:
            query["delimiter"] = to_bytes(delimiter, "delimiter")
        entries = await self._read_pages(query, self._deadline(timeout), _LIST_RESTARTS_MAX)
        entries.sort(key=lambda entry: to_bytes(read_field(entry, "key"), "key"))
        return {
            read_field(one, "key"): read_field(one, "value") if "revision" in one else None for one in entries
        }

    async def put(
        self,
        key: Data,
        value: Data,
        ttl: int | None = None,
        if_match: IfMatch = ANY,
        create: bool = False,
        lock: AsyncLock | None = None,
        *,
        timeout: float | None = None,
    ) -> str | None:
        """Returns the new ETag, or None if the condition has failed. `if_match` is an ETag from `get`. With
        `if_match=None` or `create=True`, the key must not exist. Without `ttl`, it becomes permanent."""
        return await self._put(
            key, value, ttl, condition_headers(if_match, create), lock, self._deadline(timeout)
        )

    async def delete(
        self,
        key: Data,
        if_match: IfMatch = ANY,
        lock: AsyncLock | None = None,
        *,
        timeout: float | None = None,
    ) -> bool:
        """Returns False if the key does not exist, or if the condition has failed."""
        request = Request("DELETE", "keys", {"key": to_bytes(key, "key")}, condition_headers(if_match))
        if if_match is None:  # The key is either missing, or fails the condition.
            return False
        return (await self._write(request, key, lock, self._deadline(timeout))).status == 204

    async def txn(
        self,
        *,
        if_match: Conditions | None = None,
        put: Puts | None = None,
        delete: Iterable[Data] = (),
        delete_prefixes: Iterable[Data] = (),
        lock: AsyncLock | None = None,
        timeout: float | None = None,
    ) -> TxnResult:
        """Applies all puts and deletes atomically, if each key in `if_match` still has its ETag. The result
        is false if a condition has failed."""
        txn = Transaction(if_match or {}, put or {}, delete, delete_prefixes)
        key = txn.written[0] if txn.written else None
        return txn.result(await self._write(txn.request, key, lock, self._deadline(timeout)))

    async def update(
        self,
        key: Data,
        change: Callable[[bytes | None], Data],
        *,
        lock: AsyncLock | None = None,
        timeout: float | None = None,
    ) -> bytes:
        """Replaces the value with `change(value)`, and returns the new value. If another client writes the
        key in between, it calls `change` again. If the key has a TTL or a lease, which the write would
        remove, it raises KeyHasTTL."""
        if lock:
            lock._parameter()  # A lost lock takes precedence over KeyHasTTL.
        deadline, delays = self._deadline(timeout), backoff(first=0.005, last=0.25)
        while True:
            value, etag = await self._get(key, deadline)
            if etag is not None:
                await self._require_permanent(key, deadline)
            new = to_bytes(change(value), "the result of change")
            if await self._put(key, new, None, condition_headers(etag), lock, deadline):
                return new
            delay = next(delays)
            if time.monotonic() + delay + _LAST_UPDATE_SECONDS >= deadline:
                text = f"other clients kept changing {key!r} until the timeout"
                raise Conflict(text, None, 412, {"code": "precondition-failed"})
            await self._session().closed.wait(delay)

    async def renew(self, key: Data, etag: str, *, timeout: float | None = None) -> bool:
        """Restarts the TTL of a key. Returns False if the key has expired or was replaced."""
        query = {"key": to_bytes(key, "key")}
        request = Request("POST", "renew", query, condition_headers(etag), ttl=_UNKNOWN_TTL)
        response = await self._send(request, self._deadline(timeout))
        return response.status == 204 and response.number("Conclave-TTL") > 0

    def follow(
        self, prefix: Data, on_stale: Callable[[bool], object] | None = None
    ) -> AsyncGenerator[dict[Text, Text], None]:
        """Yields a dict of all keys with the prefix, and the newest one after each change, until the client
        is closed. It outlasts outages. It calls `on_stale` with True when the last dict may be out of date,
        and with False when changes resume."""
        return follow(self._session, to_bytes(prefix, "prefix"), on_stale)

    @asynccontextmanager
    async def register(
        self, key: Data, value: Data, ttl: int = 30, *, timeout: float | None = None
    ) -> AsyncIterator[None]:
        """Writes a key, keeps it while the block runs, and deletes it. `timeout` limits the write."""
        async with AsyncRegistration(self._session(), key, value, ttl, self._deadline(timeout)).hold():
            yield

    @asynccontextmanager
    async def lock(
        self, key: Data, ttl: int = 30, value: Data = "", timeout: float | None = None
    ) -> AsyncIterator[AsyncLock]:
        """Waits for a lock, and holds it while the block runs. The default value is HOST:PID. After `timeout`
        seconds, it raises LockHeld if another client holds the lock, and Unavailable if that is unknown."""
        async with AsyncAcquisition(self, self._session(), key, value, ttl, timeout).hold() as lock:
            yield lock

    def campaign(
        self, name: Data, value: Data = "", ttl: int = 30, timeout: float | None = None
    ) -> AbstractAsyncContextManager[AsyncLock]:
        """Waits to be elected, and leads for one term. An election is a lock with a value."""
        return self.lock(name, ttl, value, timeout)

    async def lead(
        self, name: Data, work: runtime.Function[[AsyncLock], T], value: Data = "", ttl: int = 30
    ) -> T | None:
        """Calls `work(term)` whenever this client is elected, and campaigns again after each lost term. It
        returns the result of work that ends during its term, or None once the client is closed."""
        while not self._is_closed:
            try:
                async with self.campaign(name, value, ttl) as term:
                    try:
                        result = await runtime.run_until(term.lost, partial(work, term))
                        if not term.lost.is_set():
                            return result
                    except Error:
                        if not term.lost.is_set():
                            raise
            except Closed:
                if not self._is_closed:
                    raise
        return None

    async def leader(self, name: Data, *, timeout: float | None = None) -> Text | None:
        """Returns the value of an election's leader or a lock's holder, or None if there is none."""
        request = Request("GET", "locks", {"key": to_bytes(name, "name")})
        value, _ = _entry(await self._send(request, self._deadline(timeout)))
        return None if value is None else to_text(value)

    async def follow_leader(self, name: Data) -> AsyncGenerator[Text | None, None]:
        """Yields the result of `leader`, and again after each change, until the client is closed. It
        outlasts outages, and can skip a leader whose term was short."""
        request, known = Request("GET", "locks", {"key": to_bytes(name, "name")}), None
        with suppress(Closed):
            while True:
                response = await self._send(request, math.inf)
                if response.status != 304:
                    value, etag = _entry(response)
                    if etag != known or not request.wait:
                        yield None if value is None else to_text(value)
                    known = etag
                request.headers = {"If-None-Match": known} if known else {}
                request.wait = _LEADER_WAIT_SECONDS

    def _session(self) -> AsyncSession:
        """A forked child and a new event loop each begin with a new session."""
        owner = runtime.owner()
        if owner not in self._sessions:
            for other in builtins.list(self._sessions):
                if runtime.has_ended(other):
                    self._sessions.pop(other, None)
            self._sessions.setdefault(owner, AsyncSession(self._settings))
        if self._is_closed:
            raise Closed
        return self._sessions[owner]

    def _deadline(self, timeout: float | None) -> float:
        return time.monotonic() + (self._timeout if timeout is None else check_timeout(timeout))

    async def _send(self, request: Request, deadline: float) -> Response:
        session = self._session()
        return await session.transport.send(request, deadline, session.closed)

    async def _write(
        self, request: Request, key: Data | None, lock: AsyncLock | None, deadline: float
    ) -> Response:
        """`key` is one that the request changes. A request that changes none needs no write ID."""
        if lock:
            request.query["lock"] = lock._parameter()
        session = self._session()
        try:
            if key is None:
                return await self._send(request, deadline)
            return await session.transport.write(request, key, deadline, session.closed)
        except LockLost:
            if lock:
                lock.lost.set()
            raise

    async def _get(self, key: Data, deadline: float) -> tuple[bytes | None, str | None]:
        return _entry(await self._send(Request("GET", "keys", {"key": to_bytes(key, "key")}), deadline))

    async def _put(
        self,
        key: Data,
        value: Data,
        ttl: int | None,
        condition: dict[str, str],
        lock: AsyncLock | None,
        deadline: float,
    ) -> str | None:
        request = Request("PUT", "keys", {"key": to_bytes(key, "key")}, condition, to_bytes(value, "value"))
        if ttl is not None:
            request.query["ttl"] = check_ttl(ttl)
        response = await self._write(request, key, lock, deadline)
        return None if response.status == 412 else response.etag()

    async def _require_permanent(self, key: Data, deadline: float) -> None:
        """Uses etcd's JSON API, because the plain one reports a lease only by renewing it. The lease cannot
        change without the ETag, so the result holds for a write with an earlier ETag."""
        body = json.dumps({"key": base64.b64encode(to_bytes(key, "key")).decode(), "keys_only": True})
        request = Request("POST", "kv/range", {}, body=body.encode(), is_json_api=True)
        response = await self._send(request, deadline)
        if "header" not in (fields := response.fields()):
            raise response.unexpected("and not with the result of /v3/kv/range")
        if any("lease" in entry for entry in fields.get("kvs", [])):
            text = f"cannot update {key!r}, because it has a TTL or a lease; use put with ttl and if_match"
            raise KeyHasTTL(text, response.server)

    async def _read_pages(
        self, query: dict[str, bytes], deadline: float, restarts: int
    ) -> builtins.list[Any]:
        entries = []
        page: dict[str, Any] = {"next": ""}
        try:
            while "next" in page:
                response = await self._send(Request("GET", "list", {**query, "page": page["next"]}), deadline)
                if "keys" not in (page := response.fields()):
                    raise response.unexpected("and not with a list of keys")
                entries += page["keys"] + page.get("folders", [])
        except Error as error:
            if restarts == 0 or error.code != "page-expired":
                raise
            return await self._read_pages(query, deadline, restarts - 1)
        return entries


def _entry(response: Response) -> tuple[bytes | None, str | None]:
    return (None, None) if response.status == 404 else (response.body, response.etag())
