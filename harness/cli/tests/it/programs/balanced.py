"""Three replicas of a map in one process. A random one answers each read, as behind a load balancer."""

import json
import os
import random
import sys
from http.server import BaseHTTPRequestHandler, HTTPServer

replicas = [{}, {}, {}]


class Handler(BaseHTTPRequestHandler):
    def do_POST(self):
        _, key, *value = self.path.split("/")
        for replica in replicas if value else []:
            if not (os.environ.get("BUG") and replica is replicas[2] and key == "k0"):
                replica[key] = int(value[0])
        self.send_response(200)
        self.end_headers()
        self.wfile.write(json.dumps(random.choice(replicas).get(key)).encode())


HTTPServer((sys.argv[1], int(sys.argv[2])), Handler).serve_forever()
