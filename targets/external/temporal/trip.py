"""The trip saga as a Temporal workflow: its worker, and an HTTP interface for clients.

usage: trip.py IP PORT TEMPORAL FLIGHT HOTEL CAR

BUG=late-compensation registers each compensation only after its step has succeeded.
BUG=wrong-order compensates the first step first.
"""

# The linters run without Temporal's SDK.
# mypy: disable-error-code="import-not-found, untyped-decorator"

import asyncio
import json
import os
import socket
import sys
import threading
import urllib.error
import urllib.request
from collections.abc import Callable, Coroutine
from concurrent.futures import ThreadPoolExecutor
from datetime import timedelta
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

from temporalio import activity, workflow
from temporalio.client import Client, WorkflowExecutionStatus
from temporalio.common import RetryPolicy
from temporalio.exceptions import ActivityError, ApplicationError
from temporalio.service import RPCError, RPCStatusCode
from temporalio.worker import UnsandboxedWorkflowRunner, Worker

IP, PORT, TEMPORAL, *ADDRESSES = sys.argv[1:]
SERVICES = dict(zip(("flight", "hotel", "car"), ADDRESSES, strict=True))
BUG = os.environ.get("BUG", "")
BUGS = ("late-compensation", "not-idempotent", "wrong-order")
QUEUE = "trips"
MAX_ACTIVITIES = 32
UNLIMITED = 0

Trip = dict[str, str]


def define_activity(action: str, service: str) -> Callable[..., object]:
    def call(trip: Trip) -> None:
        request = urllib.request.Request(f"http://{SERVICES[service]}/{action}", json.dumps(trip).encode())
        try:
            urllib.request.urlopen(request, timeout=0.8).close()
        except urllib.error.HTTPError as error:
            raise ApplicationError(f"no {service} is available", non_retryable=True) from error

    activity.defn(name=f"{action}_{service}")(call)
    return call


async def execute(name: str, trip: Trip, attempts: int) -> None:
    retry = RetryPolicy(timedelta(seconds=0.1), maximum_interval=timedelta(seconds=1), maximum_attempts=attempts)
    await workflow.execute_activity(name, trip, start_to_close_timeout=timedelta(seconds=3), retry_policy=retry)


@workflow.defn
class BookTrip:
    @workflow.run
    async def run(self, trip: Trip) -> str:
        compensations = []
        try:
            for service in SERVICES:
                # An activity that fails by a timeout may have taken effect.
                if BUG != "late-compensation":
                    compensations.append(f"cancel_{service}")
                await execute(f"book_{service}", trip, attempts=2)
                if BUG == "late-compensation":
                    compensations.append(f"cancel_{service}")
        except ActivityError:
            for name in compensations if BUG == "wrong-order" else reversed(compensations):
                await execute(name, trip, attempts=UNLIMITED)
            return "cancelled"
        return "booked"


async def start(client: Client, trip: Trip) -> object:
    return await client.execute_workflow(
        BookTrip.run, trip, id=trip["trip"], task_queue=QUEUE, task_timeout=timedelta(seconds=3)
    )


async def outcome(client: Client, trip: str) -> object:
    """The result of the workflow, "open" while it runs, or None if it was never started."""
    handle = client.get_workflow_handle(trip)
    try:
        status = (await handle.describe()).status
    except RPCError as error:
        if error.status == RPCStatusCode.NOT_FOUND:
            return None
        raise
    return "open" if status == WorkflowExecutionStatus.RUNNING else await handle.result()


def serve(client: Client, loop: asyncio.AbstractEventLoop) -> None:
    class Handler(BaseHTTPRequestHandler):
        def do_POST(self) -> None:
            self.answer(start(client, json.loads(self.rfile.read(int(self.headers["Content-Length"])))))

        def do_GET(self) -> None:
            self.answer(outcome(client, self.path.removeprefix("/trips/")))

        def answer(self, work: Coroutine[None, None, object]) -> None:
            try:
                status, value = 200, asyncio.run_coroutine_threadsafe(work, loop).result()
            except RPCError as error:
                status, value = 503, str(error)
            body = json.dumps(value).encode()
            try:
                self.send_response(status)
                self.send_header("Content-Length", str(len(body)))
                self.end_headers()
                self.wfile.write(body)
            except ConnectionError:
                self.log_error("the caller of %s no longer waits", self.path)

    class Server(ThreadingHTTPServer):
        address_family = socket.AF_INET6 if ":" in IP else socket.AF_INET
        request_queue_size = 128

    threading.Thread(target=Server((IP, int(PORT)), Handler).serve_forever, daemon=True).start()


async def connect() -> Client:
    """Waits for the server, which a fault may have stopped."""
    while True:
        try:
            return await Client.connect(TEMPORAL)
        except RuntimeError as error:
            print(error, file=sys.stderr)
            await asyncio.sleep(0.5)


async def main() -> None:
    if BUG and BUG not in BUGS:
        sys.exit(f'unknown BUG "{BUG}": expected one of {", ".join(BUGS)}')
    client = await connect()
    serve(client, asyncio.get_running_loop())
    activities = [define_activity(action, service) for action in ("book", "cancel") for service in SERVICES]
    while True:
        worker = Worker(
            client,
            task_queue=QUEUE,
            workflows=[BookTrip],
            workflow_runner=UnsandboxedWorkflowRunner(),
            activities=activities,
            activity_executor=ThreadPoolExecutor(MAX_ACTIVITIES),
            max_cached_workflows=int(os.environ.get("CACHED_WORKFLOWS", "1000")),
            max_concurrent_activities=MAX_ACTIVITIES,
            sticky_queue_schedule_to_start_timeout=timedelta(seconds=1),
            # A paused process must not look like a deadlock in the workflow.
            debug_mode=True,
        )
        try:
            await worker.run()
        except RuntimeError as error:
            print(error, file=sys.stderr)
            await asyncio.sleep(0.5)


asyncio.run(main())
