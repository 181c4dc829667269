"""Converts terms to the objects that a model runs on, and back."""

from __future__ import annotations

import datetime
import enum
import operator
import sys
import uuid
from collections import deque
from decimal import Decimal
from fractions import Fraction
from types import BuiltinFunctionType, FrameType, FunctionType, ModuleType, SimpleNamespace

from ..choices import Choices
from ..constants import attributes_of, captured, is_standard
from .facts import Facts
from .history import History
from .symbols import Symbol, known, term_of
from .tables import TABLES, Rows, Table
from .terms import (
    EITHER,
    RAW,
    RECORD,
    SEQUENCE,
    SHARED,
    TABLE,
    Const,
    Live,
    Term,
    Undecided,
    Var,
    either,
    kind_of,
)
from .views import View
from .world import MISSING, Eager, World

TIMES = (datetime.date, datetime.datetime, datetime.time, datetime.timedelta)
IMMUTABLE = frozenset([bool, float, bytes, range, Decimal, Fraction, uuid.UUID, type(...), *TIMES])
REFERENCES = (type, enum.Enum, FunctionType, ModuleType)
# The flag of classes that are not defined in C.
HEAP_TYPE = 1 << 9


class Context:
    """What all runs on one key share."""

    def __init__(self, constants: dict[int, object], history: History) -> None:
        self.constants, self.history = constants, history
        self.consts: dict[object, Const] = {}
        # Whether any state has had an object twice.
        self.has_aliases = False

    def const(self, key: object, value: Live) -> Const:
        return self.consts.get(key) or self.consts.setdefault(key, Const(value))


def contents(value: Live) -> list[Live]:
    if type(value) in (list, deque):
        return list(value)
    table = value if type(value) is dict else attributes_of(value)
    return [*table, *table.values()]


def place() -> str:
    """The line of the model that is running."""
    frame: FrameType | None = sys._getframe()
    package, found = __name__.rsplit(".", 2)[0], ""
    while frame and (code := frame.f_code) is not Heap.call.__code__ and code is not View.call.__code__:
        if not frame.f_globals.get("__name__", "").startswith(package) and not is_standard(code.co_filename):
            found = found or f" in line {frame.f_lineno} of {code.co_filename.rpartition('/')[2]}"
        frame = frame.f_back
    return found if frame else ""


class Heap(World):
    """The objects of one run."""

    def __init__(self, context: Context, facts: Facts, choices: Choices, op: int, is_summary: bool) -> None:
        super().__init__(facts, choices, op, is_summary)
        self.context = context
        # Each mutable object that was thawed, and its contents then.
        self.thawed: dict[int, tuple[Live, list[Live]]] = {}
        self.shared: dict[int, Live] = {}
        # While a state is frozen: the objects that were visited, and the numbers of those that occur twice.
        self.visited: set[int] | None = None
        self.aliases: dict[int, int] = {}
        # Whether every variable is guessed before the model gets it.
        self.is_concrete = False
        # Whether `result` is a constant, such as the None of a refusal.
        self.is_speculative = False
        # Why the choices of this run do not cover all values.
        self.doubt = ""
        # The views of a summary that were compared with a recorded list; the arguments of `narrow`.
        self.listings: list[tuple[View, list[Live], list[list[Term]]]] = []

    def call(self, function: Live, positional: list[Live], named: dict[str, Live]) -> Live:
        return function(*positional, **named)

    def guess(self, term: Term) -> None:
        self.doubt = self.doubt or f"needs the value of an unknown result{place()}"
        if self.is_summary:
            raise self.abort(Undecided(self.doubt))
        values = map(self.freeze, self.context.history.guesses(term))
        self.bind(term, self.pick([value for value in values if self.may_equal(term, value)]))

    def is_changed(self) -> bool:
        if self.is_written:
            return True
        for value, before in self.thawed.values():
            now = contents(value)
            if len(now) != len(before) or not all(map(operator.is_, now, before)):
                return True
        return False

    def thaw(self, term: Term) -> Live:
        if type(term) in RAW:
            return term
        if type(term) is Const:
            return term.value
        if type(term) is Var:
            if self.is_concrete and type(self.resolve(term)) is Var:
                self.guess(self.resolve(term))
            return self.thaw(self.bound[term]) if term in self.bound else Symbol(self, term)
        kind, tag, parts = term
        if kind == TABLE:
            return self.thaw_table(tag, parts)
        if kind == SHARED:
            if tag not in self.shared:
                self.shared[tag] = self.thaw(parts[0])
            return self.shared[tag]
        if kind == EITHER and set(map(type, parts)) not in ({int}, {str}):
            alike = [[part for part in parts if type(part) is scalar] for scalar in (int, str)]
            others = [part for part in parts if type(part) not in (int, str)]
            return self.thaw(self.pick([either(group) for group in alike if group] + others))
        if kind not in (SEQUENCE, RECORD):
            return Symbol(self, term)
        values = [part if type(part) in RAW else self.thaw(part) for part in parts]
        value: Live
        if issubclass(tag[0], tuple):
            return tuple.__new__(tag[0], values)
        if kind == SEQUENCE:
            value = deque(values, tag[1]) if tag[0] is deque else values
        elif tag[0] is dict:
            value = dict(zip(tag[1], values))
        else:
            value = SimpleNamespace() if tag[0] is SimpleNamespace else object.__new__(tag[0])
            for name, part in zip(tag[1], values):
                object.__setattr__(value, name, part)
        self.thawed[id(value)] = value, contents(value)
        return value

    def thaw_table(self, tag: Term, entries: Term) -> Table:
        table = TABLES[tag[0]](self, tag, entries, True)
        if self.is_summary:
            table.before_execution(self.op)
        elif self.context.has_aliases:
            # A change through one alias must reach the others.
            table.live = {key: self.thaw(value) for key, value, _ in entries}
        return table

    def freeze_state(self, state: Live) -> Term:
        self.aliases = {}
        try:
            self.visited = set()
            term = self.freeze_root(state)
            if self.aliases and self.is_summary:
                raise Undecided("keeps one object in several places")
            self.context.has_aliases |= bool(self.aliases)
            self.visited = set()
            return self.freeze_root(state) if self.aliases else term
        except RecursionError:
            raise Undecided("has a state that contains itself") from None
        finally:
            self.visited = None

    def freeze_root(self, state: Live) -> Term:
        """An attribute that is a dict may get unknown keys, and an empty list may get rows that may be absent."""
        kind, tag, parts = self.freeze(state)
        if kind != RECORD:
            raise Undecided("extends a built-in type")

        def as_table(term: Term) -> Term:
            if kind_of(term) == RECORD and term[1][0] is dict:
                return (TABLE, (dict, None), tuple((key, value, False) for key, value in zip(term[1][1], term[2])))
            return (TABLE, (list, None), ()) if self.is_summary and term == (SEQUENCE, (list, None), ()) else term

        return (kind, tag, tuple(map(as_table, parts)))

    def freeze(self, value: Live) -> Term:
        kind = type(value)
        if kind in RAW:
            return value
        if kind is Symbol:
            return term_of(value) if known(value) is value else self.freeze(known(value))
        if kind in IMMUTABLE:
            return self.context.const((kind, repr(value)), value)
        if kind is frozenset:
            return self.context.const(frozenset(map(self.freeze, value)), value)
        if kind is FunctionType and id(value) not in self.context.constants:
            return self.context.const((value.__code__, self.freeze((*captured(value), value.__defaults__))), value)
        is_function = kind is BuiltinFunctionType and isinstance(value.__self__, ModuleType)
        if id(value) in self.context.constants or kind is object or is_function or issubclass(kind, REFERENCES):
            return self.context.const(id(value), value)
        if self.visited is None or issubclass(kind, tuple):
            return self.freeze_contents(value)
        if id(value) in self.visited:
            self.aliases.setdefault(id(value), len(self.aliases))
        self.visited.add(id(value))
        term = self.freeze_contents(value)
        return (SHARED, self.aliases[id(value)], (term,)) if id(value) in self.aliases else term

    def freeze_contents(self, value: Live) -> Term:
        kind, freeze = type(value), self.freeze
        if kind is dict and value and set(map(type, value)) == {str}:
            return (RECORD, (dict, tuple(value)), tuple(map(freeze, value.values())))
        if kind in (list, deque) or issubclass(kind, tuple):
            return (SEQUENCE, (kind, value.maxlen if type(value) is deque else None), tuple(map(freeze, value)))
        if kind is View:
            return self.freeze_view(value)
        if issubclass(kind, Table):
            live, presence = value.live, value.presence
            entries = [
                (slot, freeze(live[slot]) if slot in live else term, is_present is None)
                for slot, term in value.terms.items()
                if (is_present := presence.get(slot, True)) is not False
            ]
            return (TABLE, value.tag, tuple(entries) if value.is_ordered else frozenset(entries))
        if kind in TABLES:
            key = Table(self, (kind, None)).key
            if kind is set:
                return (TABLE, (set, None), frozenset((key(it), None, False) for it in value))
            tag = kind, freeze(getattr(value, "default_factory", None))
            return (TABLE, tag, tuple((key(name), freeze(item), False) for name, item in value.items()))
        allocate: object = kind.__new__
        is_plain = kind.__flags__ & HEAP_TYPE and allocate is object.__new__
        if not is_plain and kind is not SimpleNamespace:
            raise self.abort(Undecided(f"keeps an object of type {kind.__name__}"))
        attributes = attributes_of(value)
        return (RECORD, (kind, tuple(attributes)), tuple(map(freeze, attributes.values())))

    def freeze_view(self, view: View) -> Term:
        """Follows `self.rows = [row for row in self.rows if …]` and the same for a dict."""
        table, visited = view.table, self.visited
        if not self.is_summary or visited is None or self.was_outdated or view.form is not table.tag[0]:
            raise self.abort(Eager())
        # Both would have the same rows.
        if id(table) in visited:
            raise self.abort(Eager())
        visited.add(id(table))

        def trial(slot: Term) -> Term:
            element = view.element(slot)
            if element is MISSING:
                return MISSING
            key, value = element if view.form is dict else (element, None) if view.form is set else (slot, element)
            if value is not table.value(slot) or type(table) is not Rows and not table.compare(table.key(key), slot):
                raise self.abort(Eager())
            return self.freeze(value)

        self.visited, entries = None, []
        for slot in table.slots():
            options = self.explore(trial, slot)
            if values := [option for option in options if option is not MISSING]:
                entries.append((slot, either(values), table.is_optional(slot) or MISSING in options))
        self.visited = visited
        return (TABLE, table.tag, frozenset(entries))
