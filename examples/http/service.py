"""Follows config/, registers itself under services/, and increments a shared counter.

Usage: python3 service.py NAME. See README.md for the variables.
"""

import logging
import os
import signal
import sys
import threading
import time

import conclave

logging.basicConfig(level=logging.INFO, format="%(message)s", stream=sys.stdout)
signal.signal(signal.SIGTERM, lambda *_: sys.exit())


def follow_config(client: conclave.Client) -> None:
    try:
        for config in client.follow("config/"):
            logging.info("config %s", " ".join(sorted(f"{key}={value}" for key, value in config.items())))
    except conclave.Error as error:
        logging.error("cannot follow the configuration: %s", error)
        os._exit(1)


with conclave.Client() as client, client.register(f"services/{sys.argv[1]}", "10.0.0.5:8080"):
    threading.Thread(target=follow_config, args=[client]).start()
    while True:
        try:
            count = client.update("counter", lambda value: str(int(value or 0) + 1))
            logging.info("count %d", int(count))
        except conclave.Error as error:
            logging.warning("cannot count: %s", error)
        time.sleep(1)
