"""The result of a method as JSON."""

from __future__ import annotations

import json
from collections import deque

from .dict_order import entries_of
from .errors import Mistake

TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Iterable

ELLIPSIS_KEY = 'invalid key `...`: return {"id": 1, ...: ...} for more fields, or {...: [1, 2]} for any order'

quote = json.encoder.encode_basestring_ascii


def encode(value: object) -> str:
    """A result as JSON."""
    kind = type(value)
    if kind is int:
        return repr(value)
    if value is None:
        return "null"
    if kind is bool:
        return "true" if value else "false"
    if isinstance(value, str):
        return quote(value)
    if isinstance(value, int):
        return int.__repr__(value)
    if isinstance(value, dict):
        is_partial = ... in value
        if is_partial and value[...] is not ...:
            if len(value) > 1 or not isinstance(value[...], (list, tuple, deque, range, set, frozenset)):
                raise Mistake(ELLIPSIS_KEY)
            return encode_unordered(value[...])
        entries = {key_text(key): item for key, item in entries_of(value) if key is not ...}
        if len(entries) + is_partial < len(value):
            raise Mistake(f"the result {value!r} has keys that are equal in JSON")
        text = "{" + ",".join(f"{quote(key)}:{encode(item)}" for key, item in entries.items()) + "}"
        if is_partial:
            return f'{{"\\u0000partial":{text}}}'
        return f'{{"$literal":{text}}}' if len(entries) == 1 and text.startswith('{"$') else text
    if isinstance(value, (set, frozenset)):
        return encode_unordered(value)
    if isinstance(value, (list, tuple, deque, range)):
        return "[" + ",".join(map(encode, value)) + "]"
    if value is Ellipsis:
        return '{"$any":true}'
    return encode_rare(value)


def encode_unordered(items: Iterable[object]) -> str:
    return '{"$unordered":[' + ",".join(sorted(map(encode, items))) + "]}"


def encode_rare(value: object) -> str:
    import dataclasses
    import decimal
    import enum

    if isinstance(value, enum.Enum):
        return encode(value.value)
    if isinstance(value, (float, decimal.Decimal)) and decimal.Decimal(value).is_finite():
        return float.__repr__(value) if isinstance(value, float) else f'{{"\\u0000decimal":"{value}"}}'
    if dataclasses.is_dataclass(value) and not isinstance(value, type):
        return encode({field.name: getattr(value, field.name) for field in dataclasses.fields(value)})
    raise Mistake(f"the result {value!r} has no JSON form; return None, a bool, number, str, list, dict or set")


def key_text(key: object) -> str:
    """A key of a dict as that of a JSON object."""
    if isinstance(key, str):
        return key
    return str(key) if type(key).__name__ == "Decimal" else encode(key).strip('"')
