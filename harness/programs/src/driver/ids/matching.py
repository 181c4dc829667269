"""Binds variables so that the result of a method equals the recorded one. Raises `Impossible` if it cannot."""

from __future__ import annotations

from .heap import Heap
from .patterns import Collection, Key, assignment, fits, is_plain, outline, pattern, same_scalar
from .symbols import Symbol, equal, force, integer, known, narrowed, type_of
from .tables import Rows
from .terms import RAW, Live, Term, Var, either, variables
from .views import MAP, REVERSE, SORT, View
from .world import MISSING, require


def unify(world: Heap, value: Live, seen: Live) -> None:
    """`seen` has symbols if it is itself an unknown result."""
    if value is seen:
        return
    value, seen = outline(world, value), known(seen)
    kind = type(value)
    if value is ...:
        return
    if kind is Symbol:
        unify_symbol(world, value, seen)
    elif type(seen) is Symbol and kind is dict and type_of(seen) is None:
        unify_fields(world, value, seen)
    elif type(seen) is Symbol:
        unify(world, value, force(seen)) if kind is View else unify_symbol(world, seen, value)
    elif kind is View:
        unify_view(world, value, seen)
    elif kind is dict:
        require(isinstance(seen, dict))
        require(value.keys() <= {..., *seen} if ... in value else value.keys() == set(seen))
        unify_fields(world, value, seen)
    elif kind is list and type(seen) is not Key:
        require(type(seen) is list and len(seen) == len(value))
        for item, other in zip(value, seen):
            unify(world, item, other)
    else:
        require(same_scalar(list(map(force, value)) if kind is list else value, seen))


def unify_fields(world: Heap, value: dict[Live, Live], seen: Live) -> None:
    for key, item in value.items():
        if key is not ...:
            unify(world, item, seen[key])


def unify_symbol(world: Heap, symbol: Symbol, seen: Live) -> None:
    kind = type_of(symbol)
    if type(seen) is Key:
        seen = world.pick([it for it in (integer(seen), str(seen)) if it is not None and kind in (None, type(it))])
    if kind and type(seen) not in (kind, Symbol) and type(value := narrowed(symbol)) is not Symbol:
        require(same_scalar(value, seen))
    else:
        require(not (kind and type(seen) is bool) and equal(symbol, seen, True))


def unify_view(world: Heap, view: View, seen: Live) -> None:
    collection = Collection(view)
    items = collection.items(seen)
    require(items is not None)
    items = items or []
    candidates = world.once(lambda: collection.candidates(items))
    places = [[at for at, slots in enumerate(candidates) if slot in slots] for slot in collection.required]
    # If both sides can be matched, they can be matched at once (Mendelsohn and Dulmage 1958).
    require(len(assignment(candidates)) == len(items))
    if not has_repeats(view):
        require(len(assignment(places)) == len(places))
    elif view.form is set:
        require(all(places))
    else:
        for slot in collection.required:
            require(any(fits(pair[0], key) for pair in collection.patterns[slot] for key, _ in items))
    if not world.is_summary:
        if not is_decided_by_matching(world, view):
            assign(world, view, items, candidates)
    elif not has_repeats(view) and view.table.is_state and not world.is_changed():
        world.listings.append((view, items, candidates))


def is_decided_by_matching(world: Heap, view: View) -> bool:
    """Whether a list has no order to compare and no variable to bind. Equal items would have n! assignments."""
    if view.form is not list or view.has_order:
        return False
    return all(it in ([True], [MISSING]) for it in view.options(lambda value: is_plain(world, value)).values())


def has_repeats(view: View) -> bool:
    """Whether several entries may give one element of a set, or one key of a dict."""
    is_computed = view.part == "values" or type(view.table) is Rows or any(it[0] == MAP for it in view.stages)
    return view.form is not list and is_computed


def assign(world: Heap, view: View, items: list[Live], candidates: list[list[Term]]) -> None:
    """Tries each way to give every item an entry of an exact table."""
    left = {slot: at for at, slot in enumerate(view.table.slots())}
    ranks: dict[int, tuple[int, list[Live]]] = {}
    for at in sorted(range(len(items)), key=lambda at: len(candidates[at])):
        slots = [slot for slot in candidates[at] if slot in left]
        if len(slots) > 1:
            # The most likely first: entries with a known key, then those whose likely id is in the item.
            hinted = world.context.history.hinted(items[at])
            slots.sort(key=lambda slot: (bool(variables(slot)), not any(it.op in hinted for it in variables(slot))))
        slot = world.pick(slots)
        ranks[at] = left.pop(slot), []
        value = view.element(slot, ranks[at][1])
        require(value is not MISSING)
        unify(world, value, items[at])
        for first in (at - 1, at) if view.has_order else ():
            if first in ranks and first + 1 in ranks:
                require(may_precede(view, ranks[first], ranks[first + 1]))
    for slot in left:
        if (value := view.element(slot)) is not MISSING:
            require(has_repeats(view))
            value, options = (value[0], [it[0] for it in items]) if view.form is dict else (value, items)
            expected = pattern(world, value)
            unify(world, value, world.pick([it for it in options if fits(expected, it)]))


def may_precede(view: View, first: tuple[int, list[Live]], second: tuple[int, list[Live]]) -> bool:
    """Whether two entries, given by their positions and the inputs of their sorts, come in this order."""
    depth = len(first[1])
    for stage, key in reversed(view.stages):
        if stage == REVERSE:
            first, second = second, first
        elif stage == SORT:
            depth -= 1
            a, b = (view.call(key, it[1][depth]) if key else it[1][depth] for it in (first, second))
            if a < b:
                return True
            if b < a:
                return False
    return not view.table.is_ordered or first[0] < second[0]


def narrow(world: Heap, view: View, items: list[Live], candidates: list[list[Term]]) -> None:
    """Keeps in a summary what a list has shown: which entries exist, their keys and their values.

    It replaces the entries of the table, so it comes last in a run.
    """
    table = view.table

    def trial(slot: Term, item: Live) -> tuple[Term, Term, Term, dict[Var, Term]]:
        value = view.element(slot)
        require(value is not MISSING)
        unify(world, value, item)
        return slot, world.resolve(slot), world.freeze(table.value(slot)), dict(world.bound)

    def is_hidden(slot: Term) -> bool:
        return view.element(slot) is MISSING

    slots = table.slots()
    kept = {slot for slot in slots if any(world.explore(is_hidden, slot))}
    certain: dict[Term, Term] = {}
    bound: dict[Var, Term] = {}
    for item, options in zip(items, candidates):
        found = [it for slot in options if slot in slots for it in world.explore(trial, slot, item)]
        # No other entry has the key of one that is present.
        found = [it for it in found if it[0] == it[1] or it[1] not in slots or table.is_optional(it[1])]
        require(found)
        keys = {key for _, key, _, _ in found}
        if len(keys) == 1:
            certain[keys.pop()] = either([value for _, _, value, _ in found])
        else:
            kept.update(slot for slot, _, _, _ in found)
        bound.update(set.intersection(*[set(it[3].items()) for it in found]))
    terms = {slot: world.freeze(table.live[slot]) if slot in table.live else table.terms[slot] for slot in kept}
    # An entry with an unknown key may be one of those that are now certain.
    table.presence = {it: None for it in kept - set(certain) if table.is_optional(it) or type(it) not in RAW}
    table.is_ordered &= not table.presence and set(certain) <= set(slots)
    terms.update(certain)
    table.terms, table.live = {slot: terms[slot] for slot in (*slots, *certain) if slot in terms}, {}
    for var, value in bound.items():
        if var not in world.bound and type(value) in RAW:
            world.bind(var, value)
