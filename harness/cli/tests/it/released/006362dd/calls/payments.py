"""Makes one charge for each idempotency key. GET lists the orders that were charged more than once.

usage: payments.py IP PORT
"""

from __future__ import annotations

import json
import sys
from collections import Counter
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

order_by_key: dict[str, str] = {}


class Payments(BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        charge = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        order_by_key.setdefault(charge["key"], charge["order"])
        self.respond(201, "")

    def do_GET(self) -> None:
        charges = Counter(order_by_key.copy().values())
        self.respond(200, "".join(f"{order}\n" for order, count in charges.items() if count > 1))

    def respond(self, status: int, text: str) -> None:
        self.send_response(status)
        self.send_header("Content-Length", str(len(text)))
        self.end_headers()
        self.wfile.write(text.encode())


ThreadingHTTPServer((sys.argv[1], int(sys.argv[2])), Payments).serve_forever()
