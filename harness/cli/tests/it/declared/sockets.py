"""Unix sockets that answer each connection with a name.

    sockets.py serve NAME PATH...    replaces the paths by such sockets
    sockets.py ask PATH...           prints their answers
"""

import os
import select
import socket
import sys

if sys.argv[1] == "ask":
    for path in sys.argv[2:]:
        client = socket.socket(socket.AF_UNIX)
        client.connect(path)
        print(client.recv(100).decode())
    sys.exit()

listeners = []
for path in sys.argv[3:]:
    if os.path.lexists(path):
        os.unlink(path)
    listener = socket.socket(socket.AF_UNIX)
    listener.bind(path)
    os.chmod(path, 0o777)
    listener.listen()
    listeners.append(listener)
print("serving", flush=True)
while True:
    for listener in select.select(listeners, [], [])[0]:
        with listener.accept()[0] as connection:
            connection.send(sys.argv[2].encode())
