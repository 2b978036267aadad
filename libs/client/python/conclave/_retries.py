"""How long an attempt may take, and when the next one begins. All times are monotonic."""

import logging
import math
import random
import time
from collections.abc import Iterator

log = logging.getLogger("conclave")

ATTEMPT_SECONDS_MAX = 10.0
# With less time left, an attempt would only time out, and hide the cause of the earlier failures.
_ATTEMPT_SECONDS_MIN = 0.05


class Attempts:
    """Tries all endpoints within half of `ttl`, in case some are frozen. Each further round waits twice as
    long, in case all are slow."""

    def __init__(self, endpoints: int, ttl: float, deadline: float) -> None:
        self._round = max(2, endpoints)  # One name can have several addresses.
        self._deadline, self._delays, self._failures = deadline, backoff(ttl), 0
        share = max((deadline - time.monotonic()) / endpoints, _ATTEMPT_SECONDS_MIN)
        self.timeout = min(ttl / 2 / self._round, share, ATTEMPT_SECONDS_MAX)

    def round_seconds(self) -> float:
        return self.timeout * self._round

    def next_delay(self) -> float | None:
        """Records a failure. Returns None if there is no time for another attempt."""
        left = self._deadline - time.monotonic()
        if left < _ATTEMPT_SECONDS_MIN:
            return None
        self._failures += 1
        if self._failures < self._round:  # Another server is still untried.
            return min(next(self._delays), self.timeout / 4, left / 4)
        if self._failures % self._round == 0:
            self.timeout = min(2 * self.timeout, ATTEMPT_SECONDS_MAX)
        return min(next(self._delays), left / 2)


class Timeouts(dict[str, float]):
    """The timeouts of httpcore, which measure inactivity. It reads one before each step of a request, so
    shortening them here makes the steps end at the deadline."""

    def __init__(self, timeout: float, wait: float, deadline: float) -> None:
        super().__init__(connect=timeout, write=timeout, read=timeout + wait)
        self._deadline = deadline

    def get(self, step: str, default: object = None) -> float:
        return max(min(super().get(step, ATTEMPT_SECONDS_MAX), self._deadline - time.monotonic()), 0.001)


def backoff(ttl: float = math.inf, first: float = 0.25, last: float = 2) -> Iterator[float]:
    """Yields growing delays in seconds. They are random, so that clients do not retry together."""
    limit = first
    while True:
        limit = min(limit, ttl / 10, last)
        yield random.uniform(limit / 2, limit)
        limit *= 2


def check_timeout(timeout: float) -> float:
    if not timeout > 0:
        raise ValueError(f"timeout must be a positive number of seconds, got {timeout!r}")
    return timeout
