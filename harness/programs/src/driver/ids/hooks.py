"""The built-in functions and comprehensions, for symbols, tables and views."""

from __future__ import annotations

import copy
import dataclasses
from collections.abc import ItemsView, KeysView, ValuesView
from functools import partial
from types import FunctionType

from ..constants import captured
from ..rewrite import Rewriter
from .heap import IMMUTABLE, Heap
from .symbols import Symbol, equal, known, term_of, text, type_of
from .syntax import Syntax
from .tables import DictTable, Rows, SetTable, Table, elements
from .terms import ANY, RAW, TEXT, Live, kind_of
from .views import MAP, REVERSE, View
from .world import MISSING

PARTS: dict[type, str] = {KeysView: "keys", ValuesView: "values", ItemsView: "items"}


class Generated:
    """A generator expression whose consumer decides whether it becomes a view."""

    def __init__(self, source: Live, function: Live) -> None:
        self.source, self.function = source, function
        self.values: Live = None

    def __iter__(self) -> Live:
        self.values = self.values or (value for element in self.source for value in self.function(element))
        return self.values

    def __next__(self) -> Live:
        return next(iter(self))


class Hooks(Rewriter):
    transformer = Syntax
    world: Heap
    text = staticmethod(text)

    def __init__(self) -> None:
        super().__init__()
        replaced: dict[Live, Live] = {sorted: self.sorted, reversed: self.reversed, sum: self.sum, next: self.next}
        replaced.update({set: self.new_set, dict: self.new_dict, list: self.new_list, dataclasses.asdict: self.asdict})
        replaced.update({it: partial(self.convert, it) for it in (str, int, type)})
        replaced.update({it: partial(self.extreme, it) for it in (min, max)})
        replaced.update({it: partial(self.quantify, it) for it in (any, all)})
        self.replaced = {id(function): replacement for function, replacement in replaced.items()}

    def callee(self, function: Live) -> Live:
        return self.replaced.get(id(function)) or self.rewritten(function)

    def catching(self) -> None:
        self.world.catches = True

    def view(self, source: Live) -> View | None:
        """A view of a part of the state, unless this run is eager."""
        world = self.world
        if type(source) is Generated:
            return self.mapped(self.view(source.source), source.function)
        if type(source) is View:
            return source.refuse() if world.is_outdated() else source.then()
        if not world.is_lazy:
            return None
        table = source._mapping if type(source) in PARTS else source
        if type(source) is list and id(source) in world.thawed and not world.is_summary:
            table = Rows(world, (list, None), tuple((at, None, False) for at in range(len(source))), True)
            table.live = dict(enumerate(source))
        if not issubclass(type(table), Table) or not table.is_state or world.is_changed():
            return None
        return View(table, PARTS.get(type(source), "keys"))

    def is_observed(self, value: Live) -> bool:
        """Whether a change to a value is impossible, or would be noticed."""
        kind = type(value)
        if kind is tuple or kind is FunctionType:
            return all(map(self.is_observed, value if kind is tuple else captured(value)))
        is_known = id(value) in self.world.thawed or id(value) in self.world.context.constants
        return is_known or kind in RAW or kind in IMMUTABLE or kind is Symbol or getattr(value, "is_state", 0) is True

    def mapped(self, view: View | None, function: FunctionType) -> View | None:
        if view is None or not self.is_observed(function):
            return None
        view = view.then((MAP, function))
        view.options(lambda _: None)
        if self.world.is_changed():
            view.refuse()
        return view

    def escaping(self, view: View) -> View:
        """A view that the model gets."""
        self.world.has_views = True
        self.world.deferred += [(it, captured(it)) for _, it in view.stages if type(it) is FunctionType]
        return view

    def check_views(self, state: Live) -> None:
        """Notes whether the views are still valid. One may replace its own table in the state."""
        world = self.world
        if not world.has_views:
            return
        attributes = getattr(state, "__dict__", {})
        stored = {name: value for name, value in attributes.items() if type(value) is View}
        attributes.update({name: view.table for name, view in stored.items()})
        world.was_outdated = world.is_outdated()
        attributes.update(stored)

    def comprehension(self, form: str, source: Live, function: FunctionType) -> Live:
        values = Generated(source, function)
        return values if form == "generator" else getattr(self, f"new_{form}")(values)

    def new_list(self, source: Live = ()) -> Live:
        view = self.view(source)
        return list(iter(source)) if view is None else self.escaping(view)

    def new_set(self, source: Live = ()) -> Live:
        if (view := self.view(source)) is not None:
            return self.escaping(view.then(form=set))
        table = SetTable(self.world, (set, None))
        table.update(source)
        return table

    def new_dict(self, source: Live = (), /, **entries: Live) -> Live:
        if type(source) is dict and source or entries and type(source) is tuple:
            return dict(source, **entries)
        view = None if entries else self.view(source.items() if type(source) is DictTable else source)
        if view is not None:
            return self.escaping(view.then(form=dict))
        table = DictTable(self.world, (dict, None))
        table.update(source, **entries)
        return table

    def sorted(self, source: Live, /, *, key: Live = None, reverse: bool = False) -> Live:
        view = self.view(source) if type(key) is not FunctionType or self.is_observed(key) else None
        if view is None:
            is_set = type(source) is SetTable and key is None
            return sorted(elements(source) if is_set else iter(source), key=key, reverse=reverse)
        view.sort(key=key, reverse=reverse)
        return self.escaping(view)

    def reversed(self, source: Live) -> Live:
        if (view := self.view(source)) is not None:
            return self.escaping(view.then((REVERSE, None)))
        return reversed(list(iter(source)) if type(source) in PARTS else source)

    def summarized(self, source: Live) -> View | None:
        """The functions below allow more than Python does, so only a summary may use them."""
        return self.view(source) if self.world.is_summary else None

    def first(self, source: Live, passes: FunctionType) -> Live:
        value = self.next(Generated(source, passes), MISSING)
        return () if value is MISSING else (value,)

    def next(self, source: Live, *default: Live) -> Live:
        if type(source) is not Generated or (view := self.summarized(source)) is None:
            return next(source, *default)
        value = view.some()
        return next(iter(()), *default) if value is MISSING else value

    def extreme(self, function: Live, *arguments: Live, **options: Live) -> Live:
        if len(arguments) == 1 and (view := self.summarized(arguments[0])) is not None:
            value = view.some()
            return function((), **options) if value is MISSING else value
        if len(arguments) == 1 and type(arguments[0]) is SetTable and "key" not in options:
            return function(elements(arguments[0]), **options)
        return function(*arguments, **options)

    def quantify(self, function: Live, source: Live) -> bool:
        if (view := self.summarized(source)) is None:
            if type(source) is Generated and type(source.source) is SetTable:
                source = Generated(elements(source.source), source.function)
            return bool(function(source))
        decisive = function is any
        options = view.then((MAP, lambda value: [bool(value)])).options(bool).values()
        may_find = any(decisive in answers for answers in options)
        may_miss = all(any(answer is not decisive for answer in answers) for answers in options)
        return bool(self.world.pick([decisive] * may_find + [not decisive] * may_miss))

    def sum(self, source: Live, /, start: Live = 0) -> Live:
        view = self.summarized(source) if type(start) is int else None
        if view is not None and all({*kinds} <= {int, bool, MISSING} for kinds in view.options(type_of).values()):
            return Symbol(self.world, (ANY, int, ()))
        return sum(source, start)

    def choose(self, options: Live) -> Live:
        view = self.view(options)
        if view is None:
            return self.world.pick(elements(options))
        value = view.some()
        return self.world.pick([] if value is MISSING else [value])

    def is_in(self, value: Live, container: Live) -> bool:
        if type(container) is View and container.form is not dict and self.world.is_summary:
            container = View(container.table, container.part, list, container.stages)
        if type(container) in (ValuesView, View):
            return self.quantify(any, Generated(container, lambda element: [element == value]))
        if type(known(value)) is Symbol and type(container) in (set, frozenset, dict):
            return any(equal(value, element) for element in container)
        return known(value) in container

    def is_same(self, a: Live, b: Live) -> bool:
        a, b = known(a), known(b)
        symbol, other = (a, b) if type(a) is Symbol else (b, a)
        if type(symbol) is not Symbol:
            return a is b
        if other is None or type(other) is bool:
            return type_of(symbol) is None and equal(symbol, other)
        # Equal numbers and texts may or may not be one object.
        return a is b or type(other) in (int, str, Symbol) and equal(a, b) and self.world.decide()

    def convert(self, kind: Live, *arguments: Live, **options: Live) -> Live:
        value = known(arguments[0]) if len(arguments) == 1 and not options else None
        if kind is type and issubclass(type(value), (Symbol, Table, View)):
            return value.__class__
        if type(value) is not Symbol:
            return kind(*arguments, **options)
        if kind is str:
            return text(value)
        term = term_of(value)
        if kind_of(term) == TEXT and term[1] == ("", "") and term[2][0].kind is int:
            return Symbol(self.world, term[2][0])
        return value if type_of(value) is int else int(value)

    def asdict(self, value: Live) -> Live:
        """`dataclasses.asdict` would construct the type of each table."""
        kind = type(value)
        if dataclasses.is_dataclass(kind):
            return {field.name: self.asdict(getattr(value, field.name)) for field in dataclasses.fields(value)}
        if kind in (dict, DictTable):
            return self.new_dict([(key, self.asdict(item)) for key, item in value.items()])
        return kind(map(self.asdict, value)) if kind in (list, tuple) else copy.deepcopy(value)
