"""A set that all nodes keep in one file. MODE says what a node does after it has been restarted."""

import json
import os
import pathlib
import sys
import threading
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

MODE = os.environ.get("MODE", "")
ELEMENTS = pathlib.Path(__file__).with_name("elements")
STARTED = pathlib.Path("started")
IS_RESTARTED = STARTED.exists()
RESTARTS = len(STARTED.read_text()) + 1 if IS_RESTARTED else 0
BEGAN = time.monotonic()


def add(value):
    with ELEMENTS.open("a") as file:
        file.write(f"{value}\n")


def elements():
    return [int(line) for line in ELEMENTS.read_text().split()]


class Handler(BaseHTTPRequestHandler):
    requests = 0
    has_written = False

    def do_POST(self):
        if MODE == "slow" and elements():
            time.sleep(8)
        status = self.status({"read-only": 500, "payment": 402})
        if status == 200 and not (MODE == "drops" and IS_RESTARTED):
            add(self.path[1:])
            Handler.has_written = True
        self.respond(status, "null")

    def do_GET(self):
        Handler.requests += 1
        is_mixed_up = MODE == "mixed-up" and Handler.requests == 1
        hidden = int(MODE == "hides-until-write" and IS_RESTARTED and not Handler.has_written)
        self.respond(self.status({}), "OK" if is_mixed_up else json.dumps(elements()[hidden:]))

    def status(self, by_mode):
        if not IS_RESTARTED:
            return 200
        is_open = MODE == "breaker" and time.monotonic() < BEGAN + 4
        is_dead = MODE == "dead" or MODE == "dead-until-restart" and RESTARTS == 1
        return 503 if is_open or is_dead else by_mode.get(MODE, 200)

    def respond(self, status, body):
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body.encode())


if not IS_RESTARTED:
    ELEMENTS.write_text("")
elif MODE == "redeliver":
    threading.Timer(6, lambda: add(elements()[0])).start()
STARTED.write_text("." * RESTARTS)
ThreadingHTTPServer((sys.argv[1], 7000), Handler).serve_forever()
