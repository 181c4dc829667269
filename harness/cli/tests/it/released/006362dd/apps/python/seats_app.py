"""A service that books seats. Replace it with your own. Arguments: IP PORT FOLDER

POST /seats/SEAT/hold   {"user": 1}   200 "held", or 409 "taken"
POST /seats/SEAT/cancel {"user": 1}   200 "cancelled", or 409 "not yours"
GET  /seats/SEAT                      200 {"user": 1}, or {"user": null}

With BUG=race in the environment, `hold` checks and books the seat in two steps.
"""

from __future__ import annotations

import json
import os
import sqlite3
import sys
import threading
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

ip, port, folder = sys.argv[1:]
lock = threading.Lock()
db = sqlite3.connect(f"{folder}/seats.db", isolation_level=None, check_same_thread=False)
db.execute("PRAGMA journal_mode = WAL")
db.execute("CREATE TABLE IF NOT EXISTS holds (seat TEXT PRIMARY KEY, user INTEGER)")


def change(statement: str, seat: str, user: int) -> bool:
    with lock:
        return db.execute(statement, (seat, user)).rowcount == 1


def look(seat: str) -> int | None:
    with lock:
        rows = db.execute("SELECT user FROM holds WHERE seat = ?", (seat,)).fetchall()
    return int(rows[0][0]) if rows else None


def hold(seat: str, user: int) -> tuple[int, str]:
    if os.environ.get("BUG") == "race":
        is_free = look(seat) is None
        time.sleep(0.05)  # as if the price were looked up
        held = is_free and change("INSERT OR REPLACE INTO holds VALUES (?, ?)", seat, user)
    else:
        held = change("INSERT OR IGNORE INTO holds VALUES (?, ?)", seat, user)
    return (200, "held") if held else (409, "taken")


def cancel(seat: str, user: int) -> tuple[int, str]:
    cancelled = change("DELETE FROM holds WHERE seat = ? AND user = ?", seat, user)
    return (200, "cancelled") if cancelled else (409, "not yours")


class Handler(BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        self.respond(200, "ready" if self.path == "/health" else {"user": look(self.path.split("/")[2])})

    def do_POST(self) -> None:
        _, _, seat, action = self.path.split("/")
        user = json.loads(self.rfile.read(int(self.headers["Content-Length"])))["user"]
        self.respond(*{"hold": hold, "cancel": cancel}[action](seat, user))

    def respond(self, status: int, value: object) -> None:
        body = json.dumps(value).encode()
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)


ThreadingHTTPServer.request_queue_size = 128
ThreadingHTTPServer((ip, int(port)), Handler).serve_forever()
