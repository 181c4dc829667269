"""Counters whose ids the server chooses: the model, and the service. Usage: projects.py IP PORT

With BUG=reuse every project has the same id. With BUG=lose a new project replaces the others.
"""

import itertools
import json
import os
import sys
from http.server import BaseHTTPRequestHandler, HTTPServer


class Project:
    def __init__(self):
        self.total = 0

    def add(self, amount):
        self.total += amount

    def read(self):
        return self.total


def serve():
    projects, bug = {}, os.environ.get("BUG")
    ids = itertools.count(70, 0 if bug == "reuse" else 1)

    class Handler(BaseHTTPRequestHandler):
        def do_POST(self):
            if self.path == "/":
                if bug == "lose":
                    projects.clear()
                result = {"id": next(ids)}
                projects.setdefault(str(result["id"]), Project())
            else:
                _, key, op, *args = self.path.split("/")
                if key not in projects:
                    return self.send_error(404)
                result = getattr(projects[key], op)(*map(int, args))
            self.send_response(200)
            self.end_headers()
            self.wfile.write(json.dumps(result).encode())

    HTTPServer((sys.argv[1], int(sys.argv[2])), Handler).serve_forever()


if __name__ == "__main__":
    serve()
