"""Numbers the states of a model.

Each state has a stored form, from which every step gets a new object, and a key that is equal for equal values.
"""

from __future__ import annotations

import marshal
from collections import deque
from itertools import chain, combinations

from .constants import BY_VALUE, CONTAINERS, SCALARS, Constants
from .dict_order import DictOrder, Watched, unwatched

TYPE_CHECKING = False
if TYPE_CHECKING:
    from typing import Any

    from .graphs import Graphs

# The sets of types whose values are equal only if their types are, unlike `True`, `1` and `1.0`; numbered.
EXACT = {
    kinds: number
    for number, kinds in enumerate(frozenset(kinds) for size in range(5) for kinds in combinations(SCALARS, size))
    if len(kinds & {bool, int, float}) < 2
}


def copy_flat(attributes: dict[str, Any], nested: tuple[str, ...]) -> dict[str, Any]:
    copy = attributes.copy()
    for name, value in attributes.items():
        if type(value) in CONTAINERS:
            copy[name] = value.copy()
    for name in nested:
        outer = copy[name]
        for key, inner in outer.items() if type(outer) is dict else enumerate(outer):
            outer[key] = inner.copy()
    return copy


class States:
    """The distinct states of a model, by number."""

    def __init__(self, model: type, constants: Constants, order: DictOrder) -> None:
        self.model, self.constants, self.order = model, constants, order
        self.numbers: dict[object, int] = {}
        # Pickles, or the arguments of `copy_flat`.
        self.stored: list[Any] = []
        self.is_plain = all(base.__module__ not in ("builtins", "collections") for base in model.__mro__[:-1])
        self.is_plain &= not any(vars(base).get("__slots__") for base in model.__mro__)
        self._graphs: Graphs | None = None

    def graphs(self) -> Graphs:
        if not self._graphs:
            from .graphs import Graphs

            self._graphs = Graphs(self.constants, self.order)
        return self._graphs

    def number(self, state: object) -> int:
        if not self.is_plain:
            return self.number_of_graph(state, {})
        attributes = own = state.__dict__
        for name, value in own.items():
            if isinstance(value, Watched) and value.attribute == name:
                attributes = {**attributes, name: unwatched(value)}
        try:
            key, nested = self.flat_key(attributes)
        except (TypeError, ValueError):
            if attributes is not own:
                state = object.__new__(self.model)
                state.__dict__.update(attributes)
            return self.number_of_graph(state, attributes)
        while (number := self.numbers.get(key)) is not None:
            if self.stored[number][0] == attributes:
                return number
            # Two hashes collide.
            key = (key,)
        self.stored.append((copy_flat(attributes, nested), nested))
        return self.numbers.setdefault(key, len(self.stored) - 1)

    def number_of_graph(self, state: object, attributes: dict[str, Any]) -> int:
        unordered = {id(value): name for name, value in attributes.items() if self.order.is_ignored(name, value)}
        key = self.graphs().key(state, unordered)
        if self.order.used:
            # The caller discards this step.
            return -1
        if key not in self.numbers:
            self.stored.append(self.graphs().dump(state))
        return self.numbers.setdefault(key, len(self.stored) - 1)

    def is_simple(self, number: int, containers: int | None = None) -> bool:
        """Whether a state has only one level of dicts, lists and sets; so many, if a number is given."""
        stored = self.stored[number]
        if type(stored) is bytes or stored[1]:
            return False
        kinds = [kind for kind in map(type, stored[0].values()) if kind in CONTAINERS]
        return deque not in kinds and containers in (None, len(kinds))

    def restore(self, number: int, is_watched: bool = True) -> object:
        stored = self.stored[number]
        if type(stored) is bytes:
            state = self.graphs().load(stored)
        else:
            state = object.__new__(self.model)
            state.__dict__.update(copy_flat(*stored))
        if is_watched and self.is_plain:
            self.order.watch(state.__dict__)
        return state

    def flat_key(self, attributes: dict[str, Any]) -> tuple[object, tuple[str, ...]]:
        """The key of a flat state, and its attributes that contain dicts or lists. No element is visited in Python.

        A state is flat if it has only built-in values, at most two levels of containers, none of them twice, and none
        that is a constant. States with equal keys are equal if `==` says so. Raises TypeError or ValueError for others.
        """
        key: list[object] = []
        containers: list[int] = []
        nested: tuple[str, ...] = ()
        for name, value in attributes.items():
            kind = type(value)
            if kind in SCALARS:
                key += name, kind, value
                continue
            if kind not in CONTAINERS:
                key += name, hash(value), marshal.dumps(value, BY_VALUE)
                continue
            containers.append(id(value))
            is_dict = kind is dict
            items, entries = (value.values(), value.items()) if is_dict else (value, value)
            is_unordered = name not in self.order.significant if is_dict else kind is set
            kinds = frozenset(map(type, items))
            exact = EXACT.get(kinds), EXACT.get(frozenset(map(type, value))) if is_dict else 0
            key += name, kind, value.maxlen if kind is deque else None
            if None not in exact:
                key += exact
                key.append(hash(frozenset(entries)) if is_unordered else (*value, *items) if is_dict else tuple(value))
                continue
            if kind is not deque and len(kinds) == 1 and (dict in kinds or list in kinds):
                containers += map(id, items)
                nested += (name,)
                items = chain.from_iterable(map(dict.values, items) if dict in kinds else items)
            # Of the values that `marshal` accepts, exactly the immutable ones have a hash.
            hash(tuple(items))
            key.append(marshal.dumps(sorted(entries) if is_unordered else list(entries), BY_VALUE))
        if len(containers) > 1 and len(set(containers)) < len(containers):
            raise TypeError
        if not self.constants.objects.keys().isdisjoint(containers):
            raise TypeError
        return tuple(key), nested
