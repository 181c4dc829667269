"""A client of plain.py with only the operations that every queue has."""

import json
import socket


class Client:
    def __init__(self, host, port):
        self.lines = socket.create_connection((host, port)).makefile("rw")

    def _ask(self, *words):
        print(*words, file=self.lines, flush=True)
        return json.loads(self.lines.readline()[3:])

    def enqueue(self, partition, value):
        self._ask("OFFER", partition, value)

    def dequeue(self, partition):
        return self._ask("POLL", partition)

    def drain(self, partition):
        return self._ask("DRAIN", partition)
