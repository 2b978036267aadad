"""The keys of a followed prefix. One thread or task applies events, and another takes complete states.

A state is a real dict, which never changes while the program can reach it. Copying a large one for each
change would be too slow, so a state that the program has dropped is reused: only the keys that have changed
since are written to it.
"""

import sys
import threading
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Any

from ._messages import Text

State = dict[Text, Text]

# Copying this many keys takes less time than receiving one event.
_COPIED_KEYS_MAX = 1_000
# A loop holds one state while it waits for the next, and may keep the one before for a comparison.
_SPARES_MAX = 3


class _TrackedState(State):
    """Records whether the program has modified it, in which case it cannot be reused."""

    is_modified = False

    def __reduce__(self) -> tuple[Any, ...]:
        return dict, (dict(self),)


def _tracking(name: str) -> Callable[..., Any]:
    def method(self: _TrackedState, /, *args: Any, **keywords: Any) -> Any:
        self.is_modified = True
        return getattr(dict, name)(self, *args, **keywords)

    return method


for _name in ("__setitem__", "__delitem__", "__ior__", "clear", "pop", "popitem", "setdefault", "update"):
    setattr(_TrackedState, _name, _tracking(_name))


@dataclass(eq=False)
class _Spare:
    state: _TrackedState
    changed: set[Text] = field(default_factory=set)

    def references(self) -> int:
        """Views and iterators count too. Only CPython has this number, so other interpreters copy."""
        return sys.getrefcount(self.state) if hasattr(sys, "getrefcount") else 0


_UNSHARED = _Spare(_TrackedState()).references() or None


class States:
    def __init__(self) -> None:
        self._mutex = threading.Lock()
        self._current: State = {}
        self._spares: list[_Spare] = []
        self._is_new = False

    def commit(self, changes: dict[Text, Text | None], is_reset: bool) -> None:
        """Applies a complete revision, in which None is a deletion. After a reset, it has all keys."""
        with self._mutex:
            if is_reset:
                self._current, self._spares = {}, []
            for key, value in changes.items():
                if value is None:
                    self._current.pop(key, None)
                else:
                    self._current[key] = value
            for spare in self._spares:
                spare.changed.update(changes)
            self._spares = [spare for spare in self._spares if len(spare.changed) < len(self._current)]
            self._is_new = True

    def take(self) -> State | None:
        """Returns the newest state, or None if it has been taken before."""
        with self._mutex:
            if not self._is_new:
                return None
            self._is_new = False
            if len(self._current) <= _COPIED_KEYS_MAX:
                return self._current.copy()
            spare = self._reuse() or _Spare(_TrackedState(self._current))
            self._spares = [*(other for other in self._spares if other is not spare), spare][-_SPARES_MAX:]
            return spare.state

    def _reuse(self) -> _Spare | None:
        for spare in reversed(self._spares):
            if spare.references() == _UNSHARED and not spare.state.is_modified:
                for key in spare.changed:
                    if key in self._current:
                        dict.__setitem__(spare.state, key, self._current[key])
                    else:
                        dict.pop(spare.state, key, None)
                spare.changed.clear()
                return spare
        return None
