"""Resumable uploads, in memory. With BUG=append, one of three chunks or more is added to the old content."""

from __future__ import annotations

import json
import os
import sys
from http.server import BaseHTTPRequestHandler, HTTPServer

files: dict[str, str] = {}
uploads: dict[str, str] = {}


def perform(name: str, action: str, upload: str = "", offset: int = 0, data: str = "") -> int | str:
    if action == "read":
        return files.get(name, "")
    if action == "begin":
        uploads[upload] = ""
    if action == "commit" and upload in uploads:
        keeps_old = os.environ.get("BUG") == "append" and len(uploads[upload]) >= 3
        files[name] = (files.get(name, "") if keeps_old else "") + uploads.pop(upload)
        return "committed"
    if upload not in uploads or offset != len(uploads[upload]):
        return "out of date"
    uploads[upload] += data
    return len(uploads[upload])


class Handler(BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        result = perform(*json.loads(self.rfile.read(int(self.headers["Content-Length"]))))
        self.send_response(200)
        self.end_headers()
        self.wfile.write(json.dumps(result).encode())


HTTPServer((sys.argv[1], int(sys.argv[2])), Handler).serve_forever()
