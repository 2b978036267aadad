"""Runs programs that fork, with threads and with gevent."""

import subprocess
import sys
from pathlib import Path

import pytest
from scripted import CLOCK, FROZEN, HANG_SECONDS, MISSING, Serve, Server, Stream, grant, written

PATCH = "from gevent import monkey; monkey.patch_all()"
with_and_without_gevent = pytest.mark.parametrize("before", ["", PATCH], ids=["threads", "gevent"])


def start(server: Server, before: str, program: str) -> subprocess.Popen[str]:
    source = (
        f"{before}\nimport conclave, os, sys\nclient = conclave.Client(endpoints={server.url!r})\n{program}"
    )
    return subprocess.Popen(
        [sys.executable, "-u", "-W", "ignore", "-c", source],
        cwd=Path(__file__).parents[1],
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
    )


def output_of(process: subprocess.Popen[str]) -> str:
    try:
        return process.communicate("\n", HANG_SECONDS)[0]
    finally:
        process.kill()


@with_and_without_gevent
def test_a_child_has_its_own_connections_and_releases_nothing(serve: Serve, before: str) -> None:
    server = serve(MISSING, grant(), CLOCK, written(), MISSING)
    program = """
client.get("k")
with client, client.lock("a") as lock:
    if os.fork() == 0:
        print("child", lock.lost.is_set(), lock.put("k", "v"))
        sys.exit()
    os.wait()
    print("parent", lock.lost.is_set())
    client.get("k")
"""
    assert output_of(start(server, before, program)) == 'child True "2"\nparent False\n'
    assert server.methods == "GET PUT DELETE PUT GET DELETE"
    assert server.connections == [0, 1, 2, 2, 0, 3]


@with_and_without_gevent
def test_a_child_leaves_the_registration_and_the_stream_to_its_parent(serve: Serve, before: str) -> None:
    stream = Stream().send("reset", "sync 0")
    server = serve(stream, CLOCK, written(), FROZEN)
    program = """
import select, time
states = client.follow("")
next(states)
with client.register("k", "v"):
    select.select([0], [], [])
    if os.fork() == 0:
        time.sleep(0)  # Lets the greenlets of the parent run.
        try:
            next(states)
        except conclave.Closed as error:
            print(error)
        sys.exit()
    os.wait()
    print("forked")
    print(next(states))
"""
    process = start(server, before, program)
    assert process.stdin and process.stdout
    server.wait_for(4)
    print(file=process.stdin, flush=True)
    assert "call it again" in process.stdout.readline()
    assert process.stdout.readline() == "forked\n"
    assert server.methods == "GET DELETE PUT GET"
    stream.send("put a 1", "sync 1")
    assert output_of(process) == "{'a': '1'}\n"
    assert server.methods == "GET DELETE PUT GET DELETE"


@pytest.mark.parametrize(("before", "after"), [(PATCH, ""), ("", PATCH)], ids=["early", "late"])
def test_a_waiting_greenlet_blocks_no_other_and_can_be_killed(serve: Serve, before: str, after: str) -> None:
    server = serve(FROZEN)
    program = f"""
{after}
import gevent, select
waiter = gevent.spawn(lambda: client.lock("a", ttl=600).__enter__())
select.select([0], [], [])
waiter.kill()
print("killed")
"""
    process = start(server, before, program)
    server.wait_for(1)
    assert output_of(process) == "killed\n"
    assert server.methods == "PUT DELETE"
