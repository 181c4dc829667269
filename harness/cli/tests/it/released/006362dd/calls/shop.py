"""Charges each order at the payment service, and retries if that fails.

Each attempt has a new idempotency key, which is the bug. With FIXED=1, the key is the id of the order.

usage: shop.py IP PORT PAYMENTS
"""

import json
import os
import sys
import uuid
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.request import urlopen

ATTEMPTS = 3


def charge(order: str) -> bool:
    for _ in range(ATTEMPTS):
        key = order if os.environ.get("FIXED") else str(uuid.uuid4())
        body = json.dumps({"order": order, "key": key}).encode()
        try:
            with urlopen(f"http://{sys.argv[3]}/charges", body, timeout=1):
                return True
        except OSError as error:
            print(f"cannot charge {order}: {error}", file=sys.stderr)
    return False


class Shop(BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        order = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        self.send_response(204 if charge(order["id"]) else 502)
        self.end_headers()


ThreadingHTTPServer((sys.argv[1], int(sys.argv[2])), Shop).serve_forever()
