"""Facts about variables that are not bound: a relation and two operands, at least one of them a variable."""

from __future__ import annotations

import math
from collections.abc import Iterator
from itertools import count, islice
from typing import Any

from ..errors import Impossible
from .terms import Const, Live, Term, Var

Facts = Any

DIFFERS = "!="  # The first operand is a variable; two variables have both facts.
LESS = "<"
FIELD = "."  # Followed by a name: the variable is a record, and the second operand is this field of it.

# New values begin here, far from the constants of a model.
FRESH = 1_000_003
MAX_TRIED = 10_000


def plain(term: Term) -> Live:
    return term.value if type(term) is Const else term


def fields(facts: Facts, record: Term) -> dict[str, Term]:
    return {relation[1:]: value for relation, owner, value in facts if owner is record and relation[0] == FIELD}


def with_binding(facts: Facts, var: Var, value: Term) -> Facts:
    """The facts with `value` in place of `var`. Raises `Impossible` if they exclude that."""
    affected = [fact for fact in facts if fact[1] is var or fact[2] is var]
    new = []
    for relation, *operands in affected:
        a, b = (value if operand is var else operand for operand in operands)
        if relation in (DIFFERS, LESS) and plain(a) == plain(b):
            raise Impossible
        if type(a) is Var or type(b) is Var and relation == LESS:
            new.append((relation, a, b))
        elif relation == LESS and not is_less(plain(a), plain(b)):
            raise Impossible
    facts = facts.difference(affected).union(new) if affected else facts
    if any(fact[0] == LESS for fact in new):
        check_order(facts)
    return facts


def is_less(a: Live, b: Live) -> bool:
    """Values of different types are not ordered."""
    try:
        return bool(a < b)
    except TypeError:
        return False


def ascending(facts: Facts) -> dict[Var, list[Term]]:
    """The ordered variables with their lower bounds, each after those among its bounds."""
    below: dict[Var, list[Term]] = {}
    for relation, a, b in facts:
        if relation == LESS and type(a) is Var:
            below.setdefault(a, [])
        if relation == LESS and type(b) is Var:
            below.setdefault(b, []).append(plain(a))
    done: dict[Var, list[Term]] = {}
    while below:
        ready = [var for var, bounds in below.items() if not any(bound in below for bound in bounds)]
        if not ready:
            raise Impossible
        done.update({var: below.pop(var) for var in ready})
    return done


def check_order(facts: Facts) -> None:
    """Raises `Impossible` for a cycle, or if no value fits between two bounds."""
    least: dict[Var, Live] = {}
    for var, bounds in ascending(facts).items():
        known: list[Live] = [least.get(it, it) for it in bounds if type(it) is not Var or it in least]
        if len({isinstance(bound, str) for bound in known}) > 1:
            raise Impossible
        if known and var.kind is int:
            least[var] = next(n for n in count(math.floor(max(known)) + 1) if (DIFFERS, var, n) not in facts)
        elif known:
            least[var] = max(known)
    if any(r == LESS and a in least and type(b) is not Var and not is_less(least[a], plain(b)) for r, a, b in facts):
        raise Impossible


def solution(facts: Facts, free: list[Var]) -> dict[Var, Term] | None:
    """Values for these variables that satisfy the facts, if some are found."""
    order = list({**ascending(facts), **dict.fromkeys(free)})
    limits = [plain(it) for fact in facts if fact[0] == LESS for it in fact[1:] if type(it) is not Var]
    tried = count()

    def candidates(at: int, var: Var, facts: Facts) -> Iterator[Term]:
        lower = [plain(a) for relation, a, b in facts if relation == LESS and b is var and type(a) is not Var]
        has_upper = any(relation == LESS and a is var for relation, a, _ in facts)
        if var.kind is str or var.kind is None and any(isinstance(it, str) for it in lower or limits):
            first = max(lower, default="" if has_upper else str(FRESH + at))
            return (first + "\0" * n for n in count(bool(lower) or has_upper))
        least = math.floor(min((it for it in limits if not isinstance(it, str)), default=0))
        return count(math.floor(max(lower)) + 1 if lower else least - FRESH if has_upper else FRESH + at)

    def solve(at: int, facts: Facts) -> dict[Var, Term] | None:
        if at == len(order):
            return {}
        for value in islice(candidates(at, order[at], facts), len(facts) + 1):
            if next(tried) > MAX_TRIED:
                break
            try:
                rest = solve(at + 1, with_binding(facts, order[at], value))
            except Impossible:
                continue
            if rest is not None:
                return {order[at]: value, **rest}
        return None

    return solve(0, facts)
