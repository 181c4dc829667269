"""The model of the IPFS tests. It computes each CID without Kubo."""

import base64
import hashlib


class Content:
    """Content never changes, so there is no state. Clients ask only for what `add` has returned."""

    def add(self, text: str) -> dict[str, str]:
        # CID version 1, a raw block, SHA-256 of 32 bytes.
        cid = bytes.fromhex("01551220") + hashlib.sha256(text.encode()).digest()
        return {"cid": "b" + base64.b32encode(cid).decode().lower().rstrip("="), "text": text}

    def get(self, value: dict[str, str]) -> str:
        return value["text"]

    def find(self, value: dict[str, str]) -> str:
        return value["text"]
