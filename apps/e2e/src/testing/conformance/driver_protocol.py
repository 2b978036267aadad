"""What the two Python drivers of the conformance suite share: their output, and the kinds of errors."""

import json
import sys
import threading
from typing import Any

import conclave

Operation = dict[str, Any]

_KINDS: dict[type[Exception], str] = {
    conclave.LockHeld: "taken",
    conclave.LockLost: "lock-lost",
    conclave.PermissionDenied: "denied",
    conclave.Unauthenticated: "unauthenticated",
    conclave.Unavailable: "unavailable",
}
_output = threading.Lock()


def report(operation: Operation, **fields: object) -> None:
    with _output:
        sys.stdout.write(json.dumps({"id": operation["id"], **fields}) + "\n")
        sys.stdout.flush()


def report_error(operation: Operation, error: Exception) -> None:
    report(operation, error=_KINDS.get(type(error), "other"), message=f"{type(error).__name__}: {error}")


def entry(value: bytes | None, etag: str | None) -> dict[str, str | None]:
    return {"value": None if value is None else value.decode(), "version": etag}


def condition(operation: Operation) -> dict[str, Any]:
    return {"if_match": operation["version"]} if "version" in operation else {}


def transaction(operation: Operation) -> dict[str, Any]:
    return {
        "if_match": {one["key"]: one["version"] for one in operation.get("if", [])},
        "put": operation.get("put", {}),
        "delete": operation.get("delete", []),
        "delete_prefixes": operation.get("deletePrefixes", []),
    }


def increment(value: bytes | None) -> str:
    return str(int(value or 0) + 1)
