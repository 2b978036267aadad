"""The runtime of Client: threads, or greenlets after gevent's patches. _asyncio.py has the same names."""

import math
import os
import socket
import ssl
import sys
import threading
import time
import weakref
from collections.abc import Callable, Hashable, Iterator
from contextlib import contextmanager, suppress
from contextvars import ContextVar
from typing import Any, ParamSpec, TypeAlias, TypeVar

import httpcore2

from ._errors import Closed
from ._events import ExpiringFlag

T = TypeVar("T")
P = ParamSpec("P")
Function: TypeAlias = Callable[P, T]

_interrupter: ContextVar["Event"] = ContextVar("interrupter")
_sockets: weakref.WeakSet[socket.socket] = weakref.WeakSet()


class Event(ExpiringFlag):
    """Like threading.Event, but it cannot be cleared."""

    def __init__(self) -> None:
        super().__init__()
        self._event = threading.Event()
        self._blocked: set[socket.socket] = set()

    def set(self) -> None:
        if self._is_inherited():  # The mutex may have been copied while it was locked.
            return
        self._is_set = True
        self._event.set()
        for blocked in self._blocked.copy():
            # Closing would not wake the thread, and an SSLSocket's own shutdown would first remove its TLS.
            with suppress(OSError), _duplicate(blocked) as duplicate:
                duplicate.shutdown(socket.SHUT_RDWR)

    def wait(self, timeout: float | None = None) -> bool:
        """Returns True as soon as the event is set, or False after `timeout` seconds."""
        end = math.inf if timeout is None else time.monotonic() + timeout
        while not self.is_set() and time.monotonic() < end:
            self._event.wait(self._seconds_until(end))
        return self.is_set()


@contextmanager
def interrupted_by(event: Event) -> Iterator[None]:
    """Makes the block's I/O raise Closed once the event is set."""
    token = _interrupter.set(event)
    try:
        yield
    except Exception:
        if event.is_set():
            raise Closed from None
        raise
    finally:
        _interrupter.reset(token)


class Task:
    def __init__(self, function: Callable[[], None]) -> None:
        pid = os.getpid()

        def run() -> None:
            function()
            # Only a greenlet gets here in a child. `threading` has forgotten it, and would fail at its end.
            if os.getpid() != pid:
                threading.Event().wait()

        self._thread = threading.Thread(target=run, name="conclave", daemon=True)
        self._thread.start()

    def join(self) -> None:
        # The garbage collector can close a generator on any thread, and after daemon threads have stopped.
        if not sys.is_finalizing() and self._thread is not threading.current_thread():
            self._thread.join()


class Slots:
    def __init__(self, count: int) -> None:
        self._semaphore = threading.Semaphore(count)
        self.release = self._semaphore.release

    def acquire(self, timeout: float) -> bool:
        return self._semaphore.acquire(timeout=min(timeout, threading.TIMEOUT_MAX))


def owner() -> Hashable:
    """Identifies the callers that can share connections."""
    return os.getpid()


def has_ended(owner: Hashable) -> bool:
    return owner != os.getpid()


def sleep(seconds: float) -> None:
    time.sleep(seconds)


def complete(cleanup: Callable[[], None], start: object) -> None:
    """Nothing cancels a thread, so the cleanup needs no task of its own."""
    cleanup()


def run_until(event: Event, work: Callable[[], T]) -> T:
    """A thread cannot be canceled, so the work must check the event itself."""
    return work()


def resolve(host: str, timeout: float) -> list[Any]:
    """The system's resolver has its own timeout."""
    return socket.getaddrinfo(host, None, type=socket.SOCK_STREAM)


class Backend(httpcore2.SyncBackend):
    def connect_tcp(self, *args: Any, **options: Any) -> httpcore2.NetworkStream:
        return _InterruptibleStream(super().connect_tcp(*args, **options))


class _InterruptibleStream(httpcore2.NetworkStream):
    def __init__(self, stream: httpcore2.NetworkStream) -> None:
        self._stream = stream
        self._socket: socket.socket = stream.get_extra_info("socket")
        _sockets.add(self._socket)

    def read(self, max_bytes: int, timeout: float | None = None) -> bytes:
        return _block_on(self._socket, self._stream.read, max_bytes, timeout)

    def write(self, buffer: bytes, timeout: float | None = None) -> None:
        _block_on(self._socket, self._stream.write, buffer, timeout)

    def start_tls(
        self, ssl_context: ssl.SSLContext, server_hostname: str | None = None, timeout: float | None = None
    ) -> httpcore2.NetworkStream:
        # The handshake moves the descriptor to a new socket, which is out of reach until it is complete.
        with _duplicate(self._socket) as duplicate:
            secure = _block_on(duplicate, self._stream.start_tls, ssl_context, server_hostname, timeout)
        return _InterruptibleStream(secure)

    def close(self) -> None:
        self._stream.close()

    def get_extra_info(self, info: str) -> Any:
        return self._stream.get_extra_info(info)


def _block_on(blocked: socket.socket, operation: Callable[..., T], *args: object) -> T:
    event = _interrupter.get()
    event._blocked.add(blocked)
    try:
        if event.is_set():
            raise Closed
        return operation(*args)
    finally:
        event._blocked.discard(blocked)


def _duplicate(original: socket.socket) -> socket.socket:
    """Returns a socket without TLS for the same connection."""
    return socket.socket(fileno=socket.dup(original.fileno()))


def _close_inherited_sockets() -> None:
    """Greenlets survive a fork, and would read responses that are meant for the parent."""
    for inherited in list(_sockets):
        inherited.close()


if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_close_inherited_sockets)
