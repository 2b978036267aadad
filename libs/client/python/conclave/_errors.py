"""The exceptions that the client raises."""

from typing import Any


class Error(Exception):
    """A request has failed. If it was a write, an earlier attempt may have been applied.

    `server` is the URL that the last attempt went to. `status` is the HTTP status, or 0 without a response.
    `code` is the API's error code, or None if the response did not come from Conclave.
    """

    def __init__(
        self, message: str, server: str | None = None, status: int = 0, fields: dict[str, Any] | None = None
    ) -> None:
        super().__init__(message)
        self.server, self.status, self.fields = server, status, fields or {}
        self.code: str | None = self.fields.get("code")


class Unavailable(Error):
    """No server has completed the request in time."""


class Unauthenticated(Error):
    """The server has rejected the login or the certificate."""


class PermissionDenied(Error):
    """The user lacks a permission."""


class LockLost(Error):
    """A write was not applied, because its lock is no longer held."""


class Conflict(Error):
    """An update was not applied, because other writers kept changing the key until the timeout."""


class KeyHasTTL(Error):
    """An update was not applied, because it would have removed the key's TTL or lease."""


class Closed(Error):
    """The client was closed before or during the call."""

    def __init__(self, message: str = "the client is closed") -> None:
        super().__init__(message)


class LockHeld(TimeoutError):
    """A server has confirmed that another client holds the lock. This is a result, and so not an Error."""
