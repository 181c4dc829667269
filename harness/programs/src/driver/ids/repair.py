"""A local search, which finds orders and never refutes.

It begins with the operations that succeeded, in the order of their completions. It inserts, moves or removes one
operation at a time, and continues with the order whose first wrong result is the latest and the closest to the record.
"""

from __future__ import annotations

import heapq
import math
from collections.abc import Generator, Iterator
from itertools import count, islice
from typing import NamedTuple

from .history import Op
from .machine import Machine, Outcome, State
from .patterns import DIFFERENCE
from .terms import Live, Undecided

# The states that are kept after each operation, and the runs that are tried from each.
WIDTH = 3
MAX_RUNS = 100
# How many positions an operation moves at most.
REACH = 60
MAX_CACHED = 50_000


class Attempt(NamedTuple):
    """An order, and how far the model follows it."""

    # The negated completion of the first operation that is not passed, and the distance of its result.
    score: tuple[float, float]
    order: tuple[Op, ...]
    # The states before each operation, up to the one that is refused. Each has its outcomes as a linked list.
    layers: list[dict[State, Live]]

    def outcomes(self, at: int = 0) -> list[Outcome]:
        found, link = [], list(self.layers[-1].values())[at]
        while link:
            outcome, link = link
            found.append(outcome)
        return found[::-1]


class Repair:
    def __init__(self, machine: Machine) -> None:
        self.machine, self.history = machine, machine.history
        self.steps: dict[tuple[State, Op], tuple[list[Outcome], float]] = {}
        self.best: Attempt | None = None
        # The number of orders that were tried since the best one.
        self.stalled = 0
        # The operations that were inserted before another without an improvement.
        self.failures: set[tuple[Op, Op]] = set()

    def suspect(self) -> Op | None:
        """The first operation that the best order does not explain."""
        return next((op for op in self.history.required if self.best and op.completed == -self.best.score[0]), None)

    def step(self, state: State, op: Op) -> Generator[None, None, tuple[list[Outcome], float]]:
        if (state, op) not in self.steps:
            outcomes: list[Outcome] = []
            closest = math.inf
            for assumes_new in [True] * (op.number in self.history.hints) + [False]:
                for end in islice(self.machine.step(state, op, False, 2, assumes_new), 0 if outcomes else MAX_RUNS):
                    yield None
                    if isinstance(end, Outcome):
                        outcomes.append(end)
                        if len(outcomes) == WIDTH and op.is_ok:
                            break
                    elif end.distance is not None:
                        closest = min(closest, end.distance)
            # An unknown id is usually a new one, so outcomes that bind more variables are unlikely.
            fewest = min((len(outcome.bound) for outcome in outcomes), default=0)
            outcomes = [outcome for outcome in outcomes if len(outcome.bound) == fewest][: WIDTH * WIDTH]
            if len(self.steps) > MAX_CACHED:
                self.steps.clear()
            self.steps[state, op] = outcomes, closest
        return self.steps[state, op]

    def attempt(self, order: tuple[Op, ...], layers: list[dict[State, Live]]) -> Generator[None, None, Attempt]:
        for at in range(len(layers) - 1, len(order)):
            layer: dict[State, Live] = {}
            closest = math.inf
            for state, link in layers[-1].items():
                if len(layer) < WIDTH:
                    outcomes, distance = yield from self.step(state, order[at])
                    layer.update({outcome.state: (outcome, link) for outcome in outcomes})
                    closest = min(closest, distance)
            if not layer:
                due = min(op.completed for op in order[at:])
                return Attempt((-due, closest if order[at].completed == due else math.inf), order, layers)
            layers.append(layer)
        return Attempt((-math.inf, 0), order, layers)

    def neighbours(self, attempt: Attempt) -> Iterator[tuple[tuple[Op, ...], int]]:
        """Orders with one change that real time allows, the most likely first, and the position of that change."""
        order, refused = attempt.order, len(attempt.layers) - 1
        target, history = order[refused], self.history

        def insertions(op: Op, rest: tuple[Op, ...], last: int) -> Iterator[tuple[tuple[Op, ...], int]]:
            if all(other.completed > op.invoked for other in rest[last:]):
                for at in range(last, max(last - REACH, -1), -1):
                    if at < last and rest[at].completed < op.invoked:
                        break
                    if not op.is_ok or all(other.invoked < op.completed for other in rest[:at]):
                        yield (*rest[:at], op, *rest[at:]), at

        def moves(origin: int) -> Iterator[tuple[tuple[Op, ...], int]]:
            rest = order[:origin] + order[origin + 1 :]
            if not order[origin].is_ok:
                yield rest, min(origin, refused)
            for moved, at in insertions(order[origin], rest, refused):
                yield moved, min(at, origin)

        def by_id(op: Op) -> list[tuple[int, str]]:
            return sorted((len(str(value)), str(value)) for value in history.hints.get(op.number, ()))

        unused = [op for op in history.optional if op not in order and op.invoked < target.completed]
        named = target.shown | target.given
        hinted = {op: history.marks[op] & target.shown or history.hints.get(op.number, set()) & named for op in unused}
        likely = [op for op in unused if hinted[op]]
        others = sorted((op for op in unused if not hinted[op]), key=lambda op: bool(history.marks[op] - history.shown))
        # All of them at once, the rows in the order of their likely ids.
        likely.sort(key=by_id)
        together = [op for op in likely if next(insertions(op, order, refused), None)]
        for at in (refused, max((min(it[1] for it in insertions(op, order, refused)) for op in together), default=0)):
            yield (*order[:at], *together, *order[at:]), at
        # The new rows that it shows, each as early as the order of their ids allows.
        rows = [op for op in order[:refused] if history.hints.get(op.number, set()) & named]
        early, places = [op for op in order if op not in rows], [-1]
        for op in sorted(rows, key=by_id):
            before = [at for at, other in enumerate(early) if other.completed < op.invoked]
            places.append(max(before + places) + 1)
            early.insert(places[-1], op)
        if rows:
            yield tuple(early), min(places[1], order.index(rows[0]))
        for op in likely:
            yield from islice(insertions(op, order, refused), 1)
        for op in others if DIFFERENCE < attempt.score[1] < math.inf else ():
            if (op, target) not in self.failures:
                yield from islice(insertions(op, order, refused), 1)
                self.failures.add((op, target))
        for origin in range(refused, min(len(order), refused + REACH)):
            yield from moves(origin)
        for origin in range(refused - 1, max(refused - 5, -1), -1):
            yield from moves(origin)
        for op in others:
            yield from islice(insertions(op, order, refused), 1)
        for op in likely:
            yield from insertions(op, order, refused)
        for origin in reversed(range(refused)):
            yield from moves(origin)
        for op in others:
            yield from insertions(op, order, refused)

    def search(self) -> Generator[list[Outcome] | None, None, Op]:
        queue: list[Live] = []
        tried, numbers = set(), count()
        attempt = yield from self.attempt(tuple(self.history.required), [{self.machine.initial(False): None}])
        while True:
            self.stalled += 1
            if not self.best or attempt.score < self.best.score:
                self.best, self.stalled = attempt, 0
            if attempt.score[0] == -math.inf:
                yield from map(attempt.outcomes, range(len(attempt.layers[-1])))
            else:
                heapq.heappush(queue, (attempt.score, next(numbers), attempt, self.neighbours(attempt)))
                del queue[MAX_CACHED // 10 :]
            while queue and not (change := next((it for it in queue[0][3] if hash(it[0]) not in tried), None)):
                heapq.heappop(queue)
            if not queue or not change:
                raise Undecided("")
            order, at = change
            tried.add(hash(order))
            self.machine.work += 1
            yield None
            attempt = yield from self.attempt(order, queue[0][2].layers[: at + 1])
