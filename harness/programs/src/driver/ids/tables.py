"""What a model gets in place of a dict, a set or a list of rows: keys may be variables, and entries may be absent.

They are not subclasses of the built-in types, so no code can read them without calling these methods.
"""

from __future__ import annotations

import copy
from collections import Counter, OrderedDict, defaultdict
from collections.abc import Iterable, Iterator, Mapping, MutableMapping, MutableSequence, MutableSet

from ..errors import Impossible
from .symbols import Symbol, equal, narrowed
from .terms import ANY, RAW, RECORD, SEQUENCE, Live, Term, Undecided, Var, kind_of, variables
from .world import MISSING, World


class AbsentKey(KeyError):
    """A summary does not relate the entries of two tables, so it has states in which only one has a key."""


class Table:
    """Entries by the terms of their keys. The keys of the entries that are present differ from each other."""

    def __init__(self, world: World, tag: Term, entries: Term = (), is_state: bool = False) -> None:
        self.world, self.tag, self.is_state = world, tag, is_state
        self.is_ordered = type(entries) is tuple and tag[0] is not set
        self.terms = {key: value for key, value, _ in entries}
        # For the entries that may be absent: None, or whether the run has assumed them to be present.
        self.presence: dict[Term, bool | None] = {key: None for key, _, is_optional in entries if is_optional}
        self.live: dict[Term, Live] = {}
        # Keys that were not found since the last insertion.
        self.missing: dict[Term, bool] = {}
        # The slot that was last assumed to equal a key, or was appended. Models often use it again.
        self.last: Term = MISSING

    @property  # type: ignore[misc]
    def __class__(self) -> Live:
        return self.tag[0]

    def __getattr__(self, name: str) -> Live:
        if name.startswith("__") or not hasattr(self.tag[0], name):
            raise AttributeError(name)
        raise self.world.abort(Undecided(f"calls `{name}` of a {self.tag[0].__name__}"))

    def __repr__(self) -> str:
        raise self.world.abort(Undecided(f"converts a {self.tag[0].__name__} to text"))

    def slots(self) -> list[Term]:
        return [slot for slot in self.terms if self.presence.get(slot) is not False]

    def is_optional(self, slot: Term) -> bool:
        return self.presence.get(slot, True) is None

    def assume(self, slot: Term, is_present: bool) -> None:
        if self.is_optional(slot):
            self.world.put(self.presence, slot, is_present)

    def value(self, slot: Term) -> Live:
        if slot not in self.live:
            self.world.put(self.live, slot, self.world.thaw(self.terms[slot]))
        return self.live[slot]

    def element(self, slot: Term) -> Live:
        return self.world.thaw(slot)

    def sequence(self) -> Iterator[Term]:
        """The slots that are present, in each possible order."""
        left = self.slots()
        while left:
            may_end = all(map(self.is_optional, left))
            slot = left[0] if self.is_ordered else self.world.pick([MISSING] * may_end + left)
            if slot is MISSING:
                break
            left.remove(slot)
            self.assume(slot, True)
            yield slot
        for slot in left:
            self.assume(slot, False)

    def __iter__(self) -> Iterator[Live]:
        return map(self.element, self.sequence())

    def __reversed__(self) -> Iterator[Live]:
        return map(self.element, list(self.sequence())[::-1])

    def __len__(self) -> int:
        slots = self.slots()
        return len(slots) - self.world.choices.index(sum(map(self.is_optional, slots)) + 1)

    def __bool__(self) -> bool:
        slots = self.slots()
        return bool(slots) and (not all(map(self.is_optional, slots)) or next(self.sequence(), MISSING) is not MISSING)

    def key(self, key: Live) -> Term:
        if type(key) in RAW:
            return key
        if type(key) is tuple:
            return (SEQUENCE, (tuple, None), tuple(map(self.key, key)))
        term = self.world.freeze(narrowed(key))
        hashing: object = type(key).__hash__
        if hashing is None:
            raise TypeError(f"unhashable type: '{key.__class__.__name__}'")
        if hashing is object.__hash__ and kind_of(term) == RECORD:
            raise self.world.abort(Undecided("uses an object as a key"))
        return term

    def compare(self, a: Term, b: Term) -> bool | None:
        """Whether two keys are equal, if that is known."""
        a, b = self.world.resolve(a), self.world.resolve(b)
        if type(a) is Var and (type(b) in RAW or type(b) is Var):
            return a is b or (None if self.world.may_equal(a, b) else False)
        if type(a) in RAW and type(b) is Var:
            return None if self.world.may_equal(b, a) else False
        if kind_of(a) == SEQUENCE == kind_of(b):
            parts = {len(a[2]) == len(b[2]), *map(self.compare, a[2], b[2])}
            return False if False in parts else None if None in parts else True
        if type(a) in (tuple, Var) or type(b) in (tuple, Var):
            return True if a == b and is_definite(a) else None
        return bool(getattr(a, "value", a) == getattr(b, "value", b))

    def find(self, key: Live) -> Term:
        """The slot of a key, or `MISSING`."""
        world, term = self.world, self.key(key)
        if term in self.terms and self.presence.get(term, True):
            return term
        if world.resolve(self.last) == term and self.last in self.terms and self.presence.get(self.last, True):
            return self.last
        if term in self.missing:
            return MISSING
        is_raw = type(term) in RAW
        candidates: dict[Term, bool | None] = {}
        # Nothing excludes any key of its type.
        kind = term.kind if type(term) is Var and not world.facts and not world.bound else None
        for slot in self.slots():
            if kind and slot is not term and (slot.kind if type(slot) is Var else type(slot)) is kind:
                candidates[slot] = None
                continue
            same = slot == term if is_raw and type(slot) in RAW else self.compare(slot, term)
            if same and not self.is_optional(slot):
                return slot
            if same is not False:
                candidates[slot] = same
        found = MISSING if world.is_new(term) else world.pick([MISSING, *candidates])
        if found is not MISSING:
            self.assume(found, True)
            self.last = found
            if not equal(world.thaw(found), key, True):
                raise world.abort(Impossible())
            return found
        simple = []
        for slot, same in candidates.items():
            if same:
                self.assume(slot, False)
            elif self.is_optional(slot):
                continue
            elif {type(world.resolve(slot)), type(term)} <= {int, str, Var}:
                simple.append(world.resolve(slot))
            elif equal(world.thaw(slot), key, False):
                raise world.abort(Impossible())
        # The next join would discard these facts.
        if not (world.is_summary and type(term) is Var):
            world.separate(term, simple)
        if is_definite(term):
            world.put(self.missing, term, True)
        return MISSING

    def __contains__(self, key: Live) -> bool:
        return self.find(key) is not MISSING

    def store(self, key: Live, value: Live) -> None:
        slot = self.find(key)
        if slot is MISSING:
            slot = self.key(key)
            if not is_definite(slot):
                raise self.world.abort(Undecided("computes a key"))
            self.drop(slot)
            self.missing = {}
        self.write(slot, value)

    def write(self, slot: Term, value: Live) -> None:
        self.world.is_written |= self.is_state
        self.terms[slot], self.live[slot] = None, value

    def drop(self, slot: Term) -> None:
        self.world.is_written |= self.is_state
        for table in (self.terms, self.live, self.presence):
            table.pop(slot, None)

    def clear(self) -> None:
        for slot in list(self.terms):
            self.drop(slot)

    def copy(self) -> Live:
        twin = type(self)(self.world, self.tag)
        twin.is_ordered, twin.terms, twin.presence = self.is_ordered, dict(self.terms), dict(self.presence)
        twin.live = {slot: self.value(slot) for slot in self.slots()}
        return twin

    __copy__ = copy

    def __deepcopy__(self, memo: dict[int, Live]) -> Live:
        twin = self.copy()
        twin.live = {slot: copy.deepcopy(value, memo) for slot, value in twin.live.items()}
        return twin

    def before_execution(self, op: int) -> None:
        """Removes what only this operation can have added: a summary also covers the states after it."""
        for slot in self.slots():
            if self.is_from(slot, op):
                if not self.is_optional(slot):
                    raise self.world.abort(Impossible())
                self.presence[slot] = False

    def is_from(self, slot: Term, op: int) -> bool:
        return slot.op == op if type(slot) is Var else type(slot) is tuple and any(v.op == op for v in variables(slot))


def is_definite(term: Term) -> bool:
    """Whether a term stands for one value once its variables are bound."""
    return type(term) is not tuple or term[0] != ANY and type(term[2]) is tuple and all(map(is_definite, term[2]))


class DictTable(Table, MutableMapping):  # type: ignore[type-arg]
    def __getitem__(self, key: Live) -> Live:
        slot = self.find(key)
        if slot is not MISSING:
            return self.value(slot)
        if self.tag[0] is Counter:
            return 0
        if self.tag[1] is None:
            raise AbsentKey("an unknown value" if type(key) is Symbol else key)
        value = self.tag[1].value()
        if type(value) in TABLES and type(value) is not list and not value:
            value = self.world.thaw(self.world.freeze(value))
        self.store(key, value)
        return value

    __setitem__ = Table.store

    def __delitem__(self, key: Live) -> None:
        self.pop(key, 0 if self.tag[0] is Counter else MISSING)

    def get(self, key: Live, default: Live = None) -> Live:
        slot = self.find(key)
        return default if slot is MISSING else self.value(slot)

    def setdefault(self, key: Live, default: Live = None) -> Live:
        value = self.get(key, MISSING)
        if value is MISSING:
            self.store(key, default)
        return default if value is MISSING else value

    def pop(self, key: Live, default: Live = MISSING) -> Live:
        slot = self.find(key)
        if slot is MISSING:
            if default is MISSING:
                raise AbsentKey("an unknown value" if type(key) is Symbol else key)
            return default
        value = self.value(slot)
        self.drop(slot)
        return value

    def popitem(self, last: bool = True) -> tuple[Live, Live]:
        for key in reversed(self) if last and self.is_ordered else self:
            return key, self.pop(key)
        raise KeyError("dictionary is empty")

    def move_to_end(self, key: Live, last: bool = True) -> None:
        self.store(key, self.pop(key))
        if not last:
            self.terms = {self.find(key): None, **self.terms}

    def update(self, *sources: Live, **entries: Live) -> None:
        if self.tag[0] is Counter:
            self.__getattr__("update")
        super().update(*sources, **entries)

    def __or__(self, other: Live) -> Live:
        return self.copy().__ior__(other)

    def __ior__(self, other: Live) -> Live:
        self.update(other)
        return self

    def __eq__(self, other: Live) -> bool:
        if self.tag[0] in (Counter, OrderedDict):
            raise self.world.abort(Undecided(f"compares a {self.tag[0].__name__}"))
        is_alike = isinstance(other, Mapping) and len(self) == len(other)
        return is_alike and all(key in self and self[key] == value for key, value in other.items())


class SetTable(Table, MutableSet):  # type: ignore[type-arg]
    def add(self, element: Live) -> None:
        self.store(element, None)

    def discard(self, element: Live) -> None:
        slot = self.find(element)
        if slot is not MISSING:
            self.drop(slot)

    def remove(self, element: Live) -> None:
        if element not in self:
            raise AbsentKey("an unknown value" if type(element) is Symbol else element)
        self.discard(element)

    def update(self, *sources: Iterable[Live]) -> None:
        for source in sources:
            for element in elements(source):
                self.add(element)

    def _from_iterable(self, source: Iterable[Live]) -> SetTable:  # type: ignore[override]
        new = SetTable(self.world, self.tag)
        new.update(source)
        return new

    def __or__(self, other: Live) -> Live:
        return self._from_iterable([*elements(self), *elements(other)])

    def __and__(self, other: Live) -> Live:
        return self._from_iterable(it for it in elements(other) if it in self)

    def __sub__(self, other: Live) -> Live:
        rest = self.copy()
        for element in elements(other):
            rest.discard(element)
        return rest

    union, intersection, difference = __or__, __and__, __sub__


def elements(source: Live) -> list[Live]:
    """The elements of a collection, for a caller that ignores their order."""
    if not issubclass(type(source), Table):
        return list(source)
    for slot in filter(source.is_optional, source.slots()):
        source.assume(slot, source.world.decide())
    return [source.element(slot) for slot in source.slots()]


class Rows(Table, MutableSequence):  # type: ignore[type-arg]
    """A list in a summary. The key of a row names the operation that added it, so that two lists can be joined."""

    element = Table.value

    def is_from(self, slot: Term, op: int) -> bool:
        return bool(slot.startswith(f"{op}."))

    def append(self, row: Live) -> None:
        slots = self.slots()
        slot = next(name for at in range(len(slots) + 1) if (name := f"{self.world.op}.{at}") not in slots)
        self.drop(slot)
        self.write(slot, row)
        self.last = slot

    def insert(self, index: int, row: Live) -> None:
        self.append(row)
        self.is_ordered, self.last = False, MISSING

    def sort(self, **_: Live) -> None:
        self.world.is_written, self.is_ordered, self.last = True, False, MISSING

    reverse = sort

    def slot_at(self, index: Live) -> Term:
        if type(index) is not int or not self.is_ordered and index not in (0, -1):
            raise self.world.abort(Undecided("uses positions in a list"))
        if index == -1 and self.last in self.terms:
            return self.last
        slot = self.slots()[index] if self.is_ordered else next(self.sequence(), MISSING)
        if slot is MISSING:
            raise IndexError("list index out of range")
        return slot

    def __getitem__(self, index: Live) -> Live:
        return self.value(self.slot_at(index))

    def __setitem__(self, index: Live, row: Live) -> None:
        self.write(self.slot_at(index), row)

    def pop(self, index: Live = -1) -> Live:
        slot = self.slot_at(index)
        row = self.value(slot)
        self.drop(slot)
        return row

    def __delitem__(self, index: Live) -> None:
        self.pop(index)

    def find(self, row: Live) -> Term:
        """Any row that equals this one."""
        answers = {slot: self.world.explore(lambda it: self.value(it) == row, slot) for slot in self.slots()}
        may_miss = all(self.is_optional(slot) or not all(answer) for slot, answer in answers.items())
        slot = self.world.pick([MISSING] * may_miss + [slot for slot, answer in answers.items() if any(answer)])
        if slot is not MISSING:
            self.assume(slot, True)
            if not equal(self.value(slot), row, True):
                raise self.world.abort(Impossible())
        return slot

    def remove(self, row: Live) -> None:
        slot = self.find(row)
        if slot is MISSING:
            raise ValueError("list.remove(x): x not in list")
        self.drop(slot)

    def __eq__(self, other: object) -> bool:
        return [row for row in self] == other


TABLES: dict[type, type[Table]] = {set: SetTable, list: Rows}
TABLES.update(dict.fromkeys([dict, defaultdict, OrderedDict, Counter], DictTable))
