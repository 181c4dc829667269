"""Waits 0.2 s in each request, as for the end of a lease, and logs if that wait was short."""
import multiprocessing
import os
import sys
import threading
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

never = multiprocessing.Semaphore(0)
WAITS = {"sleep": time.sleep, "event": threading.Event().wait, "semaphore": lambda s: never.acquire(timeout=s)}


class Handler(BaseHTTPRequestHandler):
    def do_POST(self):
        began = time.monotonic()
        WAITS[os.environ.get("WAIT", "sleep")](0.2)
        if time.monotonic() - began < 0.1:
            print(f"woke early, after {time.monotonic() - began:.4f} s of its own monotonic clock", flush=True)
        self.send_response(204)
        self.end_headers()

    def log_message(self, *_):
        pass


ThreadingHTTPServer((sys.argv[1], int(sys.argv[2])), Handler).serve_forever()
