"""A saga that books a flight, a hotel and a car, with only the standard library.

usage: app.py ROLE ADDRESS DATA [FLIGHT HOTEL CAR]

The role `agency` coordinates the three services at the given addresses.
BUG=wrong-order cancels the flight before the hotel; BUG=forget does not cancel the hotel.
"""

from __future__ import annotations

import http.client
import json
import os
import sqlite3
import sys
import threading
import time
import urllib.error
import urllib.request
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any

ROLE, ADDRESS, DATA, *ADDRESSES = sys.argv[1:]
SERVICES = dict(zip(("flight", "hotel", "car"), ADDRESSES))
BUG = os.environ.get("BUG")
RETRY_SECONDS = float(os.environ.get("RETRY_SECONDS", "0.1"))

new_trip = threading.Event()
lock = threading.RLock()
db = sqlite3.connect(f"{DATA}/db.sqlite", check_same_thread=False, isolation_level=None)
db.row_factory = sqlite3.Row
db.executescript("""
    PRAGMA journal_mode = WAL;
    CREATE TABLE IF NOT EXISTS trips (trip TEXT PRIMARY KEY, sold_out TEXT, outcome TEXT);
    CREATE TABLE IF NOT EXISTS steps (trip TEXT, step TEXT, at REAL, PRIMARY KEY (trip, step));
""")


def sql(statement: str, *args: object) -> list[dict[str, Any]]:
    with lock:
        return [dict(row) for row in db.execute(statement, args)]


def call(service: str, action: str, trip: dict[str, Any]) -> bool:
    """Repeats a request until the service accepts or refuses it."""
    while True:
        try:
            urllib.request.urlopen(f"http://{SERVICES[service]}/{action}", json.dumps(trip).encode(), 5).close()
            return True
        except urllib.error.HTTPError:
            return False
        except (OSError, http.client.HTTPException):
            time.sleep(RETRY_SECONDS)


def run_saga(trip: dict[str, Any]) -> str:
    booked: list[str] = []
    for service in SERVICES:
        if not call(service, "book", trip):
            for done in booked if BUG == "wrong-order" else reversed(booked):
                if not (BUG == "forget" and done == "hotel"):
                    call(done, "cancel", trip)
            return "cancelled"
        booked.append(service)
    return "booked"


def coordinate() -> None:
    """Runs the open trips. After a crash it repeats their steps, which are idempotent."""
    while True:
        for trip in sql("SELECT * FROM trips WHERE outcome = 'open'"):
            sql("UPDATE trips SET outcome = ? WHERE trip = ?", run_saga(trip), trip["trip"])
        new_trip.wait()
        new_trip.clear()


class Handler(BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        trip = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        if self.path == "/trips":
            sql("INSERT OR IGNORE INTO trips VALUES (?, ?, 'open')", trip["trip"], trip["sold_out"])
            new_trip.set()
            self.answer(202, "open")
        elif self.path == "/book" and trip["sold_out"] == ROLE:
            self.answer(409, "sold out")
        else:
            sql("INSERT OR IGNORE INTO steps VALUES (?, ?, ?)", trip["trip"], f"{self.path[1:]}_{ROLE}", time.time())
            self.answer(200, "done")

    def do_GET(self) -> None:
        if self.path == "/steps":
            self.answer(200, sql("SELECT * FROM steps ORDER BY rowid"))
        elif found := sql("SELECT outcome FROM trips WHERE trip = ?", self.path[len("/trips/") :]):
            self.answer(200, found[0]["outcome"])
        else:
            self.answer(404, "no such trip")

    def answer(self, status: int, value: object) -> None:
        body = json.dumps(value).encode()
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)


if SERVICES:
    threading.Thread(target=coordinate, daemon=True).start()
host, port = ADDRESS.rsplit(":", 1)
ThreadingHTTPServer((host, int(port)), Handler).serve_forever()
