"""A key-value store with a primary and a backup, and with the bug that the tutorial finds.

store.py NUMBER ADDRESS PEER: node 1 is the primary.
"""

from __future__ import annotations

import contextlib
import http.client
import sys
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

NUMBER, ADDRESS, PEER = sys.argv[1:]
IS_PRIMARY = NUMBER == "1"
values: dict[str, bytes] = {}
lock = threading.Lock()


def ask_peer(method: str, path: str, body: bytes = b"") -> tuple[int, bytes]:
    with contextlib.closing(http.client.HTTPConnection(PEER, timeout=0.2)) as connection:
        try:
            connection.request(method, path, body)
            response = connection.getresponse()
            return response.status, response.read()
        except (OSError, http.client.HTTPException):
            return 504, b""


def write(key: str, value: bytes) -> tuple[int, bytes]:
    if not IS_PRIMARY:
        return ask_peer("PUT", key, value)
    with lock:
        ask_peer("POST", key, value)  # the copy for the backup
        values[key] = value
    return 200, b""


def read(key: str) -> tuple[int, bytes]:
    with lock:
        return (200, values[key]) if key in values else (404, b"")


class Handler(BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        self.respond(*read(self.path))

    def do_PUT(self) -> None:
        self.respond(*write(self.path, self.body()))

    def do_POST(self) -> None:
        values[self.path] = self.body()
        self.respond(200, b"")

    def body(self) -> bytes:
        return self.rfile.read(int(self.headers["Content-Length"]))

    def respond(self, status: int, body: bytes) -> None:
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_: object) -> None:
        pass


host, port = ADDRESS.split(":")
ThreadingHTTPServer((host, int(port)), Handler).serve_forever()
