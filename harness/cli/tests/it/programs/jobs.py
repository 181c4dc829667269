"""A service with background jobs. They advance with each read, so no test depends on time.

MODE is `prompt`, `twice`, `backlog` (two reads late), `lossy` (the same, without the first job),
or `slow` (one job for each read).
"""

import json
import os
import sys
from http.server import BaseHTTPRequestHandler, HTTPServer

MODE = os.environ["MODE"]
accepted: list[object] = []


class Handler(BaseHTTPRequestHandler):
    reads = 0

    def do_POST(self) -> None:
        accepted.append(json.loads(self.rfile.read(int(self.headers["Content-Length"]))))
        Handler.reads = 0
        self.respond(None)

    def do_GET(self) -> None:
        Handler.reads += 1
        ready = accepted if Handler.reads > 2 else []
        done = {
            "prompt": accepted,
            "twice": accepted * 2,
            "backlog": ready,
            "lossy": ready[1:],
            "slow": accepted[: min(Handler.reads, len(accepted) - 1)],
        }[MODE]
        if self.path == "/effects":
            first = [{"saga": job, "step": "accept"} for job in accepted]
            self.respond(first + [{"saga": job, "step": "work"} for job in done])
        else:
            self.respond(done)

    def respond(self, body: object) -> None:
        self.send_response(200)
        self.end_headers()
        self.wfile.write(json.dumps(body).encode())


host, port = sys.argv[1].rsplit(":", 1)
HTTPServer((host, int(port)), Handler).serve_forever()
