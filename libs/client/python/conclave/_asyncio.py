"""The runtime of AsyncClient. _threads.py has the same names."""

import asyncio
import math
import os
import socket
import time
from collections.abc import Awaitable, Callable, Coroutine, Hashable, Iterator
from contextlib import contextmanager
from typing import Any, ParamSpec, TypeAlias, TypeVar, cast

import anyio
import httpcore2

from ._errors import Closed, LockLost
from ._events import ExpiringFlag

T = TypeVar("T")
P = ParamSpec("P")
Function: TypeAlias = Callable[P, Coroutine[Any, Any, T]]

Backend = httpcore2.AnyIOBackend
sleep = asyncio.sleep


class Event(ExpiringFlag):
    """Like asyncio.Event, but it cannot be cleared, and `wait` takes a timeout."""

    def __init__(self) -> None:
        super().__init__()
        self._event = asyncio.Event()
        self._blocked: set[anyio.CancelScope] = set()

    def set(self) -> None:
        if self._is_inherited():
            return
        self._is_set = True
        self._event.set()
        for scope in self._blocked:
            scope.cancel()

    async def wait(self, timeout: float | None = None) -> bool:
        """Returns True as soon as the event is set, or False after `timeout` seconds."""
        end = math.inf if timeout is None else time.monotonic() + timeout
        while not self.is_set() and time.monotonic() < end:
            with anyio.move_on_after(self._seconds_until(end)):
                await self._event.wait()
        return self.is_set()


@contextmanager
def interrupted_by(event: Event) -> Iterator[None]:
    """Makes the block's I/O raise Closed once the event is set."""
    with anyio.CancelScope() as scope:
        event._blocked.add(scope)
        try:
            if event.is_set():
                raise Closed
            yield
        finally:
            event._blocked.discard(scope)
    if scope.cancelled_caught:
        raise Closed


class Task:
    def __init__(self, function: Function[[], None]) -> None:
        self._task = asyncio.create_task(function(), name="conclave")

    async def join(self) -> None:
        """If the caller is canceled, the task continues."""
        await asyncio.wait([self._task])


class Slots:
    def __init__(self, count: int) -> None:
        self._semaphore = anyio.Semaphore(count, fast_acquire=True)
        self.release = self._semaphore.release

    async def acquire(self, timeout: float) -> bool:
        if self._semaphore.value > 0:
            self._semaphore.acquire_nowait()
            return True
        with anyio.move_on_after(timeout):
            await self._semaphore.acquire()
            return True
        return False


def owner() -> Hashable:
    """Identifies the callers that can share connections."""
    return os.getpid(), asyncio.get_running_loop()


def has_ended(owner: Hashable) -> bool:
    pid, loop = cast(tuple[int, asyncio.AbstractEventLoop], owner)
    return pid != os.getpid() or loop.is_closed()


async def complete(cleanup: Function[[], None], start: Callable[[Function[[], None]], Task]) -> None:
    """Runs the cleanup in a task of its own, so that canceling the caller does not abort it. The shield is
    for the cancel scopes of Starlette and AnyIO, which would end the wait at once."""
    with anyio.CancelScope(shield=True):
        await start(cleanup).join()


async def run_until(event: Event, work: Callable[[], Awaitable[T]]) -> T:
    """Cancels the work once the event is set, and then raises LockLost. It never returns before the work."""
    task, waiter = asyncio.ensure_future(work()), asyncio.create_task(event.wait())
    try:
        await asyncio.wait([task, waiter], return_when=asyncio.FIRST_COMPLETED)
    finally:
        task.cancel()
        waiter.cancel()
        with anyio.CancelScope(shield=True):
            await asyncio.wait([task, waiter])
    if task.cancelled() and event.is_set():
        raise LockLost("the work was canceled, because its lock was lost")
    return task.result()


async def resolve(host: str, timeout: float) -> list[Any]:
    with anyio.fail_after(timeout):
        return list(await anyio.getaddrinfo(host, None, type=socket.SOCK_STREAM))
