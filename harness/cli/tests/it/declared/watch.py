"""Prints in each round whether hosts refuse a connection, or do not answer.   usage: watch.py HOST..."""
import socket
import sys
import time


def reach(host):
    try:
        socket.create_connection((host, 9), timeout=0.2).close()
    except OSError as error:
        return "reached" if isinstance(error, ConnectionRefusedError) else "silent"
    return "reached"


print("started", flush=True)
while True:
    print(*(f"{host} {reach(host)}" for host in sys.argv[1:]), flush=True)
    time.sleep(0.1)
