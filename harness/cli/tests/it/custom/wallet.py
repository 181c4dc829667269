"""Payments with idempotency keys: the model, and a service that uses it. Usage: wallet.py IP PORT

With BUG=charge-twice in the environment, the service charges a repeated payment again.
"""

import json
import os
import sys
import threading
from collections import defaultdict
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer


class Wallet:
    def __init__(self):
        self.total, self.charges = 0, {}

    def pay(self, payment):
        receipt = "receipt-" + payment["id"]
        if receipt not in self.charges:
            self.charges[receipt] = payment["amount"]
            self.total += payment["amount"]
        return {"receipt": receipt}

    def refund(self, receipt):
        amount, self.charges[receipt] = self.charges.get(receipt, 0), 0
        self.total -= amount
        return amount

    def spent(self):
        return self.total


def serve():
    wallets, lock = defaultdict(Wallet), threading.Lock()

    class Handler(BaseHTTPRequestHandler):
        def do_POST(self):
            _, key, op = self.path.split("/")
            args = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
            with lock:
                if op == "pay" and os.environ.get("BUG") == "charge-twice":
                    wallets[key].charges.pop("receipt-" + args[0]["id"], None)
                body = json.dumps(getattr(wallets[key], op)(*args)).encode()
            self.send_response(200)
            self.end_headers()
            self.wfile.write(body)

    ThreadingHTTPServer((sys.argv[1], int(sys.argv[2])), Handler).serve_forever()


if __name__ == "__main__":
    serve()
