#!/usr/bin/env python3
"""A durable set of integers: a log, which is folded into a snapshot from time to time.

store.py ADDRESS DIRECTORY [--fixed]. Without --fixed, it removes the log a few microseconds
before the new snapshot replaces the old one.
"""

from __future__ import annotations

import json
import os
import sys
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

FIXED = "--fixed" in sys.argv
ENTRIES_PER_LOG = 25


def load(name: str) -> set[int]:
    """Returns the complete lines of a file; a crash may have cut off the last one."""
    lines = Path(name).read_bytes().split(b"\n")[:-1] if Path(name).exists() else []
    return {int(line) for line in lines if line.isdigit()}


def append(name: str, text: str, flags: int = 0) -> None:
    descriptor = os.open(name, os.O_WRONLY | os.O_APPEND | flags, 0o644)
    if text and os.write(descriptor, text.encode()) < len(text):
        raise OSError(f"{name}: short write")
    os.fsync(descriptor)
    os.close(descriptor)


def sync_directory() -> None:
    descriptor = os.open(".", os.O_RDONLY)
    os.fsync(descriptor)
    os.close(descriptor)


class Store:
    def __init__(self) -> None:
        self.lock = threading.Lock()
        self.elements = load("snapshot") | load("log")
        self.logged = 0
        self.compact()

    def add(self, element: int) -> None:
        append("log", f"{element}\n")
        self.elements.add(element)
        self.logged += 1
        if self.logged == ENTRIES_PER_LOG:
            self.compact()

    def compact(self) -> None:
        text = "".join(f"{element}\n" for element in self.elements)
        append("snapshot.new", text, os.O_CREAT | os.O_TRUNC)
        if FIXED:
            Path("snapshot.new").rename("snapshot")
            sync_directory()
            Path("log").unlink(missing_ok=True)
        else:
            Path("log").unlink(missing_ok=True)
            Path("snapshot.new").rename("snapshot")
        append("log", "", os.O_CREAT)
        sync_directory()
        self.logged = 0


class Handler(BaseHTTPRequestHandler):
    def answer(self, body: str) -> None:
        self.send_response(200)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body.encode())

    def do_GET(self) -> None:
        with store.lock:
            body = json.dumps(sorted(store.elements))
        self.answer(body)

    def do_PUT(self) -> None:
        with store.lock:
            try:
                store.add(int(self.path[1:]))
            except OSError as error:
                # The state of the files is unknown: recover from them.
                print(error, file=sys.stderr, flush=True)
                os._exit(1)
        self.answer("")

    def log_message(self, *_: object) -> None:
        pass


host, port = sys.argv[1].rsplit(":", 1)
os.chdir(sys.argv[2])
store = Store()
ThreadingHTTPServer((host, int(port)), Handler).serve_forever()
