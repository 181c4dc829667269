"""A service of shopping carts. Replace it with your own. Arguments: IP PORT

POST /carts                          201 and the new cart
POST /carts/ID/items {"price": 3}    200 and the cart, or 409 if it is paid
POST /carts/ID/checkout              the same
GET  /carts/ID                       200 and the cart

With BUG=race in the environment, a request reads and writes its cart without a lock.
"""

from __future__ import annotations

import json
import os
import sys
import threading
import time
import uuid
from contextlib import nullcontext
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any

lock = nullcontext() if os.environ.get("BUG") == "race" else threading.Lock()
carts: dict[str, dict[str, Any]] = {}


def create() -> tuple[int, object]:
    key = uuid.uuid4().hex
    carts[key] = {"id": key, "total": 0, "paid": None, "updated": time.time()}
    return 201, carts[key]


def update(key: str, action: str, body: dict[str, int]) -> tuple[int, object]:
    with lock:
        cart = carts[key]
        if cart["paid"] is not None:
            return 409, "the cart is paid"
        time.sleep(0.01)  # as if a database were asked
        change = {"total": cart["total"] + body["price"]} if action == "items" else {"paid": cart["total"]}
        carts[key] = cart = {**cart, **change, "updated": time.time()}
        return 200, cart


class Handler(BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        self.respond(200, "ready" if self.path == "/health" else carts[self.path.split("/")[2]])

    def do_POST(self) -> None:
        body = json.loads(self.rfile.read(int(self.headers["Content-Length"])) or "{}")
        parts = self.path.split("/")[2:]
        self.respond(*(update(parts[0], parts[1], body) if parts else create()))

    def respond(self, status: int, value: object) -> None:
        self.send_response(status)
        self.end_headers()
        self.wfile.write(json.dumps(value).encode())


ThreadingHTTPServer((sys.argv[1], int(sys.argv[2])), Handler).serve_forever()
