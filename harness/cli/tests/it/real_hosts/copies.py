"""A set on two nodes. The bug: each number is sent to the peer once, and lost if that fails.

VIA=tcp    to the address in the test file
VIA=gossip to the address that the peer announces in its heartbeats
VIA=udp    like tcp, but it also has a UDP socket
VIA=metrics        like tcp, but it also sends a datagram to a server of metrics
VIA=announced-udp  like tcp, but it also sends datagrams to a port that the peer announces

With HIDES=yes, only a process with CAP_SYS_PTRACE can inspect it.
"""
import ctypes
import json
import os
import socket
import sys
import threading
import time
import urllib.request
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

ip, port, seed = sys.argv[1], int(sys.argv[2]), sys.argv[3]
via, numbers, announced = os.environ["VIA"], set(), None


def get(address, path):
    try:
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        return json.load(opener.open(f"http://{address}{path}", timeout=0.5))
    except OSError:
        return None


def heartbeats():
    global announced
    while True:
        announced = get(seed, "/who") or announced
        if via == "announced-udp" and (peer_port := get(seed, "/port")):
            sender.sendto(b"beat", ("127.0.0.1", peer_port))
        time.sleep(0.2)


class Handler(BaseHTTPRequestHandler):
    def do_GET(self):
        verb, _, n = self.path[1:].partition("/")
        if n:
            numbers.add(int(n))
        if verb == "add":
            address = seed if via != "gossip" else f"{announced}:{port}"
            if get(address, "/who"):
                get(address, f"/copy/{n}")
        self.send_response(503 if verb == "ready" and not announced else 200)
        self.end_headers()
        answers = {"who": ip, "port": sender.getsockname()[1]}
        self.wfile.write(json.dumps(answers.get(verb, list(numbers))).encode())

    def log_message(self, *_):
        pass


PR_SET_DUMPABLE = 4
if "HIDES" in os.environ:
    ctypes.CDLL(None).prctl(PR_SET_DUMPABLE, 0)
sender = socket.socket(type=socket.SOCK_DGRAM)
if via in ("metrics", "announced-udp"):
    with socket.socket(type=socket.SOCK_DGRAM) as metrics:
        metrics.bind(("127.0.0.1", 0))
        sender.sendto(b"starts:1|c", metrics.getsockname())
if via == "udp":
    datagrams = socket.socket(type=socket.SOCK_DGRAM)
    datagrams.bind((ip, port))
threading.Thread(target=heartbeats).start()
ThreadingHTTPServer((ip, port), Handler).serve_forever()
