"""The generated files, and the model of the BitTorrent tests. Peers do not use this module."""

import hashlib

# The last piece and its last block are shorter than the others.
SIZE = 250_000


def generate(name: str) -> bytes:
    return hashlib.shake_128(name.encode()).digest(SIZE)


class Content:
    """Files never change, so there is no state. Clients ask only for what `publish` has returned."""

    def publish(self, name: str) -> str:
        return name

    def download(self) -> dict[str, object]:
        return {"claimed": ..., "damaged": []}
