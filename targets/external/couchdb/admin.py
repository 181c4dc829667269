#!/usr/bin/env python3
"""`setup ADDRESSES SHARDS REVS_LIMIT` forms the cluster. `compare ADDRESSES` prints the revisions if nodes differ."""

import sys
import time

from api import DATABASE, call, local_shards, local_winners

TIMEOUT = 60


def setup(addresses: list[str], shards: int, revs_limit: int) -> None:
    first = addresses[0]
    for address in addresses[1:]:
        name = call(address, "GET", "/_node/_local", timeout=TIMEOUT)["name"]
        call(first, "PUT", f"/_node/_local/_nodes/{name}", {}, TIMEOUT)
    deadline = time.monotonic() + TIMEOUT
    for address in addresses:
        while min(map(len, call(address, "GET", "/_membership", timeout=TIMEOUT).values())) < len(addresses):
            if time.monotonic() > deadline:
                sys.exit(f"{address} has not joined the cluster within {TIMEOUT} s")
            time.sleep(0.3)
    # The short timeout of the test is not enough to create a database on a busy machine.
    setting = "/_node/_local/_config/fabric/request_timeout"
    short = call(first, "PUT", setting, str(TIMEOUT * 1000), TIMEOUT)
    # Without `_users`, each node logs an error every few seconds.
    call(first, "PUT", "/_users?q=1", timeout=TIMEOUT)
    call(first, "PUT", f"/{DATABASE}?q={shards}", timeout=TIMEOUT)
    call(first, "PUT", f"/{DATABASE}/_revs_limit", revs_limit, TIMEOUT)
    call(first, "PUT", setting, short, TIMEOUT)


def revisions(address: str) -> list[str]:
    documents = [doc for shard in local_shards(address) for doc in local_winners(address, shard)]
    return sorted(f"{doc['_id']}: {doc['_rev']}, conflicts {sorted(doc.get('_conflicts', []))}" for doc in documents)


def compare(addresses: list[str]) -> None:
    stored = {address: revisions(address) for address in addresses}
    for address, lines in stored.items():
        for line in lines:
            if any(line not in other for other in stored.values()):
                print(address, line)


if __name__ == "__main__":
    if sys.argv[1] == "setup":
        setup(sys.argv[2].split(","), int(sys.argv[3]), int(sys.argv[4]))
    else:
        compare(sys.argv[2].split(","))
