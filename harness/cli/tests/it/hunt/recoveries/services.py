"""Small services whose bugs show only after a long outage, or in a disturbed recovery. usage: services.py ROLE IP"""

import contextlib
import json
import os
import sys
import threading
import time
import urllib.request
from collections.abc import Callable
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

ROLE, IP = sys.argv[1:]
HAS_BUG = os.environ.get("BUG") == "yes"
# Seconds without an answer after which a session expires.
SESSION = 7

opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
Routes = Callable[[str, str], object]


def call(role: str, path: str) -> object:
    with opener.open(f"http://{role}:8080{path}", b"", 1) as reply:
        return json.load(reply)


def until_answered(role: str, path: str) -> object:
    while True:
        with contextlib.suppress(Exception):
            return call(role, path)
        time.sleep(0.1)


def append(line: str) -> None:
    with open("log", "a") as log:
        log.write(line + "\n")
        log.flush()
        os.fsync(log.fileno())


def logged() -> list[str]:
    append("")
    with open("log") as log:
        return log.read().split()


def store() -> Routes:
    """Registers. With the bug, it serves while it syncs and replays its log."""
    values: dict[str, int] = {}
    lock = threading.Lock()

    def apply(write: str) -> None:
        key, value = write.split(":")
        values[key] = int(value)

    def replay() -> None:
        with lock:
            for write in logged():
                apply(write)

    recovery = threading.Thread(target=replay)
    recovery.start()
    recovery.join(0.3 if HAS_BUG else None)

    def answer(action: str, argument: str) -> object:
        if action == "read":
            return values.get(argument)
        with lock:
            append(argument)
            apply(argument)
        return None

    return answer


def member() -> Routes:
    """Keeps a session with the database. With the bug, it does not renew one that has expired."""
    last_answer = time.monotonic()

    def renew() -> None:
        nonlocal last_answer
        while True:
            until_answered("db", "/ping")
            if HAS_BUG and time.monotonic() - last_answer > SESSION:
                return
            last_answer = time.monotonic()
            time.sleep(0.2)

    threading.Thread(target=renew).start()
    return lambda _action, _argument: time.monotonic() - last_answer < 2


def db() -> Routes:
    """The jobs that have begun and have not ended."""
    lines = set(logged())

    def answer(action: str, job: str) -> object:
        if action in ("begin", "end"):
            append(f"{action}:{job}")
            lines.add(f"{action}:{job}")
        begun = [line[len("begin:") :] for line in list(lines) if line.startswith("begin:")]
        return [job for job in begun if f"end:{job}" not in lines] if action == "open" else None

    return answer


def worker() -> Routes:
    """Resumes the open jobs after a start. With the bug, it drops one that it cannot claim at once."""

    def work(job: str) -> None:
        until_answered("db", f"/begin/{job}")
        time.sleep(0.3)
        until_answered("db", f"/end/{job}")

    def resume(jobs: list[str]) -> None:
        for job in jobs:
            with contextlib.suppress(Exception):
                (call if HAS_BUG else until_answered)("db", f"/claim/{job}")
                until_answered("db", f"/end/{job}")

    jobs = until_answered("db", "/open")
    assert isinstance(jobs, list)
    resume(jobs)
    return lambda _action, job: threading.Thread(target=work, args=[job]).start()


routes = {"store": store, "member": member, "db": db, "worker": worker}[ROLE]()


class Handler(BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        action, _, argument = self.path[1:].partition("/")
        body = json.dumps(routes(action, argument)).encode()
        self.send_response(200)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    do_GET = do_POST

    def log_message(self, *_: object) -> None:
        pass


ThreadingHTTPServer((IP, 8080), Handler).serve_forever()
