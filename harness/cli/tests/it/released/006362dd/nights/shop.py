"""Books each order at the next of $ROUTES of the bank, and retries.   usage: shop.py IP PORT BANK

At the routes in $BUGS, each retry has a new idempotency key.
"""

import contextlib
import itertools
import json
import os
import sys
from http.client import HTTPException
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.request import urlopen

routes = itertools.cycle(os.environ["ROUTES"].split())


def book(route: str, order: str) -> bool:
    for attempt in range(3):
        key = f"{order}/{attempt}" if route in os.environ["BUGS"].split() else order
        body = json.dumps({"order": order, "key": key, "amount": int(os.environ["AMOUNT"])})
        with contextlib.suppress(OSError, HTTPException):
            urlopen(f"http://{sys.argv[3]}/{route}", body.encode(), timeout=3).close()
            return True
    return False


class Shop(BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        order = json.loads(self.rfile.read(int(self.headers["Content-Length"])))["id"]
        self.send_response(204 if book(next(routes), order) else 502)
        self.end_headers()


ThreadingHTTPServer.request_queue_size = 128
ThreadingHTTPServer((sys.argv[1], int(sys.argv[2])), Shop).serve_forever()
