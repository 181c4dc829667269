"""`danso.run`."""

from __future__ import annotations

import os
from collections.abc import Mapping, Sequence
from pathlib import Path

from . import _options, _process
from ._classes import Classes
from ._errors import ModelError
from ._result import Result, from_results, model_failed, notes_in


def run(
    test: str | os.PathLike[str],
    *,
    client: type | None = None,
    model: type | str | None = None,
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
    `DANSO_SEED` is used if it is set. `client` and `model` replace those of the test file; they are classes at the
    top level of a module, or the model "serial".

    Raises `UsageError` for an invalid test, `ModelError` if its model fails, and `Error` if it cannot run.
    """
    __tracebackhide__ = True
    classes = Classes(test, client, model)
    options = {
        "time": _process.duration(time),
        "workload": workload,
        "nodes": nodes,
        "processes": processes,
        "rate": rate,
    }
    arguments = ["run", os.fspath(test), "--json", *_process.options(options)]
    arguments += _options.shared(seed, faults, out, args, {**(settings or {}), **classes.settings})
    if check_live:
        arguments.append("--check-live")
    exited = _process.execute(arguments, classes.environment)
    results = exited.results()
    if model_failed(results):
        raise ModelError(f"{results['reason']}\nhistory    {results['folder']}")
    results["reproduce"] = classes.command(results["reproduce"])
    return from_results(results, Path(results["folder"]), notes_in(exited.stderr))
