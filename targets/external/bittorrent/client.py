#!/usr/bin/env python3
"""The client of the BitTorrent tests. It creates the torrents and gives them to the peers.

| operation  | event                                                | outcome                                        |
| ---------- | ---------------------------------------------------- | ---------------------------------------------- |
| `publish`  | the peer has synced the file and its torrent         | ok                                             |
| `download` | the peer has the torrent, and has read its pieces    | ok, with their number and those that are wrong |
| these two  | any error                                            | info: the peer may have added the torrent      |
"""
# mypy: disable-error-code="import-not-found"

import functools
import hashlib
import http.client
import json
import os
import tempfile
from contextlib import closing
from pathlib import Path
from typing import Any

import libtorrent as lt
from client_loop import Request, serve
from content import SIZE, generate

PIECE_SIZE = int(os.environ["PIECE_SIZE"])
FORMAT = {"hybrid": 0, "v1": lt.create_torrent.v1_only, "v2": lt.create_torrent.v2_only}[os.environ["FORMAT"]]
TIMEOUT = 10


@functools.cache
def torrent(name: str) -> bytes:
    """A private torrent without trackers, DHT nodes or web seeds."""
    creator = lt.create_torrent([lt.create_file_entry(name, SIZE)], PIECE_SIZE, FORMAT)
    creator.set_priv(True)
    with tempfile.TemporaryDirectory() as folder:
        Path(folder, name).write_bytes(generate(name))
        lt.set_piece_hashes(creator, folder)
    return bytes(lt.bencode(creator.generate()))


def call(address: str, command: str, name: str, body: bytes = b"") -> Any:  # noqa: ANN401
    with closing(http.client.HTTPConnection(address, timeout=TIMEOUT)) as connection:
        connection.request("POST", f"/{command}/{name}", body)
        response = connection.getresponse()
        result = json.load(response)
    if response.status != 200:
        raise http.client.HTTPException(f"{command}: {result}")
    return result


def publish(request: Request) -> object:
    call(request.address, "store", request.value, generate(request.value))
    call(request.address, "add", request.value, torrent(request.value))
    return request.value


def download(request: Request) -> object:
    call(request.address, "add", request.value, torrent(request.value))
    claimed = call(request.address, "hash-pieces", request.value)
    data = generate(request.value)
    expected = [hashlib.sha256(data[start : start + PIECE_SIZE]).hexdigest() for start in range(0, SIZE, PIECE_SIZE)]
    return {"claimed": len(claimed), "damaged": [piece for piece, digest in claimed if digest != expected[piece]]}


class Client:
    def invoke(self, request: Request) -> object:
        return {"publish": publish, "download": download}[request.f](request)

    def close(self) -> None:
        """No connection outlasts its request."""


if __name__ == "__main__":
    serve(lambda _: Client())
