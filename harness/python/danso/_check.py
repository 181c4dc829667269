"""`danso.check`."""

from __future__ import annotations

import json
import os
import re
import shlex
import shutil
import sys
import tempfile
import time
from collections.abc import Iterable, Mapping, Sequence
from pathlib import Path
from typing import Any

from . import _process
from ._errors import Error, ModelError, UsageError
from ._model import SOCKET, ModelServer
from ._recorder import Recorder, never_succeeded
from ._result import Result, from_results, model_failed, notes_in
from ._values import to_json


def check(
    records: Recorder | Iterable[Mapping[str, object]] | str | os.PathLike[str],
    model: type | str | os.PathLike[str],
    *,
    initial: object = None,
    params: Mapping[str, object] | None = None,
    consistency: str | None = None,
    timeout: float | str | None = None,
    out: str | os.PathLike[str] = "danso-runs",
    keep: bool = False,
    args: Sequence[str] = (),
) -> Result:
    """Checks a history, as `danso check` does with the options of the same names.

    `records` is a `Recorder`, dicts with one operation or event each, or the path of a history. `model` is a class,
    the name of a built-in model, or the path of a Python file. `timeout` is in seconds, or a text such as "2m".
    `args` are further arguments of the command. The history and the report are written to a new folder below `out`,
    which is deleted after a `valid` verdict unless `keep` is true.

    Raises `UsageError` for an invalid history or argument, and `ModelError` if the model fails.
    """
    __tracebackhide__ = True
    if not isinstance(model, (type, str, os.PathLike)):
        raise UsageError(f"model is {model!r}: pass a class, not an instance, or the name of a built-in model")
    options = {
        "initial": None if initial is None else _json(initial, "initial"),
        "consistency": consistency,
        "timeout": _process.duration(timeout),
    }
    arguments = [*_process.options(options), *_process.words(args)]
    arguments += [f"--param={name}={_json(value, name)}" for name, value in (params or {}).items()]

    folder = _new_folder(Path(out))
    try:
        history = _history(records, folder / "history.jsonl")
    except BaseException:
        shutil.rmtree(folder)
        raise
    notes = never_succeeded(records) if isinstance(records, Recorder) else []
    command = ["check", str(history), *arguments]
    output = ["--json", f"--report={folder / 'report.html'}"]
    stack = ""
    if isinstance(model, type):
        with ModelServer(model) as server:
            exited = _process.execute([*command, f"--model=socket:{server.path}", *output])
            stack = server.stack()
    else:
        exited = _process.execute([*command, f"--model={os.fspath(model)}", *output])
    stack = f"\nthe model was running:\n{stack}" if stack else ""
    try:
        results = exited.results()
    except Error as error:
        # danso knows only the socket of a class that could not be instantiated.
        message = str(error).replace(SOCKET, model.__name__, 1) if isinstance(model, type) else error
        raise type(error)(f"{message}{stack}\nhistory    {history}") from None
    if model_failed(results):
        raise ModelError(f"{results['reason']}{stack}\nhistory    {history}")

    results["reproduce"] = _reproduce(command, model)
    notes += [note.replace(f"{history}: ", "", 1) for note in notes_in(exited.stderr)]
    if results["verdict"] == "valid" and not keep:
        shutil.rmtree(folder)
        return from_results(results, None, notes)
    return from_results(results, folder, notes)


def _json(value: object, what: str) -> str:
    try:
        return json.dumps(to_json(value))
    except UsageError as error:
        raise UsageError(f"{what}: {error}") from None


def _pytest_id() -> str:
    """The node id of the running pytest test, or an empty string."""
    return os.environ.get("PYTEST_CURRENT_TEST", "").rpartition(" (")[0]


def _new_folder(out: Path) -> Path:
    name = re.sub(r"[^\w-]+", "-", _pytest_id().rpartition("::")[2], flags=re.ASCII).strip("-")[:40]
    parent = out.absolute() / "checks"
    try:
        parent.mkdir(parents=True, exist_ok=True)
        prefix = time.strftime("%Y%m%dT%H%M%SZ-", time.gmtime()) + (name and f"{name}-")
        folder = Path(tempfile.mkdtemp(prefix=prefix, dir=parent))
    except OSError as error:
        raise UsageError(f"cannot create a folder in {parent}: {error.strerror}; name another with out=") from None
    # Like a run folder, it may be read by a later step of the pipeline that runs as another user.
    folder.chmod(parent.stat().st_mode & 0o755 | 0o700)
    return folder


def _history(records: Recorder | Iterable[Any] | str | os.PathLike[str], file: Path) -> Path:
    """The path of the history; one in memory is written to `file`."""
    if isinstance(records, (str, os.PathLike)):
        return Path(records).absolute()
    if isinstance(records, Recorder):
        records.save(file)
        return file
    with file.open("w", encoding="utf-8") as lines:
        for number, record in enumerate(records, 1):
            line = _json(record, f"record {number}")
            if not line.startswith("{"):
                raise UsageError(f"record {number} is {record!r}; pass a list of dicts, or a Recorder")
            lines.write(f"{line}\n")
    return file


def _reproduce(command: list[str], model: type | str | os.PathLike[str]) -> str:
    """The command that checks the history again or, if only this process has the model, repeats the test."""
    if not isinstance(model, type):
        return shlex.join(["danso", *command, "--model", os.fspath(model)])
    module = sys.modules.get(model.__module__)
    file = getattr(module, "__file__", None)
    if file and model.__module__ != "__main__" and getattr(module, model.__qualname__, None) is model:
        return shlex.join(["danso", *command, "--model", f"{file}:{model.__name__}"])
    return shlex.join(["pytest", _pytest_id()] if _pytest_id() else [sys.executable, *sys.argv])
