"""The searches that can refute a history.

Each is a generator that yields None after some work, and the outcomes of each order that it finds. It returns an
operation that no order explains, or raises `Undecided`.
"""

from __future__ import annotations

from collections.abc import Callable, Generator, Iterator
from functools import reduce

from ..errors import Impossible
from .facts import check_order
from .history import Op
from .machine import Machine, Outcome, Refused, State
from .terms import Undecided

MAX_RUNS = 20_000
MAX_ROUNDS = 100


def exhaustive(machine: Machine) -> Generator[list[Outcome] | None, None, Op]:
    """Tries all orders of exact states, depth first. The time is exponential in the operations of unknown outcome."""
    history = machine.history
    seen: set[tuple[int, State]] = set()
    path: list[Outcome] = []
    doubt, furthest = "", 0

    def moves(state: State, done: int, first: int) -> Iterator[Outcome | Refused]:
        for op in (*history.required[first:], *history.optional):
            if op.invoked < history.required[first].completed and not done >> op.number & 1:
                yield from machine.step(state, op, False)

    stack = [(moves(machine.initial(False), 0, 0), 0, 0)]
    while stack:
        yield None
        ends, done, first = stack[-1]
        end = next(ends, None)
        if end is None:
            stack.pop()
        elif isinstance(end, Refused):
            doubt = doubt or end.doubt
        elif (key := (done := done | 1 << end.op.number, end.state)) not in seen:
            seen.add(key)
            path[len(stack) - 1 :] = [end]
            while first < len(history.required) and done >> history.required[first].number & 1:
                first += 1
            if first < len(history.required):
                furthest = max(furthest, first)
                stack.append((moves(end.state, done, first), done, first))
            elif is_consistent(end.state):
                yield list(path)
                doubt = doubt or "allows an order while they are unknown, but not with the values that danso tried"
    if doubt:
        raise Undecided(doubt)
    return history.required[furthest]


def is_consistent(state: State) -> bool:
    try:
        check_order(state.facts)
    except Impossible:
        return False
    return True


class Summaries:
    """Abstract interpretation: one summary for each set of open operations that have taken effect.

    A summary is closed under the operations of unknown outcome that have begun, as if each could take effect any number
    of times. So the time is polynomial in their number. `suspect` gives the operation that is most likely wrong.
    """

    def __init__(self, machine: Machine, suspect: Callable[[], Op | None]) -> None:
        self.machine, self.suspect = machine, suspect
        self.closures: dict[tuple[State, tuple[Op, ...]], State] = {}

    def step(self, state: State, op: Op, joined: State | None) -> Generator[None, None, State | None]:
        for count, end in enumerate(self.machine.step(state, op, True)):
            yield None
            if count > MAX_RUNS:
                raise Undecided(f"has too many possible results of {op.f}")
            if isinstance(end, Refused) and end.doubt:
                raise Undecided(end.doubt)
            if isinstance(end, Outcome):
                joined = joined.join(end.state) if joined else end.state
        return joined

    def closure(self, start: State, pending: list[Op]) -> Generator[None, None, State]:
        state, unchanged = start, 0
        for op in pending * MAX_ROUNDS:
            if unchanged == len(pending) or (state, tuple(pending)) in self.closures:
                break
            after = state if op.number in state.done else (yield from self.step(state, op, state)) or state
            state, unchanged = after, unchanged + 1 if after == state else 0
        else:
            if pending:
                raise Undecided("has a state that grows with each repetition of an operation")
        state = self.closures.setdefault((state, tuple(pending)), state)
        return self.closures.setdefault((start, tuple(pending)), state)

    def is_unreachable(self, target: Op, states: list[State], left: list[Op]) -> Generator[None, None, bool]:
        """Whether no sequence of the operations that are left explains one of them. This needs only one closure."""
        pending = [op for op in left if op is not target and op.invoked < target.completed]
        try:
            state = yield from self.closure(reduce(State.join, states), pending)
            return not (yield from self.step(state, target, None))
        except Undecided:
            # The more precise summaries may avoid that step.
            return False

    def search(self) -> Generator[None, None, Op]:
        history = self.machine.history
        frontier: dict[frozenset[Op], State] = {frozenset(): self.machine.initial(True)}
        next_shortcut = 0
        for at, due in enumerate(history.required):
            begun = [op for op in history.required[at:] if op.invoked < due.completed]
            pending = [op for op in history.optional if op.invoked < due.completed]
            target, work = self.suspect(), self.machine.work
            if pending and target and target.invoked > due.completed and work >= next_shortcut:
                left = history.required[at:] + history.optional
                if (yield from self.is_unreachable(target, list(frontier.values()), left)):
                    return target
                next_shortcut = self.machine.work + (self.machine.work - work)
            for size in range(len(begun)):
                for done in [done for done in frontier if len(done) == size and due not in done]:
                    state = yield from self.closure(frontier.pop(done), pending)
                    for op in begun:
                        if op not in done and (after := (yield from self.step(state, op, frontier.get(done | {op})))):
                            frontier[done | {op}] = after
            frontier = {done - {due}: state for done, state in frontier.items()}
            if not frontier:
                return due
        raise Undecided("")
