"""Locks and elections. A background task acquires and renews a lock, and the block's end releases it."""

from __future__ import annotations

import math
import os
import socket
import time
import uuid
from collections.abc import AsyncIterator, Callable, Iterable
from contextlib import asynccontextmanager, suppress
from typing import TYPE_CHECKING, Any
from urllib.parse import unquote_to_bytes

from .. import _asyncio as runtime
from .._errors import Closed, Error, LockHeld, LockLost
from .._messages import ANY, Data, IfMatch, Request, Response, Text, check_ttl, to_bytes
from .._retries import backoff, log
from .._transactions import Conditions, Puts, TxnResult
from .session import AsyncSession

if TYPE_CHECKING:
    from .client import AsyncClient

_WAIT_SECONDS_MAX = 30  # Below the read timeout of proxies.
_POLL_SECONDS = 0.1  # For the last fraction of a second, which the server cannot wait for.
_FAILOVER_SECONDS_MIN = 5  # Outlasts the election of a new leader.
_IN_FLIGHT_SECONDS = 0.25  # The time in which a server usually applies a write whose client has left.


class AsyncLock:
    """A lock that was acquired. `key` is its name, and `token` its fencing token. The event `lost` is set as
    soon as another client may hold it.

    The methods are those of the client, but raise LockLost unless the lock is held when the write is applied.
    """

    def __init__(self, client: AsyncClient, key: Data, granted: Response, lost: runtime.Event) -> None:
        self.key: Text = key
        self.token = granted.number("Conclave-Fencing-Token")
        self.lost = lost
        self._client, self._guard = client, unquote_to_bytes(granted.header("Conclave-Lock"))

    @property
    def queue_token(self) -> int:
        """The same number as `token`."""
        return self.token

    async def put(
        self,
        key: Data,
        value: Data,
        ttl: int | None = None,
        if_match: IfMatch = ANY,
        create: bool = False,
        *,
        timeout: float | None = None,
    ) -> str | None:
        return await self._client.put(key, value, ttl, if_match, create, self, timeout=timeout)

    async def delete(self, key: Data, if_match: IfMatch = ANY, *, timeout: float | None = None) -> bool:
        return await self._client.delete(key, if_match, self, timeout=timeout)

    async def txn(
        self,
        *,
        if_match: Conditions | None = None,
        put: Puts | None = None,
        delete: Iterable[Data] = (),
        delete_prefixes: Iterable[Data] = (),
        timeout: float | None = None,
    ) -> TxnResult:
        return await self._client.txn(
            if_match=if_match,
            put=put,
            delete=delete,
            delete_prefixes=delete_prefixes,
            lock=self,
            timeout=timeout,
        )

    async def update(
        self, key: Data, change: Callable[[bytes | None], Data], *, timeout: float | None = None
    ) -> bytes:
        return await self._client.update(key, change, lock=self, timeout=timeout)

    def _parameter(self) -> bytes:
        """A forked child cannot know whether its parent still holds the lock, so the server decides."""
        if self.lost.is_set() and not self.lost._is_inherited():
            raise LockLost(f"the lock {self.key!r} was lost or released", None, 409, {"code": "lock-lost"})
        return self._guard


class AsyncAcquisition:
    def __init__(
        self,
        client: AsyncClient,
        session: AsyncSession,
        key: Data,
        value: Data,
        ttl: int,
        timeout: float | None,
    ) -> None:
        if timeout is not None and not timeout >= 0:
            raise ValueError(f"timeout must be None or at least 0 seconds, got {timeout!r}")
        self._client, self._session, self._key, self._ttl = client, session, key, check_ttl(ttl)
        self._value = to_bytes(value, "value") or f"{socket.gethostname()}:{os.getpid()}".encode()
        self._end = math.inf if timeout is None else time.monotonic() + timeout
        # The servers recognize an overwritten key as a lock's only by this form of ID.
        self._query: dict[str, Any] = {"key": to_bytes(key, "key"), "id": f"lock-{uuid.uuid4().hex}"}
        self._lost, self._is_decided = runtime.Event(), runtime.Event()
        self._lock: AsyncLock | None = None
        self._error: Exception = Closed()
        self._may_be_entering = False

    @asynccontextmanager
    async def hold(self) -> AsyncIterator[AsyncLock]:
        self._task = self._session.start(self._run, self._lost)
        try:
            await self._is_decided.wait()
            if self._lock is None or self._session.closed.is_set():
                raise self._error
            yield self._lock
        finally:
            if not self._lost._is_inherited():  # A forked child must not release the lock of its parent.
                self._lost.set()
                await runtime.complete(self._release, self._session.start)

    async def _run(self) -> None:
        """`lost` also stops this task. Closing the client does not release a lock whose block still runs."""
        try:
            granted = await self._acquire()
            lock = AsyncLock(self._client, self._key, granted, self._lost)
            self._query["token"] = lock.token
            self._lost._expire_at(_expiry(granted))
            self._lock = lock
            self._is_decided.set()
            await self._renew(_expiry(granted))
        except Exception as error:
            self._error = error
        finally:
            self._lost.set()
            if self._lock is None and not self._lost._is_inherited():
                await self._leave()
            self._is_decided.set()

    async def _acquire(self) -> Response:
        """The server keeps the place in the queue for one TTL, and each request with the same ID resumes
        there. A wait lasts a third of the TTL, which leaves time to move away from a frozen server.
        The first is shorter, so that a frozen server does not delay a free lock by a whole wait."""
        transport, delays = self._session.transport, backoff(self._ttl)
        request = Request(
            "PUT", "locks", {**self._query, "ttl": self._ttl}, {}, self._value, self._ttl, 1, self._end
        )
        # Only a response shows that the lock is held, so each server gets a chance even after the timeout.
        deadline = self._end + max(transport.attempts(self._ttl).round_seconds(), _FAILOVER_SECONDS_MIN)
        self._may_be_entering = not self._lost.is_set()
        while True:
            try:
                response = await transport.send(request, deadline, self._lost)
            except LockLost:  # The place has expired, so the next request joins at the end.
                await self._lost.wait(next(delays))
                continue
            self._may_be_entering = False
            request.wait = min(math.ceil(self._ttl / 3), _WAIT_SECONDS_MAX)
            if response.status != 423:
                if time.monotonic() < _expiry(response):
                    return response
            elif (left := self._end - time.monotonic()) <= 0:
                raise LockHeld(f"another client holds the lock {self._key!r}, according to {response.server}")
            elif request.wait_seconds() == 0:
                await self._lost.wait(min(left, _POLL_SECONDS))

    async def _renew(self, expiry: float) -> None:
        request = Request("POST", "locks", self._query, ttl=self._ttl)
        try:
            with suppress(Closed):
                while not await self._lost.wait(expiry - self._ttl * 2 / 3 - time.monotonic()):
                    expiry = _expiry(await self._session.transport.send(request, expiry, self._lost))
                    self._lost._expire_at(expiry)
            if time.monotonic() >= expiry:
                log.warning("lost the lock %r, because it was not renewed within its TTL", self._key)
        except Error as error:
            log.warning("lost the lock %r: %s", self._key, error)

    async def _leave(self) -> None:
        # Otherwise the removal could overtake the interrupted request that creates the place.
        if self._may_be_entering and isinstance(self._error, Closed):
            await runtime.sleep(_IN_FLIGHT_SECONDS)
        await self._session.remove(Request("DELETE", "locks", self._query), 0)

    async def _release(self) -> None:
        await self._task.join()
        if self._lock:
            await self._session.remove(Request("DELETE", "locks", self._query), self._ttl)


def _expiry(granted: Response) -> float:
    """The TTL counts from when the request was sent, and includes the wait."""
    return granted.sent + granted.number("Conclave-TTL")
