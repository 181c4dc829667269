"""Syncs a file in a loop, and prints what each call did and when a second thread last ran."""

import json
import os
import sys
import threading
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

beats = 0


def say(**what):
    # One call, so that a kill cannot separate a line from its end.
    os.write(1, json.dumps({"time": time.monotonic(), **what}).encode() + b"\n")


def beat():
    global beats
    while True:
        beats += 1
        time.sleep(0.01)


def sync(name):
    descriptor = os.open(name, os.O_WRONLY | os.O_CREAT)
    while True:
        since, before, errno = time.monotonic(), beats, 0
        try:
            os.fsync(descriptor)
        except OSError as error:
            errno = error.errno
        say(took=time.monotonic() - since, beats=beats - before, errno=errno)
        time.sleep(0.05)


class Handler(BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(200)
        self.end_headers()
        self.wfile.write(str(time.monotonic_ns()).encode() + sys.argv[3].encode())

    def log_message(self, *_):
        pass


os.chdir(sys.argv[2])
say(started=True)
os.close(os.open("opened", os.O_CREAT))
say(opened=True)
threading.Thread(target=beat).start()
threading.Thread(target=sync, args=("log",)).start()
host, port = sys.argv[1].rsplit(":", 1)
ThreadingHTTPServer((host, int(port)), Handler).serve_forever()
