"""`danso.run`."""

from __future__ import annotations

import json
import os
from collections.abc import Mapping, Sequence
from pathlib import Path

from . import _process
from ._errors import ModelError, UsageError
from ._result import Result, from_results, model_failed, notes_in


def run(
    test: str | os.PathLike[str],
    *,
    seed: int | None = None,
    time: float | str | None = None,
    faults: str | Sequence[str] | None = None,
    workload: str | None = None,
    nodes: int | None = None,
    processes: int | None = None,
    rate: int | None = None,
    settings: Mapping[str, object] | None = None,
    check_live: bool = False,
    out: str | os.PathLike[str] | None = None,
    args: Sequence[str] = (),
) -> Result:
    """Runs a test file or a bundled target, as `danso run` does with the options of the same names.

    `time` is in seconds, or a text such as "2m". `settings` replaces any setting by its path, as in
    `{"target.env.MODE": "fast"}`. `args` are further arguments of the command. Without `seed`, the variable
    `DANSO_SEED` is used if it is set.

    Raises `UsageError` for an invalid test, `ModelError` if its model fails, and `Error` if it cannot run.
    """
    __tracebackhide__ = True
    if faults is not None and not isinstance(faults, str):
        faults = ",".join(faults) or "none"
    options = {
        "seed": (os.environ.get("DANSO_SEED") or None) if seed is None else seed,
        "time": _process.duration(time),
        "faults": faults,
        "workload": workload,
        "nodes": nodes,
        "processes": processes,
        "rate": rate,
        "out": None if out is None else os.fspath(out),
    }
    arguments = ["run", os.fspath(test), "--json", *_process.options(options), *_process.words(args)]
    arguments += [f"--set={path}={_toml(value)}" for path, value in (settings or {}).items()]
    if check_live:
        arguments.append("--check-live")
    exited = _process.execute(arguments)
    results = exited.results()
    if model_failed(results):
        raise ModelError(f"{results['reason']}\nhistory    {results['folder']}")
    results["reproduce"] = results["reproduce"].replace(" --json", "", 1)
    return from_results(results, Path(results["folder"]), notes_in(exited.stderr))


def _toml(value: object) -> str:
    if isinstance(value, os.PathLike):
        value = os.fspath(value)
    if isinstance(value, (str, bool, int, float)):
        return json.dumps(value, ensure_ascii=False).replace("\x7f", "\\u007f")
    if isinstance(value, (list, tuple)):
        return f"[{', '.join(map(_toml, value))}]"
    if isinstance(value, Mapping):
        return "{" + ", ".join(f"{_toml(str(key))} = {_toml(item)}" for key, item in value.items()) + "}"
    raise UsageError(f"settings: {value!r} is not a TOML value; use a string, number, boolean, list or dict")
