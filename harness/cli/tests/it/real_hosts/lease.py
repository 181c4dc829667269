"""Waits 0.2 s in each request, as for the end of a lease, and logs if that wait was short."""
import ctypes
import errno
import multiprocessing
import os
import sys
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

never = multiprocessing.Semaphore(0)
libc = ctypes.CDLL(None, use_errno=True)


def wait_for_event(seconds):
    """Waits until a monotonic deadline. So does `threading.Event`, but only in some builds of Python."""
    semaphore = (ctypes.c_long * 4)()
    libc.sem_init(semaphore, 0, 0)
    deadline = (ctypes.c_long * 2)(*divmod(time.monotonic_ns() + int(seconds * 1e9), 10**9))
    while libc.sem_clockwait(semaphore, time.CLOCK_MONOTONIC, deadline) != 0 and ctypes.get_errno() == errno.EINTR:
        pass


WAITS = {"sleep": time.sleep, "event": wait_for_event, "semaphore": lambda s: never.acquire(timeout=s)}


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
