from __future__ import annotations

import json
from random import Random
from urllib.request import urlopen


class Client:
    def __init__(self, address: str) -> None:
        self.url = f"http://{address}/"
        # For each key, the upload that this client has begun, and its next offset.
        self.unfinished: dict[str, tuple[str, int]] = {}

    def next_operation(self, key: str, random: Random) -> tuple[str, object] | None:
        if key not in self.unfinished:
            return None
        upload, offset = self.unfinished.pop(key)
        if random.random() < 0.25:
            return "commit", upload
        return "chunk", {"upload": upload, "offset": offset, "data": random.choice("ab")}

    def begin(self, key: str, upload: str) -> object:
        return self.remember(key, upload, self.send(key, "begin", upload))

    def chunk(self, key: str, upload: str, offset: int, data: str) -> object:
        return self.remember(key, upload, self.send(key, "chunk", upload, offset, data))

    def commit(self, key: str, upload: str) -> object:
        return self.send(key, "commit", upload)

    def read(self, key: str) -> object:
        return self.send(key, "read")

    def remember(self, key: str, upload: str, offset: object) -> object:
        if isinstance(offset, int):
            self.unfinished[key] = upload, offset
        return offset

    def send(self, *request: object) -> object:
        return json.load(urlopen(self.url, json.dumps(request).encode()))
