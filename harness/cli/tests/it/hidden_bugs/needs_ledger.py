"""The api of app.py, which exits if it cannot reach the ledger at its start; with `exits`, also later."""

import os
import runpy
import socket
import sys
import threading
import time


def ping():
    try:
        socket.create_connection(tuple(sys.argv[4].split(":"))).close()
    except OSError:
        os._exit(1)


def watch():
    while True:
        time.sleep(0.1)
        ping()


ping()
if os.environ["BUGS"] == "starts-once":
    os.mkdir("started")
if os.environ["BUGS"] == "exits":
    threading.Thread(target=watch, daemon=True).start()
runpy.run_path(os.path.dirname(__file__) + "/app.py")
