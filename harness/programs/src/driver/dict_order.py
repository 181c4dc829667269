"""Observes whether a model uses the order of a dict.

Concurrent insertions give a dict many orders, which few models can distinguish. So states that differ only in the order
of an attribute share a number, and each step gets that dict as a subclass that reports every use of its order. After
the first report the order is part of the state, and the check begins again.
"""

from __future__ import annotations

from collections import Counter, defaultdict

TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Callable, Iterable
    from typing import Any

    Value = Any

DICTS = frozenset([dict, defaultdict, Counter])
# C code reads a subclass through these methods too, once it has its own `__iter__`.
REVEALING = "__iter__ __reversed__ keys values items popitem __repr__ __reduce__ __reduce_ex__ __copy__ __or__ __ror__"


class Watched:
    """The base of those subclasses."""

    __slots__ = ()
    attribute: str
    base: type

    def copy(self) -> Value:
        return converted(self, type(self))


def converted(table: Value, kind: type) -> Value:
    entries = dict.items(table) if issubclass(type(table), Watched) else table
    if isinstance(table, defaultdict):
        return kind(table.default_factory, entries)
    return kind(dict(entries) if isinstance(table, Counter) else entries)


def unwatched(table: Value) -> Value:
    return dict(dict.items(table)) if table.base is dict else converted(table, table.base)


def entries_of(table: Value) -> Iterable[tuple[Value, Value]]:
    """The entries of a dict, for a caller that ignores their order."""
    entries: Iterable[tuple[Value, Value]] = (unwatched(table) if isinstance(table, Watched) else table).items()
    return entries


class DictOrder:
    """What is known about the attributes of one model."""

    def __init__(self) -> None:
        # The attributes whose order is part of the state, and others whose order the current step has used.
        self.significant: set[str] = set()
        self.used: set[str] = set()
        self.classes: dict[tuple[str, type], type] = {}

    def is_ignored(self, name: str, value: object) -> bool:
        return type(value) in DICTS and name not in self.significant

    def watch(self, attributes: dict[str, Value]) -> None:
        for name, value in attributes.items():
            base = type(value)
            if base in DICTS and name not in self.significant:
                kind = self.classes.get((name, base)) or self.subclass(name, base)
                attributes[name] = kind(value) if base is dict else converted(value, kind)

    def subclass(self, name: str, base: type) -> type:
        def reporting(method: Callable[..., object]) -> Callable[..., object]:
            def report(*arguments: object) -> object:
                self.used.add(name)
                return method(*arguments)

            return report

        methods = {method: reporting(getattr(base, method)) for method in REVEALING.split() if hasattr(base, method)}
        members = {"__slots__": (), "attribute": name, "base": base, **methods}
        return self.classes.setdefault((name, base), type(base.__name__, (Watched, base), members))
