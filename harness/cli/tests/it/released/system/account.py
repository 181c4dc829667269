"""Accounts: account.py IP PORT [DATABASE]. Without the last argument, it is the database.

In the $MODE `race`, a deposit reads and writes its balance without a lock.
"""

import os
import sys
import threading
import time
from contextlib import nullcontext
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.request import Request, urlopen

ip, port, *database = sys.argv[1:]
lock = nullcontext() if os.environ["MODE"] == "race" else threading.Lock()
balances = {}


def call(method, path, body=None):
    with urlopen(Request(f"http://{database[0]}{path}", body, method=method)) as response:
        return int(response.read())


class Handler(BaseHTTPRequestHandler):
    def do_POST(self):
        with lock:
            balance = call("GET", self.path)
            time.sleep(0.05)
            call("PUT", self.path, b"%d" % (balance + 5))
        self.respond(5)

    def do_PUT(self):
        balances[self.path] = int(self.rfile.read(int(self.headers["Content-Length"])))
        self.respond(0)

    def do_GET(self):
        self.respond(call("GET", self.path) if database else balances.get(self.path, 0))

    def respond(self, number):
        self.send_response(200)
        self.send_header("Content-Length", len(str(number)))
        self.end_headers()
        self.wfile.write(b"%d" % number)


ThreadingHTTPServer((ip, int(port)), Handler).serve_forever()
