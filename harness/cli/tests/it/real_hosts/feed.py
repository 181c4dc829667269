"""`source` stores numbers and pushes them to `mirror`, which serves reads and reconnects after an error.

With MODE=none the mirror has no timeout and no keepalive: after a reboot of the source it waits forever.
"""
import json
import os
import socket
import sys
import threading
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

role, ip = sys.argv[1:3]
numbers, mode = set(), os.environ["MODE"]


def push(connection, sent=frozenset()):
    while True:
        now = frozenset(numbers)
        connection.sendall(b"".join(b"%d\n" % n for n in now - sent))
        sent = now
        time.sleep(0.05)


def source():
    server = socket.create_server((ip, 9000))
    while True:
        threading.Thread(target=push, args=(server.accept()[0],)).start()


def mirror():
    while True:
        try:
            with socket.create_connection((sys.argv[3], 9000)) as s:
                if mode.startswith("keepalive"):
                    s.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
                    s.setsockopt(socket.IPPROTO_TCP, socket.TCP_KEEPIDLE, 1)
                    s.setsockopt(socket.IPPROTO_TCP, socket.TCP_KEEPINTVL, 1)
                for line in s.makefile():
                    numbers.add(int(line))
                print("the source has sent a FIN", flush=True)
        except OSError as error:
            print(error, flush=True)
        time.sleep(0.2)


class Handler(BaseHTTPRequestHandler):
    def do_POST(self):
        os.write(log, f"{self.path[1:]}\n".encode())
        os.fsync(log)
        numbers.add(int(self.path[1:]))
        self.do_GET()

    def do_GET(self):
        self.send_response(200)
        self.end_headers()
        self.wfile.write(json.dumps(list(numbers)).encode())

    def log_message(self, *_):
        pass


if role == "source":
    log = os.open("numbers", os.O_WRONLY | os.O_CREAT | os.O_APPEND)
    numbers.update(map(int, open("numbers")))
threading.Thread(target=globals()[role]).start()
ThreadingHTTPServer((ip, 8080), Handler).serve_forever()
