"""A register in a file. After a restart it fails some requests, as a pool does with its broken connections."""

import sys
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path

VALUE = Path("value")
broken = 20 if VALUE.exists() else 0


class Register(BaseHTTPRequestHandler):
    def do_GET(self):
        global broken
        broken -= 1
        if broken < 0 and self.command == "POST":
            Path("new").write_text(self.path[1:])
            Path("new").rename(VALUE)
        self.send_response(200 if broken < 0 else 503)
        self.end_headers()
        self.wfile.write(VALUE.read_bytes() if VALUE.exists() else b"null")

    do_POST = do_GET


HTTPServer((sys.argv[1], int(sys.argv[2])), Register).serve_forever(poll_interval=60)
