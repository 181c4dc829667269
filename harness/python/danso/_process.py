"""Finds and runs the danso binary."""

from __future__ import annotations

import csv
import json
import os
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from ._driver.loading import MODULE
from ._errors import Error, UsageError

PACKAGE = Path(__file__).resolve().parent
# After SIGTERM danso heals its faults and stops the nodes. It is killed if that takes longer than this.
GRACE_SECONDS = 30
EXIT_CODES = {"valid": 0, "invalid": 1, "unknown": 2}
BAD_USAGE = 254


def binary() -> Path:
    """The danso binary: the value of `DANSO_BIN`, else the one installed with this module, else one in `PATH`."""
    named = os.environ.get("DANSO_BIN")
    if named:
        if not _is_program(Path(named)):
            raise UsageError(f"DANSO_BIN is {named}, which is not an executable file; correct or unset it")
        return Path(named).absolute()
    found = next(filter(_is_program, _installed()), None) or shutil.which("danso")
    if found is None:
        raise UsageError("the danso binary was not found; reinstall the wheel, or set DANSO_BIN to its path")
    return Path(os.path.abspath(found))


def _installed() -> Iterator[Path]:
    """The places where an installer may have put the binary of this wheel."""
    site = PACKAGE.parent
    # `pip install --target` moves the binary here and leaves another path in RECORD.
    yield site / "bin" / "danso"
    for record in site.glob("danso-*.dist-info/RECORD"):
        for row in csv.reader(record.read_text(encoding="utf-8").splitlines()):
            if row and row[0].endswith("bin/danso"):
                yield site / row[0]


def _is_program(path: Path) -> bool:
    return path.is_file() and os.access(path, os.X_OK)


def script(name: str) -> list[str]:
    """The command that runs a script of this package, unaffected by the user's Python settings."""
    return [sys.executable, "-I", "-S", str(PACKAGE / name)]


def options(values: Mapping[str, object]) -> list[str]:
    """`--NAME=VALUE` for each value that is not None."""
    return [f"--{name}={value}" for name, value in values.items() if value is not None]


def duration(value: float | str | None) -> str | None:
    """A duration as danso reads it; a number is in seconds."""
    return value if value is None or isinstance(value, str) else f"{round(value * 1000)}ms"


def words(arguments: Sequence[str]) -> list[str]:
    """The further arguments of a command."""
    if isinstance(arguments, str):
        raise UsageError(f"args is a list of arguments, not a string: write args={arguments.split()!r}")
    return list(arguments)


@dataclass(frozen=True)
class Exited:
    """The exit code and the output of danso."""

    code: int
    stdout: str
    stderr: str

    def results(self) -> dict[str, Any]:
        """The document that `--json` printed. Raises `Error` unless it has the verdict of the exit code."""
        if self.code not in EXIT_CODES.values() or not self.stdout:
            raise (UsageError if self.code == BAD_USAGE else Error)(self.message())
        try:
            document = json.loads(self.stdout)
        except ValueError:
            document = None
        if not isinstance(document, dict) or EXIT_CODES.get(document.get("verdict", "")) != self.code:
            raise Error(f"danso exited with {self.code}, but printed no verdict with that code\n{self.stderr}")
        return document

    def message(self) -> str:
        """danso's error message, without the progress before it."""
        _, found, message = f"\n{self.stderr}".partition("\nerror: ")
        if found:
            return message.rstrip()
        ended = f"was killed by signal {-self.code}" if self.code < 0 else f"exited with {self.code}"
        return f"danso {ended}\n{self.stderr}".rstrip()


def execute(arguments: Sequence[str], variables: Mapping[str, str] | None = None) -> Exited:
    """Runs danso. It is stopped if this call is interrupted, and if this process is killed."""
    if MODULE in sys.modules:
        raise UsageError('the file of a client or a model starts danso; put that call under if __name__ == "__main__"')
    environment = {**_environment(), **(variables or {})}
    command = [*script("_launcher.py"), str(os.getpid()), str(binary()), *arguments]
    # Not pipes: once this process has been killed, a write to a pipe would end danso before it has healed its faults.
    with tempfile.TemporaryFile() as stdout, tempfile.TemporaryFile() as stderr:
        # In its own session danso does not receive Ctrl-C as well. A second signal would end it without healing.
        process = subprocess.Popen(
            command, stdin=subprocess.DEVNULL, stdout=stdout, stderr=stderr, env=environment, start_new_session=True
        )
        try:
            code = process.wait()
        finally:
            _stop(process)
        stdout.seek(0)
        stderr.seek(0)
        return Exited(code, stdout.read().decode(errors="replace"), stderr.read().decode(errors="replace"))


def _stop(process: subprocess.Popen[bytes]) -> None:
    try:
        process.terminate()
        process.wait(GRACE_SECONDS)
    except subprocess.TimeoutExpired:
        pass
    finally:
        process.kill()
        process.wait()


def _environment() -> dict[str, str]:
    # The test reports the result. It may expect an anomaly, which danso would report to GitHub as a failure.
    environment = {name: text for name, text in os.environ.items() if name not in ("CLICOLOR_FORCE", "GITHUB_ACTIONS")}
    # `python3` in a test file is that of the test's virtual environment, even if it was not activated.
    folder, path = os.path.dirname(sys.executable), os.get_exec_path()
    if sys.prefix != sys.base_prefix and folder not in path:
        environment["PATH"] = os.pathsep.join([folder, *path])
    return environment
