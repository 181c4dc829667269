"""A correct queue without acknowledgements."""

import collections
import json
import socketserver
import sys
import threading

queues, lock = collections.defaultdict(list), threading.Lock()


class Lines(socketserver.StreamRequestHandler):
    def handle(self):
        for line in self.rfile:
            verb, key, *value = line.decode().split()
            if verb == "ASK":
                return self.wfile.write(b"yes\n")
            if verb == "WAIT":
                threading.Event().wait()
            with lock:
                queue, result = queues[key], []
                if verb == "OFFER":
                    queue.append(int(value[0]))
                elif verb == "POLL":
                    result = queue.pop(0) if queue else None
                elif verb == "DRAIN":
                    result = queues.pop(key)
            self.wfile.write(f"OK {json.dumps(result)}\n".encode())


socketserver.ThreadingTCPServer.allow_reuse_address = True
socketserver.ThreadingTCPServer((sys.argv[1], 7000), Lines).serve_forever()
