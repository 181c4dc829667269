"""Keeps a sum in memory: POST adds the number in its body, GET returns the sum. Arguments: IP PORT"""

import sys
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

total, lock = 0, threading.Lock()


class Handler(BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        body = b"%d" % total
        self.send_response(200)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def do_POST(self) -> None:
        global total
        number = int(self.rfile.read(int(self.headers["Content-Length"])))
        with lock:
            total += number
        self.do_GET()


ThreadingHTTPServer((sys.argv[1], int(sys.argv[2])), Handler).serve_forever()
