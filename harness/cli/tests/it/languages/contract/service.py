"""The service of `danso new app`, with the misbehaviour in $CASE. Most begin with its first restart."""

import collections
import itertools
import json
import os
import pathlib
import socket
import struct
import sys
import threading
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

STARTED = pathlib.Path("started")
CASE = os.environ["CASE"] if STARTED.exists() != (os.environ["CASE"] == "redirect") else ""
MUTEX = threading.Lock()
REQUESTS = itertools.count(1)
# The broken pool serves every fourth write of each kind to each seat, so that none fails throughout by chance.
WRITES = collections.defaultdict(lambda: itertools.count(1))
LOCKED = []


def perform(seat, action=None, user=None):
    file = pathlib.Path(f"seat-{seat}")
    owner = int(file.read_text()) if file.exists() else 0
    if action is None:
        return owner
    if owner != (0 if action == "hold" else int(user)):
        return "taken" if action == "hold" else "not yours"
    pathlib.Path("new").write_text(user if action == "hold" else "0")
    os.rename("new", file)
    return "held" if action == "hold" else "cancelled"


class Handler(BaseHTTPRequestHandler):
    def do_GET(self):
        number, path = next(REQUESTS), self.path.split("/")[2:]
        is_write = len(path) > 1
        if is_write and not LOCKED:
            LOCKED.append(path[0])
        is_pool_broken = CASE == "pool" and next(WRITES[tuple(path[:2])]) % 4
        if CASE == "timeout" and is_write:
            time.sleep(10)
        elif CASE == "reset" and is_write:
            self.connection.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
            os.close(self.connection.detach())
        elif is_write and (CASE == "error" or CASE == "lock" and path[0] in LOCKED or is_pool_broken):
            self.respond(503, "")
        else:
            with MUTEX:
                body = json.dumps(perform(*path))
            if CASE == "redirect" and body in ('"held"', '"cancelled"') and number % 2:
                self.respond(303, "", Location=f"http://{sys.argv[1]}:1/")
            else:
                self.respond(200, f"Warning: {body}" if CASE == "unreadable" and number % 3 == 0 else body)

    do_POST = do_GET

    def respond(self, status, body, **headers):
        self.send_response(status)
        for name, value in {"Content-Length": len(body), **headers}.items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(body.encode())

    def log_message(self, *_):
        pass


STARTED.touch()
ThreadingHTTPServer.request_queue_size = 64
ThreadingHTTPServer((sys.argv[1], int(sys.argv[2])), Handler).serve_forever()
