"""Shopping carts in PostgreSQL, with a lock for each in Redis. Usage: app.py [migrate]

POST /carts/CART with an item's number adds the item, and answers 204, or 409 if the cart is busy.
GET /carts/CART answers the list of its items.
With BUG=race in the environment, a write relies on the lock alone, although the lock can expire.
"""

# mypy: disable-error-code="import-not-found, import-untyped"

from __future__ import annotations

import json
import os
import secrets
import sys
import time
from collections.abc import Iterator
from contextlib import closing, contextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import psycopg2
import redis

HAS_RACE = os.environ.get("BUG") == "race"
LOCKS = redis.Redis.from_url(os.environ["REDIS_URL"], socket_timeout=1)
LOCK_MS = 300
UNLOCK = "if redis.call('get', KEYS[1]) == ARGV[1] then redis.call('del', KEYS[1]) end"
SAVE = "INSERT INTO carts VALUES (%(cart)s, %(new)s) ON CONFLICT (id) DO UPDATE SET items = %(new)s"
IF_UNCHANGED = " WHERE carts.items = %(old)s::bigint[]"


class BusyError(Exception):
    """Another request is changing the cart."""


def connect() -> psycopg2.extensions.connection:
    db = psycopg2.connect(os.environ["DATABASE_URL"], connect_timeout=2)
    db.autocommit = True
    return db


@contextmanager
def locked(cart: str) -> Iterator[None]:
    token = secrets.token_hex()
    if not LOCKS.set(cart, token, nx=True, px=LOCK_MS):
        raise BusyError
    try:
        yield
    finally:
        LOCKS.eval(UNLOCK, 1, cart, token)


class Handler(BaseHTTPRequestHandler):
    """Serves one connection. After an error it closes that, and its connection to the database."""

    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def handle(self) -> None:
        with closing(connect()) as db:
            self.sql = db.cursor()
            super().handle()

    def items(self) -> list[int]:
        self.sql.execute("SELECT items FROM carts WHERE id = %s", [self.path])
        row = self.sql.fetchone()
        return list(row[0]) if row else []

    def add(self, item: int) -> None:
        with locked(self.path):
            old = self.items()
            time.sleep(0.02)  # Stands for a call of the pricing service.
            values = {"cart": self.path, "old": old, "new": [*old, item]}
            self.sql.execute(SAVE if HAS_RACE else SAVE + IF_UNCHANGED, values)
            if self.sql.rowcount == 0:
                raise BusyError

    def answer(self, status: int, body: str = "") -> None:
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body.encode())

    def do_GET(self) -> None:
        self.answer(200, json.dumps(self.items()))

    def do_POST(self) -> None:
        try:
            self.add(int(self.rfile.read(int(self.headers["Content-Length"]))))
        except BusyError:
            self.answer(409)
        else:
            self.answer(204)


class Server(ThreadingHTTPServer):
    request_queue_size = 128


if __name__ == "__main__":
    if sys.argv[1:] == ["migrate"]:
        with closing(connect()) as database:
            database.cursor().execute("CREATE TABLE IF NOT EXISTS carts (id text PRIMARY KEY, items bigint[])")
    else:
        Server(("0.0.0.0", 8080), Handler).serve_forever()
