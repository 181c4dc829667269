#!/usr/bin/env python3
"""A key-value store with revisions, watches and leases.   usage: store.py IP PORT DATABASE

All nodes share one SQLite database. A request is `POST /OPERATION {"key": …, "value": …}`.

BUG=tombstone: a compaction also discards the deletions at the revision that it keeps.
BUG=repeat: a watch from an old revision begins one revision too early.
BUG=progress: a progress notification overtakes the events.
BUG=renew: a renewal is acknowledged, but does not restart the TTL.
BUG=revoke: a revocation leaves the keys.
"""

from __future__ import annotations

import json
import os
import sqlite3
import sys
import threading
import time
from dataclasses import dataclass
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any

BUG = os.environ.get("BUG")
lock = threading.Lock()
db = sqlite3.connect(sys.argv[3], timeout=60, check_same_thread=False, isolation_level=None)
db.executescript("""
    PRAGMA synchronous = OFF;
    BEGIN IMMEDIATE;
    CREATE TABLE IF NOT EXISTS meta AS SELECT 0 AS revision, 0 AS oldest;
    CREATE TABLE IF NOT EXISTS kv (key PRIMARY KEY, value, revision, lease);
    CREATE TABLE IF NOT EXISTS log (revision, key, value, previous);
    CREATE TABLE IF NOT EXISTS lease (id INTEGER PRIMARY KEY AUTOINCREMENT, ttl, expiry);
    COMMIT;
""")


@dataclass
class Watch:
    key: str | None
    next: int


watches: dict[int, Watch] = {}


def one(query: str, *args: object) -> int | None:
    row = db.execute(query, args).fetchone()
    return int(row[0]) if row else None


def revision() -> int:
    return one("SELECT revision FROM meta") or 0


def batch(_: None, entries: list[Any]) -> dict[str, Any]:
    new, deleted = revision() + 1, []
    for key, value in entries:
        previous = one("SELECT value FROM kv WHERE key = ?", key)
        if value is not None:
            db.execute("REPLACE INTO kv VALUES (?, ?, ?, NULL)", [key, value, new])
        elif db.execute("DELETE FROM kv WHERE key = ?", [key]).rowcount:
            deleted.append(key)
        else:
            continue
        db.execute("INSERT INTO log VALUES (?, ?, ?, ?)", [new, key, value, previous])
        db.execute("UPDATE meta SET revision = ?", [new])
    return {"revision": revision(), "deleted": deleted}


def put(key: str, value: int) -> object:
    return batch(None, [(key, value)])["revision"]


def delete(key: str, _: None) -> object:
    result = batch(None, [(key, None)])
    return result["revision"] if result["deleted"] else None


def read(key: str | None, _: None) -> object:
    if key is not None:
        return one("SELECT value FROM kv WHERE key = ?", key)
    rows = db.execute("SELECT key, value, revision FROM kv")
    return {"revision": revision(), "values": {row[0]: row[1:] for row in rows}}


def compact(_: None, oldest: int) -> None:
    db.execute("UPDATE meta SET oldest = max(oldest, ?)", [oldest])
    db.execute("DELETE FROM log WHERE revision < ?", [oldest])
    if BUG == "tombstone":
        db.execute("DELETE FROM log WHERE revision = ? AND value IS NULL", [oldest])


def watch(key: str | None, request: dict[str, Any]) -> int:
    first = revision() + 1 if request["from"] is None else request["from"] - (BUG == "repeat")
    watches[request["id"]] = Watch(key, first)
    return revision()


def poll(_: None, request: dict[str, Any]) -> list[Any]:
    stream, oldest = watches[request["id"]], one("SELECT oldest FROM meta") or 0
    if stream.next < oldest:
        return [{"compacted": oldest}]
    query = "SELECT * FROM log WHERE revision >= ? AND key = coalesce(?, key) ORDER BY revision"
    events = db.execute(query, [stream.next, stream.key]).fetchall()
    responses: list[Any] = [{"events": events}] if events else []
    stream.next = max(stream.next, revision() + 1)
    if request["progress"] and stream.next == revision() + 1:
        responses.insert(0 if BUG == "progress" else 1, {"progress": revision()})
    return responses


def grant(_: str, request: dict[str, Any]) -> int | None:
    ttl = request["ttl-ms"] / 1000
    return db.execute("INSERT INTO lease VALUES (NULL, ?, ?)", [ttl, time.monotonic() + ttl]).lastrowid


def attach(key: str, request: dict[str, Any]) -> None:
    if one("SELECT id FROM lease WHERE id = ?", request["lease"]) is None:
        raise KeyError(request["lease"])
    put(key, request["value"])
    db.execute("UPDATE kv SET lease = ? WHERE key = ?", [request["lease"], key])


def renew(_: str, request: dict[str, Any]) -> bool:
    query = "UPDATE lease SET expiry = CASE WHEN ? THEN expiry ELSE ? + ttl END WHERE id = ?"
    return db.execute(query, [BUG == "renew", time.monotonic(), request["lease"]]).rowcount > 0


def end(lease: int) -> None:
    keys = db.execute("SELECT key, NULL FROM kv WHERE lease = ?", [lease]).fetchall()
    batch(None, keys)
    db.execute("DELETE FROM lease WHERE id = ?", [lease])


def revoke(_: str, request: dict[str, Any]) -> None:
    if BUG != "revoke":
        end(request["lease"])
    db.execute("DELETE FROM lease WHERE id = ?", [request["lease"]])


OPERATIONS: list[Any] = [put, batch, delete, read, compact, watch, poll, grant, attach, renew, revoke]


class Handler(BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        request = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        operation = next(it for it in OPERATIONS if self.path == f"/{it.__name__}")
        with lock, db:
            db.execute("BEGIN IMMEDIATE")
            for (lease,) in db.execute("SELECT id FROM lease WHERE expiry < ?", [time.monotonic()]).fetchall():
                end(lease)
            try:
                status, result = 200, operation(request["key"], request["value"])
            except KeyError:
                status, result = 404, None
        self.send_response(status)
        self.end_headers()
        self.wfile.write(json.dumps(result).encode())

    def log_message(self, format: str, *args: object) -> None:
        pass


ThreadingHTTPServer((sys.argv[1], int(sys.argv[2])), Handler).serve_forever()
