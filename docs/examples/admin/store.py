#!/usr/bin/env python3
"""A key-value store with an append-only log, which an administrator can compact.

store.py ADDRESS DATA. With FORMAT=2 in the environment it writes its log as JSON, which version 1
cannot read. With BUG=compact, a compaction keeps the oldest value of each key.
"""

from __future__ import annotations

import json
import os
import sys
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

ADDRESS, LOG = sys.argv[1], Path(sys.argv[2], "log")
FORMAT = os.environ.get("FORMAT", "1")
lock = threading.Lock()


def encode(key: str, value: int) -> str:
    return (json.dumps([key, value]) if FORMAT == "2" else f"{key} {value}") + "\n"


def entries() -> list[tuple[str, int]]:
    lines = LOG.read_text().splitlines()
    pairs = (json.loads(line) if FORMAT == "2" and line[0] == "[" else line.split() for line in lines)
    return [(key, int(value)) for key, value in pairs]


class Handler(BaseHTTPRequestHandler):
    def answer(self, status: int, value: object = None) -> None:
        self.send_response(status)
        self.end_headers()
        self.wfile.write(json.dumps(value).encode())

    def body(self) -> str:
        return self.rfile.read(int(self.headers.get("Content-Length", 0))).decode()

    def do_GET(self) -> None:
        with lock:
            value = {"entries": len(entries())} if self.path == "/status" else store.get(self.path)
        self.answer(200, value)

    def do_PUT(self) -> None:
        value = int(self.body())
        with lock, LOG.open("a") as log:
            log.write(encode(self.path, value))
            store[self.path] = value
        self.answer(200)

    def do_POST(self) -> None:
        print("POST", self.path, self.body(), flush=True)
        if self.path != "/compact":
            return self.answer(404, "no such action")
        with lock:
            store.update(reversed(entries()) if os.environ.get("BUG") == "compact" else entries())
            LOG.with_suffix(".new").write_text("".join(encode(*entry) for entry in store.items()))
            LOG.with_suffix(".new").replace(LOG)
        return self.answer(200, "compacted")

    def log_message(self, *_: object) -> None:
        pass


LOG.touch()
store = dict(entries())
print("format", FORMAT, flush=True)
host, port = ADDRESS.rsplit(":", 1)
ThreadingHTTPServer((host, int(port)), Handler).serve_forever()
