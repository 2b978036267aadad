"""What a client has in one process and on one event loop: its connections and its background tasks."""

import time

from .. import _asyncio as runtime
from .._errors import Error
from .._messages import Request
from .._retries import log
from .._settings import Settings
from .transport import AsyncTransport

_REMOVAL_SECONDS_MIN = 5  # Outlasts the election of a new leader.
_REMOVAL_SECONDS_MAX = 60


class AsyncSession:
    def __init__(self, settings: Settings) -> None:
        self.transport = AsyncTransport(settings)
        self.closed = runtime.Event()
        self._tasks: dict[runtime.Event, runtime.Task] = {}

    def start(self, function: runtime.Function[[], None], stop: runtime.Event | None = None) -> runtime.Task:
        """`close` sets the event, and waits for the function, which must then return soon."""
        event = runtime.Event() if stop is None else stop
        has_returned = False

        async def run() -> None:
            nonlocal has_returned
            try:
                await function()
            finally:
                has_returned = True
                self._tasks.pop(event, None)

        try:
            task = self._tasks[event] = runtime.Task(run)
        except BaseException:  # After KeyboardInterrupt, the caller has no task that it could stop.
            event.set()
            raise
        if has_returned:
            self._tasks.pop(event, None)
        if self.closed.is_set():
            event.set()
        return task

    async def remove(self, request: Request, ttl: float) -> None:
        """Deletes a key that has a TTL, even after `close`. If that fails, the key remains for its TTL, so a
        longer TTL gets more time."""
        request.ttl = min(max(ttl / 6, _REMOVAL_SECONDS_MIN), _REMOVAL_SECONDS_MAX)
        try:
            await self.transport.send(request, time.monotonic() + request.ttl, runtime.Event())
        except Error as error:
            log.info("%r is left to expire: %s", request.query["key"], error)

    async def close(self) -> None:
        self.closed.set()
        tasks = self._tasks.copy()
        for stop in tasks:
            stop.set()
        for task in tasks.values():
            await task.join()
        await self.transport.close()
