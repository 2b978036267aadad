"""A server that sends scripted responses. The end-to-end suite runs the client against real servers."""

import json
import queue
import threading
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass
from email.message import Message
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any
from urllib.parse import parse_qsl, urlsplit

HANG_SECONDS = 30  # Only a failing test waits for this long.

Reply = tuple[int, dict[str, Any], str]
Serve = Callable[..., "Server"]

DONE: Reply = (204, {"Conclave-TTL": 600}, "")
FROZEN = None  # No response, until the client disconnects.


def error(status: int, code: str, **fields: object) -> Reply:
    return status, {}, json.dumps({"code": code, "message": "text", **fields})


def grant(ttl: int = 600, token: int = 7) -> Reply:
    headers = {"Conclave-TTL": ttl, "Conclave-Fencing-Token": token, "Conclave-Lock": f"a%20b/id@{token}"}
    return 204, {**headers, "ETag": '"99"'}, ""


def found(value: str, revision: int = 1) -> Reply:
    return 200, {"ETag": f'"{revision}"'}, value


def written(revision: int = 2) -> Reply:
    return 204, {"ETag": f'"{revision}"'}, ""


def redirect(location: str, status: int = 307) -> Reply:
    return status, {"Location": location}, ""


CLUSTER_MS = 1_800_000_000_000
CLOCK = error(409, "write-id-rejected", writeIdTime=CLUSTER_MS)
DENIED = error(403, "permission-denied")
FAILED = error(412, "precondition-failed")
HELD = error(423, "lock-held")
LOST = error(409, "lock-lost")
MISSING = error(404, "key-not-found")
UNAVAILABLE = error(503, "unavailable")


class Stream:
    """An event stream that the test writes to."""

    def __init__(self) -> None:
        self.chunks: queue.Queue[str | None] = queue.Queue()

    def send(self, *events: str) -> "Stream":
        """An event is `reset`, `sync ID`, `heartbeat ID`, `put KEY VALUE`, `delete KEY` or `error`."""
        text = ""
        for event in events:
            kind, *words = event.split()
            is_change = kind in ("put", "delete")
            data = dict(zip(("key", "value"), words, strict=False)) if is_change else {}
            position = "" if is_change or kind == "error" else f"id: {event.split()[-1]}\n"
            text += f"event: {kind}\n{position}data: {json.dumps(data)}\n\n"
        self.chunks.put(text)
        return self

    def end(self) -> "Stream":
        self.chunks.put(None)
        return self


@dataclass
class Received:
    method: str
    path: str
    query: dict[str, str]
    headers: Message
    body: bytes
    connection: Any


class Server(ThreadingHTTPServer):
    """Sends the script's responses in order, and then 204."""

    request_queue_size = 256

    def __init__(self, script: list[Reply | Stream | None], address: tuple[str, int]) -> None:
        super().__init__(address, _Handler)
        self.script, self.streams = script, [one for one in script if isinstance(one, Stream)]
        self.requests: list[Received] = []
        self.arrived = threading.Condition()
        self.url = f"http://127.0.0.1:{self.server_port}"

    def handle_error(self, *args: object) -> None:
        """The client resets connections."""

    @property
    def methods(self) -> str:
        return " ".join(request.method for request in self.requests)

    @property
    def connections(self) -> list[int]:
        """Numbers the connection of each request."""
        sockets = [request.connection for request in self.requests]
        return [list(dict.fromkeys(sockets)).index(one) for one in sockets]

    def wait_for(self, count: int) -> None:
        with self.arrived:
            assert self.arrived.wait_for(lambda: len(self.requests) >= count, HANG_SECONDS), self.methods


class _Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True
    server: Server

    def respond(self) -> None:
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        query = dict(parse_qsl(urlsplit(self.path).query))
        with self.server.arrived:
            self.server.requests.append(
                Received(self.command, self.path, query, self.headers, body, self.request)
            )
            reply = self.server.script.pop(0) if self.server.script else DONE
            self.server.arrived.notify_all()
        if reply is None:
            with suppress(OSError):
                self.rfile.read()
        elif isinstance(reply, Stream):
            self.send_head(200, {"Content-Type": "text/event-stream", "Connection": "close"})
            while (chunk := reply.chunks.get()) is not None:
                self.wfile.write(chunk.encode())
        else:
            status, headers, text = reply
            self.send_head(status, {**headers, "Content-Length": len(text.encode())})
            self.wfile.write(text.encode())

    do_GET = do_PUT = do_POST = do_DELETE = do_CONNECT = respond

    def send_head(self, status: int, headers: dict[str, Any]) -> None:
        self.send_response_only(status)
        for name, value in headers.items():
            self.send_header(name, value)
        self.end_headers()

    def log_message(self, *args: Any) -> None:
        pass


def urls(*servers: Server) -> list[str]:
    return [server.url for server in servers]
