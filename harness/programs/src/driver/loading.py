"""Loads the user's class, a model or a client, and explains its exceptions."""

from __future__ import annotations

import os
import sys
from types import ModuleType

from .errors import Mistake
from .methods import operations

TYPE_CHECKING = False
if TYPE_CHECKING:
    from typing import BinaryIO

MODULE = "danso_model"
MAX_FRAMES = 8


def take_streams() -> tuple[BinaryIO, BinaryIO]:
    """Standard input and output for the protocol, which the class's own `print` and `input` then cannot reach."""
    questions, answers = open(os.dup(0), "rb"), open(os.dup(1), "wb")
    os.dup2(os.open(os.devnull, os.O_RDONLY), 0)
    os.dup2(2, 1)
    sys.stdout = sys.stderr
    return questions, answers


def load(path: str, name: str) -> type:
    """The class of this name in a file; without a name, the only one that has public methods."""
    module = sys.modules[MODULE] = ModuleType(MODULE)
    module.__file__ = path
    sys.argv = [path]
    sys.path.append(os.path.dirname(path))
    sys.path[:0] = filter(None, os.environ.get("DANSO_PYTHONPATH", "").split(os.pathsep))
    module.__package__ = enter_package(os.path.dirname(path))
    with open(path, "rb") as file:
        exec(compile(file.read(), path, "exec", dont_inherit=True), vars(module))
    classes = {key: value for key, value in vars(module).items() if isinstance(value, type)}
    own = [key for key, value in classes.items() if value.__module__ == MODULE and operations(value)]
    own = [key for key in own if not key.startswith("_")]
    file_name = os.path.basename(path)
    if name in classes or not name and len(own) == 1:
        return classes[name or own[0]]
    if not own:
        raise Mistake(f"{file_name} has no class with a public method; write one method for each operation")
    what = f"no class {name}" if name else "several classes"
    raise Mistake(f"{file_name} has {what}; name one of {', '.join(own)}, as in {file_name}:{own[-1]}")


def enter_package(folder: str) -> str:
    """The name of the package in a folder, if there is one, which can then be imported."""
    names: list[str] = []
    while os.path.basename(folder).isidentifier() and os.path.isfile(os.path.join(folder, "__init__.py")):
        folder, name = os.path.split(folder)
        names.insert(0, name)
    if names:
        sys.path.append(folder)
    return ".".join(names)


def explain(error: BaseException, outermost: int = 0) -> str:
    """An exception with the last frames that are not danso's, and with this many of the first."""
    import traceback

    if isinstance(error, Mistake):
        return str(error)
    own = os.path.dirname(explain.__code__.co_filename) + os.sep
    frames = [frame for frame in traceback.extract_tb(error.__traceback__) if not frame.filename.startswith(own)]
    del frames[outermost:-MAX_FRAMES]
    lines = ["Traceback (most recent call last):\n", *traceback.format_list(frames)] if frames else []
    if not isinstance(error, KeyboardInterrupt):
        lines += traceback.format_exception_only(type(error), error)
    return "".join(lines).rstrip()
