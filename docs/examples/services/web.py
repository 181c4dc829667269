#!/usr/bin/env python3
"""Forwards requests to the host `db`, and exits if that is down at its start.   usage: web.py IP PORT"""
import socket
import sys
from http.client import HTTPConnection
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

DB = ("db", 5000)


class Handler(BaseHTTPRequestHandler):
    def forward(self) -> None:
        body = self.rfile.read(int(self.headers["Content-Length"] or 0))
        try:
            connection = HTTPConnection(*DB, timeout=0.5)
            connection.request(self.command, self.path, body)
            answer = connection.getresponse()
            status, body = answer.status, answer.read()
        except OSError:
            status, body = 502, b""
        self.send_response(status)
        self.end_headers()
        self.wfile.write(body)

    do_GET = do_PUT = forward

    def log_message(self, format: str, *args: object) -> None:
        pass


socket.create_connection(DB, timeout=1).close()
ThreadingHTTPServer((sys.argv[1], int(sys.argv[2])), Handler).serve_forever()
