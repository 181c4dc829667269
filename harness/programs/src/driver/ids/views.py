"""Comprehensions and `sorted` over a table, evaluated for each entry alone.

With k entries that may be absent, or whose keys are unknown, a list of all entries has up to 2^k·k! values. A view
describes them all, and `matching` compares it with the recorded list in polynomial time. That is correct only if the
model does not look into the list, so every other use raises `Eager`.
"""

from __future__ import annotations

from collections.abc import Callable

from ..errors import Impossible
from .tables import AbsentKey, Table
from .terms import Live, Term
from .world import MISSING, Eager

MAP, SORT, REVERSE = "map", "sort", "reverse"


class View:
    """A list, a set or a dict (`form`) with at most one element for each entry of a table.

    Each stage is `MAP` with a function that gives no element or one, `SORT` with a key, or `REVERSE`.
    """

    def __init__(self, table: Table, part: str = "keys", form: type = list, stages: tuple[Live, ...] = ()) -> None:
        self.world, self.table, self.part, self.form, self.stages = table.world, table, part, form, stages
        # Whether a recorded list must have its order.
        self.has_order = form is list

    def then(self, *stages: Live, form: type = list) -> View:
        if self.form is not list:
            self.refuse()
        return View(self.table, self.part, form, (*self.stages, *stages))

    def sort(self, *, key: Live = None, reverse: bool = False) -> None:
        if self.world.is_outdated():
            self.refuse()
        # A descending sort keeps equal elements in their order.
        turn = [(REVERSE, None)] * bool(reverse)
        self.stages = self.then(*turn, (SORT, key), *turn).stages

    def reverse(self) -> None:
        self.stages = self.then((REVERSE, None)).stages

    def call(self, function: Callable[[Live], Live], value: Live) -> Live:
        world, was_lazy = self.world, self.world.is_lazy
        world.is_lazy = False
        try:
            return function(value)
        except Exception as error:
            # Only an eager run shows what the model makes of an exception.
            is_spurious = world.is_summary and isinstance(error, AbsentKey) and not world.catches
            raise world.abort(Impossible() if is_spurious else Eager()) from None
        finally:
            world.is_lazy = was_lazy

    def element(self, slot: Term, sorted_by: list[Live] | None = None) -> Live:
        """The element for an entry that is present, or `MISSING`. `sorted_by` receives the input of each sort."""
        table = self.table
        table.assume(slot, True)
        value = table.value(slot) if self.part == "values" else table.element(slot)
        value = (value, table.value(slot)) if self.part == "items" else value
        for stage, function in self.stages:
            if stage == MAP:
                values = self.call(function, value)
                if not values:
                    return MISSING
                value = values[0] if len(values) == 1 else self.refuse()
            elif stage == SORT and sorted_by is not None:
                sorted_by.append(value)
        return value

    def options(self, describe: Callable[[Live], Live]) -> dict[Term, list[Live]]:
        """For each entry, a description of each element that it may give, and `MISSING` if it may give none."""

        def trial(slot: Term) -> Live:
            value = self.element(slot)
            return value if value is MISSING else describe(value)

        world, table = self.world, self.table
        found: dict[Term, list[Live]] = world.once(
            lambda: {slot: world.explore(trial, slot) + [MISSING] * table.is_optional(slot) for slot in table.slots()}
        )
        return found

    def some(self) -> Live:
        """Each element in turn, and `MISSING` if there may be none."""
        options = self.options(lambda _: True)
        may_be_empty = all(MISSING in it for it in options.values())
        slot = self.world.pick([MISSING] * may_be_empty + [slot for slot, it in options.items() if True in it])
        value = MISSING if slot is MISSING else self.element(slot)
        if value is MISSING and slot is not MISSING:
            raise self.world.abort(Impossible())
        return value

    def __len__(self) -> int:
        if self.world.is_outdated():
            self.refuse()
        options = self.then().options(lambda _: True).values()
        least, most = sum(MISSING not in it for it in options), sum(True in it for it in options)
        if least < most and not self.world.is_summary:
            self.refuse()
        return int(self.world.pick(list(range(least, most + 1))))

    def __getitem__(self, index: Live) -> Live:
        if index == slice(None, None, -1):
            return self.then((REVERSE, None))
        if type(index) is slice and not index.start and index.step is None:
            if index.stop is None or index.stop >= len(self.table.slots()):
                return self.then()
        return self.refuse()

    def refuse(self, *_: object) -> Live:
        raise self.world.abort(Eager())

    @property  # type: ignore[misc]
    def __class__(self) -> Live:
        return self.form


for name in "getattr iter reversed contains eq lt le gt ge repr add radd mul or ror and rand sub rsub setitem".split():
    setattr(View, f"__{name}__", View.refuse)
