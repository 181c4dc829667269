"""Terms: immutable values that may contain variables.

A term is `None`, an `int`, a `str`, a `Const`, a `Var`, or a node: a tuple of a kind, a tag and parts.
"""

from __future__ import annotations

from functools import lru_cache
from typing import Any

from ..errors import Impossible

Term = Any
# An object that the model sees.
Live = Any

SEQUENCE = "sequence"  # The tag is the type and the maximum length.
RECORD = "record"  # A dict with fixed fields, or an object. The tag is the type and the names.
# A dict, a set or a list of rows. The tag is the type and the default factory. Each part has a key, a value and whether
# it may be absent. The parts are a tuple if their order is known, and otherwise a frozenset.
TABLE = "table"
TEXT = "text"  # A variable inside a text. The tag is the prefix and the suffix.
SHARED = "shared"  # An object that occurs several times. The tag is its number.
EITHER = "either"  # In a summary, any of the parts.
ANY = "any"  # In a summary, any value of the type in the tag.

RAW = frozenset([type(None), int, str])
# More alternatives of one type become `ANY`, so that a counter reaches a fixed point.
MAX_ALTERNATIVES = 48
CACHED = 1 << 14


class Undecided(BaseException):
    """The model does something that cannot be followed. The text continues "the model …"."""


class Const:
    """Any other value that is never copied. Equal values of the same type have one `Const`."""

    __slots__ = ("value",)

    def __init__(self, value: Live) -> None:
        self.value = value


class Var:
    """The part at `path` of the result of operation number `op`. Its `kind` is `int`, `str`, or None for any."""

    __slots__ = ("op", "path", "kind", "fields")

    def __init__(self, op: int, path: tuple[str, ...], kind: type | None) -> None:
        self.op, self.path, self.kind = op, path, kind
        self.fields: dict[str, Var] = {}

    def field(self, name: str) -> Var:
        return self.fields.setdefault(name, Var(self.op, (*self.path, name), None))


def kind_of(term: Term) -> str | None:
    return term[0] if type(term) is tuple else None


@lru_cache(CACHED)
def variables(term: Term) -> frozenset[Var]:
    if type(term) is not tuple:
        return frozenset([term] if type(term) is Var else [])
    kind, _, parts = term
    inner = [part for entry in parts for part in entry[:2]] if kind == TABLE else parts
    return frozenset().union(*[variables(part) for part in inner if type(part) not in RAW])


def substitute(term: Term, bound: dict[Var, Term]) -> Term:
    if type(term) is not tuple:
        return substitute(bound[term], bound) if type(term) is Var and term in bound else term
    kind, tag, parts = term
    if kind == TABLE:
        return (kind, tag, type(parts)(substitute_entries(parts, bound)))
    if variables(term).isdisjoint(bound):
        return term
    parts = tuple(substitute(part, bound) for part in parts)
    if kind == TEXT and kind_of(parts[0]) == TEXT:
        return (TEXT, (tag[0] + parts[0][1][0], parts[0][1][1] + tag[1]), parts[0][2])
    if kind == TEXT and type(parts[0]) is not Var:
        return f"{tag[0]}{getattr(parts[0], 'value', parts[0])}{tag[1]}"
    return either(parts) if kind == EITHER else (kind, tag, parts)


def substitute_entries(entries: Term, bound: dict[Var, Term]) -> list[Term]:
    """Of two entries whose keys become equal, at most one is present."""
    found: dict[Term, Term] = {}
    for key, value, is_optional in entries:
        if key in bound or type(key) is tuple:
            key = substitute(key, bound)
        if type(value) not in RAW and not variables(value).isdisjoint(bound):
            value = substitute(value, bound)
        other = found.get(key)
        if other is None:
            found[key] = key, value, is_optional
        elif other[2]:
            found[key] = key, join(other[1], value) if is_optional else value, is_optional
        elif not is_optional:
            raise Impossible
    return list(found.values())


def form(term: Term) -> object:
    """Terms of the same form are joined part by part."""
    kind = kind_of(term)
    return (kind, term[1], kind == TABLE or len(term[2])) if kind in (SEQUENCE, RECORD, TABLE) else term


def either(terms: Term) -> Term:
    """A term that stands for each of these."""
    found: dict[object, Term] = {}
    for term in terms:
        for option in term[2] if kind_of(term) == EITHER else (term,):
            key = form(option) if type(option) is tuple else option
            found[key] = join(found[key], option) if key in found else option
    options = set(found.values())
    for kind in (int, str):
        unknown = [option for option in options if type(option) is Var and option.kind is kind]
        alike = [option for option in options if type(option) is kind] + unknown
        # A variable already stands for nearly any value.
        if len(alike) > (1 if unknown else MAX_ALTERNATIVES) or (ANY, kind, ()) in options:
            options = options.difference(alike) | {(ANY, kind, ())}
    if len(options) > 4 * MAX_ALTERNATIVES:
        raise Undecided("has too many possible values in one place")
    return options.pop() if len(options) == 1 else (EITHER, None, frozenset(options))


@lru_cache(CACHED)
def join(a: Term, b: Term) -> Term:
    """A summary of both terms."""
    if a == b:
        return a
    if form(a) != form(b):
        return either((a, b))
    kind, tag, parts = a
    if kind != TABLE:
        return (kind, tag, tuple(map(join, parts, b[2])))
    if type(parts) is tuple is type(b[2]) and [it[0] for it in parts] == [it[0] for it in b[2]]:
        return (kind, tag, tuple((x[0], join(x[1], y[1]), False) for x, y in zip(parts, b[2])))
    first, second = frozenset(parts), frozenset(b[2])
    joined = {key: (key, value, True) for key, value, _ in first - second}
    required = {key for key, _, is_optional in first - second if not is_optional}
    for key, value, is_optional in second - first:
        value = join(joined[key][1], value) if key in joined else value
        joined[key] = key, value, is_optional or key not in required
    return (kind, tag, (first & second).union(joined.values()))
