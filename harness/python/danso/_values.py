"""Converts Python values to those of a history."""

from __future__ import annotations

import dataclasses
import datetime
import decimal
import enum
import json
import math
import pathlib
import uuid
from collections import deque
from collections.abc import ItemsView, KeysView, Mapping, ValuesView

from ._errors import UsageError


def to_json(value: object) -> object:
    """A copy of the value that has only the types of JSON. Raises `UsageError` if there is none."""
    try:
        return _convert(value)
    except RecursionError:
        raise UsageError("it contains itself, or is nested too deeply; record a simpler value") from None


def _convert(value: object) -> object:
    if isinstance(value, enum.Enum):
        return _convert(value.value)
    if value is None or isinstance(value, (str, int)) or (isinstance(value, float) and math.isfinite(value)):
        return value
    if isinstance(value, (list, tuple, deque, range, KeysView, ValuesView, ItemsView)):
        return [_convert(item) for item in value]
    if isinstance(value, (set, frozenset)):
        return sorted(map(_convert, value), key=json.dumps)
    if isinstance(value, Mapping):
        entries = {_key(_convert(key)): _convert(item) for key, item in value.items()}
        if len(entries) < len(value):
            raise UsageError(f"{value!r} has keys that are equal in JSON; use keys of one type")
        return entries
    if dataclasses.is_dataclass(value) and not isinstance(value, type):
        return {field.name: _convert(getattr(value, field.name)) for field in dataclasses.fields(value)}
    if isinstance(value, decimal.Decimal) and value.is_finite():
        if value == int(value):
            return int(value)
        if decimal.Decimal(repr(float(value))) == value:
            return float(value)
        # A float would round it.
        return format(value, "f").rstrip("0")
    if isinstance(value, (uuid.UUID, pathlib.PurePath)):
        return str(value)
    if isinstance(value, (datetime.date, datetime.time)):
        return value.isoformat()
    if isinstance(value, datetime.timedelta):
        return value.total_seconds()
    if isinstance(value, (bytes, bytearray, memoryview)):
        try:
            return bytes(value).decode()
        except UnicodeDecodeError:
            raise UsageError(f"{value!r} is not UTF-8; convert it, for example with .hex()") from None
    if hasattr(value, "status_code") and hasattr(value, "headers") and hasattr(value, "text"):
        return {"status": _convert(value.status_code), "body": _body(value.text)}
    # The models of pydantic, and the numbers and arrays of NumPy.
    for name in ("model_dump", "tolist"):
        if callable(getattr(type(value), name, None)):
            return _convert(getattr(value, name)())
    raise UsageError(f"{value!r} has no JSON form; convert it to None, a bool, number, str, list or dict")


def _body(text: str) -> object:
    """The content of a response of requests or httpx."""
    try:
        return json.loads(text, parse_constant=str)
    except ValueError:
        return text


def _key(key: object) -> str:
    return key if isinstance(key, str) else json.dumps(key, separators=(",", ":"))
