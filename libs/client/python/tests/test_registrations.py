import pytest
from scripted import CLOCK, DENIED, DONE, FROZEN, MISSING, UNAVAILABLE, Reply, Serve, found, written

import conclave
from conclave import Client

UNCHANGED: Reply = (304, {}, "")


def test_the_key_exists_during_the_block(serve: Serve) -> None:
    server = serve(CLOCK, UNAVAILABLE, written(5), FROZEN)
    with Client(endpoints=server.url).register("k", "v"):
        assert server.methods.startswith("DELETE PUT PUT")
        server.wait_for(4)
    assert (server.requests[-1].method, server.requests[-1].headers["If-Match"]) == ("DELETE", '"5"')


def test_a_denied_registration_raises(serve: Serve) -> None:
    server = serve(CLOCK, DENIED)
    with pytest.raises(conclave.PermissionDenied), Client(endpoints=server.url).register("k", "v"):
        pytest.fail("the block ran")
    assert server.methods == "DELETE PUT"


def test_the_key_is_renewed_even_if_the_wait_fails(serve: Serve) -> None:
    server = serve(CLOCK, written(5), UNCHANGED, DONE, UNAVAILABLE, DONE, FROZEN)
    with Client(endpoints=server.url).register("k", "v"):
        server.wait_for(7)
    assert server.methods == "DELETE PUT GET POST GET POST GET DELETE"
    assert server.requests[2].query["wait"] == "10"


@pytest.mark.parametrize("value", ["v", "other"])
def test_a_key_that_another_instance_wrote_is_restored_once_it_is_gone(serve: Serve, value: str) -> None:
    server = serve(CLOCK, written(5), found(value, 6), UNCHANGED, MISSING, written(8), FROZEN)
    with Client(endpoints=server.url).register("k", "v"):
        server.wait_for(7)
    assert server.methods == "DELETE PUT GET GET GET PUT GET DELETE"
    assert [server.requests[index].headers["If-None-Match"] for index in (1, 5)] == [None, "*"]
    assert server.requests[-1].headers["If-Match"] == '"8"'


def test_closing_deletes_the_key(serve: Serve) -> None:
    server = serve(CLOCK, written(5), FROZEN)
    client = Client(endpoints=server.url)
    with client.register("k", "v"):
        server.wait_for(3)
        client.close()
        assert server.methods == "DELETE PUT GET DELETE"
    assert len(server.requests) == 4
