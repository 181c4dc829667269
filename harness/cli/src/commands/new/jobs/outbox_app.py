"""Three services: `api` stores jobs in an outbox, and each `worker` delivers them to `mail`."""

from __future__ import annotations

import os
import sqlite3
import sys
import threading
import time
from contextlib import closing
from http.client import HTTPConnection, HTTPException
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

ROLE, ADDRESS, DATA, API, MAIL = sys.argv[1:]
BUG = os.environ.get("BUG")

SCHEMA = "CREATE TABLE IF NOT EXISTS outbox (job, due); CREATE TABLE IF NOT EXISTS sent (job)"
ONCE = "" if BUG == "not-idempotent" else "WHERE :job NOT IN (SELECT job FROM sent)"
QUERIES = {
    "/jobs": "INSERT INTO outbox VALUES (:job, 0)",
    # A job that no worker acknowledges is due again after 3 s.
    "/take": "UPDATE outbox SET due = :now + 3 WHERE due < :now RETURNING job",
    "/ack": "DELETE FROM outbox WHERE job = :job",
    "/outbox": "SELECT job FROM outbox",
    "/send": f"INSERT INTO sent SELECT :job {ONCE}",
    "/sent": "SELECT job FROM sent",
}


def serve() -> None:
    db, lock = sqlite3.connect(f"{DATA}/db", isolation_level=None, check_same_thread=False), threading.Lock()
    db.executescript(f"PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL; {SCHEMA}")

    class Handler(BaseHTTPRequestHandler):
        def do_POST(self) -> None:
            length = int(self.headers.get("Content-Length", 0))
            job = self.rfile.read(length)
            if len(job) < length:
                return
            with lock:
                rows = db.execute(QUERIES[self.path], {"job": job.decode(), "now": time.time()}).fetchall()
            body = "".join(f"{row[0]}\n" for row in rows).encode()
            self.send_response(202 if self.path == "/jobs" else 200)
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            self.wfile.write(body)

        do_GET = do_POST

    host, port = ADDRESS.rsplit(":", 1)
    server = ThreadingHTTPServer((host, int(port)), Handler)
    print("started", flush=True)
    server.serve_forever()


def post(address: str, path: str, job: str = "") -> list[str]:
    with closing(HTTPConnection(address, timeout=2)) as connection:
        connection.request("POST", path, job.encode())
        response = connection.getresponse()
        if response.status != 200:
            raise HTTPException(f"{path}: status {response.status}")
        return response.read().decode().split()


def work() -> None:
    steps = [(MAIL, "/send"), (API, "/ack")]
    if BUG == "early-ack":
        steps.reverse()
    print("started", flush=True)
    while True:
        try:
            jobs = post(API, "/take")
            for address, path in steps:
                time.sleep(0.2)
                for job in jobs:
                    post(address, path, job)
        except (OSError, HTTPException) as error:
            print("delivery failed:", error, flush=True)
            time.sleep(0.2)


if ROLE == "worker":
    work()
else:
    serve()
