"""Runs the scenario that the argument names. driver.go has the same ones."""
import copy, os, sys, threading, time
from contextlib import suppress
import conclave

client, LOCK = conclave.Client(), "jobs/lock"


def report(text):
    os.write(1, f"{text}\n".encode())


def key_of(lock):
    """Returns the holder's key, or the name of the lock if that key is gone."""
    keys = (key for key, value in client.list(f"{LOCK}/", "/").items() if value is not None)
    return next((key for key in keys if client.get(key)[1] == f'"{lock.token}"'), LOCK)


def compete():
    """Ignores the signal of a loss, so that only the lock's writes protect the key."""
    while True:
        with client.lock(LOCK, ttl=2) as lock, suppress(conclave.Error):
            key = f"{key_of(lock)}.fenced/{lock.token}"
            lock.put(key, "")
            time.sleep(0.5)
            unaware = copy.copy(lock)  # After a loss, the original would fail without a request to the server.
            unaware.lost = type(lock.lost)()
            unaware.delete(key)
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
        client.delete(key_of(lock))
        successor = client.lock(LOCK, 600, "successor")
        successor.__enter__()
        try:
            lock.put("jobs/late", "")
        except conclave.LockLost:
            report(f"rejected {lock.lost.is_set()}".lower())
    os._exit(0)  # The successor keeps the lock.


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
