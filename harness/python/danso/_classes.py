"""Names a client and a model by their files, so that runs, replays and regression tests can load them."""

from __future__ import annotations

import os
import shlex
import site
import sys
from pathlib import Path

from ._errors import UsageError


class Classes:
    """The settings and the variables with which danso imports these classes as this process has."""

    def __init__(self, test: str | os.PathLike[str], client: type | None, model: type | str | None) -> None:
        self.settings: dict[str, object] = {}
        self.environment: dict[str, str] = {}
        if client is not None:
            self.settings.update({"client.kind": "python", "client.file": _locate("client", client, Path(test))})
        if model is not None:
            self.settings["workload.model"] = model if model == "serial" else _locate("model", model, Path(test))
        if self.settings:
            self.environment = {"DANSO_PYTHON": sys.executable, "DANSO_PYTHONPATH": os.pathsep.join(_added_paths())}

    def command(self, printed: str) -> str:
        """A command that danso printed, for a shell."""
        variables = "".join(f"{name}={shlex.quote(text)} " for name, text in self.environment.items() if text)
        return printed and variables + printed.replace(" --json", "", 1)


def _locate(keyword: str, given: object, test: Path) -> str:
    if not isinstance(given, type):
        raise UsageError(f"{keyword} is {given!r}; pass a class")
    module, name = sys.modules.get(given.__module__), given.__name__
    file = getattr(module, "__file__", None) or ""
    if not file.endswith(".py") or getattr(module, name, None) is not given:
        raise UsageError(
            f"other processes cannot import the {keyword} {given.__qualname__}; "
            "define it at the top level of a Python file"
        )
    # With a relative path, a regression test works in every checkout. With `extends`, paths may begin elsewhere.
    if test.is_file() and not test.is_symlink() and b"extends" not in test.read_bytes():
        return f"{os.path.relpath(file, test.resolve().parent)}:{name}"
    return f"{os.path.abspath(file)}:{name}"


def _added_paths() -> list[str]:
    """The folders of `sys.path` that are not the interpreter's own."""
    own = [os.path.dirname(os.__file__), site.getusersitepackages(), *site.getsitepackages()]
    own += [os.path.join(own[0], "lib-dynload"), os.path.dirname(sys.executable)]
    return [path for path in dict.fromkeys(map(os.path.abspath, sys.path)) if os.path.exists(path) and path not in own]
