import json
import pickle
from collections.abc import Callable
from typing import Any

import pytest
from scripted import (
    CLOCK,
    CLUSTER_MS,
    DENIED,
    DONE,
    FAILED,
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

PERMANENT: Reply = (200, {}, '{"header":{},"kvs":[{"key":"aw=="}]}')
LEASED: Reply = (200, {}, '{"header":{},"kvs":[{"key":"aw==","lease":"5"}]}')


def test_the_etag_of_a_missing_key_is_a_condition(serve: Serve) -> None:
    server = serve(MISSING, CLOCK, FAILED, written(), written())
    client = Client(endpoints=server.url)
    value, etag = client.get("k")
    assert (value, etag) == (None, None)
    assert client.put("k", "v", if_match=etag) is None
    assert client.put("k", "v", if_match=etag, create=True) == '"2"'
    assert client.put("k", "v") == '"2"'
    assert not client.delete("k", if_match=etag)
    assert [one.headers["If-None-Match"] for one in server.requests[2:]] == ["*", "*", None]


def test_a_retry_keeps_its_write_id_unless_the_write_was_not_applied(serve: Serve) -> None:
    server = serve(CLOCK, UNAVAILABLE, error(409, "not-applied"), written())
    Client(endpoints=server.url).put("k", "v", ttl=5)
    first, second, third = (one.headers["Write-Id"] for one in server.requests[1:])
    assert first == second != third
    assert 0 <= int(first.replace("-", "")[:12], 16) - CLUSTER_MS + 1 < 60_000


def test_no_write_is_sent_through_a_proxy_that_removes_its_id(serve: Serve) -> None:
    server = serve(FAILED)
    with pytest.raises(conclave.Error, match="Write-Id"):
        Client(endpoints=server.url).put("k", "v")
    assert server.methods == "DELETE"


def test_a_transaction_names_the_keys_whose_conditions_failed(serve: Serve) -> None:
    server = serve(CLOCK, error(412, "precondition-failed", failed=[1]), written(13))
    client = Client(endpoints=server.url)
    result = client.txn(
        if_match={"a": 'W/"12"', "b": None}, put={"a": b"\xff"}, delete=[b"c"], delete_prefixes=["old/"]
    )
    assert (bool(result), result.failed) == (False, ("b",))
    assert json.loads(server.requests[1].body) == {
        "if": [{"key": "a", "revision": 12}, {"key": "b", "revision": None}],
        "put": [{"key": "a", "valueBase64": "/w=="}],
        "delete": [{"key": "c"}, {"prefix": "old/"}],
    }
    assert server.requests[1].headers["Write-Id"]
    result = client.txn(put={"a": "ü"})
    assert (bool(result), result.etag) == (True, '"13"')


def test_an_update_repeats_after_a_conflict(serve: Serve) -> None:
    server = serve(MISSING, CLOCK, FAILED, found("4", 9), PERMANENT, written())
    assert Client(endpoints=server.url).update("k", lambda value: str(int(value or 0) + 1)) == b"5"
    first, second = (one for one in server.requests if one.method == "PUT")
    assert (first.body, first.headers["If-None-Match"]) == (b"1", "*")
    assert (second.body, second.headers["If-Match"], second.query) == (b"5", '"9"', {"key": "k"})


def test_an_update_changes_nothing_unless_the_key_is_permanent(serve: Serve) -> None:
    server = serve(found("a"), LEASED, found("a"), (200, {}, "{}"))
    client = Client(endpoints=server.url)
    with pytest.raises(conclave.KeyHasTTL):
        client.update("k", lambda _: "v")
    with pytest.raises(conclave.Error, match="200"):
        client.update("k", lambda _: "v")
    assert [one.path for one in server.requests] == ["/api/keys?key=k", "/v3/kv/range"] * 2
    assert json.loads(server.requests[1].body) == {"key": "aw==", "keys_only": True}


def test_an_update_through_a_released_lock_sends_nothing(serve: Serve) -> None:
    server = serve(grant(), DONE, found("a"), LEASED)
    with Client(endpoints=server.url).lock("a") as lock:
        pass
    with pytest.raises(conclave.LockLost):
        lock.update("k", lambda _: "v")
    assert server.methods == "PUT DELETE"


def test_an_update_that_has_no_time_to_repeat_reports_the_conflict(serve: Serve, monkeypatch: Any) -> None:
    monkeypatch.setattr("conclave._sync.client._LAST_UPDATE_SECONDS", 60)
    server = serve(MISSING, CLOCK, FAILED)
    with pytest.raises(conclave.Conflict):
        Client(endpoints=server.url).update("k", lambda _: "v")


def test_a_list_starts_again_after_a_compaction(serve: Serve) -> None:
    def page(key: str, **more: Any) -> Reply:
        return 200, {}, json.dumps({"keys": [{"key": key, "value": "v", "revision": 1}], **more})

    last = page("c", folders=[{"keyBase64": "Yv8="}])
    server = serve(page("old", next="1"), error(410, "page-expired"), page("a", next="2"), last)
    keys = Client(endpoints=server.url).list("", "/")
    assert list(keys.items()) == [("a", "v"), (b"b\xff", None), ("c", "v")]


@pytest.mark.parametrize(
    ("method", "arguments", "message"),
    [
        ("get", {"key": None}, "key must be str or bytes, got NoneType"),
        ("get", {"key": "k", "timeout": 0}, "timeout must be a positive"),
        ("put", {"key": "k", "value": 1}, "value must be str or bytes, got int"),
        ("put", {"key": "k", "value": "", "ttl": 0.5}, "ttl must be"),
        ("put", {"key": "k", "value": "", "if_match": ""}, "if_match must be an ETag"),
        ("put", {"key": "k", "value": "", "if_match": '"1"', "create": True}, "contradicts"),
        ("txn", {"delete_prefixes": "app/"}, r"must be a list, such as \['app/'\]"),
        ("txn", {"if_match": {"k": b"value"}}, "must be an ETag or None"),
    ],
)
def test_a_wrong_argument_sends_nothing(serve: Serve, method: str, arguments: Any, message: str) -> None:
    server = serve()
    with pytest.raises((TypeError, ValueError), match=message):
        getattr(Client(endpoints=server.url), method)(**arguments)
    assert server.requests == []


@pytest.mark.parametrize(
    ("reply", "kind", "text"),
    [
        (DENIED, conclave.PermissionDenied, "403 permission-denied: text"),
        (error(401, "unauthenticated"), conclave.Unauthenticated, "401"),
        (error(507, "quota-exceeded"), conclave.Error, "507"),
        (error(404, "route-not-found"), conclave.Error, "404"),
        (
            (404, {"Server": "nginx"}, "<h1>Not\nFound"),
            conclave.Error,
            "(nginx) responded with 404 and not as",
        ),
        ((200, {}, "Please log in"), conclave.Error, "without the header ETag"),
    ],
)
def test_an_error_has_a_type_and_names_its_server(serve: Serve, reply: Reply, kind: type, text: str) -> None:
    first, second = serve(UNAVAILABLE), serve(reply)
    with pytest.raises(conclave.Error) as raised:
        Client(endpoints=urls(first, second)).get("k")
    failure = pickle.loads(pickle.dumps(raised.value))
    assert (type(failure), failure.server, failure.status) == (kind, second.url, reply[0])
    assert str(failure).startswith(second.url)
    assert text in str(failure)


def test_the_page_of_a_proxy_is_never_a_result(serve: Serve) -> None:
    page: Reply = (200, {}, "Please log in")
    client = Client(endpoints=serve(page, page, page, CLOCK, page, DONE).url)
    for call in (client.list, client.leader, lambda key: next(client.follow(key)), client.delete):
        with pytest.raises(conclave.Error, match="200"):
            call("k")
    assert client.delete("k")


@pytest.mark.parametrize("status", [200, 201, 202, 204])
def test_a_success_needs_the_status_and_the_headers_of_the_api(serve: Serve, status: int) -> None:
    page: Reply = (status, {"ETag": '"5f3-264"'}, "")
    client = Client(endpoints=serve(CLOCK, *[page] * 8).url)
    calls: list[Callable[[], object]] = [
        lambda: client.put("k", "v", create=True),
        lambda: client.txn(put={"k": "v"}),
        lambda: client.get("k"),
        lambda: client.leader("k"),
        lambda: client.renew("k", '"1"'),
        client.register("k", "v").__enter__,
    ]
    for call in calls if status == 204 else [*calls, lambda: client.delete("k")]:
        with pytest.raises(conclave.Error, match=f"responded with {status}"):
            call()
