"""Sends a mail for each order. An order stays in the outbox for an hour, and is sent again unless it was confirmed.

mailer.py IP PORT. With BUG=unconfirmed, every tenth confirmation is lost.
"""

from __future__ import annotations

import os
import sys
import threading
from http.server import BaseHTTPRequestHandler, HTTPServer

RETRY_SECONDS = 3600
mails: list[str] = []
confirmed: set[str] = set()


def send(order: str) -> None:
    if order in confirmed:
        return
    mails.append(order)
    if os.environ.get("BUG") != "unconfirmed" or len(mails) % 10 != 0:
        confirmed.add(order)
    threading.Timer(RETRY_SECONDS, send, [order]).start()


class Api(BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        send(self.path.split("/")[-1])
        self.send_response(202)
        self.end_headers()

    def do_GET(self) -> None:
        self.send_response(200)
        self.end_headers()
        self.wfile.write("".join(f"{order}\n" for order in mails).encode())


server = HTTPServer((sys.argv[1], int(sys.argv[2])), Api)
while True:
    server.handle_request()
