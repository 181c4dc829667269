"""Lets the searches on one key take turns, and reports to danso between them."""

from __future__ import annotations

import contextlib
import dis
import time
from collections.abc import Generator, Iterator
from types import FunctionType

from ..constants import nested_code
from ..methods import LOADS
from ..steps import Steps
from .history import History, Op
from .hooks import Hooks
from .machine import Machine, Outcome
from .repair import Repair
from .searches import Summaries, exhaustive
from .terms import Live, Undecided

# Seconds between two answers, at which danso checks its limits.
SLICE = 0.05
# The runs in a turn of the local search, the summaries and the exhaustive search.
TURNS = (400, 600, 50)
# After a refutation, the local search looks for the closest order until so many in a row are no better, or for so many
# runs in all.
MAX_STALLED = 100
MAX_EXPLAINING_RUNS = 3_000


class Solver:
    """Each answer is empty, or has one of these:

    - `order`: operations to replay. If the replay fails, danso asks for more.
    - `refuted`: the operation that no order explains, with the `closest` order before it if one was found.
      `by_summary` is false if the exhaustive search refuted it.
    - `undecided`: all searches have ended.

    A `cause` continues "the model …".
    """

    def __init__(self, steps: Steps, hooks: Hooks, ops: list[dict[str, Live]], samples: dict[str, list[Live]]) -> None:
        constants = list(steps.constants.objects.values())
        codes = [code for it in constants if type(it) is FunctionType for code in nested_code(it.__code__)]
        literals = [constant for code in codes for constant in code.co_consts] + constants
        literals += [it.argval for code in codes for it in dis.get_instructions(code) if it.opname in LOADS]
        self.machine = Machine(steps, hooks, History(ops, samples, literals))
        self.repair = Repair(self.machine)
        self.cause = ""
        self.answers = self.solve()

    def advance(self) -> dict[str, object]:
        end = time.monotonic() + SLICE
        for answer in self.answers:
            if answer or time.monotonic() > end:
                self.machine.steps.constants.check()
                return answer or {"cause": self.cause}
        return {"undecided": True, "cause": self.cause}

    def solve(self) -> Iterator[dict[str, object] | None]:
        machine, local = self.machine, self.repair.search()
        if not machine.history.required:
            yield {"order": []}
        summaries = Summaries(machine, self.repair.suspect).search()
        searches: list[Generator[list[Outcome] | None, None, Op]]
        searches = [local, summaries, exhaustive(machine)]
        turns = dict(zip(searches, TURNS))
        while turns:
            for search, turn in list(turns.items()):
                # The longer the local search has stalled, the less likely it is that there is an order.
                end = machine.work + (turn // 4 if search is local and self.repair.stalled > MAX_STALLED else turn)
                try:
                    while machine.work < end or search is local and self.repair.stalled < MAX_STALLED // 10:
                        outcomes = next(search)
                        order = outcomes and machine.order(outcomes)
                        yield {"order": order} if order else None
                except Undecided as undecided:
                    self.cause = str(undecided) or self.cause
                    del turns[search]
                except StopIteration as stop:
                    yield from self.approach(local)
                    yield self.refutation(stop.value, search is summaries)
                    return
            if list(turns) == [local] and self.repair.stalled > 100 * MAX_STALLED:
                return

    def approach(self, local: Iterator[object]) -> Iterator[None]:
        end = self.machine.work + MAX_EXPLAINING_RUNS
        # The local search ends when it has tried all orders.
        with contextlib.suppress(Undecided):
            for _ in local:
                if self.repair.stalled > MAX_STALLED or self.machine.work > end:
                    break
                yield None

    def refutation(self, op: Op, by_summary: bool) -> dict[str, object]:
        best = self.repair.best
        if best and -best.score[0] > op.completed:
            return {"undecided": True, "cause": "gives different answers in two searches"}
        closest = self.machine.order(best.outcomes()) if best and -best.score[0] == op.completed else None
        return {"refuted": op.number, "closest": closest, "by_summary": by_summary}
