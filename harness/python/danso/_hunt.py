"""`danso.hunt`."""

from __future__ import annotations

import logging
import os
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from . import _options, _process
from ._classes import Classes
from ._result import LOGGER, Assertions, Verdict, printable


@dataclass(frozen=True)
class Finding:
    """Anomalies that one run of a hunt has shown."""

    anomalies: tuple[str, ...]
    """Their names."""
    reason: str
    folder: Path | None
    """The folder of the run."""
    test: Path | None
    """The regression test, if the hunt has made one."""
    reproduce: str


@dataclass(frozen=True, repr=False)
class HuntResult(Assertions):
    """The verdict of a hunt, and what it found. It is true or false as a `Result` is."""

    verdict: Verdict
    reason: str
    found: list[Finding]
    report: Path
    folder: Path
    seed: int
    reproduce: str
    """The command that repeats the hunt."""
    data: Mapping[str, Any]
    """All of hunt.json: see `danso help json`."""

    def _names(self) -> list[str]:
        return [name for found in self.found for name in found.anomalies]

    def __str__(self) -> str:
        rows = []
        for found in self.found:
            rows += [("anomaly", f"{', '.join(found.anomalies)}: {found.reason}"), ("reproduce", found.reproduce)]
        rows = [*(rows or [("reproduce", self.reproduce)]), ("report", str(self.report))]
        explanation = self.data["found"][0].get("explanation", {}).get("lines", []) if self.found else []
        lines = [f"{self.verdict}: {self.reason}", *explanation, *(f"{label:<11}{text}" for label, text in rows)]
        return "\n".join(map(printable, lines))

    def __repr__(self) -> str:
        return printable(f"<{self.verdict}: {self.reason}; report {self.report}>")


def hunt(
    test: str | os.PathLike[str],
    *,
    client: type | None = None,
    model: type | None = None,
    budget: float | str | None = None,
    until_found: bool = False,
    jobs: int | None = None,
    seed: int | None = None,
    faults: str | Sequence[str] | None = None,
    settings: Mapping[str, object] | None = None,
    out: str | os.PathLike[str] | None = None,
    args: Sequence[str] = (),
) -> HuntResult:
    """Searches for anomalies, as `danso hunt` does with the options of the same names.

    `budget` is in seconds, or a text such as "2m". The keywords that `run` also has mean the same.

    Raises `UsageError` for an invalid test, and `Error` if it cannot run.
    """
    __tracebackhide__ = True
    classes = Classes(test, client, model)
    options = {"budget": _process.duration(budget), "jobs": jobs}
    arguments = ["hunt", os.fspath(test), "--json", *_process.options(options)]
    arguments += _options.shared(seed, faults, out, args, {**(settings or {}), **classes.settings})
    if until_found:
        arguments.append("--until-found")
    data = _process.execute(arguments, classes.environment).results()
    folder = Path(data["folder"])
    found = [
        Finding(
            anomalies=tuple(entry["anomalies"]),
            reason=entry["reason"],
            folder=folder / entry["folder"] if entry["folder"] else None,
            test=Path(entry["test"]).absolute() if entry["test"] else None,
            reproduce=classes.command(entry["reproduce"]),
        )
        for group in data["found"]
        for entry in (group, *group["related"])
    ]
    result = HuntResult(
        verdict=data["verdict"],
        reason=data["reason"],
        found=found,
        report=folder / "report.html",
        folder=folder,
        seed=data["seed"],
        reproduce=classes.command(data["reproduce"]),
        data=data,
    )
    LOGGER.log(logging.INFO if result.verdict == "valid" else logging.WARNING, "%s", result)
    return result
