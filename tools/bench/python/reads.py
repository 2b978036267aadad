"""Usage: reads.py CONCLAVE_URL CONSUL_PORT ROUNDS READS

Times linearizable reads of one key in a closed loop, and prints each client's rounds as JSON.
"""

import asyncio
import json
import sys
import time
from collections.abc import Callable

import consul

import conclave

VALUE = b"x" * 256
url, (consul_port, rounds, reads) = sys.argv[1], map(int, sys.argv[2:])


def read_with_threads() -> None:
    with conclave.Client(endpoints=url) as client:
        for _ in range(reads):
            assert client.get("k")[0] == VALUE


async def read_with_asyncio() -> None:
    async with conclave.AsyncClient(endpoints=url) as client:
        for _ in range(reads):
            assert (await client.get("k"))[0] == VALUE


def read_from_consul() -> None:
    with consul.Consul(port=consul_port, consistency="consistent") as client:
        for _ in range(reads):
            assert client.kv.get("k")[1]["Value"] == VALUE


def measure(read: Callable[[], None]) -> dict[str, float]:
    start, cpu = time.perf_counter(), time.process_time()
    read()
    seconds = {"latencyUs": time.perf_counter() - start, "cpuUs": time.process_time() - cpu}
    return {figure: total / reads * 1e6 for figure, total in seconds.items()}


conclave.Client(endpoints=url).put("k", VALUE)
consul.Consul(port=consul_port).kv.put("k", VALUE)
clients: dict[str, Callable[[], None]] = {
    "Client": read_with_threads,
    "AsyncClient": lambda: asyncio.run(read_with_asyncio()),
    "py-consul": read_from_consul,
}
for warm_up in [*clients.values()] * 3:
    warm_up()
runs: dict[str, list[dict[str, float]]] = {name: [] for name in clients}
for index in range(rounds):
    for name in reversed(clients) if index % 2 else clients:
        runs[name].append(measure(clients[name]))
print(json.dumps(runs))
