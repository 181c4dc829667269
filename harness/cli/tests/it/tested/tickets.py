"""A service that issues ticket numbers. MODE selects a defect; its files survive a kill."""

import contextlib
import os
import pathlib
import sys
import threading
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

MODE = os.environ.get("MODE", "")
STARTED = pathlib.Path("started")
IS_RESTARTED = STARTED.exists()
LOCK = contextlib.nullcontext() if MODE == "race" else threading.Lock()
STATUS_AFTER_RESTART = {"read-only": 500, "unavailable": 503}


class Tickets:
    """The model."""

    def __init__(self):
        self.count = 0

    def take(self):
        self.count += 1
        return self.count

    def read(self):
        return self.count


class Handler(BaseHTTPRequestHandler):
    def do_POST(self):
        if IS_RESTARTED and MODE in STATUS_AFTER_RESTART and not os.path.exists("repaired"):
            return self.respond(STATUS_AFTER_RESTART[MODE], 0)
        with LOCK, open(self.path[1:], "ab") as file:
            count = file.tell() + 1
            time.sleep(0.002)
            file.write(b".")
        return self.respond(200, count)

    def do_GET(self):
        with LOCK, open(self.path[1:], "ab") as file:
            count = file.tell()
        self.respond(200, count)

    def respond(self, status, count):
        body = b"%d" % count
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)


if __name__ == "__main__":
    STARTED.touch()
    if IS_RESTARTED:
        time.sleep(float(os.environ.get("START", "0")))
    ThreadingHTTPServer((sys.argv[1], 7000), Handler).serve_forever()
