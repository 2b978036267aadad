# Code generated from _async/followers.py. DO NOT EDIT.
"""Follows a prefix. A background task reads the stream, so that a slow program skips states."""

import json
import math
import time
from collections.abc import Generator, Callable

import httpx2

from .. import _threads as runtime
from .._errors import Closed
from .._messages import Request, Text, read_field
from .._retries import ATTEMPT_SECONDS_MAX, backoff
from .._states import State, States
from .session import Session

# Heartbeats arrive every 10 seconds, so a longer silence is a dead connection.
_SILENCE_SECONDS = 25
_CATCH_UP_SECONDS = 0.002


def follow(
    current_session: Callable[[], Session], prefix: bytes, on_stale: Callable[[bool], object] | None
) -> Generator[State, None]:
    """The session is that of the first iteration, which may be on another event loop than the call."""
    try:
        session = current_session()
    except Closed:
        return
    reader, was_stale = _Reader(session, prefix), False
    task = session.start(reader.read, reader.stop)
    try:
        while not reader.stop.is_set():
            # The event is replaced before the checks, so that no news is missed.
            news = reader.has_news = runtime.Event()
            error = reader.error
            if on_stale and was_stale != reader.is_stale:
                on_stale(was_stale := not was_stale)
            if (state := reader.states.take()) is not None:
                yielded = time.monotonic()
                yield state
                reader.catch_up(time.monotonic() - yielded)
            elif error:
                raise error
            elif not reader.stop.is_set():
                news.wait()
        if reader.stop._is_inherited():
            raise Closed("a forked child cannot continue the follow() of its parent; call it again")
    finally:
        if not reader.stop._is_inherited():
            reader.stop.set()
            runtime.complete(task.join, session.start)


class _Reader:
    def __init__(self, session: Session, prefix: bytes) -> None:
        self._session, self._prefix = session, prefix
        self.states, self.stop, self.has_news = States(), runtime.Event(), runtime.Event()
        self.is_stale = False
        self.error: Exception | None = None
        self._last_id, self._delays, self._events = "", backoff(), 0
        self._changes: dict[Text, Text | None] = {}  # Of the revision that is incomplete.
        self._is_reset = False

    def catch_up(self, away: float) -> None:
        """The program may have kept the reader from running. Waits for the backlog to be read, but for no
        longer than the program took, because changes may never pause."""
        end, events = time.monotonic() + away - _CATCH_UP_SECONDS, None
        while events != self._events and time.monotonic() < end:
            events = self._events
            runtime.sleep(_CATCH_UP_SECONDS)

    def read(self) -> None:
        wait = _SILENCE_SECONDS - ATTEMPT_SECONDS_MAX
        try:
            while True:
                self._changes, self._is_reset = {}, False
                headers = {"Last-Event-ID": self._last_id} if self._last_id else {}
                request = Request("GET", "events", {"prefix": self._prefix}, headers, wait=wait)
                self._session.transport.attempt(
                    request, ATTEMPT_SECONDS_MAX, math.inf, self.stop, self._apply
                )
                self.is_stale = True
                self.has_news.set()
                self.stop.wait(next(self._delays))
        except Closed:
            pass
        except Exception as error:
            self.error = error
        finally:
            if self.error is None:
                self.stop.set()
            self.has_news.set()

    def _apply(self, event: httpx2.ServerSentEvent) -> None:
        self._events += 1
        self._last_id = event.id or self._last_id
        if event.event in ("put", "delete"):
            entry = json.loads(event.data)
            self._changes[read_field(entry, "key")] = (
                read_field(entry, "value") if event.event == "put" else None
            )
        elif event.event == "reset":
            self._changes, self._is_reset = {}, True
        elif event.event == "sync":  # Only now are the changes a state that the store has had.
            self.states.commit(self._changes, self._is_reset)
            self._changes, self._is_reset, self._delays = {}, False, backoff()
        if event.event in ("sync", "heartbeat"):
            self.is_stale = False
            self.has_news.set()
