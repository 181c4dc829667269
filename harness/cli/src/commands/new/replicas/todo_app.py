"""A replica of a list of to-dos. It keeps a log of edits, and copies the logs of the other replicas.

    todo_app.py NAME IP:PORT FOLDER ADDRESS,ADDRESS,…

BUG=replace lets each addition replace the whole list. BUG=arrival-order applies edits as they arrive.
"""

from __future__ import annotations

import json
import os
import sys
import threading
import time
import urllib.request
from http.client import HTTPException
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any

NAME, ADDRESS, FOLDER, REPLICAS = sys.argv[1:]
BUG = os.environ.get("BUG", "none")
LOG = Path(FOLDER, "edits.json")

# Each edit is [Lamport clock, replica, field, value].
edits: list[list[Any]] = json.loads(LOG.read_text()) if LOG.exists() else []
lock = threading.RLock()


def merge(others: list[list[Any]]) -> None:
    with lock:
        known = {(clock, replica) for clock, replica, _, _ in edits}
        new = [edit for edit in others if (edit[0], edit[1]) not in known]
        if new:
            LOG.with_suffix(".new").write_text(json.dumps(edits + new))
            LOG.with_suffix(".new").replace(LOG)
            edits.extend(new)


def document() -> dict[str, Any]:
    title, todos = "", []
    for _, _, field, value in edits if BUG == "arrival-order" else sorted(edits):
        if field == "rename":
            title = value
        elif field == "add":
            todos.append({"id": value})
        else:
            todos = list(value)
    return {"replica": NAME, "title": title, "todos": todos}


def change(field: str, value: object) -> None:
    with lock:
        if field == "add" and BUG == "replace":
            field, value = "todos", [*document()["todos"], {"id": value}]
        clock = 1 + max((edit[0] for edit in edits), default=0)
        merge([[clock, NAME, field, value]])


def follow(replica: str) -> None:
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    while True:
        try:
            merge(json.load(opener.open(f"http://{replica}/edits", timeout=1)))
        except (OSError, HTTPException, ValueError) as error:
            print(f"cannot reach {replica}: {error}", flush=True)
        time.sleep(0.2)


class Handler(BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        with lock:
            body = json.dumps(edits if self.path == "/edits" else document())
        self.reply(body)

    def do_POST(self) -> None:
        change(self.path.strip("/"), json.loads(self.rfile.read(int(self.headers["Content-Length"]))))
        self.reply("")

    def reply(self, body: str) -> None:
        self.send_response(200)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body.encode())

    def log_message(self, format: str, *args: object) -> None:
        pass


for other in set(REPLICAS.split(",")) - {ADDRESS}:
    threading.Thread(target=follow, args=(other,), daemon=True).start()
ip, _, port = ADDRESS.rpartition(":")
ThreadingHTTPServer((ip, int(port)), Handler).serve_forever()
