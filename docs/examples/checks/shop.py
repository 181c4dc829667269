"""A shop with one item in stock. With BUG=oversell it sells one too many.

usage: shop.py IP PORT
"""

import json
import os
import sys
from http.server import BaseHTTPRequestHandler, HTTPServer

LOWEST = -1 if os.environ.get("BUG") == "oversell" else 0


class Shop(BaseHTTPRequestHandler):
    stock = 1

    def do_POST(self) -> None:
        available = Shop.stock > LOWEST
        Shop.stock -= available
        self.answer("sold" if available else "sold out")

    def do_GET(self) -> None:
        self.answer(Shop.stock)

    def answer(self, value: object) -> None:
        body = json.dumps(value).encode()
        self.send_response(200)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)


HTTPServer((sys.argv[1], int(sys.argv[2])), Shop).serve_forever()
