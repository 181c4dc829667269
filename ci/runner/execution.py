"""Runs one test in a process of its own, and finds out what became of it."""

import os
import re
import subprocess
import tempfile
import threading
import time
from dataclasses import dataclass, field
from typing import Literal

from discovery import Test

Outcome = Literal["passed", "failed", "skipped", "shortened", "deferred"]

# The files to which `danso_testing` appends lines of the form TEST, tab, TEXT.
LOGS = ("DANSO_SKIP_LOG", "DANSO_RETRY_LOG", "DANSO_DEFER_LOG", "DANSO_SHORTENED_LOG")


@dataclass(frozen=True)
class Result:
    """A test that is skipped in part counts as skipped. A shortened one has passed a part of its random cases.

    A deferred one has not run; its output is the reason.
    """

    test: Test
    outcome: Outcome
    output: str = ""
    skips: list[str] = field(default_factory=list)
    retries: list[str] = field(default_factory=list)
    seconds: float = 0
    processor_seconds: float = 0


class Executor:
    """Starts tests from any number of threads, and kills those that exceed the timeout."""

    def __init__(self, environment: dict[str, str], timeout: float) -> None:
        self._environment = environment
        self._timeout = timeout
        self._lock = threading.Lock()
        self._running: set[subprocess.Popen[bytes]] = set()
        self._is_stopped = False

    def stop(self) -> None:
        """Kills the running tests, and starts no more."""
        with self._lock:
            self._is_stopped = True
            for process in self._running:
                process.kill()

    def run(self, test: Test, *, clusters: bool) -> Result:
        """Without `clusters`, the test is deferred when it asks for a turn to start one."""
        with tempfile.TemporaryDirectory(prefix="danso-test-") as folder:
            # Some tests run as another user.
            os.chmod(folder, 0o711)
            logs = {name: os.path.join(folder, name) for name in LOGS}
            for path in logs.values():
                open(path, "x").close()
                os.chmod(path, 0o622)
            environment = self._environment | test.environment | logs
            if clusters:
                del environment["DANSO_DEFER_LOG"]
            began = time.monotonic()
            status, output, processor_seconds = self._execute(test, environment)
            seconds = time.monotonic() - began
            skips, retries, deferrals, shortenings = map(_texts, logs.values())

        outcome: Outcome = "passed"
        if deferrals:
            outcome, output = "deferred", deferrals[0]
        elif status != 0:
            outcome = "failed"
            output += f"\nkilled after {self._timeout:.0f} s" if seconds >= self._timeout else f"\nexit {status}"
        elif skips:
            outcome = "skipped"
        elif test.is_rust and re.findall(r"^test result: ok\. (\d+) passed", output, re.MULTILINE)[-1:] != ["1"]:
            outcome = "failed"
            output += "\nthe binary did not report that it ran this test"
        elif shortenings:
            outcome = "shortened"
        return Result(test, outcome, output, skips, retries, seconds, processor_seconds)

    def _execute(self, test: Test, environment: dict[str, str]) -> tuple[int, str, float]:
        # A pipe would stay open as long as any process that the test has left.
        with tempfile.TemporaryFile("a+", errors="replace") as output:
            with self._lock:
                if self._is_stopped:
                    raise InterruptedError
                process = subprocess.Popen(
                    test.command,
                    cwd=test.folder,
                    env=environment,
                    stdin=subprocess.DEVNULL,
                    stdout=output,
                    stderr=output,
                )
                self._running.add(process)
            timer = threading.Timer(self._timeout, process.kill)
            timer.start()
            try:
                _, status, usage = os.wait4(process.pid, 0)
                process.returncode = os.waitstatus_to_exitcode(status)
            finally:
                timer.cancel()
                with self._lock:
                    self._running.remove(process)
            output.seek(0)
            return process.returncode, output.read(), usage.ru_utime + usage.ru_stime


def _texts(log: str) -> list[str]:
    with open(log, errors="replace") as lines:
        return [line.rstrip("\n").partition("\t")[2] for line in lines]
