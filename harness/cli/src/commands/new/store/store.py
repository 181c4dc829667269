"""The engine under test. Call your library in the three methods of `Store`, and delete the rest.

Do not catch its errors: an exception ends the process, and danso decides whether a fault explains it.
"""

from __future__ import annotations

import marshal
import os
from zlib import crc32


class Store:
    def __init__(self, folder: str) -> None:
        """Opens the store in this folder, which is empty at first and may later be as a crash left it."""
        self.db = ExampleEngine(folder, log_limit=int(os.environ["LOG_LIMIT"]))

    def write(self, batch: dict[bytes, bytes]) -> None:
        """Sets all of these keys or none, and returns only when they are durable."""
        self.db.commit(batch, sync=os.environ["BUG"] != "no-sync")

    def read(self, key: bytes) -> bytes | None:
        """Returns the value of a key, or None if it has none."""
        return self.db.values.get(key)


class ExampleEngine:
    """A log of batches. Each record has a checksum, a length and the batch."""

    def __init__(self, folder: str, log_limit: int) -> None:
        self.folder, self.path, self.log_limit = folder, f"{folder}/log", log_limit
        self.values: dict[bytes, bytes] = {}
        if "log" in os.listdir(folder):
            self.replay()
        # A new file has no torn record at its end, and no pages that a failed fsync left unwritten.
        self.compact()

    def replay(self) -> None:
        with open(self.path, "rb") as log:
            rest = memoryview(log.read())
        while len(rest) >= 8:
            end = 8 + int.from_bytes(rest[4:8], "big")
            if crc32(rest[4:end]) != int.from_bytes(rest[:4], "big"):
                break
            self.values.update(marshal.loads(rest[8:end]))
            rest = rest[end:]

    def commit(self, batch: dict[bytes, bytes], sync: bool) -> None:
        if self.log.tell() > self.compact_at:
            self.log.close()
            self.compact()
        self.append(batch, sync)
        self.values.update(batch)

    def append(self, batch: dict[bytes, bytes], sync: bool) -> None:
        data = marshal.dumps(batch)
        record = len(data).to_bytes(4, "big") + data
        # A buffered file continues after a short write.
        self.log.write(crc32(record).to_bytes(4, "big") + record)
        self.log.flush()
        if sync:
            os.fsync(self.log)

    def compact(self) -> None:
        """Replaces the log by one that has all values in one record."""
        self.log = open(f"{self.path}.new", "wb")
        self.append(self.values, sync=True)
        os.rename(f"{self.path}.new", self.path)
        directory = os.open(self.folder, os.O_RDONLY)
        os.fsync(directory)
        os.close(directory)
        self.compact_at = self.log.tell() + self.log_limit
