"""Runs the scenario that the argument names. driver.go has the same ones."""
import os, sys, threading, time
from contextlib import suppress
import conclave

client, LOCK = conclave.Client(), "jobs/lock"


def report(text):
    os.write(1, f"{text}\n".encode())


def compete():
    """Ignores the signal of a loss, so that only the lock's writes protect the key."""
    while True:
        with client.lock(LOCK, ttl=2) as lock, suppress(conclave.Error):
            lock.put(f"{LOCK}.fenced/{lock.token}", "")
            time.sleep(0.5)
            conclave.Lock(client, LOCK, lock.token).delete(f"{LOCK}.fenced/{lock.token}")
            report("wrote")


def queue():
    def work():
        with client.lock(LOCK, ttl=600) as lock:
            lock.put("jobs/count", (client.get("jobs/count")[0] or b"") + b"x")

    for _ in range(200):
        threading.Thread(target=work).start()


def lose():
    with client.lock(LOCK, ttl=600) as lock:
        try:
            with client.lock(LOCK, timeout=1):
                report("held twice")
        except TimeoutError:
            report("timeout")
        client.delete(LOCK)
        client.put(LOCK, "successor")
        try:
            lock.put("jobs/late", "")
        except conclave.LockLost:
            report(f"rejected {lock.lost.is_set()}".lower())


def renew():
    report(f"renewed {client.renew(LOCK, '1')}".lower())


def release():
    with client.lock(LOCK, ttl=600):
        pass


def level():
    for key, value in client.list("jobs/", "/").items():
        report(f"{key} {'folder' if value is None else len(value)}")


def serve():
    def follow():
        for config in client.follow("config/", lambda is_stale: report(f"stale {is_stale}".lower())):
            report(f"config {len(config)}")

    threading.Thread(target=follow, daemon=True).start()
    with client.register("services/a", "", ttl=8):
        with client.lock(LOCK, ttl=8) as lock:
            report("held")
            lock.lost.wait()
            report("lost")
        threading.Event().wait()


globals()[sys.argv[1]]()
