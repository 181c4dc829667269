"""Progress, the final summary, and the table of times."""

import sys
import threading
import time
from collections import Counter
from pathlib import Path

from execution import Result

SECONDS_BETWEEN_LINES = 15


def passed_whole(times: Path) -> set[str]:
    """The tests that passed with all their cases, according to a table that `Summary.write_times` has written."""
    rows = (line.split("\t") for line in times.read_text().splitlines())
    return {name for _, _, outcome, name in rows if outcome == "passed"}


class Summary:
    """Collects results from any number of threads."""

    def __init__(self, total: int, nightly: int) -> None:
        self._total = total
        self._nightly = nightly
        self._results: list[Result] = []
        self._lock = threading.Lock()
        self._began = self._shown = time.monotonic()
        self._erase_line = "\r\x1b[K" if sys.stdout.isatty() else ""

    def add(self, result: Result) -> None:
        """Shows a failure at once."""
        with self._lock:
            self._results.append(result)
            if result.outcome == "failed":
                print(f"{self._erase_line}---- FAILED {result.test.name}\n{result.output}\n", flush=True)
            now = time.monotonic()
            if self._erase_line or now - self._shown >= SECONDS_BETWEEN_LINES:
                self._shown = now
                progress = f"{now - self._began:4.0f} s: {len(self._results)} of {self._total} tests"
                print(self._erase_line + progress, end="" if self._erase_line else "\n", flush=True)

    def write_times(self, file: Path) -> None:
        """One row for each test, the slowest first."""
        rows = ["seconds\tprocessor seconds\toutcome\ttest\n"]
        for result in sorted(self._results, key=lambda result: -result.seconds):
            rows.append(f"{result.seconds:.2f}\t{result.processor_seconds:.2f}\t{result.outcome}\t{result.test.name}\n")
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_text("".join(rows))

    def finish(self) -> bool:
        """Prints the summary, and returns whether the suite has passed."""
        counts = Counter(result.outcome for result in self._results)
        ran = sorted((it for it in self._results if it.outcome != "deferred"), key=lambda it: it.test.name)
        print(self._erase_line)
        for missing, count in sorted(Counter(skip for result in ran for skip in set(result.skips)).items()):
            print(f"skipped  {count} requiring {missing}")
        for result in ran:
            for retry in result.retries:
                print(f"retried  {result.test.name}: {retry}")
        for result in ran:
            if result.outcome == "failed":
                print(f"FAILED   {result.test.name}")
        retried = sum(bool(result.retries) for result in ran)
        passed = counts["passed"] + counts["shortened"]
        print(f"{passed} passed, {counts['failed']} failed, {counts['skipped']} skipped")
        print(f"{retried} retried, {counts['deferred']} left to --full, {self._nightly} left to ci/nightly")
        return counts["failed"] == 0 and len(self._results) == self._total
