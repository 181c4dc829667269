#!/usr/bin/env python3
"""The client of the IPFS tests.

| operation     | event                                           | outcome                                        |
| ------------- | ----------------------------------------------- | ---------------------------------------------- |
| `add`         | the CID is returned, and all copies are pinned  | ok                                             |
| `write`       | `name/publish` succeeds                         | ok                                             |
| these two     | any error                                       | info: both store data before they can fail     |
| `get`, `read` | any error, also "could not resolve name"        | fail: they change nothing                      |
| `find`        | the node has answered for 12 s, without content | ok, with the result nil                        |
| `find`        | the node does not answer                        | fail; danso repeats it                         |
"""

import base64
import json
import os
import time

from client_loop import Request, serve
from identity import peer_id
from rpc import CommandError, call

COPIES = int(os.environ["COPIES"])
NO_CACHE = {"true": "false", "false": "true"}[os.environ["IPNS_CACHE"]]
IPNS_NAME = peer_id("n1")
TIMEOUT = 2
FIND_TIMEOUT = 12
# The type of the events of `routing/findprovs` that name a provider.
PROVIDER_EVENT = 4
# CID version 1, a raw block, the identity hash: the data follows its length, within the CID.
INLINE_CID = bytes.fromhex("015500")


def add(request: Request) -> dict[str, str]:
    output = call(request.address, "add", {"cid-version": "1"}, 2 * TIMEOUT, request.value.encode())
    cid = json.loads(output)["Hash"]
    nodes = list(request.addresses)
    for distance in range(1, COPIES):
        other = nodes[(nodes.index(request.node) + distance) % len(nodes)]
        if json.loads(call(request.addresses[other], "pin/add", {"arg": cid}, TIMEOUT))["Pins"] != [cid]:
            raise CommandError(f"{other} has not pinned {cid}")
    return {"cid": cid, "text": request.value}


def get(request: Request) -> str:
    """Requires a provider in the DHT, even if the node has the content or could get it from a connected peer."""
    cid = request.value["cid"]
    events = call(request.address, "routing/findprovs", {"arg": cid, "num-providers": "1"}, TIMEOUT)
    if not any(json.loads(event)["Type"] == PROVIDER_EVENT for event in events.splitlines()):
        raise CommandError("the DHT has no provider")
    return call(request.address, "cat", {"arg": cid}, TIMEOUT).decode(errors="backslashreplace")


def find(request: Request) -> str | None:
    deadline = time.monotonic() + FIND_TIMEOUT
    while True:
        try:
            return get(request)
        except CommandError as error:
            if time.monotonic() > deadline:
                os.write(2, f"{request.node} has not found {request.value['text']}: {error}\n".encode())
                return None
        time.sleep(0.5)


def write(request: Request) -> None:
    data = str(request.value).encode()
    cid = "b" + base64.b32encode(INLINE_CID + bytes([len(data)]) + data).decode().lower().rstrip("=")
    output = call(request.address, "name/publish", {"arg": f"/ipfs/{cid}", "resolve": "false"}, 2 * TIMEOUT)
    if json.loads(output)["Value"] != f"/ipfs/{cid}":
        raise CommandError(f"name/publish: {output!r}")


def read(request: Request) -> int:
    options = {"arg": IPNS_NAME, "nocache": NO_CACHE, "dht-timeout": f"{TIMEOUT}s"}
    path = json.loads(call(request.address, "name/resolve", options, 2 * TIMEOUT))["Path"]
    digits = path.removeprefix("/ipfs/b").upper()
    return int(base64.b32decode(digits + "=" * (-len(digits) % 8))[len(INLINE_CID) + 1 :])


class Client:
    def invoke(self, request: Request) -> object:
        return {"add": add, "get": get, "find": find, "write": write, "read": read}[request.f](request)

    def close(self) -> None:
        """No connection outlasts its request."""


if __name__ == "__main__":
    serve(lambda _: Client())
