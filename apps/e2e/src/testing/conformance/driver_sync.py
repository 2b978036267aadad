"""Drives conclave.Client for the conformance suite. Closing its own client cancels a long operation."""

import json
import sys
import threading

from driver_protocol import Operation, condition, entry, increment, report, report_error, transaction

import conclave

LONG = ("lock", "lead", "register", "follow")

locks: dict[int, conclave.Lock] = {}


def perform(client: conclave.Client, op: Operation, canceled: threading.Event) -> object:
    def hold(lock: conclave.Lock) -> None:
        locks[op["id"]] = lock
        report(op, event={"token": lock.token})
        lock.lost.wait()
        if not canceled.is_set():
            report(op, event="lost")

    writer = locks[op["lock"]] if "lock" in op else client
    match op["op"]:
        case "get":
            return entry(*client.get(op["key"]))
        case "put":
            return writer.put(op["key"], op["value"], **condition(op)) is not None
        case "delete":
            return client.delete(op["key"])
        case "list":
            return client.list(op["prefix"])
        case "txn":
            return bool(writer.txn(**transaction(op)))
        case "increment":
            return int(client.update(op["key"], increment))
        case "leader":
            return client.leader(op["name"])
        case "lock":
            with client.lock(op["name"], op["ttl"], timeout=op.get("wait")) as lock:
                hold(lock)
                canceled.wait()
        case "lead":
            client.lead(op["name"], hold, op["value"], op["ttl"])
        case "register":
            with client.register(op["key"], op["value"], op["ttl"]):
                report(op, event="registered")
                canceled.wait()
        case "follow":
            for state in client.follow(op["prefix"]):
                report(op, event=state)
        case "await-key":
            for state in client.follow(op["prefix"]):
                report(op, event=len(state))
                if op["key"] in state:
                    return state
        case _:
            raise ValueError(f"unknown operation {op['op']}")
    return None


class Running(threading.Thread):
    def __init__(self, op: Operation, shared: conclave.Client) -> None:
        super().__init__()
        self.op, self.canceled = op, threading.Event()
        self.client = conclave.Client() if op["op"] in LONG else shared

    def run(self) -> None:
        try:
            try:
                result = perform(self.client, self.op, self.canceled)
            finally:
                self.close()
            report(self.op, result=result)
        except conclave.Closed:
            report(self.op, result=None)
        except Exception as error:
            report_error(self.op, error)

    def cancel(self) -> None:
        self.canceled.set()
        threading.Thread(target=self.close).start()

    def close(self) -> None:
        if self.op["op"] in LONG:
            self.client.close()


def main() -> None:
    running: dict[int, Running] = {}
    with conclave.Client() as shared:
        for line in sys.stdin:
            op = json.loads(line)
            if op["op"] != "cancel":
                running = {number: one for number, one in running.items() if one.is_alive()}
                running[op["id"]] = Running(op, shared)
                running[op["id"]].start()
            elif op["id"] in running:
                running[op["id"]].cancel()
        for one in running.values():
            one.cancel()
    for one in running.values():
        one.join()


main()
