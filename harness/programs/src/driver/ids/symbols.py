"""What a model gets in place of a value that is not known."""

from __future__ import annotations

import math
import operator
from collections.abc import Callable
from decimal import Decimal

from ..errors import Impossible
from .facts import FIELD, LESS, fields
from .terms import ANY, EITHER, TEXT, Live, Term, Var, either, kind_of, substitute
from .world import World

NUMBERS = (int, float, Decimal)


class NotARecord(TypeError):
    """The model looks up a field in an unknown number or text."""


class Symbol:
    """A variable, a text around one, or in a summary one of several integers or texts.

    Comparisons branch. Any other use needs the value, which is then guessed.
    """

    __slots__ = ("_world", "_cell")

    def __init__(self, world: World, term: Term) -> None:
        self._world, self._cell = world, {"term": term}

    def __eq__(self, other: object) -> bool:
        return equal(self, other)

    def __lt__(self, other: object) -> bool:
        return less(self, other)

    def __gt__(self, other: object) -> bool:
        return less(other, self)

    def __le__(self, other: object) -> bool:
        return equal(self, other) or less(self, other)

    def __ge__(self, other: object) -> bool:
        return equal(self, other) or less(other, self)

    def __bool__(self) -> bool:
        kind = type_of(self)
        return not equal(self, kind()) if kind in (int, str) else bool(force(self))

    def __getitem__(self, name: Live) -> Live:
        var, world = term_of(self), self._world
        if type(var) is Var and var.kind and type(name) is str:
            raise NotARecord(f"{var.kind.__name__} has no field {name!r}")
        if type(var) is not Var or type(name) is not str:
            return force(self)[name]
        field = fields(world.facts, var).get(name, var.field(name))
        world.facts |= {(FIELD + name, var, field)}
        return world.thaw(field)

    def __getattr__(self, name: str) -> Live:
        kind = type_of(self)
        if name.startswith("__") or kind and not hasattr(kind, name):
            raise AttributeError(name)
        return getattr(force(self), name)

    def __copy__(self, memo: object = None) -> Live:
        return self if type_of(self) in (int, str) else self._world.thaw(self._world.freeze(self))

    __deepcopy__ = __copy__

    @property  # type: ignore[misc]
    def __class__(self) -> Live:
        return type_of(self) or force(self).__class__


def term_of(symbol: Symbol) -> Term:
    term, bound = symbol._cell["term"], symbol._world.bound
    return substitute(term, bound) if bound else term


def known(value: Live) -> Live:
    """The value of a symbol, if it has one by now."""
    if type(value) is not Symbol:
        return value
    if "value" not in value._cell:
        term = term_of(value)
        if type(term) is Var or kind_of(term) in (EITHER, ANY, TEXT):
            return value
        value._world.put(value._cell, "value", value._world.thaw(term))
    return value._cell["value"]


def type_of(value: Live) -> Live:
    """None if the type is not known."""
    value = known(value)
    if type(value) is not Symbol:
        return value.__class__
    term = term_of(value)
    if type(term) is Var:
        return term.kind
    return str if term[0] == TEXT else term[1] if term[0] == ANY else type(next(iter(term[2])))


def narrowed(value: Live) -> Live:
    """Each alternative of a symbol in turn."""
    if type(value) is Symbol and kind_of(term := term_of(value)) == EITHER:
        value._world.put(value._cell, "term", value._world.pick(sorted(term[2])))
    return known(value)


def force(value: Live) -> Live:
    value = narrowed(value)
    if type(value) is Symbol:
        term = term_of(value)
        value._world.guess(term[2][0] if kind_of(term) == TEXT else term)
    return known(value)


def equal(a: Live, b: Live, wanted: bool | None = None) -> bool:
    """`a == b`. If both answers are possible, only the `wanted` one is followed."""
    a, b = known(a), known(b)
    if type(a) is not Symbol:
        return equal(b, a, wanted) if type(b) is Symbol else bool(a == b)
    world, term = a._world, term_of(a)
    if type(b) is Symbol:
        return equal_symbols(a, b, wanted)
    kind = type_of(a)
    if isinstance(b, str):
        b = str.__str__(b)
    elif isinstance(b, NUMBERS) and (kind or type(b) is not bool) and math.isfinite(b) and b == int(b):
        b = int(b)
    if type(term) is Var:
        if kind and type(b) not in (kind, float):
            return False
        return equal_variable(world, term, b, wanted)
    if type(b) is not kind:
        return False
    if term[0] == TEXT:
        return equal_text(world, term, b, wanted)
    if term[0] == EITHER and b not in term[2]:
        return False
    is_equal = world.decide(wanted)
    if is_equal or term[0] == EITHER:
        world.put(a._cell, "term", b if is_equal else either(term[2] - {b}))
    return is_equal


def equal_symbols(a: Symbol, b: Symbol, wanted: bool | None) -> bool:
    world, first, second = a._world, term_of(a), term_of(b)
    if a is b:
        return True
    if type(first) is Var and type(second) is Var:
        return first is second or equal_variable(world, first, b, wanted)
    if kind_of(first) == TEXT == kind_of(second) and first[1] == second[1] and first[2][0].kind is second[2][0].kind:
        return equal(Symbol(world, first[2][0]), Symbol(world, second[2][0]), wanted)
    for var, other in ((first, second), (second, first)) if wanted else ():
        if type(var) is Var and var.kind is not int and kind_of(other) == TEXT and other[2][0] is not var:
            if not any(var in fact for fact in world.facts):
                world.bind(var, other)
                return True
    if {type_of(a), type_of(b)} == {int, str}:
        return False
    return world.decide(wanted) if world.is_summary else equal(force(a), b, wanted)


def equal_variable(world: World, var: Var, value: Live, wanted: bool | None) -> bool:
    other = world.resolve(world.freeze(value))
    read = fields(world.facts, var) if var.fields else {}
    if read and type(other) is not Var:
        is_alike = isinstance(value, dict) and all(name in value for name in read)
        if not is_alike or not all(equal(world.thaw(read[name]), value[name], wanted or None) for name in sorted(read)):
            return False
    if not world.may_equal(var, other):
        return False
    if world.decide(wanted or False if world.is_new(var) or world.is_new(other) else wanted):
        world.bind(var, other)
        return True
    world.separate(var, [other])
    return False


def equal_text(world: World, term: Term, text: str, wanted: bool | None) -> bool:
    _, (prefix, suffix), (var,) = term
    middle = text[len(prefix) : len(text) - len(suffix)]
    if prefix + middle + suffix != text:
        return False
    value = integer(middle) if var.kind is int else middle
    return value is not None and equal(Symbol(world, var), value, wanted)


def integer(text: str) -> int | None:
    """The integer that is written exactly like this."""
    digits = text[text.startswith("-") :]
    return int(text) if digits.isdecimal() and len(text) < 100 and str(int(text)) == text else None


def less(a: Live, b: Live) -> bool:
    a, b = narrowed(a), narrowed(b)
    symbols = [it for it in (a, b) if type(it) is Symbol]
    if not symbols:
        return bool(a < b)
    world = symbols[0]._world
    kinds = {type_of(a), type_of(b)} - {None}
    is_comparable = kinds <= {str} or kinds <= set(NUMBERS)
    if is_comparable and any(type(it) in (float, Decimal) and not math.isfinite(it) for it in (a, b)):
        return bool(0 < b if a is symbols[0] else a < 0)
    if not is_comparable or any(type(term_of(it)) is not Var for it in symbols):
        return world.decide() if world.is_summary and is_comparable else bool(force(a) < force(b))
    first, second = (world.resolve(world.freeze(it)) for it in (a, b))
    if (LESS, first, second) in world.facts or (LESS, second, first) in world.facts:
        return (LESS, first, second) in world.facts
    if equal(a, b):
        return False
    is_less = world.decide()
    if not world.order(*((first, second) if is_less else (second, first))):
        raise world.abort(Impossible())
    return is_less


def text(*parts: Live) -> Live:
    """The values as one text, as in an f-string."""
    values = list(map(known, parts))
    places = [at for at, value in enumerate(values) if type(value) is Symbol]
    if places:
        at, symbol = places[0], values[places[0]]
        world, term = symbol._world, term_of(symbol)
        if len(values) == 1 and type_of(symbol) is str:
            return symbol
        if type(term) is Var and term.kind:
            term = (TEXT, ("", ""), (term,))
        if len(places) == 1 and kind_of(term) == TEXT:
            return Symbol(world, (TEXT, (text(*values[:at], term[1][0]), text(term[1][1], *values[at + 1 :])), term[2]))
        if world.is_summary:
            return Symbol(world, (ANY, str, ()))
    return "".join(map(format, values))


def computing(function: Callable[..., Live], is_reflected: bool = False) -> Callable[..., Live]:
    """A method of `Symbol` that applies this function to the values."""

    def compute(symbol: Symbol, *others: Live) -> Live:
        operands = (*others, symbol) if is_reflected else (symbol, *others)
        kinds = set(map(type_of, operands))
        if function is operator.add and kinds == {str}:
            return text(*operands)
        if symbol._world.is_summary and kinds <= {int, bool} and function in INTEGRAL:
            if any(type(known(it)) is Symbol for it in operands):
                return Symbol(symbol._world, (ANY, int, ()))
        return function(*map(force, operands))

    return compute


INTEGRAL = (operator.add, operator.sub, operator.mul, operator.floordiv, operator.mod, operator.neg, operator.abs)
for name in "add sub mul floordiv truediv mod pow and or xor lshift rshift".split():
    setattr(Symbol, f"__{name}__", computing(getattr(operator, f"__{name}__")))
    setattr(Symbol, f"__r{name}__", computing(getattr(operator, f"__{name}__"), True))
for name in "neg pos abs invert index contains setitem delitem".split():
    setattr(Symbol, f"__{name}__", computing(getattr(operator, name)))
CONVERSIONS: tuple[Live, ...] = (hash, str, repr, format, int, float, len, iter, round, divmod)
for conversion in CONVERSIONS:
    setattr(Symbol, f"__{conversion.__name__}__", computing(conversion))
