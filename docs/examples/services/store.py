#!/usr/bin/env python3
"""A key-value store with ETags and conditional writes.   usage: store.py IP PORT

BUG=cache: a conditional write does not invalidate the cache of reads.
BUG=ignore: If-Match is ignored.
"""

from __future__ import annotations

import os
import sqlite3
import sys
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

BUG = os.environ.get("BUG")
lock = threading.Lock()
cache: dict[str, tuple[bytes, str]] = {}
db = sqlite3.connect("store.db", check_same_thread=False, isolation_level=None)
db.execute("PRAGMA synchronous = OFF")
db.execute("CREATE TABLE IF NOT EXISTS kv (key PRIMARY KEY, value, version)")


def load(key: str) -> tuple[bytes, str] | None:
    """The value and its ETag."""
    row = db.execute("SELECT value, version FROM kv WHERE key = ?", [key]).fetchone()
    return (row[0], f'"v{row[1]}"') if row else None


def get(key: str) -> tuple[bytes, str] | None:
    found = cache.get(key) or load(key)
    if found:
        cache[key] = found
    return found


def put(key: str, value: bytes, etag: str | None) -> int:
    current = load(key)
    if etag and BUG != "ignore" and (not current or current[1] != etag):
        return 412
    upsert = "INSERT INTO kv VALUES (?, ?, 1) ON CONFLICT (key) DO UPDATE SET value = ?, version = version + 1"
    db.execute(upsert, [key, value, value])
    if not (etag and BUG == "cache"):
        cache.pop(key, None)
    return 204


class Handler(BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        with lock:
            found = get(self.path)
        self.send_response(200 if found else 404)
        if found:
            self.send_header("ETag", found[1])
        self.end_headers()
        self.wfile.write(found[0] if found else b"")

    def do_PUT(self) -> None:
        value = self.rfile.read(int(self.headers["Content-Length"]))
        with lock:
            status = put(self.path, value, self.headers["If-Match"])
        self.send_response(status)
        self.end_headers()

    def log_message(self, format: str, *args: object) -> None:
        pass


ThreadingHTTPServer((sys.argv[1], int(sys.argv[2])), Handler).serve_forever()
