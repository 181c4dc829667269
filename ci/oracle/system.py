"""The system that the oracle tests: sets of numbers in a store, and nodes that serve them to clients.

    system.py store|api IP PORT [ADDRESS OF THE STORE]

Its bugs are the words of $BUGS, and of the file `bugs` beside it, which stands for its source code. Once
a bug has certainly reached a client or a check, its name is appended to the file `reached`.

It speaks HTTP and lines on one port, and imports little, so that it starts at once.
"""

import contextlib
import json
import os
import select
import socket
import sys
import threading
import time

HERE = os.path.dirname(os.path.abspath(__file__))
# The api gives up on the store after this time. `cases.py` states it as `schedule.failover`.
FAILOVER = 1.5
# A single wrong reply may be put down to a fault, or come too late to be recorded.
ENOUGH_REPLIES = 8
HOUR = 3600


def words(file: str) -> list[str]:
    if not os.path.exists(file):
        return []
    with open(file) as text:
        return text.read().split()


def append(file: str, word: str) -> None:
    with open(file, "a") as text:
        text.write(word + "\n")


BUGS = set(words(f"{HERE}/bugs") + os.environ.get("BUGS", "").split())
# $BUGS makes it another configuration than the one that is tested.
REACHED = os.devnull if "BUGS" in os.environ else f"{HERE}/reached"


class Service:
    def answer(self, op: str, key: str, value: str) -> tuple[int, str]:
        raise NotImplementedError

    def delivered(self, op: str, key: str, value: str, began: float, body: str) -> None:
        """Is called when a client that was still waiting has been sent its reply."""


class Store(Service):
    """Each entry has a key, a number, and the token by which a repeated request is recognized."""

    def __init__(self) -> None:
        self.lock = threading.Lock()
        self.entries = [tuple(entry.split(",")) for entry in words("log")]
        self.is_restarted = bool(words("used"))
        self.has_table = self.is_restarted or "first-use-race" not in BUGS
        self.calls = 0

    def answer(self, op: str, key: str, value: str) -> tuple[int, str]:
        if op in ("twice", "rounded"):
            return 200, self.audit(op)
        if op == "note":
            return 200, "true"
        with self.lock:
            self.calls += 1
            symptom = self.damage(op, key) if self.is_restarted else None
            if op == "add" and not self.entries:
                append("used", key)
        if symptom:
            return 200, symptom
        if op == "add" and not self.has_table:
            time.sleep(0.3)
            with self.lock, open("log", "w"):
                self.entries, self.has_table = [], True
        with self.lock:
            if op == "read":
                values = {entry[1] for entry in self.entries if entry[0] == key}
                return 200, json.dumps(sorted(int(it) if it.isdigit() else it for it in values))
            if op == "rows":
                steps = [entry[0].partition(":") for entry in self.entries]
                return 200, json.dumps([[saga, step or "charge"] for saga, _, step in steps])
            if op == "refund":
                if "stray-refund" not in BUGS:
                    return 200, "false"
                key += ":refund"
            entry = (key, *value.split("."))
            if op == "start" and any(own[0] == key and own != entry for own in self.entries):
                self.entries = [own for own in self.entries if own[0] != key]
                append(REACHED, "lost-update")
            if entry not in self.entries:
                self.entries.append(entry)
                if "lost-write" not in BUGS:
                    append("log", ",".join(entry))
            if op == "refund":
                append(REACHED, "stray-refund")
            return 200, "false" if op == "refund" else "true"

    def damage(self, op: str, key: str) -> str | None:
        """The bug that spoils this request since the first restart, if one does."""
        if "locked-key" in BUGS and op == "add" and not words("lock"):
            append("lock", key)
        spoiled = {
            "locked-key": op == "add" and key in words("lock"),
            "broken-pool": self.calls % 10 != 0,
            "garbage": op == "read" and self.calls % 3 != 0,
            "hang": True,
        }
        return next((bug for bug in BUGS if spoiled.get(bug)), None)

    def audit(self, check: str) -> str:
        """The output of a check: a line for each of the first violations."""
        if check == "rounded":
            return "a sum is rounded\n" if "rounding" in BUGS and self.entries else ""
        numbers = [entry[1] for entry in self.entries]
        again = [entry for entry in self.entries if entry[2] != "first" and numbers.count(entry[1]) > 1][:30]
        for entry in again:
            append(REACHED, entry[2])
        return "".join(f"{entry[1]}\n" for entry in again)


class Api(Service):
    def __init__(self, store: str) -> None:
        host, _, port = store.rpartition(":")
        self.store = (host, int(port))
        self.acknowledged: list[tuple[float, str, str]] = []
        self.spoiled = 0
        self.has_panicked = False
        self.failing_since: float | None = None
        self.store_up_since: float | None = None

    def call(self, op: str, key: str, value: str) -> str:
        with socket.create_connection(self.store, timeout=0.2) as link:
            link.settimeout(2 if "resend" in BUGS else 0.4)
            method, body = ("GET" if op in ("read", "rows") else "POST"), f"{key}/{value}"
            head = f"{method} /{op} HTTP/1.1\r\nConnection: close\r\nContent-Length: {len(body)}"
            link.sendall(f"{head}\r\n\r\n{body}".encode())
            reply = link.recv(1 << 16).decode()
        if not reply.endswith("\n") or not reply.partition("\r\n\r\n")[2]:
            raise ConnectionError("no whole reply")
        return reply.split("\r\n")[-1].strip()

    def answer(self, op: str, key: str, value: str) -> tuple[int, str]:
        if "never-reconnects" in BUGS and self.failing_since:
            return (503, "never-reconnects") if self.is_store_back() else (502, "no answer")
        if "panic" in BUGS and not self.has_panicked:
            self.has_panicked = True
            print("http: panic serving a client", file=sys.stderr, flush=True)
            append(REACHED, "panic")
        if op == "order":
            # Every fifth saga is refused, and its charge is compensated although it never happened.
            op = "add" if int(value) % 5 else "refund"
        status, body = self.forward(op, key, value)
        if body == "true" and op == "add" and "late-duplicate" in BUGS and len(self.acknowledged) < 3:
            threading.Timer(HOUR, self.call, [op, key, f"{value}.late-duplicate"]).start()
        if body == "true":
            # A second call that writes, and has no bug.
            with contextlib.suppress(OSError):
                self.call("note", key, value)
        return status, body

    def is_store_back(self) -> bool:
        """Whether the store has been up for so long that the scenario of its outage is over."""
        try:
            socket.create_connection(self.store, timeout=0.2).close()
        except OSError:
            self.store_up_since = None
            return False
        self.store_up_since = self.store_up_since or time.monotonic()
        return time.monotonic() > self.store_up_since + 1

    def forward(self, op: str, key: str, value: str) -> tuple[int, str]:
        began = time.monotonic()
        for token in ("first", "double-effect" if "double-effect" in BUGS else "first"):
            try:
                # `start` replaces a set that seemed to be empty.
                is_empty = "lost-update" in BUGS and op == "add" and self.call("read", key, "") == "[]"
                time.sleep(0.02 * is_empty)
                body = self.call("start" if is_empty else op, key, f"{value}.{token}")
                if "resend" in BUGS and op == "add" and time.monotonic() > began + 0.15:
                    self.call(op, key, f"{value}.resend")
            except OSError:
                self.failing_since = self.failing_since or began
                has_given_up = time.monotonic() > self.failing_since + FAILOVER
                if op == "read" and ("stale-read" in BUGS or "split-brain" in BUGS and has_given_up):
                    return 200, "[]"
                if "crash" in BUGS and self.acknowledged:
                    append(REACHED, "crash")
                    os._exit(3)
                continue
            if "never-reconnects" not in BUGS:
                self.failing_since = None
            if body == "hang":
                self.count(body)
                threading.Event().wait()
            return (503 if body in ("locked-key", "broken-pool") else 200), body
        return 502, "no answer"

    def count(self, bug: str) -> None:
        self.spoiled += 1
        if self.spoiled >= ENOUGH_REPLIES:
            append(REACHED, bug)

    def delivered(self, op: str, key: str, value: str, began: float, body: str) -> None:
        if body in BUGS:
            self.count(body)
        elif body == "true":
            self.acknowledged.append((time.monotonic(), key, value.partition(".")[0]))
        elif body.startswith("["):
            # The margin lets danso record the acknowledgement before it invokes the read.
            earlier = {number for at, own, number in self.acknowledged if own == key and at < began - 0.3}
            if earlier - set(body.strip("[]").replace('"', "").split(", ")):
                losing = BUGS & {"first-use-race", "lost-write", "lost-update", "stale-read", "split-brain"}
                append(REACHED, min(losing, default="unplanned-loss"))


def serve(service: Service, link: socket.socket) -> None:
    """Answers `OP/KEY/VALUE`, as a line or in the path and the body of an HTTP request."""
    try:
        with link, link.makefile("r", newline="\n") as lines:
            while request := lines.readline().split():
                is_http = len(request) > 1
                text, length = request[is_http].strip("/"), 0
                while is_http and (header := lines.readline().lower().split()):
                    length = int(header[1]) if header[0] == "content-length:" else length
                op, key, value, *_ = f"{text}/{lines.read(length)}//".split("/")
                began = time.monotonic()
                status, body = service.answer(op, key, value)
                has_left = bool(select.select([link], [], [], 0)[0])
                head = f"HTTP/1.1 {status} X\r\nContent-Length: {len(body) + 1}\r\n\r\n" if is_http else f"{status} "
                link.sendall(f"{head}{body}\n".encode())
                if not has_left:
                    service.delivered(op, key, value, began, body)
    except ConnectionError as error:
        print(error, file=sys.stderr)


def main() -> None:
    role, ip, port, *store = sys.argv[1:]
    service = Store() if role == "store" else Api(store[0])
    listener = socket.create_server((ip, int(port)), backlog=128)
    while True:
        threading.Thread(target=serve, args=(service, listener.accept()[0]), daemon=True).start()


if __name__ == "__main__":
    main()
