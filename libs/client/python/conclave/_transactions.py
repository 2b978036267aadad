"""The body and the result of a transaction."""

import json
from collections.abc import Iterable, Mapping
from dataclasses import dataclass

from ._messages import ETAG, Data, Request, Response, write_field

# The key type of a Mapping is invariant, so Mapping[Data, ...] alone would reject a dict[str, str].
Conditions = Mapping[str, str | None] | Mapping[bytes, str | None] | Mapping[Data, str | None]
Puts = Mapping[str, Data] | Mapping[bytes, Data] | Mapping[Data, Data]


@dataclass(frozen=True)
class TxnResult:
    """True if the transaction was applied. Otherwise, `failed` has the keys whose conditions failed."""

    etag: str | None
    failed: tuple[Data, ...] = ()

    def __bool__(self) -> bool:
        return self.etag is not None


class Transaction:
    def __init__(
        self, if_match: Conditions, put: Puts, delete: Iterable[Data], delete_prefixes: Iterable[Data]
    ) -> None:
        keys, prefixes = _list_of(delete, "delete"), _list_of(delete_prefixes, "delete_prefixes")
        conditions = [
            {**write_field("key", key), "revision": _revision(tag)} for key, tag in if_match.items()
        ]
        puts = [write_field("key", key) | write_field("value", value) for key, value in put.items()]
        deletes = [write_field("key", key) for key in keys] + [write_field("prefix", one) for one in prefixes]
        body = json.dumps({"if": conditions, "put": puts, "delete": deletes}, ensure_ascii=False)
        self.request = Request("POST", "txn", {}, {"Content-Type": "application/json"}, body.encode())
        self.written: list[Data] = [*put, *keys, *prefixes]
        self._compared: list[Data] = [*if_match]

    def result(self, response: Response) -> TxnResult:
        if response.status == 204:
            return TxnResult(response.etag())
        return TxnResult(None, tuple(self._compared[index] for index in response.fields()["failed"]))


def _list_of(keys: Iterable[Data], name: str) -> list[Data]:
    if isinstance(keys, str | bytes):  # Each character would be deleted as a key or a prefix.
        raise TypeError(f"{name} must be a list, such as [{keys!r}]")
    return list(keys)


def _revision(etag: str | None) -> int | None:
    if etag is None:
        return None
    if isinstance(etag, str) and (match := ETAG.fullmatch(etag)):
        return int(match[1])
    raise ValueError(f"each value of if_match must be an ETag or None, got {etag!r}")
