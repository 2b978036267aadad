import os
import socket
import threading
from collections.abc import Iterator
from typing import Any

import pytest
from scripted import Serve, Server


@pytest.fixture(autouse=True)
def environment(monkeypatch: pytest.MonkeyPatch) -> Iterator[None]:
    """Removes the settings of the client and of proxies, and checks that a test leaves no thread."""
    for name in list(os.environ):
        if name in ("ENDPOINTS", "LOGIN") or name.endswith("_FILE") or name.lower().endswith("_proxy"):
            monkeypatch.delenv(name)
    yield
    assert [thread for thread in threading.enumerate() if thread.name == "conclave"] == []


@pytest.fixture
def serve() -> Iterator[Serve]:
    servers: list[Server] = []

    def start(*script: Any, address: tuple[str, int] = ("127.0.0.1", 0)) -> Server:
        servers.append(Server(list(script), address))
        threading.Thread(target=servers[-1].serve_forever, args=(0.005,)).start()
        return servers[-1]

    yield start
    for server in servers:
        for stream in server.streams:
            stream.end()
        server.shutdown()
        server.server_close()


@pytest.fixture
def down() -> Iterator[str]:
    """The URL of a port that refuses connections."""
    with socket.socket() as bound:
        bound.bind(("127.0.0.1", 0))
        yield f"http://127.0.0.1:{bound.getsockname()[1]}"
