"""What differs from the blocking client, whose logic is the same code: cancellation and event loops."""

import asyncio
from collections.abc import Callable, Coroutine
from typing import Any
from unittest import mock

import anyio
import pytest
from scripted import (
    CLOCK,
    DONE,
    FROZEN,
    HANG_SECONDS,
    HELD,
    LOST,
    MISSING,
    Serve,
    Stream,
    found,
    grant,
    urls,
    written,
)

import conclave
from conclave import AsyncClient
from conclave._async import followers


def run(main: Callable[[], Coroutine[Any, Any, None]]) -> None:
    """Runs the function, and checks that it leaves no task."""

    async def checked() -> None:
        await asyncio.wait_for(main(), HANG_SECONDS)
        assert asyncio.all_tasks() == {asyncio.current_task()}

    asyncio.run(checked())


async def lock(client: AsyncClient) -> None:
    async with client.lock("a", ttl=600):
        await asyncio.Future()


async def register(client: AsyncClient) -> None:
    async with client.register("a", "v"):
        await asyncio.Future()


async def lead(client: AsyncClient) -> None:
    await client.lead("a", lambda term: asyncio.sleep(600), ttl=600)


async def follow(client: AsyncClient) -> None:
    async for _ in client.follow("a"):
        pass


@pytest.mark.parametrize("is_scope", [False, True])
@pytest.mark.parametrize(
    ("operation", "script", "cleanup"),
    [
        (lock, [FROZEN], ["DELETE"]),
        (lock, [HELD, FROZEN], ["DELETE"]),
        (lock, [grant(300), FROZEN], ["DELETE"]),
        (lead, [grant(300), FROZEN], ["DELETE"]),
        (register, [CLOCK, written(), FROZEN], ["DELETE"]),
        (follow, [FROZEN], []),
    ],
)
def test_cancellation_cleans_up(
    serve: Serve, operation: Any, script: Any, cleanup: Any, is_scope: bool
) -> None:
    server = serve(*script)

    @run
    async def _() -> None:
        client, scope = AsyncClient(endpoints=server.url), anyio.CancelScope()

        async def scoped() -> None:
            with scope:
                await operation(client)

        task = asyncio.create_task(scoped())
        await asyncio.to_thread(server.wait_for, len(script))
        (scope if is_scope else task).cancel()
        await asyncio.wait([task])
        assert server.methods.split()[len(script) :] == cleanup
        assert task.cancelled() != is_scope


def test_a_canceled_call_does_not_pass_its_connection_on(serve: Serve) -> None:
    server = serve(FROZEN, found("v"))

    @run
    async def _() -> None:
        async with AsyncClient(endpoints=server.url) as client:
            call = asyncio.create_task(client.get("a"))
            await asyncio.to_thread(server.wait_for, 1)
            call.cancel()
            assert await client.get("b") == (b"v", '"1"')
        assert server.connections == [0, 1]


def test_closing_ends_calls_waits_and_loops(serve: Serve) -> None:
    server = serve(FROZEN, FROZEN, FROZEN)

    @run
    async def _() -> None:
        async with AsyncClient(endpoints=server.url) as client:
            calls = asyncio.gather(client.get("a"), lock(client), follow(client), return_exceptions=True)
            await asyncio.to_thread(server.wait_for, 3)
        assert server.requests[-1].method == "DELETE"
        assert [type(one) for one in await calls] == [conclave.Closed, conclave.Closed, type(None)]


def test_a_loss_cancels_the_work_of_a_leader_before_the_release(serve: Serve) -> None:
    server, seen = serve(grant(300, 1), LOST, DONE, grant(600, 2)), []

    async def work(term: conclave.AsyncLock) -> int:
        try:
            if term.token == 1:
                await asyncio.Future()
            return term.token
        finally:
            await asyncio.sleep(0)
            seen.append(server.methods)

    @run
    async def _() -> None:
        async with AsyncClient(endpoints=server.url) as client:
            assert await client.lead("a", work, ttl=600) == 2
        assert seen == ["PUT POST", "PUT POST DELETE PUT"]


def test_a_program_that_blocks_the_loop_skips_its_backlog(serve: Serve, monkeypatch: Any) -> None:
    stream, clock = Stream().send("reset", "sync 0"), mock.Mock()
    server = serve(stream)
    clock.monotonic.return_value = 0
    monkeypatch.setattr(followers, "time", clock)
    monkeypatch.setattr(followers, "_CATCH_UP_SECONDS", 0.5)

    @run
    async def _() -> None:
        async with AsyncClient(endpoints=server.url) as client:
            count = 0
            async for state in client.follow(""):
                if state.get("a") == "9999":
                    break
                if count == 0:  # The backlog takes more than ten reads.
                    stream.send(*(event for n in range(10_000) for event in (f"put a {n}", f"sync {n}")))
                count += 1
                clock.monotonic.return_value += 60  # The program's work
            assert count <= 3


def test_a_request_leaves_a_frozen_server(serve: Serve) -> None:
    client = AsyncClient(endpoints=urls(serve(*[FROZEN] * 9), serve()))
    assert asyncio.run(client.renew("k", "1"))


def test_one_client_serves_successive_event_loops(serve: Serve) -> None:
    server = serve(MISSING, MISSING)
    client = AsyncClient(endpoints=server.url)
    for _ in range(2):
        asyncio.run(client.get("k"))
    assert server.connections == [0, 1]
