"""Seat booking over SQLite, written without any knowledge of danso. Usage: service.py IP PORT

POST /seats/SEAT/hold, /confirm or /cancel with {"user": USER} answers 200 or 409.
GET /seats/SEAT answers {"user": USER or null}.
With BUG=race in the environment, `hold` checks the seat and takes it in separate transactions.
"""

from __future__ import annotations

import json
import os
import sqlite3
import sys
import time
from contextlib import closing
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

HAS_RACE = os.environ.get("BUG") == "race"
UPDATES = {
    "confirm": "UPDATE bookings SET confirmed = 1 WHERE seat = ? AND user = ? AND NOT confirmed",
    "cancel": "DELETE FROM bookings WHERE seat = ? AND user = ?",
}


def connect() -> sqlite3.Connection:
    db = sqlite3.connect("seats.db", timeout=30, isolation_level=None)
    db.execute("PRAGMA synchronous = NORMAL")
    return db


def owner(db: sqlite3.Connection, seat: str) -> int | None:
    row = db.execute("SELECT user FROM bookings WHERE seat = ?", (seat,)).fetchone()
    return int(row[0]) if row else None


def hold(db: sqlite3.Connection, seat: str, user: int) -> tuple[int, str]:
    with db:
        if not HAS_RACE:
            db.execute("BEGIN IMMEDIATE")
        if owner(db, seat) is not None:
            return 409, "taken"
        time.sleep(0.015)  # Stands for a call of the pricing service.
        db.execute("INSERT INTO bookings VALUES (?, ?, 0)", (seat, user))
        return 200, "held"


def update(db: sqlite3.Connection, action: str, seat: str, user: int) -> tuple[int, str]:
    is_changed = db.execute(UPDATES[action], (seat, user)).rowcount > 0
    return (200, action) if is_changed else (409, "not yours")


class Handler(BaseHTTPRequestHandler):
    def answer(self, status: int, result: object) -> None:
        body = json.dumps(result).encode()
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def do_GET(self) -> None:
        with closing(connect()) as db:
            self.answer(200, {"user": owner(db, self.path.split("/")[2])})

    def do_POST(self) -> None:
        _, _, seat, action = self.path.split("/")
        user = json.loads(self.rfile.read(int(self.headers["Content-Length"])))["user"]
        with closing(connect()) as db:
            if action == "hold":
                self.answer(*hold(db, seat, user))
            else:
                self.answer(*update(db, action, seat, user))


class Server(ThreadingHTTPServer):
    request_queue_size = 128


if __name__ == "__main__":
    with closing(connect()) as database:
        database.execute("PRAGMA journal_mode = WAL")
        database.execute("CREATE TABLE IF NOT EXISTS bookings (seat, user, confirmed)")
        Server((sys.argv[1], int(sys.argv[2])), Handler).serve_forever()
