import os
import re
import socket
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from typing import Any
from unittest import mock

import pytest
from scripted import (
    CLOCK,
    DENIED,
    DONE,
    FROZEN,
    HANG_SECONDS,
    HELD,
    LOST,
    MISSING,
    UNAVAILABLE,
    Reply,
    Serve,
    error,
    found,
    grant,
    urls,
    written,
)

import conclave
from conclave import Client
from conclave._sync import locks, session


def acquire(client: Client, **options: Any) -> None:
    with client.lock("a", **options):
        pass


def test_a_free_lock_takes_two_requests_and_names_its_holder(serve: Serve) -> None:
    server = serve(grant(), DONE, grant())
    client = Client(endpoints=server.url)
    with client.lock("a b") as lock:
        assert (lock.key, lock.token, lock.queue_token, bool(lock.lost)) == ("a b", 7, 7, False)
        assert not lock.lost.wait(0)
    assert lock.lost
    assert server.methods == "PUT DELETE"
    assert server.requests[0].body.decode() == f"{socket.gethostname()}:{os.getpid()}"
    with client.campaign("a b", "me"):
        assert server.requests[2].body == b"me"
    assert server.requests[0].query["id"] != server.requests[2].query["id"]
    assert re.fullmatch("lock-[0-9a-f]{32}", server.requests[0].query["id"])


def test_each_kind_of_write_is_guarded(serve: Serve) -> None:
    server = serve(grant(), CLOCK, written(), DONE, written(), MISSING, written())
    with Client(endpoints=server.url).lock("a b") as lock:
        lock.put("k", "v")
        lock.delete("k")
        lock.txn(put={"k": "v"})
        lock.update("k", lambda _: "v")
    assert [one.query.get("lock") for one in server.requests[2:7]] == ["a b/id@7"] * 3 + [None, "a b/id@7"]


@pytest.mark.parametrize("header", ["Conclave-TTL", "Conclave-Fencing-Token", "Conclave-Lock"])
def test_a_grant_without_a_header_is_released(serve: Serve, header: str) -> None:
    server = serve((204, {name: value for name, value in grant()[1].items() if name != header}, ""))
    with pytest.raises(conclave.Error, match=header):
        acquire(Client(endpoints=server.url))
    assert server.methods == "PUT DELETE"


def test_a_waiter_keeps_its_id_on_every_server(serve: Serve) -> None:
    first, second = serve(HELD, UNAVAILABLE), serve(LOST, grant(0), grant())
    acquire(Client(endpoints=urls(first, second)))
    assert (first.methods, second.methods) == ("PUT PUT", "PUT PUT PUT DELETE")
    assert len({one.query["id"] for one in first.requests + second.requests}) == 1
    assert [one.query["wait"] for one in first.requests] == ["1", "10"]


def test_a_try_lock_reports_a_holder_only_after_a_response(serve: Serve, down: str) -> None:
    server = serve(grant(), DONE, HELD)
    acquire(Client(endpoints=[down, server.url]), timeout=0)
    with pytest.raises(TimeoutError) as raised:
        acquire(Client(endpoints=[down, server.url]), timeout=0)
    assert type(raised.value) is conclave.LockHeld
    assert server.methods == "PUT DELETE PUT DELETE"
    assert not any("wait" in one.query for one in server.requests)


def test_a_wait_that_ends_during_an_outage_does_not_report_a_holder(serve: Serve, monkeypatch: Any) -> None:
    monkeypatch.setattr(locks, "_FAILOVER_SECONDS_MIN", 0)
    monkeypatch.setattr(session, "_REMOVAL_SECONDS_MIN", 0.1)
    monkeypatch.setattr(locks, "time", mock.Mock(**{"monotonic.return_value": time.monotonic()}))
    server = serve(HELD, *[UNAVAILABLE] * 99)
    with pytest.raises(conclave.Unavailable) as raised:
        acquire(Client(endpoints=server.url), ttl=1, timeout=0.5)
    assert not isinstance(raised.value, TimeoutError)


def test_closing_ends_a_wait_and_leaves_the_queue(serve: Serve) -> None:
    server = serve(HELD, FROZEN)
    client = Client(endpoints=server.url)
    with ThreadPoolExecutor() as pool:
        waiter = pool.submit(acquire, client, ttl=600)
        server.wait_for(2)
        client.close()
        assert server.methods == "PUT PUT DELETE"
        assert type(waiter.exception(HANG_SECONDS)) is conclave.Closed


def test_closing_signals_a_holder_but_only_the_end_of_its_block_releases(serve: Serve) -> None:
    server = serve(grant())
    client = Client(endpoints=server.url)
    with client.lock("a") as lock:
        client.close()
        assert (lock.lost.is_set(), server.methods) == (True, "PUT")
    assert server.methods == "PUT DELETE"


def test_a_lock_is_lost_after_its_ttl_although_its_thread_cannot_run(serve: Serve, monkeypatch: Any) -> None:
    server, is_over = serve(grant(600), DONE, grant(1)), threading.Event()
    monkeypatch.setattr(locks.Acquisition, "_renew", lambda *_: is_over.wait(HANG_SECONDS))
    client, start = Client(endpoints=server.url), time.monotonic()
    with client.lock("a") as lock:
        with (
            mock.patch("time.time", return_value=2e10),
            mock.patch("time.monotonic", return_value=start + 599),
        ):
            assert not lock.lost.is_set()
        with mock.patch("time.monotonic", return_value=time.monotonic() + 600):
            assert lock.lost.is_set()
        with pytest.raises(conclave.LockLost):
            lock.put("k", "v")
        is_over.set()
    is_over.clear()
    with client.lock("a") as lock:
        assert lock.lost.wait(HANG_SECONDS / 2)
        is_over.set()


@pytest.mark.parametrize("failure", [LOST, DENIED, (204, {}, "")])  # The last lacks the TTL.
def test_a_failed_renewal_signals_the_loss(serve: Serve, failure: Reply) -> None:
    server = serve(grant(300), grant(300), failure)
    with Client(endpoints=server.url).lock("a", ttl=600) as lock:
        assert lock.lost.wait(HANG_SECONDS)
        assert server.methods == "PUT POST POST"
    assert [one.query["token"] for one in server.requests[1:]] == ["7"] * 3


def test_a_rejected_write_signals_the_loss(serve: Serve) -> None:
    with Client(endpoints=serve(grant(), CLOCK, LOST).url).lock("a") as lock:
        with pytest.raises(conclave.LockLost):
            lock.put("k", "v")
        assert lock.lost.is_set()


def test_a_leader_campaigns_again_after_each_loss(serve: Serve) -> None:
    server = serve(UNAVAILABLE, grant(300, 1), LOST, DONE, grant(600, 2), CLOCK, LOST, DONE, grant(600, 3))

    def work(term: conclave.Lock) -> int:
        if term.token == 1:
            assert term.lost.wait(HANG_SECONDS)
        if term.token == 2:
            term.put("k", "v")
        return term.token

    assert Client(endpoints=server.url).lead("a", work, ttl=600) == 3
    assert server.requests[-1].method == "DELETE"


def test_leading_ends_with_an_error_or_with_the_client(serve: Serve) -> None:
    client = Client(endpoints=serve(DENIED, DENIED, grant(), DENIED, DONE, grant()).url)
    for _ in range(2):
        with pytest.raises(conclave.PermissionDenied):
            client.lead("a", lambda term: client.get("k"))
    assert client.lead("a", lambda term: client.close()) is None


def test_a_missing_route_is_an_error(serve: Serve) -> None:
    client = Client(endpoints=serve(*[error(404, "route-not-found")] * 9).url)
    with pytest.raises(conclave.Error, match="404"):
        acquire(client)
    with pytest.raises(conclave.Error, match="404"):
        client.leader("a")


def test_a_follower_receives_each_leader_once(serve: Serve) -> None:
    server = serve(MISSING, MISSING, found("a", 1), (304, {}, ""), found("", 2), MISSING)
    client = Client(endpoints=server.url)
    leaders = client.follow_leader("e")
    assert [next(leaders) for _ in range(4)] == [None, "a", "", None]
    assert [one.headers["If-None-Match"] for one in server.requests] == [
        None,
        None,
        None,
        '"1"',
        '"1"',
        '"2"',
    ]
    assert ["wait" in one.query for one in server.requests] == [False] + [True] * 5
    client.close()
    assert list(leaders) == []
