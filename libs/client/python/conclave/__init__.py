"""A client of Conclave's plain HTTP API: Client for threads and gevent, and AsyncClient for asyncio."""

from ._async.client import AsyncClient
from ._async.locks import AsyncLock
from ._errors import (
    Closed,
    Conflict,
    Error,
    KeyHasTTL,
    LockHeld,
    LockLost,
    PermissionDenied,
    Unauthenticated,
    Unavailable,
)
from ._sync.client import Client
from ._sync.locks import Lock
from ._transactions import TxnResult

__all__ = [
    "AsyncClient",
    "AsyncLock",
    "Client",
    "Closed",
    "Conflict",
    "Error",
    "KeyHasTTL",
    "Lock",
    "LockHeld",
    "LockLost",
    "PermissionDenied",
    "TxnResult",
    "Unauthenticated",
    "Unavailable",
]
