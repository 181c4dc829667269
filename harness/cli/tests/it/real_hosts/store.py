"""A durable set that also keeps a small file, CURRENT, and replaces it before each addition.

STYLE=trim     reserve space, write, sync, cut to size, rename (as LevelDB in leveldbjni 1.8)
STYLE=replace  write, and rename over the old file without a sync (as Mnesia)
"""
import os
import socketserver
import sys

if os.path.exists("CURRENT") and open("CURRENT").read() != "log\n":
    sys.exit(f"CURRENT has {os.path.getsize('CURRENT')} bytes, not 4")
log = os.open("log", os.O_CREAT | os.O_APPEND | os.O_WRONLY)


def add(line):
    new = os.open("new", os.O_CREAT | os.O_WRONLY)
    os.write(new, b"log\n")
    if os.environ["STYLE"] == "trim":
        os.ftruncate(new, 65536)
        os.fsync(new)
        os.ftruncate(new, 4)
    os.close(new)
    os.rename("new", "CURRENT")
    os.write(log, line)
    os.fsync(log)


class Lines(socketserver.StreamRequestHandler):
    def handle(self):
        for line in self.rfile:
            if line != b"LIST\n":
                add(line)
            self.wfile.write(f"OK {[int(v) for v in open('log')]}\n".encode())


socketserver.ThreadingTCPServer.allow_reuse_address = True
socketserver.ThreadingTCPServer((sys.argv[1], 7000), Lines).serve_forever()
