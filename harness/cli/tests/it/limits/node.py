"""A node of the roles db, web or idle.   usage: node.py ROLE IP PORT DB

Web calls db. When its limit is lowered, the role $GREEDY exceeds it once, without a trace. Then the role $QUITS exits.
"""

import contextlib
import os
import resource
import sys
import tempfile
import threading
import time
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path
from urllib.request import urlopen

ROLE = sys.argv[1]
LOWERED = Path(__file__).with_name("lowered")


def exceed_limits() -> None:
    with tempfile.TemporaryFile() as file, contextlib.suppress(OSError):
        os.ftruncate(file.fileno(), 1 << 21)
    files: list[int] = []
    with contextlib.suppress(OSError):
        while len(files) < 200:
            files.append(os.dup(0))
    for descriptor in files:
        os.close(descriptor)


def react() -> None:
    limits = [resource.RLIMIT_NOFILE, resource.RLIMIT_FSIZE]
    while not LOWERED.exists():
        if any(0 < resource.getrlimit(limit)[0] <= most for limit, most in zip(limits, [100, 1 << 20], strict=True)):
            if os.environ["GREEDY"] == ROLE:
                exceed_limits()
            LOWERED.touch()
        time.sleep(0.01)
    if os.environ["QUITS"] == ROLE:
        os._exit(1)


class Handler(BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        status = 200
        if ROLE == "web":
            try:
                urlopen(f"http://{sys.argv[4]}/", timeout=1).close()
            except OSError:
                status = 503
        self.send_response(status)
        self.end_headers()


if not LOWERED.exists():
    threading.Thread(target=react, daemon=True).start()
HTTPServer((sys.argv[2], int(sys.argv[3])), Handler).serve_forever()
