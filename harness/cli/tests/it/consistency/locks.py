#!/usr/bin/env python3
# Locks without fencing tokens, served over HTTP on the port given. With `--careless` every third
# request for a lock that is held succeeds.
import itertools
import sys
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

mutex, holders, refusals = threading.Lock(), {}, itertools.count()


class Handler(BaseHTTPRequestHandler):
    def do_POST(self):
        _, action, lock, owner = self.path.split("/")
        with mutex:
            granted = holders.setdefault(lock, owner) == owner
            if granted and action == "release":
                del holders[lock]
            if not granted and "--careless" in sys.argv:
                granted = next(refusals) % 3 == 0
        self.send_response(200 if granted else 409)
        self.send_header("Content-Length", "0")
        self.end_headers()

    def log_message(self, *_):
        pass


ThreadingHTTPServer((sys.argv[1], int(sys.argv[2])), Handler).serve_forever()
