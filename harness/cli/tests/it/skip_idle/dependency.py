"""A service that exits at its start if its dependency is down. With BUG=stuck, it never serves after a restart.

dependency.py IP PORT [IP AND PORT OF THE DEPENDENCY]
"""

import os
import socket
import sys
import threading
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path

ip, port, *dependency = sys.argv[1:]
if dependency:
    socket.create_connection((dependency[0], int(dependency[1])), timeout=1).close()
    if os.environ["BUG"] == "stuck" and Path("started").exists():
        threading.Event().wait()
    Path("started").touch()


class Service(BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(200)
        self.end_headers()


HTTPServer((ip, int(port)), Service).serve_forever(poll_interval=60)
