#!/usr/bin/env python3
"""`connect.py ADDRESS,...` connects all nodes, and waits until the routing table of each has all the others."""

import json
import sys
import time

from rpc import call

TIMEOUT = 60


def routing_table_size(address: str) -> int:
    table = json.loads(call(address, "stats/dht", {"arg": "lan"}, TIMEOUT))
    return sum(len(bucket["Peers"] or []) for bucket in table["Buckets"] or [])


def connect(addresses: list[str]) -> None:
    # A node has dialled those that started after it in vain, and would wait before it tries again. And Bitswap
    # ignores connections that were opened while a node was starting, so these are replaced.
    for address in addresses:
        for peer in json.loads(call(address, "bootstrap/list", {}, TIMEOUT))["Peers"]:
            call(address, "swarm/connect", {"arg": peer}, TIMEOUT)
            call(address, "swarm/disconnect", {"arg": peer}, TIMEOUT)
            call(address, "swarm/connect", {"arg": peer}, TIMEOUT)
    deadline = time.monotonic() + TIMEOUT
    for address in addresses:
        while routing_table_size(address) < len(addresses) - 1:
            if time.monotonic() > deadline:
                sys.exit(f"the routing table of {address} is incomplete after {TIMEOUT} s")
            time.sleep(0.3)


if __name__ == "__main__":
    connect(sys.argv[1].split(","))
