"""What the events of both runtimes share."""

import math
import os
import time


class ExpiringFlag:
    """A flag that is also set once its expiry has passed, and in a forked child. Neither depends on another
    thread or task, which may be unable to run."""

    def __init__(self) -> None:
        self._is_set, self._expiry, self._pid = False, math.inf, os.getpid()

    def is_set(self) -> bool:
        if time.monotonic() >= self._expiry:
            self._is_set = True  # A renewal that completes later must not clear it.
        return self._is_set or self._is_inherited()

    def __bool__(self) -> bool:
        return self.is_set()

    def _is_inherited(self) -> bool:
        return os.getpid() != self._pid

    def _expire_at(self, expiry: float) -> None:
        if not self.is_set():
            self._expiry = expiry

    def _seconds_until(self, end: float) -> float:
        """Returns how long a wait may block before it checks the flag again."""
        return min(min(end, self._expiry) - time.monotonic(), 86_400)
