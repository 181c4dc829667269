"""Small services with planted bugs.   usage: app.py ROLE IP PORT [STORE]

The bugs are the words of $BUGS and of bugs.txt beside this file, which stands for the source code.
"""

import collections
import http.client
import itertools
import json
import os
import pathlib
import sys
import threading
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

role, ip, port, *store = sys.argv[1:]
source = pathlib.Path(__file__).with_name("bugs.txt")
BUGS = set(os.environ.get("BUGS", "").split() + (source.read_text().split() if source.exists() else []))
LAG, BORN = float(os.environ.get("LAG", 0)), time.time()
NEEDS_RESTART = BUGS & {"garbles", "hangs", "fails-in-one-run"}
RESTARTED = NEEDS_RESTART and (os.path.exists("started") or open("started", "w").close())
mutex, state, log, turn = threading.Lock(), {}, [], itertools.count()


def call(path, value=None):
    link = http.client.HTTPConnection(store[0], timeout=3)
    try:
        link.request("POST", path, json.dumps(value))
        return json.loads(link.getresponse().read())
    finally:
        link.close()


def ledger(op, key, value):
    if op == "twice":
        counts = collections.Counter((route, entry["id"]) for (route, _), entry in list(state.items()))
        return 200, "".join(f"{name}\n" for (_, name), n in counts.items() if n > 1).encode()
    if op == "zero":
        return 200, "".join(e["id"] + "\n" for e in list(state.values()) if not e["cents"]).encode()
    state.setdefault((op, value["token"]), value)
    time.sleep(0.1 * ("resends" in BUGS))
    return 200, 1


def api(op, key, name):
    if "flaky" in BUGS and next(turn) % 4:
        return 500, "busy"
    if time.time() < state.get("down", 0):
        return 500, "no connection"
    if state.get("pool") and (next(turn) % 4 == 0 if "mostly-works" in BUGS else next(turn) % 10):
        return 500, "dead connection"
    time.sleep(0.15 * ("gives-up-in-a-crowd" in BUGS))
    for route in os.environ.get("ROUTES", "payouts fees").split():
        began = time.time()
        for attempt in range(3):
            token = f"{name}/{attempt}" if f"new-token-{route}" in BUGS else name
            cents = 0 if attempt and f"zero-{route}" in BUGS or "rounding" in BUGS and name.endswith("7") else 5
            try:
                call(f"/{route}", {"id": name, "token": token, "cents": cents})
                break
            except (OSError, http.client.HTTPException, ValueError):
                gives_up = "gives-up" in BUGS or "gives-up-in-a-crowd" in BUGS and threading.active_count() > 9
                has_given_up = state.get("down", 0) > BORN + 1e8
                state["down"] = time.time() + (1e9 if gives_up or has_given_up else 3 if "breaker" in BUGS else 0)
                state["pool"] = "pool" in BUGS
        else:
            return 502, "no answer"
        if "resends" in BUGS and time.time() - began > 0.6:
            call(f"/{route}", {"id": name, "token": name + "/again", "cents": 5})
    return 200, "oops" if RESTARTED and next(turn) % 3 == 0 else 1


def journal(op, key, value):
    if op == "add":
        log.append((time.time(), *value))
    return 200, [row[1:] for row in list(log) if row[0] < time.time() - LAG and row[2] == key] if op == "rows" else 1


def index(op, key, value):
    """A view of the journal, LAG seconds behind it."""

    def view():
        title, tags = None, set()
        for n, (f, _, v) in enumerate([] if "dead" in BUGS else call(f"/rows/{key}")):
            if f"ignores-{f}" in BUGS or n == 3 and ("loses" in BUGS or "diverges" in BUGS and ip.endswith("2")):
                continue
            title = v if f == "put" else None if f == "delete" else title
            tags = tags | {v} if f == "tag" else tags - {v} if f == "untag" else tags
        return title, sorted(tags)

    if op in ("get", "tags"):
        return 200, view()[op == "tags"]
    if op == "untag" and "asks-view" in BUGS and value not in view()[1]:
        return 404, "missing"  # correct: it says so, and changes nothing
    call("/add", [op, key, value])
    return 200, "done"


def coupon(op, key, user):
    if time.time() < BORN + LAG:
        return 503, "warming up"
    if op == "owner":
        return 200, state.get(key)
    if op != "claim":
        return 404, "no such route"
    with threading.Lock() if "race" in BUGS else mutex:
        if key in state:
            return 200, "taken"
        time.sleep(0.1)
        state[key] = user
        return 200, "yours"


def account(op, key, value):
    """A lock file for each account. A correct start removes those of the last process."""
    if "hangs" in BUGS and RESTARTED:
        threading.Event().wait()
    if "fails-in-one-run" in BUGS and RESTARTED:
        first = source.with_name("first-run.txt")
        with mutex:
            if not first.exists():
                first.write_text(os.getcwd())
        if first.read_text() == os.getcwd():
            return 503, "overloaded"
    file, lock = pathlib.Path(f"{key}.txt"), pathlib.Path(f"{key}.lock")
    with mutex:
        if op == "get":
            return 200, json.loads(file.read_text()) if file.exists() else None
        if lock.exists():
            return 503, "locked"
        lock.touch()
        pathlib.Path("new").write_text(json.dumps(value))
        os.rename("new", file)
        lock.unlink()
    return 200, "done"


class Handler(BaseHTTPRequestHandler):
    def do_POST(self):
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        op, _, key = self.path[1:].partition("/")
        status, out = globals()[role](op, key, json.loads(body or "null"))
        out = out if isinstance(out, bytes) else json.dumps(out).encode()
        self.wfile.write(b"HTTP/1.0 %d X\r\nContent-Length: %d\r\n\r\n%s" % (status, len(out), out))

    do_GET = do_POST


if role == "account" and "stale-lock" not in BUGS:
    for old in pathlib.Path().glob("*.lock"):
        old.unlink()
ThreadingHTTPServer.request_queue_size = 128
ThreadingHTTPServer((ip, int(port)), Handler).serve_forever()
