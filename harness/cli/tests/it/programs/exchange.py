"""A caller and a callee that print what they observe of each call, as lines of JSON.

usage: exchange.py callee IP PORT
       exchange.py caller IP PORT CALLEE_IP NAME...

For each operation, the caller makes one call for each name, on a new connection, until one fails.
Calls named `impatient/…` send a blank line after 3 s without a reply.
A caller of `serial` handles one operation at a time.
"""

import json
import os
import select
import socket
import sys
import time
from http.server import BaseHTTPRequestHandler, HTTPServer, ThreadingHTTPServer

role, ip, port, *rest = sys.argv[1:]


def log(event, name, op):
    line = json.dumps({"event": event, "name": name, "op": op, "time": time.time()})
    os.write(1, f"{line}\n".encode())


def call(name, op):
    body = json.dumps({"id": op, "note": "private-body"})
    head = f"POST /{name}?card=private-query HTTP/1.1\r\nAuthorization: Bearer private-header\r\n"
    try:
        connection = socket.create_connection((rest[0], int(port)), timeout=20)
    except OSError:
        return False
    with connection:
        log("sent", name, op)
        try:
            connection.sendall(f"{head}Content-Length: {len(body)}\r\n\r\n{body}".encode())
            if name.startswith("impatient/") and not select.select([connection], [], [], 3)[0]:
                connection.sendall(b"\r\n")
            outcome = "replied" if connection.recv(4096) else "closed"
            if name == "idle" and select.select([connection], [], [], 0.3)[0] and not connection.recv(1):
                outcome += ", closed"
        except ConnectionResetError:
            outcome = "reset"
        except TimeoutError:
            outcome = "timeout"
        log(outcome, name, op)
    return outcome == "replied"


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def do_POST(self):
        op = json.loads(self.rfile.read(int(self.headers["Content-Length"])))["id"]
        if role == "callee":
            log("received", self.path[1:].partition("?")[0], op)
        else:
            # No fault is at the first call. It fails instead of the others while the callee is down.
            all(call(name, op) for name in ["begin", *rest[1:]])
        self.send_response(204)
        self.end_headers()

    def log_request(self, *_):
        """Logs nothing: the report shows the logs of nodes, and must not contain the query."""


server = HTTPServer if "serial" in rest else ThreadingHTTPServer
server((ip, int(port)), Handler).serve_forever()
