"""Compares results with recorded ones without assuming anything: could they be equal, and how much do they differ?"""

from __future__ import annotations

import dataclasses
import enum
from collections import Counter, deque
from decimal import Decimal, InvalidOperation

from ..errors import Mistake
from ..results import ELLIPSIS_KEY, encode, key_text
from .symbols import Symbol, force, known, term_of
from .tables import DictTable, Rows, SetTable, Table, elements
from .terms import EITHER, RAW, Const, Live, Term, kind_of
from .views import SORT, View
from .world import MISSING, World

# The cost of a difference, against 1 for two elements in the wrong order.
DIFFERENCE = 1_000


class Key(str):
    """A key of a recorded table, which may stand for a number."""

    __slots__ = ()


class Collection:
    """The pattern of a view: for each entry those of its elements, and whether it must have one."""

    def __init__(self, view: View) -> None:
        options = view.options(lambda value: pattern(view.world, value))
        self.form = view.form
        self.patterns = {slot: [it for it in found if it is not MISSING] for slot, found in options.items()}
        self.required = [slot for slot, found in options.items() if not any(it is MISSING for it in found)]
        stages = [stage for stage, _ in view.stages]
        is_listed = view.has_order and view.table.is_ordered and SORT not in stages
        self.direction = is_listed * (-1) ** stages.count("reverse")

    def items(self, seen: Live) -> list[Live] | None:
        if self.form is dict:
            return [[Key(key), value] for key, value in seen.items()] if type(seen) is dict else None
        return seen if type(seen) is list else None

    def candidates(self, items: list[Live]) -> list[list[Term]]:
        entries = self.patterns.items()
        return [list({slot: 0 for slot, found in entries for it in found if fits(it, item)}) for item in items]


def has_ellipsis(table: Table) -> bool:
    return any(type(slot) is Const and slot.value is ... for slot in table.slots())


def as_view(world: World, items: Live, form: type) -> View:
    table = Rows(world, (list, None), tuple((at, None, False) for at in range(len(items))))
    table.live = dict(enumerate(items))
    return View(table, "keys", form)


def unordered(world: World, value: dict[Live, Live]) -> View:
    """The view for `{...: items}`."""
    items = outline(world, value[...])
    if type(items) is Symbol:
        items = outline(world, force(items))
    if type(items) is list:
        items = as_view(world, items, list)
    if len(value) > 1 or type(items) is not View or items.form is dict:
        raise Mistake(ELLIPSIS_KEY)
    view = View(items.table, items.part, items.form, items.stages)
    view.has_order = False
    return view


def is_plain(world: World, value: Live) -> bool:
    """Whether a result has neither symbols nor views, so that `fits` is exact for its pattern."""
    value = outline(world, value)
    parts = value.values() if type(value) is dict else value if type(value) is list else ()
    return type(value) not in (Symbol, View) and all(is_plain(world, part) for part in parts)


def outline(world: World, value: Live) -> Live:
    """The top level of a result as a list, a dict with text keys, a view, a symbol, a scalar or `...`.

    A dict that allows further fields also has the key `...`.
    """
    value = known(value)
    kind = type(value)
    if kind is View and (world.was_outdated or value.form is dict and has_ellipsis(value.table)):
        value.refuse()
    if kind in RAW or kind in (list, bool, float, Decimal, Symbol, View) or value is ...:
        return value
    if kind is DictTable:
        if has_ellipsis(value):
            return outline(world, {force(key): value[key] for key in elements(value)})
        slots = value.slots()
        if any(type(slot) is not str or value.is_optional(slot) for slot in slots):
            return View(value, "items", dict)
        return {slot: value.value(slot) for slot in slots}
    if kind in (SetTable, Rows):
        return View(value, "keys", value.tag[0])
    if isinstance(value, dict):
        if value.get(..., ...) is not ...:
            return unordered(world, value)
        return {
            key if type(key) is str or key is ... else str.__str__(key_text(known(key))): it
            for key, it in value.items()
        }
    if isinstance(value, (set, frozenset)):
        return as_view(world, value, set)
    if isinstance(value, (list, tuple, deque, range)):
        return list(value)
    if isinstance(value, enum.Enum):
        return outline(world, value.value)
    if dataclasses.is_dataclass(kind):
        return {field.name: getattr(value, field.name) for field in dataclasses.fields(value)}
    # This raises the error for a value without a JSON form.
    encode(value)
    return value


def pattern(world: World, value: Live) -> Live:
    """A result without symbols: `...` stands for any value, and a frozenset for any of its elements."""
    if type(value) in RAW:
        return value
    value = outline(world, value)
    if type(value) is Symbol:
        return term[2] if kind_of(term := term_of(value)) == EITHER else ...
    if type(value) is dict:
        return {key: pattern(world, item) for key, item in value.items()}
    if type(value) is list:
        return [pattern(world, item) for item in value]
    return Collection(value) if type(value) is View else value


def same_scalar(value: Live, seen: Live) -> bool:
    """Allows at least what `Expected::allows` does. A history has fractions and large numbers as text."""
    if type(value) is type(seen):
        return bool(value == seen)
    if type(seen) is Key:
        return key_text(value) == seen
    if type(value) is bool or value is None or type(seen) not in (int, float, str):
        return False
    if isinstance(value, str) and type(seen) is not float:
        return value == seen or type(seen) is int and abs(seen) >= 2**63 and value == str(seen)
    if isinstance(value, int) and abs(value) < 2**63:
        return bool(value == seen)
    try:
        return Decimal(str(value)) == Decimal(str(seen))
    except InvalidOperation:
        return False


def fits(expected: Live, seen: Live) -> bool:
    kind = type(expected)
    if kind is dict:
        if type(seen) is not dict or len(seen) != len(expected) and ... not in expected:
            return False
        for key, item in expected.items():
            if key is ...:
                continue
            other = seen.get(key, MISSING)
            if item != other if type(item) is type(other) in RAW else other is MISSING or not fits(item, other):
                return False
        return True
    if kind is list:
        return type(seen) is Key or type(seen) is list and len(seen) == len(expected) and all(map(fits, expected, seen))
    if kind is frozenset:
        return any(same_scalar(option, seen) for option in expected)
    return expected is ... or kind is Collection or same_scalar(expected, seen)


def assignment(options: list[list[Live]]) -> dict[Live, int]:
    """Gives as many positions as possible an option of their own (Kuhn's algorithm); the position of each option."""
    owners: dict[Live, int] = {}

    def assign(at: int, tried: set[Live]) -> bool:
        for option in sorted(options[at], key=owners.__contains__):
            if option not in tried:
                tried.add(option)
                if option not in owners or assign(owners[option], tried):
                    owners[option] = at
                    return True
        return False

    for at in range(len(options)):
        assign(at, set())
    return owners


def size(value: Live) -> int:
    parts = value.values() if type(value) is dict else value if type(value) is list else ()
    return DIFFERENCE + sum(map(size, parts))


def leaves(value: Live) -> set[tuple[object, str]]:
    """The integers and texts in the fields of a row."""
    fields = value.items() if type(value) is dict else enumerate(value) if type(value) is list else ()
    return {(name, str(part)) for name, part in fields if type(part) in (int, str, Key)}


def distance(expected: Live, seen: Live) -> int:
    """Guides the search for an order, and decides nothing."""
    kind = type(expected)
    if kind is dict and type(seen) is dict:
        alone = [item for key, item in expected.items() if key not in seen and key is not ...]
        alone += [item for key, item in seen.items() if key not in expected and ... not in expected]
        costs = {key: distance(item, seen[key]) for key, item in expected.items() if key in seen}
        # A total beside a list may get worse while the list gets closer.
        lists = [key for key in costs if type(seen[key]) in (list, dict)]
        return sum(map(size, alone)) + sum(it // 8 if lists and key not in lists else it for key, it in costs.items())
    if kind is list and type(seen) is list:
        return list_distance([[item] for item in expected], set(range(len(expected))), seen, 1)
    if kind is Collection and (items := expected.items(seen)) is not None:
        required = {at for at, slot in enumerate(expected.patterns) if slot in expected.required}
        return list_distance(list(expected.patterns.values()), required, items, expected.direction)
    if kind is int and type(seen) is int and expected != seen:
        return DIFFERENCE + min(abs(expected - seen), DIFFERENCE // 2)
    return 0 if kind is not Collection and fits(expected, seen) else size(seen)


def list_distance(entries: list[list[Live]], required: set[int], items: list[Live], direction: int) -> int:
    places = sorted(range(len(entries)), key=lambda at: (... in entries[at], direction * at))
    owners = assignment([[at for at in places if any(fits(it, item) for it in entries[at])] for item in items])
    order = [direction * at for at in sorted(owners, key=owners.__getitem__)]
    total = sum(a > b for at, a in enumerate(order) for b in order[at:])
    extra = [entries[at][0] for at in required if at not in owners and entries[at]]
    counts = Counter(leaf for item in items for leaf in leaves(item))
    for at in set(range(len(items))).difference(owners.values()):
        # A changed row is closer than a missing one only if a unique value shows that it is the same row.
        item, half = items[at], DIFFERENCE // 2
        unique = {leaf for leaf in leaves(item) if counts[leaf] == 1}
        shares = [min(distance(it, item) * half // size(item), half) for it in extra]
        costs = [share + (half // 2 if unique & leaves(it) else 3 * half) for it, share in zip(extra, shares)]
        total += min(costs, default=DIFFERENCE)
        if costs:
            del extra[costs.index(min(costs))]
    return total + DIFFERENCE * len(extra)
