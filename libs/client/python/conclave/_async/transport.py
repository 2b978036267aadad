"""Sends requests: logins, redirects, retries on other servers, and write IDs."""

import math
import time
import uuid
from collections.abc import Callable
from dataclasses import replace
from typing import TypeAlias

import httpcore2
import httpx2

from .. import _asyncio as runtime
from .._errors import Closed, Error, PermissionDenied, Unauthenticated, Unavailable
from .._messages import Data, Request, Response, server_name
from .._retries import Attempts, Timeouts, log
from .._settings import Settings, login_hint
from .servers import IDLE_CONNECTIONS_MAX, AsyncServer, AsyncServers

OnEvent: TypeAlias = Callable[[httpx2.ServerSentEvent], None]

# No cluster accepts this ID, and no key has this ETag. The rejection contains the cluster's time.
_TIME_PROBE = {"Write-Id": "ffffffff-ffff-7fff-bfff-ffffffffffff", "If-Match": '"1"'}
# An ID may be one second ahead of the cluster's clock, and clocks drift by less than that in this time.
_CLOCK_SECONDS = 600
_REDIRECTS_MAX = 10
_NEW_IDS_MAX = 2
_EVENT_BYTES_MAX = 1024**3  # A server can be configured for large values, and JSON can make them longer.
_FAILURES = (
    OSError,
    httpcore2.NetworkError,
    httpcore2.ProxyError,
    httpcore2.RemoteProtocolError,
    httpcore2.TimeoutException,
    httpx2.RequestError,
)


class AsyncTransport:
    """Each method raises Closed once its event `stop` is set. Deadlines are monotonic times."""

    def __init__(self, settings: Settings) -> None:
        self._settings, self._servers = settings, AsyncServers(settings)
        # Further ordinary requests wait, so that a burst reuses connections instead of opening thousands.
        self._slots = runtime.Slots(IDLE_CONNECTIONS_MAX)
        self._was_accepted = False
        self._clock_offset, self._clock_expiry = 0.0, -math.inf

    def attempts(self, ttl: float, deadline: float = math.inf) -> Attempts:
        return Attempts(len(self._settings.endpoints), ttl, deadline)

    async def close(self) -> None:
        await self._servers.close()

    async def write(self, request: Request, key: Data, deadline: float, stop: runtime.Event) -> Response:
        """All attempts have one ID, so the write is applied at most once. `key` is one that it changes."""
        if time.monotonic() >= self._clock_expiry:
            await self._read_clock(
                Request("DELETE", "keys", {"key": key}, _TIME_PROBE, ttl=request.ttl), deadline, stop
            )
        new_ids = 0
        while True:
            milliseconds = int((time.monotonic() + self._clock_offset) * 1000)
            write_id = str(uuid.UUID(f"{milliseconds:012x}7{uuid.uuid4().hex[13:]}"))
            try:
                return await self.send(
                    replace(request, headers={**request.headers, "Write-Id": write_id}), deadline, stop
                )
            except Error as error:
                self._set_clock(error)
                if error.code != "not-applied" or new_ids == _NEW_IDS_MAX:
                    raise
            new_ids += 1

    async def send(self, request: Request, deadline: float, stop: runtime.Event) -> Response:
        """Repeats the request, which must be idempotent, until it has a result or a final error."""
        is_limited = request.ttl == math.inf and not request.wait
        if is_limited and not await self._slots.acquire(deadline - time.monotonic()):
            endpoint = self._servers.endpoint
            raise Unavailable(
                f"timed out behind {IDLE_CONNECTIONS_MAX} other requests to {endpoint}", endpoint
            )
        try:
            attempts = self.attempts(request.ttl, deadline)
            while True:
                outcome = await self.attempt(request, attempts.timeout, deadline, stop)
                if isinstance(outcome, Response):
                    return outcome
                if (delay := attempts.next_delay()) is None:
                    raise outcome
                await stop.wait(delay)
        finally:
            if is_limited:
                self._slots.release()

    async def attempt(
        self,
        request: Request,
        timeout: float,
        deadline: float,
        stop: runtime.Event,
        on_event: OnEvent | None = None,
    ) -> Response | Error:
        """Raises a final error. It returns a temporary one, and the next attempt then goes elsewhere."""
        if stop.is_set():
            raise Closed
        endpoint, server = self._servers.endpoint, None
        try:
            login = self._settings.authorization()
            with runtime.interrupted_by(stop if request.is_interruptible else runtime.Event()):
                while True:
                    server = await self._servers.get(endpoint, min(timeout, deadline - time.monotonic()))
                    try:
                        response = await self._exchange(server, request, login, timeout, deadline, on_event)
                        break
                    except httpcore2.ConnectError:
                        if not server.has_untried_address:  # For example, localhost has ::1 and 127.0.0.1.
                            raise
                        await self._servers.discard(server)
        except (*_FAILURES, ValueError) as cause:  # A file can be invalid while it is being replaced.
            name = server_name(endpoint, server.proxy if server else None)
            is_timeout = isinstance(cause, httpcore2.TimeoutException | TimeoutError)
            reason = "timed out" if is_timeout else str(cause) or "the connection was closed"
            error: Error = Unavailable(f"the request to {name} failed: {reason}", endpoint)
            error.__cause__ = cause
        else:
            if response.is_result(request):
                self._was_accepted = True
                return response
            error = response.error(login_hint(login) if response.status == 401 else "")
            if not isinstance(error, Unavailable) and not self._may_be_rotating(error, login):
                raise error
        log.warning("%s", error)
        self._servers.leave(endpoint)
        # After 408 and 429, the connections remain, because handshakes would add to an overload.
        if server and error.status not in (401, 403, 408, 429):
            await self._servers.discard(server)
        return error

    async def _exchange(
        self,
        server: AsyncServer,
        request: Request,
        login: str | None,
        timeout: float,
        deadline: float,
        on_event: OnEvent | None,
    ) -> Response:
        wait = request.wait_seconds()
        lane = "waits" if request.wait else "ordinary" if request.ttl == math.inf else "renewals"
        target, timeouts = server.path + request.target(wait), Timeouts(timeout, wait, deadline)
        headers = {**request.headers, "Authorization": login} if login else request.headers
        for _ in range(_REDIRECTS_MAX + 1):
            exchange = server.exchange(lane, request.method, target, headers, request.body, timeouts)
            async with exchange as (response, stream):
                if on_event and response.status == 200:
                    await self._read_events(response, stream, on_event)
                response.body = await _read_body(stream, deadline)
            if request.method != "GET" or not (url := response.redirect(target, login is not None)):
                break
            # The targets of redirects keep no connections, because their number is unbounded.
            server = AsyncServer(f"{url.scheme}://{url.netloc.decode()}", self._settings)
            await server.retire()
            target = url.raw_path.decode()
        return response

    async def _read_events(self, response: Response, stream: httpcore2.Response, on_event: OnEvent) -> None:
        """A stream has no regular end, so this always raises."""
        if not response.header("Content-Type").startswith("text/event-stream"):
            raise response.unexpected("and not with an event stream")
        self._was_accepted = True
        request = httpx2.Request("GET", response.server)
        source = httpx2.Response(200, headers=stream.headers, content=stream.aiter_stream(), request=request)
        async for event in httpx2.EventSource(source, _EVENT_BYTES_MAX):
            if event.event == "error":
                raise httpcore2.ReadError(f"the stream ended with {event.data}")
            on_event(event)
        raise httpcore2.ReadError("the stream ended")

    def _may_be_rotating(self, error: Error, login: str | None) -> bool:
        """Whether LOGIN_FILE has changed since the request, or may change soon."""
        if not self._settings.login_file or not isinstance(error, Unauthenticated | PermissionDenied):
            return False
        try:
            return (error.status == 401 and self._was_accepted) or login != self._settings.authorization()
        except (OSError, ValueError):
            return True

    async def _read_clock(self, probe: Request, deadline: float, stop: runtime.Event) -> None:
        try:
            response = await self.send(probe, deadline, stop)
        except Error as error:
            if not self._set_clock(error):
                raise
        else:
            raise response.unexpected("to an invalid Write-Id; a proxy must not remove that header")

    def _set_clock(self, rejection: Error) -> bool:
        if "writeIdTime" not in rejection.fields:
            return False
        now = time.monotonic()
        self._clock_offset = rejection.fields["writeIdTime"] / 1000 - now
        self._clock_expiry = now + _CLOCK_SECONDS
        return True


async def _read_body(stream: httpcore2.Response, deadline: float) -> bytes:
    chunks: list[bytes] = []
    async for chunk in stream.aiter_stream():
        if chunks and time.monotonic() > deadline:
            raise httpcore2.ReadTimeout
        chunks.append(chunk)
    return b"".join(chunks)
