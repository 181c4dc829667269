"""A counter, its model, and a shared client whose library reacts to a broken connection as $LIBRARY says."""

import http.client
import json
import os
import sys
import threading
from collections import defaultdict
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer


class Counter:
    def __init__(self):
        self.sum = 0

    def add(self, number):
        self.sum += number
        return self.sum

    def get(self):
        return self.sum


COUNTERS, MUTEX = defaultdict(Counter), threading.Lock()


class Handler(BaseHTTPRequestHandler):
    def do_GET(self):
        *_, key, number = self.path.split("/")
        with MUTEX:
            body = str(COUNTERS[key].add(int(number or 0)))
        self.wfile.write(f"HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: {len(body)}\r\n\r\n{body}".encode())

    do_POST = do_GET


def request(op):
    connection = http.client.HTTPConnection(op["address"], timeout=1)
    connection.request("POST" if op["f"] == "add" else "GET", f"/{op['f']}/{op['key']}/{op['value'] or ''}")
    return {"type": "ok", "value": int(connection.getresponse().read())}


def serve_clients(library):
    is_broken = False
    for op in filter(lambda op: "op" in op, map(json.loads, sys.stdin)):
        outcome = {"type": "fail", "error": "the pool is closed", "outage": True}
        for _ in range(0 if is_broken else 2 if library == "repeats" else 1):
            try:
                outcome = request(op)
                break
            except (OSError, http.client.HTTPException) as error:
                outcome = {"type": "fail" if library == "fails" else "info", "error": repr(error), "outage": True}
                is_broken = library == "breaks"
        print(json.dumps({"op": op["op"], **outcome}), flush=True)


if __name__ == "__main__" and sys.argv[1] == "client":
    serve_clients(os.environ["LIBRARY"])
elif __name__ == "__main__":
    ThreadingHTTPServer((sys.argv[1], int(sys.argv[2])), Handler).serve_forever()
