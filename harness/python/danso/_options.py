"""The options that `danso.run` and `danso.hunt` share."""

from __future__ import annotations

import json
import os
from collections.abc import Mapping, Sequence

from . import _process
from ._errors import UsageError


def shared(
    seed: int | None,
    faults: str | Sequence[str] | None,
    out: str | os.PathLike[str] | None,
    args: Sequence[str],
    settings: Mapping[str, object],
) -> list[str]:
    """The arguments for the keywords of these names."""
    if faults is not None and not isinstance(faults, str):
        faults = ",".join(faults) or "none"
    options = {
        "seed": (os.environ.get("DANSO_SEED") or None) if seed is None else seed,
        "faults": faults,
        "out": None if out is None else os.fspath(out),
    }
    assignments = [f"--set={path}={_toml(value)}" for path, value in settings.items()]
    return [*_process.options(options), *_process.words(args), *assignments]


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
