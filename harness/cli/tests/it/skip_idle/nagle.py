"""Answers in two small writes, so that the second waits for a delayed acknowledgement: nagle.py IP PORT"""

import os
import socket
import sys
import threading


def serve(link):
    with link, link.makefile() as lines, open("log", "ab", buffering=0) as log:
        for line in lines:
            log.write(line.encode())
            os.fsync(log.fileno())
            link.sendall(b"o")
            link.sendall(b"k\n")


listener = socket.create_server((sys.argv[1], int(sys.argv[2])))
while True:
    threading.Thread(target=serve, args=(listener.accept()[0],)).start()
