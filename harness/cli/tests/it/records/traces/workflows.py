"""Books trips on a Temporal server, and writes their histories and spans to temporal.*.json."""

import asyncio
import logging
import shutil
import subprocess
from datetime import timedelta

import export
from temporalio import activity, workflow
from temporalio.api.failure.v1 import Failure
from temporalio.client import WorkflowFailureError
from temporalio.common import RetryPolicy
from temporalio.contrib.opentelemetry import TracingInterceptor
from temporalio.converter import DataConverter, DefaultFailureConverter, PayloadConverter
from temporalio.exceptions import ApplicationError, ApplicationErrorCategory, FailureError
from temporalio.testing import WorkflowEnvironment
from temporalio.worker import UnsandboxedWorkflowRunner, Worker

TRIPS = {
    "booked": "book_flight book_hotel book_car return:booked",
    "retried": "book_flight book_hotel:flaky book_car return:",
    "no-car": "book_flight book_hotel book_car:fails cancel_hotel cancel_flight raise",
    "timeout": "book_flight book_hotel:hangs cancel_hotel cancel_flight return:cancelled",
    "local": "book_flight:local book_hotel:local cancel_hotel:local cancel_flight:local raise",
    "continued": "book_flight continue book_hotel book_car return:booked",
    "parent": "book_flight child:book_hotel book_car return:booked",
    "cancel": "book_flight wait cancel_flight raise",
    "bug-failed": "book_flight book_hotel:fails raise",
    "bug-order": "book_flight book_hotel cancel_flight cancel_hotel raise",
    "bug-lost": "book_flight book_hotel return:booked",
    "bug-terminate": "book_flight wait",
}
waiting: asyncio.Queue[None] = asyncio.Queue()


class WithoutPaths(DefaultFailureConverter):
    def to_failure(self, exception: BaseException, payload_converter: PayloadConverter, failure: Failure) -> None:
        super().to_failure(exception, payload_converter, failure)
        failure.stack_trace = ""


def define(name: str) -> object:
    @activity.defn(name=name)
    async def step(how: str) -> None:
        if name == "wait":
            waiting.put_nowait(None)
        if how == "hangs" or name == "wait":
            await asyncio.Event().wait()
        if how == "fails":
            raise ApplicationError("", type="SoldOut", non_retryable=True, category=ApplicationErrorCategory.BENIGN)
        if how == "flaky" and activity.info().attempt == 1:
            raise ConnectionError

    return step


@workflow.defn
class Trip:
    @workflow.run
    async def run(self, steps: list[str]) -> str:
        for at, step in enumerate(steps):
            name, _, how = step.partition(":")
            if name == "return":
                return how
            if name == "raise":
                raise ApplicationError("no trip")
            if name == "continue":
                workflow.continue_as_new(steps[at + 1 :])
            if name == "child":
                await workflow.execute_child_workflow(Trip.run, [how], id="child")
                continue
            execute = workflow.execute_local_activity if how == "local" else workflow.execute_activity
            limit = timedelta(seconds=1 if how == "hangs" else 600)
            retries = RetryPolicy(timedelta(milliseconds=10), maximum_attempts=1 if how == "hangs" else 2)
            try:
                await execute(name, how, start_to_close_timeout=limit, retry_policy=retries)
            except FailureError:
                assert how in ("fails", "hangs") or name == "wait"
        return ""


async def main() -> None:
    spans = export.collect()
    async with await WorkflowEnvironment.start_local(
        dev_server_existing_path=shutil.which("temporal") or "temporal",
        dev_server_log_level="never",
        identity="trips",
        interceptors=[TracingInterceptor()],
        data_converter=DataConverter(failure_converter_class=WithoutPaths),
    ) as server:
        client = server.client
        names = [f"{verb}_{thing}" for verb in ("book", "cancel") for thing in ("flight", "hotel", "car")]
        activities = [define(name) for name in [*names, "wait"]]
        runs = [("child", "")]
        runner = UnsandboxedWorkflowRunner()
        async with Worker(client, task_queue="q", workflows=[Trip], activities=activities, workflow_runner=runner):
            for trip, steps in TRIPS.items():
                handle = await client.start_workflow(Trip.run, steps.split(), id=trip, task_queue="q")
                runs += [(trip, ""), *([(trip, handle.result_run_id)] if "continue" in steps else [])]
                if "wait" in steps:
                    await waiting.get()
                    await (handle.cancel() if trip == "cancel" else handle.terminate())
                try:
                    await handle.result()
                except WorkflowFailureError:
                    assert "return" not in steps
        show = ["temporal", "workflow", "show", "-o", "json", "--address", client.service_client.config.target_host]
        with open("temporal.cli.json", "w") as cli, open("temporal.sdk.json", "w") as sdk:
            for trip, run in runs:
                subprocess.run([*show, "-w", trip, "-r", run], stdout=cli, check=True)
                print((await client.get_workflow_handle(trip, run_id=run).fetch_history()).to_json(), file=sdk)
    export.write_otlp(spans, "temporal.otlp.json")


logging.disable(logging.WARNING)
asyncio.run(main())
