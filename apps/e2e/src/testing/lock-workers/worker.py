"""Increments the counter under the lock until the file `stop` exists. It works with every release of the client."""
import os
import sys
import conclave

client = conclave.Client()
while not os.path.exists("stop"):
    with client.lock("app/lock", ttl=int(os.environ["TTL"])) as lock:
        with open("log", "a", buffering=1) as log:
            log.write(f"begin {sys.argv[1]}\n")
            count = int(client.get("app/counter")[0]) + 1
            lock.put("app/counter", str(count))
            log.write(f"end {sys.argv[1]} {count}\n")
