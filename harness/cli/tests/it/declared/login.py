"""A set behind a slow login. Only the role `auth` has the login, and only `api` has the set."""

import json
import sys
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

ROLE, IP, PORT = sys.argv[1:]
COOKIE = "sid=0a1b2c3d4e5f"
elements = []


class Handler(BaseHTTPRequestHandler):
    def answer(self, status, body):
        self.send_response(status)
        if ROLE == "auth":
            self.send_header("Set-Cookie", COOKIE)
        self.end_headers()
        self.wfile.write(body.encode())

    def do_GET(self):
        self.answer(200, json.dumps(elements))

    def do_POST(self):
        body = self.rfile.read(int(self.headers["Content-Length"])).decode()
        if ROLE == "auth" and body == "right":
            time.sleep(2.5)
            self.answer(200, "")
        elif self.headers["Cookie"] != COOKIE:
            self.answer(401, f"{body} is rejected")
        else:
            elements.append(int(body))
            self.answer(500 if len(elements) < 3 else 200, f"<b>\x1b[2J {COOKIE}")


ThreadingHTTPServer((IP, int(PORT)), Handler).serve_forever()
