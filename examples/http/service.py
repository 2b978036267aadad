"""Follows config/, registers itself under services/, and increments a shared counter.

Usage: python3 service.py NAME. See README.md for the variables.
"""
import logging, os, signal, sys, threading, time
import conclave

logging.basicConfig(level=logging.INFO, format="%(message)s", stream=sys.stdout)
signal.signal(signal.SIGTERM, lambda *_: sys.exit())
client = conclave.Client()


def follow_config():
    try:
        for config in client.follow("config/"):
            logging.info("config %s", " ".join(sorted(f"{key}={value}" for key, value in config.items())))
    except conclave.Error as error:
        logging.error("cannot follow the configuration: %s", error)
        os._exit(1)


threading.Thread(target=follow_config, daemon=True).start()
with client.register(f"services/{sys.argv[1]}", "10.0.0.5:8080"):
    while True:
        try:
            value, etag = client.get("counter")
            count = int(value or 0) + 1
            if client.put("counter", str(count), if_match=etag, create=etag is None):
                logging.info("count %d", count)
        except conclave.Error as error:
            logging.warning("cannot count: %s", error)
        time.sleep(1)
