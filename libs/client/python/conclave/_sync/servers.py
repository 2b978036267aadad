# Code generated from _async/servers.py. DO NOT EDIT.
"""The connections to one address of an endpoint, and the choice of the next address after a failure.

There is no mutex, because a signal handler may close the client. A race costs at most one attempt.
"""

import time
from collections.abc import Iterator
from contextlib import contextmanager

import httpcore2
import httpx2

from .. import _threads as runtime
from .._messages import Response
from .._retries import Timeouts
from .._settings import Settings, proxy_of

IDLE_CONNECTIONS_MAX = 32
_IDLE_SECONDS = 60  # Below the time after which load balancers and NAT silently drop a connection.
_FAILED_ADDRESSES_MAX = 64  # More than the gateways of one cluster.


class Server:
    def __init__(self, endpoint: str, settings: Settings) -> None:
        self.endpoint, self._url = endpoint, httpx2.URL(endpoint)
        self.path = self._url.raw_path.decode().rstrip("/")
        self.host = self.address = self._url.raw_host.decode()
        self.has_untried_address = False
        self._tls = settings.tls() if self._url.scheme == "https" else None
        self.proxy: str | None = None
        self._proxy = None
        if proxy := proxy_of(self._url):
            self.proxy, self._proxy = str(proxy.url), httpcore2.Proxy(str(proxy.url), proxy.raw_auth)
        # Some firewalls reject a request without a User-Agent.
        self._headers = [(b"Host", self._url.netloc), (b"User-Agent", b"conclave-python")]
        self._origin = (self._url.raw_scheme, self._url.port)
        self._pools: dict[str, httpcore2.ConnectionPool] = {}
        self._exchanges: set[object] = set()
        self._is_retired = False

    @contextmanager
    def exchange(
        self,
        lane: str,
        method: str,
        target: str,
        headers: dict[str, str],
        body: bytes | None,
        timeouts: Timeouts,
    ) -> Iterator[tuple[Response, httpcore2.Response]]:
        """Each lane has its own connections, so other requests cannot force a renewal into a handshake."""
        sent, (scheme, port) = time.monotonic(), self._origin
        lines = self._headers + [(name.encode(), value.encode()) for name, value in headers.items()]
        if method != "GET":
            lines.append((b"Content-Length", b"%d" % len(body or b"")))
        url = httpcore2.URL(scheme=scheme, host=self.address, port=port, target=target)
        extensions = {"timeout": timeouts, "sni_hostname": self.host}
        request = httpcore2.Request(method, url, headers=lines, content=body, extensions=extensions)
        self._exchanges.add(request)
        try:
            stream = self._pool(lane).handle_request(request)
            try:
                received = {name.lower(): value for name, value in stream.headers}
                yield Response(self.endpoint, self.proxy, stream.status, received, sent), stream
            finally:
                stream.close()
        finally:
            self._exchanges.discard(request)
            if self._is_retired:
                self.retire()

    def retire(self) -> None:
        """Closes the connections as soon as no request is in flight."""
        self._is_retired = True
        if not self._exchanges:
            for pool in list(self._pools.values()):
                pool.close()

    def _pool(self, lane: str) -> httpcore2.ConnectionPool:
        if lane not in self._pools:
            pool = httpcore2.ConnectionPool(
                ssl_context=self._tls,
                proxy=self._proxy,
                max_connections=None,
                max_keepalive_connections=IDLE_CONNECTIONS_MAX,
                keepalive_expiry=_IDLE_SECONDS,
                network_backend=runtime.Backend(),
            )
            self._pools.setdefault(lane, pool)
        return self._pools[lane]


class Servers:
    """Requests stay with one server until it fails."""

    def __init__(self, settings: Settings) -> None:
        self._settings, self._index = settings, 0
        self._servers: dict[str, Server] = {}
        self._failed: list[tuple[str, str]] = []  # Endpoints and addresses. The most recent failure is last.
        self._is_closed = False

    @property
    def endpoint(self) -> str:
        return self._settings.endpoints[self._index]

    def get(self, endpoint: str, timeout: float) -> Server:
        """A new server gets the address that has failed least recently, and the current certificates."""
        if server := self._servers.get(endpoint):
            return server
        server = Server(endpoint, self._settings)
        if not server.proxy:  # A proxy resolves the name itself.
            ranks = {address: rank for rank, (url, address) in enumerate(self._failed) if url == endpoint}
            addresses = [str(entry[4][0]) for entry in runtime.resolve(server.host, timeout)]
            server.address = min(addresses, key=lambda address: ranks.get(address, -1))
            untried = set(addresses) - set(ranks) - {server.address}
            server.has_untried_address = bool(untried) and len(ranks) < _FAILED_ADDRESSES_MAX // 2
        if self._is_closed:  # A lock that outlasts its client is still released.
            server.retire()
            return server
        return self._servers.setdefault(endpoint, server)

    def leave(self, endpoint: str) -> None:
        """Moves to the next endpoint, unless another request has already done so."""
        index = self._index
        if self._settings.endpoints[index] == endpoint:
            self._index = (index + 1) % len(self._settings.endpoints)

    def discard(self, server: Server) -> None:
        if self._servers.get(server.endpoint) is server:
            self._servers.pop(server.endpoint, None)
        failure = (server.endpoint, server.address)
        self._failed = [*(other for other in self._failed if other != failure), failure][
            -_FAILED_ADDRESSES_MAX:
        ]
        server.retire()

    def close(self) -> None:
        self._is_closed = True
        for server in list(self._servers.values()):
            server.retire()
