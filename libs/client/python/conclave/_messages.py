"""Requests and responses of the plain HTTP API, without I/O."""

import base64
import enum
import json
import math
import re
import time
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any
from urllib.parse import urlencode

import httpx2

from ._errors import Error, LockLost, PermissionDenied, Unauthenticated, Unavailable

Data = str | bytes
Text = str | Any  # Bytes if they are not UTF-8. With Any, callers need not check for that.

# Outcomes that the API reports with an error status. A proxy's 404 has no code, and so is an error.
_RESULT_CODES = ("key-not-found", "precondition-failed", "lock-held")
# A compressing proxy makes ETags weak.
ETAG = re.compile(r'(?:W/)?"?([1-9][0-9]*)"?')
_ERROR_CHARACTERS_MAX = 200  # Of a proxy's error page.


class Omitted(enum.Enum):
    """The default of `if_match`. It cannot be None, which is the ETag of a missing key."""

    ANY = enum.auto()

    def __repr__(self) -> str:
        return "ANY"


ANY = Omitted.ANY
IfMatch = str | None | Omitted


@dataclass(slots=True)
class Request:
    method: str
    route: str
    query: dict[str, Any]
    headers: dict[str, str] = field(default_factory=dict)
    body: bytes | None = None
    # The TTL that depends on this request. A finite one shortens the attempts, and selects the connections
    # that ordinary requests cannot occupy.
    ttl: float = math.inf
    # The server may delay its response for this many seconds, but not beyond the monotonic time `wait_end`.
    wait: float = 0
    wait_end: float = math.inf
    # If false, an attempt that has begun is completed, so that the client learns its result.
    is_interruptible: bool = True
    is_json_api: bool = False  # The request is a read, and its route follows /v3/.

    def wait_seconds(self) -> int:
        """The API takes whole seconds."""
        return max(0, int(min(self.wait, self.wait_end - time.monotonic() + 0.1)))

    def target(self, wait: int) -> str:
        if self.is_json_api:
            return f"/v3/{self.route}"
        query = {**self.query, "wait": wait} if wait and self.route != "events" else self.query
        return f"/api/{self.route}?{urlencode(query)}"


@dataclass(slots=True)
class Response:
    server: str
    proxy: str | None
    status: int
    headers: dict[bytes, bytes]  # The names are in lower case.
    sent: float  # When the attempt began, in monotonic time.
    body: bytes = b""

    def header(self, name: str) -> str:
        """A success without its headers is an error, because it may be a proxy's own page."""
        if value := self.headers.get(name.lower().encode()):
            return value.decode("latin-1")
        raise self.unexpected(f"without the header {name}")

    def number(self, name: str) -> int:
        if (text := self.header(name)).isdecimal():
            return int(text)
        raise self.unexpected(f"with the invalid header {name}: {text}")

    def etag(self) -> str:
        """A proxy's own page can have an ETag too, but not one that is a revision."""
        if ETAG.fullmatch(text := self.header("ETag")):
            return text
        raise self.unexpected(f"with the invalid header ETag: {text}")

    def fields(self) -> dict[str, Any]:
        """Returns the body's JSON object, or an empty one."""
        try:
            fields = json.loads(self.body)
        except ValueError:
            return {}
        return fields if isinstance(fields, dict) else {}

    def is_result(self, request: Request) -> bool:
        if self.status == 304:
            return "If-None-Match" in request.headers and request.method == "GET"
        if self.status < 300:
            if request.method == "GET" or request.is_json_api:
                return self.status == 200
            return self.status == 204 or (self.status == 201 and request.method == "PUT")
        return self.status < 500 and self.fields().get("code") in _RESULT_CODES

    def error(self, hint: str) -> Error:
        fields, status = self.fields(), self.status
        kind = {401: Unauthenticated, 403: PermissionDenied}.get(status, Error)
        if status in (408, 429) or (status >= 500 and status not in (501, 507)):
            kind = Unavailable
        if "code" in fields:
            kind = LockLost if fields["code"] == "lock-lost" else kind
            text = f"{self._name()} responded with {status} {fields['code']}: {fields.get('message', '')}"
            return kind(text + hint, self.server, status, fields)
        if location := self.headers.get(b"location"):
            return self.unexpected(f"and a redirect to {location.decode('latin-1')}; check ENDPOINTS", kind)
        page = " ".join(self.body[: 8 * _ERROR_CHARACTERS_MAX].decode(errors="replace").split())
        return self.unexpected(f"and not as Conclave's API does: {page[:_ERROR_CHARACTERS_MAX]!r}", kind)

    def unexpected(self, problem: str, kind: type[Error] = Error) -> Error:
        return kind(f"{self._name()} responded with {self.status} {problem}", self.server, self.status)

    def redirect(self, target: str, has_login: bool) -> httpx2.URL | None:
        """Returns where a read may continue. It never loses TLS, and a login never leaves its host."""
        if self.status not in (301, 302, 303, 307, 308) or b"location" not in self.headers:
            return None
        try:
            source = httpx2.URL(self.server).join(target)
            url = source.join(self.headers[b"location"].decode("latin-1"))
        except (ValueError, httpx2.InvalidURL):
            return None
        is_safe = url.scheme in ("https", source.scheme) and (url.host == source.host or not has_login)
        return url if is_safe and url.host else None

    def _name(self) -> str:
        software = self.headers.get(b"server", b"").decode("latin-1")
        return server_name(self.server, self.proxy) + (f" ({software})" if software else "")


def server_name(server: str, proxy: str | None) -> str:
    return f"{server} through the proxy {proxy}" if proxy else server


def condition_headers(if_match: IfMatch, create: bool = False) -> dict[str, str]:
    if if_match is ANY or if_match is None:
        return {"If-None-Match": "*"} if create or if_match is None else {}
    if create:
        raise ValueError(f"create=True requires a missing key, which contradicts if_match={if_match!r}")
    if not isinstance(if_match, str) or not re.fullmatch(r"[!-~]+( +[!-~]+)*", if_match):
        raise ValueError(f"if_match must be an ETag or None, got {if_match!r}")
    return {"If-Match": if_match}


def check_ttl(ttl: int) -> int:
    if not isinstance(ttl, int) or isinstance(ttl, bool) or ttl < 1:
        raise ValueError(f"ttl must be a positive number of whole seconds, got {ttl!r}")
    return ttl


def to_bytes(data: Data, name: str) -> bytes:
    if isinstance(data, str):
        return data.encode()
    if isinstance(data, bytes | bytearray | memoryview):
        return bytes(data)
    raise TypeError(f"{name} must be str or bytes, got {type(data).__name__}")


def to_text(data: bytes) -> Text:
    try:
        return data.decode()
    except UnicodeDecodeError:
        return data


def read_field(entry: Mapping[str, Any], name: str) -> Text:
    return entry[name] if name in entry else base64.b64decode(entry[f"{name}Base64"])


def write_field(name: str, data: Data) -> dict[str, str]:
    text = to_text(to_bytes(data, name))
    return {name: text} if isinstance(text, str) else {f"{name}Base64": base64.b64encode(text).decode()}
