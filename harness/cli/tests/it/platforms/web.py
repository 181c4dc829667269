"""A correct register in PostgreSQL: web.py IP PORT DATABASE_IP"""

import subprocess
import sys
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer


def sql(text):
    login = f"host={sys.argv[3]} user=postgres connect_timeout=2"
    return subprocess.run(["psql", "-XqtA", login, "-c", text], check=True, capture_output=True, timeout=2).stdout


class Handler(BaseHTTPRequestHandler):
    def answer(self, query):
        try:
            status, body = 200, sql(query)
        except subprocess.SubprocessError:
            status, body = 503, b""
        self.send_response(status)
        self.end_headers()
        self.wfile.write(body)

    def do_GET(self):
        self.answer(f"SELECT coalesce(max(v)::text, 'null') FROM kv WHERE k = '{self.path[1:]}'")

    def do_PUT(self):
        _, key, value = self.path.split("/")
        self.answer(f"INSERT INTO kv VALUES ('{key}', {value}) ON CONFLICT (k) DO UPDATE SET v = excluded.v")

    def log_message(self, *_):
        pass


ThreadingHTTPServer((sys.argv[1], int(sys.argv[2])), Handler).serve_forever()
