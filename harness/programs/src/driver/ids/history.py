"""The operations on one key, and what they show about the results that no client received."""

from __future__ import annotations

import math
from collections.abc import Iterator

from .facts import FRESH
from .symbols import integer
from .terms import Live, Var

MAX_GUESSES = 200


def parts(value: Live) -> Iterator[Live]:
    """A value and all values in it."""
    yield value
    for part in value.values() if type(value) is dict else value if type(value) is list else ():
        yield from parts(part)


def atoms(value: Live) -> list[int | str]:
    """The integers and texts in a value, and the keys of its tables."""
    tables = [part for part in parts(value) if type(part) is dict]
    keys: list[Live] = [it for table in tables for key in table for it in (key, integer(key))]
    return [part for part in (*parts(value), *keys) if type(part) in (int, str)]


class Op:
    """An operation that succeeded, or whose outcome is unknown."""

    def __init__(self, number: int, fields: dict[str, Live]) -> None:
        self.number, self.f, self.value, self.seen = number, fields["f"], fields["value"], fields.get("seen")
        self.invoked, self.completed = fields["invoked"], fields.get("completed", math.inf)
        self.is_ok = "completed" in fields
        self.given, self.shown = set(atoms(self.value)), set(atoms(self.seen))


class History:
    """`samples` has results of each operation with a parameter `result`, from all keys."""

    def __init__(self, ops: list[dict[str, Live]], samples: dict[str, list[Live]], literals: list[Live]) -> None:
        self.ops = [Op(number, fields) for number, fields in enumerate(ops)]
        self.required = sorted((op for op in self.ops if op.is_ok), key=lambda op: op.completed)
        self.optional = [op for op in self.ops if not op.is_ok]
        self.samples = {f: [*some, *(op.seen for op in self.required if op.f == f)] for f, some in samples.items()}
        self.records = [part for op in self.required for part in parts(op.seen) if type(part) is dict]
        self.shown = {atom for op in self.required for atom in op.shown}
        self.returned = {atom for op in self.required if op.f in samples for atom in op.shown}
        given = {atom for op in self.required for atom in op.given}
        # The values that only operations of unknown outcome have sent, such as the title of a new row.
        self.marks = {op: op.given - given - self.returned for op in self.optional}
        values = [atom for op in self.ops for atom in atoms([op.value, op.seen])]
        self.values = list(dict.fromkeys([*values, *(atom for atom in literals if type(atom) in (int, str))]))
        # Fields that the model or the clients name, unlike ids that are keys.
        self.names = {it for it in literals if type(it) is str}
        self.names.update(key for op in self.ops if type(op.value) is dict for key in op.value)
        self.hints = {op.number: self.neighbours(op) for op in self.optional if op.f in samples}

    def neighbours(self, op: Op) -> set[int | str]:
        """The new values in the smallest record or operation that has a value of this operation: its likely id."""
        marks = self.marks[op]
        showing = [[other.value, other.seen] for other in self.required if marks & other.shown][:3]
        groups = [set(atoms(part)) for pair in showing for part in parts(pair)]
        tables = [part for pair in showing for part in parts(pair) if type(part) is dict]
        entries = [{key: value} for table in tables for key, value in table.items() if key not in self.names]
        groups += [set(atoms(entry)) for entry in entries]
        new = [group - marks - self.returned - self.names for group in groups if group & marks]
        return min(filter(None, new), key=len, default=set())

    def hinted(self, value: Live) -> set[int]:
        """The operations whose likely id is in this value."""
        found = set(atoms(str(value) if isinstance(value, str) else value))
        return {number for number, hints in self.hints.items() if hints & found}

    def guesses(self, var: Var) -> list[Live]:
        """Values for a model that computes with an unknown result, the most likely first."""
        hints = self.hints.get(var.op, set())
        last = max((atom for atom in self.returned if type(atom) is str), default="")
        following = [atom + 1 for atom in (0, *self.values) if type(atom) is int]
        values = dict.fromkeys([*self.values, *following, f"{last}0", FRESH + var.op, str(FRESH + var.op)])
        fitting = [value for value in values if var.kind in (None, type(value))]
        fitting.sort(key=lambda value: (value not in hints, value in self.returned))
        return [*fitting[:MAX_GUESSES], *([] if var.kind else self.records[:MAX_GUESSES])]

    def shapes(self, samples: list[Live]) -> list[Live]:
        """What results like these look like. A shape is None, True or False; `int`, `str` or `object` for a variable;
        a dict with the shapes of each field; or a list with those of each element."""
        kinds = set(map(type, samples))
        found: list[Live] = [kind for kind in (int, str) if kind in kinds]
        if kinds & {float, list}:
            found = [object]
        for fields in dict.fromkeys(tuple(sample) for sample in samples if type(sample) is dict):
            alike = [sample for sample in samples if type(sample) is dict and tuple(sample) == fields]
            found.append({field: self.shapes([record[field] for record in alike]) for field in fields})
        return found + [None] * (type(None) in kinds) + [False, True] * (bool in kinds)

    def shapes_of(self, f: str) -> list[Live]:
        """Other operations may show the same kind of record, with other types in its fields."""
        samples = self.samples[f]
        kinds = {tuple(sample) for sample in samples if type(sample) is dict}
        lists = [sample for sample in samples if type(sample) is list]
        others = [sample for sample in samples if type(sample) is not list]
        # A pair such as a status and a body has a fixed length, unlike a list of ids.
        is_fixed = len(set(map(len, lists))) == 1 and len(set(map(type, lists[0]))) > 1
        shapes = self.shapes((others if is_fixed else samples) + [it for it in self.records if tuple(it) in kinds])
        return shapes + [[self.shapes(list(column)) for column in zip(*lists)]] * is_fixed
