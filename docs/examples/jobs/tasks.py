"""A Celery task that records its effect in a second Redis, and an API that submits it."""
# mypy: disable-error-code="import-not-found, import-untyped, untyped-decorator"

import os
import sys
import time
from http.server import BaseHTTPRequestHandler, HTTPServer

from celery import Celery
from redis import Redis

BUG = os.environ.get("BUG")
APPEND = "redis.call('RPUSH', KEYS[1], ARGV[1])"
APPEND_ONCE = f"if not redis.call('LPOS', KEYS[1], ARGV[1]) then {APPEND} end"

store = Redis("store")
app = Celery("tasks", broker="redis://broker")
app.conf.update(task_acks_late=BUG != "early-ack", task_reject_on_worker_lost=True)
if os.environ.get("TIMERS") == "short":
    app.conf.broker_transport_options = {
        "visibility_timeout": 3,
        "unacked_restore_interval": 1,
        "unacked_restore_throttle": 1,
        "unacked_mutex_expire": 5,
    }


@app.task
def work(job: str) -> None:
    time.sleep(0.1)
    store.eval(APPEND if BUG == "not-idempotent" else APPEND_ONCE, 1, "done", job)
    time.sleep(0.1)


class Api(BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        job = self.path[len("/jobs/") :]
        work.apply_async([job], task_id=job)
        self.send_response(202)
        self.end_headers()


if __name__ == "__main__":
    HTTPServer((sys.argv[1], int(sys.argv[2])), Api).serve_forever()
