"""Keeps a key with a TTL.

Only the first write replaces an existing key. The last writer owns the key, and renews and deletes it. Other
instances wait, and create the key as soon as it is gone, so they never overwrite each other in a loop.
"""

import math
import time
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager

from .. import _asyncio as runtime
from .._errors import Closed, Error
from .._messages import Data, Request, Response, check_ttl, to_bytes
from .._retries import backoff, log
from .session import AsyncSession

_WAIT_SECONDS_MAX = 30  # Below the read timeout of proxies.


class AsyncRegistration:
    def __init__(self, session: AsyncSession, key: Data, value: Data, ttl: int, deadline: float) -> None:
        self._session, self._transport, self._name, self._deadline = session, session.transport, key, deadline
        self._key, self._value, self._ttl = to_bytes(key, "key"), to_bytes(value, "value"), check_ttl(ttl)
        self._stop, self._is_decided = runtime.Event(), runtime.Event()
        self._error: Exception | None = Closed()
        self._seen: str | None = None  # The key's ETag, or None if it is missing.
        self._written: str | None = None  # The ETag of this instance's last write.

    @asynccontextmanager
    async def hold(self) -> AsyncIterator[None]:
        task = self._session.start(self._run, self._stop)
        try:
            await self._is_decided.wait()
            if self._error:
                raise self._error
            yield
        finally:
            if not self._stop._is_inherited():  # A forked child must not delete the key of its parent.
                self._stop.set()
                await runtime.complete(task.join, self._session.start)

    async def _run(self) -> None:
        try:
            await self._put({}, self._deadline)
            self._error = None
            self._is_decided.set()
            await self._keep()
        except Exception as error:
            if self._is_decided.is_set():
                raise
            self._error = error
        finally:
            self._is_decided.set()
            if self._written and not self._stop._is_inherited():
                request = Request("DELETE", "keys", {"key": self._key}, {"If-Match": self._written})
                await self._session.remove(request, self._ttl)

    async def _keep(self) -> None:
        delays = backoff(self._ttl)
        while not self._stop.is_set():
            try:
                if not await self._wait_for_change():
                    await self._stop.wait(next(delays))
                else:
                    delays = backoff(self._ttl)
                if self._seen is None:
                    await self._put({"If-None-Match": "*"}, time.monotonic() + self._ttl)
                elif _revision(self._seen) == _revision(self._written):
                    renewal = Request(
                        "POST", "renew", {"key": self._key}, {"If-Match": self._seen}, ttl=self._ttl
                    )
                    response = await self._transport.send(renewal, math.inf, self._stop)
                    if response.status == 204:
                        response.number("Conclave-TTL")  # Raises if the response is a proxy's own.
            except Closed:
                return
            except Error as error:
                log.warning("cannot keep %r registered: %s", self._name, error)
                await self._stop.wait(1)

    async def _wait_for_change(self) -> bool:
        """Waits for up to a third of the TTL. It makes only one attempt, because a renewal is then due."""
        seconds = min(self._ttl / 3, _WAIT_SECONDS_MAX)
        if seconds < 1:  # The server waits only for whole seconds.
            await self._stop.wait(seconds)
        headers = {"If-None-Match": self._seen} if self._seen else {}
        request = Request(
            "GET", "keys", {"key": self._key}, headers, None, self._ttl, seconds if headers else 0
        )
        timeout = self._transport.attempts(self._ttl).timeout
        response = await self._transport.attempt(request, timeout, math.inf, self._stop)
        if not isinstance(response, Response):
            return False
        if response.status != 304:
            self._seen = None if response.status == 404 else response.etag()
            if self._seen and response.body != self._value:
                log.warning(
                    "another client has replaced %r, which is restored once it is deleted", self._name
                )
        return True

    async def _put(self, condition: dict[str, str], deadline: float) -> None:
        """An interrupted write could leave a key whose ETag is unknown, and which therefore stays."""
        query = {"key": self._key, "ttl": self._ttl}
        request = Request("PUT", "keys", query, condition, self._value, self._ttl, is_interruptible=False)
        response = await self._transport.write(request, self._key, deadline, self._stop)
        if response.status != 412:
            self._seen = self._written = response.etag()
            log.info("registered %r", self._name)


def _revision(etag: str | None) -> str | None:
    """A compressing proxy makes the ETags of reads weak."""
    return etag and etag.removeprefix("W/")
