"""The result of a run or a check."""

from __future__ import annotations

import logging
from abc import ABC, abstractmethod
from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Literal

Verdict = Literal["valid", "invalid", "unknown"]

LOGGER = logging.getLogger("danso")


@dataclass(frozen=True)
class Anomaly:
    """A violation, and the operations that prove it."""

    name: str
    """Its kind, as in `stale-read`."""
    key: object
    """The key that it concerns, or None."""
    ops: tuple[int, ...]
    """The operations that prove it, each by the index of its invocation in the history."""
    because: str
    """The violation in one sentence."""
    explain: tuple[str, ...]
    """The reasoning, line by line."""

    def __str__(self) -> str:
        key = "" if self.key is None else f" on key {self.key}"
        lines = [f"{self.name}{key}: {self.because}", *(f"- {line}" for line in self.explain)]
        return "\n".join(map(printable, lines))


class Assertions(ABC):
    """The assertions about a verdict."""

    verdict: Verdict

    @abstractmethod
    def _names(self) -> list[str]:
        """The names of the anomalies."""

    def assert_valid(self) -> None:
        """Raises `AssertionError` with the anomalies and the path of the report, unless the verdict is `valid`."""
        __tracebackhide__ = True
        if self.verdict != "valid":
            raise AssertionError(str(self))

    def assert_finds(self, anomaly: str | None = None) -> None:
        """Raises `AssertionError` unless the verdict is `invalid`, with this anomaly if one is named."""
        __tracebackhide__ = True
        if self.verdict != "invalid" or (anomaly is not None and anomaly not in self._names()):
            raise AssertionError(f"expected {anomaly or 'an anomaly'}, but the verdict is {self}")

    def __bool__(self) -> bool:
        __tracebackhide__ = True
        if self.verdict == "unknown":
            raise AssertionError(str(self))
        return self.verdict == "valid"


@dataclass(frozen=True, repr=False)
class Result(Assertions):
    """A verdict and its evidence.

    It is true if the verdict is `valid`, and false if it is `invalid`. Testing the truth of an `unknown` result
    raises `AssertionError`, so that neither `assert result` nor `assert not result` passes.
    """

    verdict: Verdict
    reason: str
    anomalies: list[Anomaly]
    report: Path | None
    """The HTML report. None only after a `valid` check that kept no files."""
    folder: Path | None
    """The folder with the history and the report."""
    seed: int | None
    reproduce: str
    """The command that repeats the run or the check."""
    notes: list[str]
    """What danso ignored or assumed, and its warnings."""
    data: Mapping[str, Any]
    """All of results.json: see `danso help json`."""

    def _names(self) -> list[str]:
        return [found.name for found in self.anomalies]

    def __str__(self) -> str:
        kinds = self.data.get("explanations", [])
        rows = [("anomaly", str(self.anomalies[kind["anomaly"]]).split("\n")[0]) for kind in kinds if kind["name"]]
        rows += [("note", printable(note)) for note in self.notes]
        if self.report is not None:
            rows += [("reproduce", self.reproduce), ("report", str(self.report))]
        lines = [f"{self.verdict}: {printable(self.reason)}", *(kinds[0]["lines"] if kinds else [])]
        lines += [f"{label:<11}{text}".replace("\n", "\n" + " " * 11) for label, text in rows]
        return "\n".join(lines)

    def __repr__(self) -> str:
        # pytest shows the two ends of a long representation, so the anomaly is first and the path last.
        what = f"{self.anomalies[0].name}: {self.anomalies[0].because}" if self.anomalies else self.reason
        report = "" if self.report is None else f"; report {self.report}"
        return printable(f"<{self.verdict}: {what}{report}>")


def printable(line: str) -> str:
    """Escapes control characters: values come from the system under test, and the text goes to a terminal."""
    return "".join(c if c.isprintable() else ascii(c)[1:-1] for c in line)


def from_results(data: Mapping[str, Any], folder: Path | None, notes: list[str]) -> Result:
    """Reads results.json, and logs the result: pytest shows the log of a failed test, whatever its assertion is."""
    anomalies = [
        Anomaly(found["name"], found.get("key"), tuple(found["ops"]), found["because"], tuple(found["explain"]))
        for checker in data["checkers"]
        for found in checker["anomalies"]
    ]
    if "warnings" in data["environment"]:
        notes = [*notes, data["environment"]["warnings"]]
    result = Result(
        verdict=data["verdict"],
        reason=data["reason"],
        anomalies=anomalies,
        report=None if folder is None else folder / "report.html",
        folder=folder,
        seed=data["seed"],
        reproduce=data["reproduce"],
        notes=notes,
        data=data,
    )
    LOGGER.log(logging.INFO if result.verdict == "valid" and not notes else logging.WARNING, "%s", result)
    return result


def model_failed(data: Mapping[str, Any]) -> bool:
    """Whether the verdict is `unknown` because the model failed."""
    return data["verdict"] == "unknown" and any("model-errors" in checker["stats"] for checker in data["checkers"])


def notes_in(output: str) -> list[str]:
    """The notes among the lines that danso printed."""
    return [line[len("note: ") :] for line in output.splitlines() if line.startswith("note: ")]
