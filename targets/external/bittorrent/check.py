#!/usr/bin/env python3
"""`check.py ADDRESS,...` lets every peer complete every published file, and prints the wrong and incomplete copies."""

import hashlib
import itertools
import json
import os
import sys
import time

from client import call, torrent
from content import generate

# Seconds in which no peer completes a file. With these tests' settings, a peer waits up to 32 s before it reconnects.
STALL_TIMEOUT = 60


def published() -> list[str]:
    with open(os.environ["DANSO_HISTORY"]) as history:
        events = map(json.loads, history)
        return [event["value"] for event in events if (event.get("f"), event.get("type")) == ("publish", "ok")]


def check(addresses: list[str]) -> None:
    pending = set(itertools.product(addresses, published()))
    if not pending:
        sys.exit("no file was published")
    for address, name in pending:
        call(address, "add", name, torrent(name))
    deadline = time.monotonic() + STALL_TIMEOUT
    while pending and time.monotonic() < deadline:
        time.sleep(1)
        for address, name in sorted(pending):
            if (digest := call(address, "hash-file", name)) is not None:
                pending.remove((address, name))
                deadline = time.monotonic() + STALL_TIMEOUT
                if digest != hashlib.sha256(generate(name)).hexdigest():
                    print(f"{address} seeds {name} with wrong contents")
    for address, name in sorted(pending):
        print(f"{address} has not completed {name}")


if __name__ == "__main__":
    check(sys.argv[1].split(","))
