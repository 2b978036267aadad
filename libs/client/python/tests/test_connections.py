import math
import os
import socket
from concurrent.futures import ThreadPoolExecutor
from typing import Any
from unittest import mock
from urllib.parse import urlsplit

import pytest
from scripted import (
    CLOCK,
    DONE,
    FROZEN,
    HANG_SECONDS,
    MISSING,
    UNAVAILABLE,
    Reply,
    Serve,
    error,
    found,
    grant,
    redirect,
)

import conclave
from conclave import Client
from conclave._messages import Response
from conclave._retries import Attempts

ONE_ATTEMPT = mock.patch.object(Attempts, "next_delay", lambda _: None)


@pytest.fixture
def two_addresses(monkeypatch: pytest.MonkeyPatch) -> None:
    resolve = socket.getaddrinfo

    def look_up(host: str, *args: Any, **options: Any) -> list[Any]:
        hosts = ["127.0.0.1", "127.0.0.2"] if host == "gateways.test" else [host]
        return [entry for one in hosts for entry in resolve(one, *args, **options)]

    monkeypatch.setattr(socket, "getaddrinfo", look_up)


def test_connections_are_reused_and_renewals_have_their_own(serve: Serve) -> None:
    server = serve(found("v"), DONE, MISSING, DONE, error(429, "too-many-requests"), MISSING)
    client = Client(endpoints=server.url)
    for _ in range(3):
        client.get("a")
        client.renew("a", "1")
    assert server.connections == [0, 1, 0, 1, 0, 0, 1]


def test_a_connection_that_the_server_has_closed_is_no_failure(serve: Serve, caplog: Any) -> None:
    server = serve(MISSING, MISSING)
    client = Client(endpoints=server.url)
    client.get("a")
    server.requests[0].connection.shutdown(socket.SHUT_RDWR)
    client.get("a")
    assert (server.connections, caplog.messages) == ([0, 1], [])


@pytest.mark.usefixtures("two_addresses")
@pytest.mark.parametrize("failure", [FROZEN, UNAVAILABLE])
def test_a_failure_moves_requests_to_another_address_of_the_name(serve: Serve, failure: Reply) -> None:
    first = serve(failure)
    second = serve(grant(), address=("127.0.0.2", first.server_port))
    client = Client(endpoints=f"http://gateways.test:{first.server_port}")
    with client.lock("a", ttl=10, timeout=0):
        client.renew("a", "1")
    assert (first.methods, second.methods) == ("PUT", "PUT POST DELETE")
    assert second.requests[0].headers["Host"] == f"gateways.test:{first.server_port}"


@pytest.mark.usefixtures("two_addresses")
def test_an_address_without_a_server_is_skipped_quietly(serve: Serve, down: str, caplog: Any) -> None:
    server = serve(MISSING, address=("127.0.0.2", urlsplit(down).port))
    Client(endpoints=down.replace("127.0.0.1", "gateways.test")).get("a")
    assert (server.methods, caplog.messages) == ("GET", [])


def test_a_short_timeout_or_ttl_leaves_time_for_every_server() -> None:
    with mock.patch("time.monotonic", return_value=0):
        assert Attempts(3, math.inf, deadline=6).timeout == 2
        assert Attempts(3, ttl=6, deadline=60).timeout == 1
        assert Attempts(3, math.inf, deadline=60).timeout == 10


def test_a_call_ends_at_its_timeout(serve: Serve, down: str) -> None:
    server = serve(*[FROZEN] * 9)
    with pytest.raises(conclave.Unavailable, match=f"{server.url} failed: timed out"):
        Client(endpoints=server.url, timeout=600).get("k", timeout=0.2)
    with ONE_ATTEMPT, pytest.raises(conclave.Unavailable, match=f"{down} failed: .*refused"):
        Client(endpoints=down).put("k", "v")


def test_closing_ends_calls_in_flight_and_those_that_wait_behind_them(serve: Serve) -> None:
    server = serve(*[FROZEN] * 40)
    client = Client(endpoints=server.url)
    with ThreadPoolExecutor(40) as pool:
        calls = [pool.submit(client.get, "k") for _ in range(40)]
        server.wait_for(32)
        with pytest.raises(conclave.Unavailable, match="behind 32 other requests"):
            client.get("k", timeout=0.05)
        client.close()
        assert {type(call.exception(5)) for call in calls} == {conclave.Closed}
    assert len(server.requests) == 32
    with pytest.raises(conclave.Closed):
        client.get("k")


def test_closing_ends_a_handshake() -> None:
    with socket.create_server(("127.0.0.1", 0)) as listener, ThreadPoolExecutor() as pool:
        listener.settimeout(HANG_SECONDS)
        client = Client(endpoints=f"https://127.0.0.1:{listener.getsockname()[1]}")
        call = pool.submit(client.get, "k")
        with listener.accept()[0] as accepted:
            accepted.recv(1)
            client.close()
            assert type(call.exception(5)) is conclave.Closed


def test_the_proxy_variables_apply(serve: Serve, monkeypatch: pytest.MonkeyPatch) -> None:
    proxy, server = serve(MISSING, (403, {}, "Blocked"), (403, {}, "")), serve(MISSING)
    for name in ("http_proxy", "https_proxy"):
        monkeypatch.setenv(name, proxy.url.replace("//", "//a:b%40@"))
    client = Client(endpoints=server.url)
    client.get("a")
    with pytest.raises(conclave.PermissionDenied, match=f"through the proxy {proxy.url} .*Blocked"):
        client.get("a")
    with ONE_ATTEMPT, pytest.raises(conclave.Unavailable, match=f"through the proxy {proxy.url} failed: 403"):
        Client(endpoints=server.url.replace("http", "https")).get("a")
    assert [one.path for one in proxy.requests[1:3]] == [
        f"{server.url}/api/keys?key=a",
        urlsplit(server.url).netloc,
    ]
    assert {one.headers["Proxy-Authorization"] for one in proxy.requests} == {"Basic YTpiQA=="}
    monkeypatch.setitem(os.environ, "no_proxy", "127.0.0.1")
    Client(endpoints=server.url).get("a")
    assert server.methods == "GET"


def test_a_read_follows_redirects_with_its_headers(serve: Serve) -> None:
    target = serve(redirect("c?d=e f", 301), found("v"))
    first = serve(redirect(f"{target.url}/a/b"))
    assert Client(endpoints=f"{first.url}/base/", login="a:b").get("k") == (b"v", '"1"')
    requests = first.requests + target.requests
    assert [one.path for one in requests] == ["/base/api/keys?key=k", "/a/b", "/a/c?d=e%20f"]
    assert {one.headers["Authorization"] for one in requests} == {"Basic YTpi"}
    assert {one.headers["User-Agent"] for one in requests} == {"conclave-python"}


def test_a_login_follows_no_redirect_to_another_host(serve: Serve) -> None:
    target = serve(found("v"))
    first = serve(*[redirect(target.url.replace("127.0.0.1", "localhost"))] * 2)
    with pytest.raises(conclave.Error, match="307 and a redirect to http://localhost"):
        Client(endpoints=first.url, login="a:b").get("k")
    assert target.requests == []
    assert Client(endpoints=first.url).get("k") == (b"v", '"1"')


def test_a_redirect_may_add_tls_but_not_remove_it() -> None:
    assert Response("https://a", None, 302, {b"location": b"http://a/b"}, 0).redirect("/b", False) is None
    assert (
        Response("http://a", None, 302, {b"location": b"https://a/b"}, 0).redirect("/b", False)
        == "https://a/b"
    )


def test_other_redirects_are_errors(serve: Serve) -> None:
    loop = serve(*[redirect("/again")] * 20)
    with pytest.raises(conclave.Error, match="307"):
        Client(endpoints=loop.url).get("k")
    assert len(loop.requests) == 11
    server = serve(CLOCK, redirect("/a", 302), redirect("file:///a"), (307, {}, ""))
    client = Client(endpoints=server.url)
    for call in (lambda key: client.put(key, "v"), client.get, client.get):
        with pytest.raises(conclave.Error, match="30[27]"):
            call("k")
    assert server.methods == "DELETE PUT GET GET"
