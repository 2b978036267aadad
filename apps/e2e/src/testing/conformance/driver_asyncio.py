"""Drives conclave.AsyncClient for the conformance suite. Each operation is a task."""

import asyncio
import json
import sys

from driver_protocol import Operation, condition, entry, increment, report, report_error, transaction

import conclave

locks: dict[int, conclave.AsyncLock] = {}


async def perform(client: conclave.AsyncClient, op: Operation) -> object:
    async def hold(lock: conclave.AsyncLock) -> None:
        locks[op["id"]] = lock
        report(op, event={"token": lock.token})
        try:
            await lock.lost.wait()
        finally:  # `lead` cancels its work after a loss.
            if lock.lost.is_set():
                report(op, event="lost")

    writer = locks[op["lock"]] if "lock" in op else client
    match op["op"]:
        case "get":
            return entry(*await client.get(op["key"]))
        case "put":
            return await writer.put(op["key"], op["value"], **condition(op)) is not None
        case "delete":
            return await client.delete(op["key"])
        case "list":
            return await client.list(op["prefix"])
        case "txn":
            return bool(await writer.txn(**transaction(op)))
        case "increment":
            return int(await client.update(op["key"], increment))
        case "leader":
            return await client.leader(op["name"])
        case "lock":
            async with client.lock(op["name"], op["ttl"], timeout=op.get("wait")) as lock:
                await hold(lock)
                await asyncio.Future()
        case "lead":
            await client.lead(op["name"], hold, op["value"], op["ttl"])
        case "register":
            async with client.register(op["key"], op["value"], op["ttl"]):
                report(op, event="registered")
                await asyncio.Future()
        case "follow":
            async for state in client.follow(op["prefix"]):
                report(op, event=state)
        case "await-key":
            async for state in client.follow(op["prefix"]):
                report(op, event=len(state))
                if op["key"] in state:
                    return state
        case _:
            raise ValueError(f"unknown operation {op['op']}")
    return None


async def run(client: conclave.AsyncClient, op: Operation, running: dict[int, asyncio.Task[None]]) -> None:
    try:
        report(op, result=await perform(client, op))
    except asyncio.CancelledError:
        report(op, result=None)
    except Exception as error:
        report_error(op, error)
    finally:
        del running[op["id"]]


async def main() -> None:
    running: dict[int, asyncio.Task[None]] = {}
    async with conclave.AsyncClient() as client:
        while line := await asyncio.to_thread(sys.stdin.readline):
            op = json.loads(line)
            if op["op"] != "cancel":
                running[op["id"]] = asyncio.create_task(run(client, op, running))
            elif op["id"] in running:
                running[op["id"]].cancel()
        for task in running.values():
            task.cancel()
        await asyncio.gather(*running.values())


asyncio.run(main())
