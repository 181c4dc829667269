"""One run of a method: its choices, and what they imply about variables."""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Callable

from ..choices import Choices
from ..constants import captured
from ..errors import Impossible
from .facts import DIFFERS, LESS, Facts, check_order, with_binding
from .terms import Live, Term, Var

MISSING = object()
# The number of ways in which the model may compute one element of a comprehension.
MAX_TRIALS = 256


class Eager(BaseException):
    """A view is used in a way that depends on its order, or has side effects. The step is repeated without views."""


def require(condition: object) -> None:
    if not condition:
        raise Impossible


class World(ABC):
    """Everything that a run assumes is recorded through this object, so that a trial can be undone."""

    def __init__(self, facts: Facts, choices: Choices, op: int, is_summary: bool) -> None:
        self.facts, self.choices, self.op, self.is_summary = facts, choices, op, is_summary
        self.bound: dict[Var, Term] = {}
        self.undo: list[tuple[dict[Live, Live], Live, Live]] = []
        # Whether comprehensions become views.
        self.is_lazy = True
        self.has_views = False
        # The functions of those views, each with the variables that it used at first.
        self.deferred: list[tuple[Live, list[Live]]] = []
        # The result of `is_outdated` when the method returned.
        self.was_outdated = False
        # Whether the model has entered a block that may catch exceptions.
        self.catches = False
        # Whether a table of the state was changed.
        self.is_written = False
        # Whether the unknown result of this operation equals no other value, as is usual. This refutes nothing.
        self.assumes_new = False
        self.trials = 0
        # For `once`: what the runs of one step share, the choices outside of trials, and the number of its calls.
        self.memo: dict[object, Live] = {}
        self.outermost, self.calls = choices, 0
        # What was raised through the model's code, which may have caught it.
        self.raised: BaseException | None = None

    @abstractmethod
    def thaw(self, term: Term) -> Live:
        """A new object for a term."""

    @abstractmethod
    def freeze(self, value: Live) -> Term:
        """The term for an object, without its aliases."""

    @abstractmethod
    def is_changed(self) -> bool:
        """Whether the model has changed an object that was thawed."""

    @abstractmethod
    def guess(self, term: Term) -> None:
        """Binds a variable to one of a few likely values. The step then refutes nothing."""

    def is_outdated(self) -> bool:
        """Whether a view may now give other elements than when the model got it."""
        return self.is_changed() or any(a is not b for it, then in self.deferred for a, b in zip(captured(it), then))

    def abort(self, error: BaseException) -> BaseException:
        self.raised = self.raised or error
        return error

    def pick(self, options: list[Live]) -> Live:
        if not options:
            raise self.abort(Impossible())
        return options[self.choices.index(len(options))]

    def decide(self, wanted: bool | None = None) -> bool:
        """Both truth values in turn, unless the caller continues only with one."""
        return self.choices.index(2) == 1 if wanted is None else wanted

    def put(self, table: dict[Live, Live], key: Live, value: Live) -> None:
        self.undo.append((table, key, table.get(key, MISSING)))
        table[key] = value

    def resolve(self, term: Term) -> Term:
        while type(term) is Var and term in self.bound:
            term = self.bound[term]
        return term

    def is_new(self, term: Term) -> bool:
        return self.assumes_new and type(term) is Var and term.op == self.op

    def may_equal(self, var: Var, other: Term) -> bool:
        if type(other) is Var:
            fits = var.kind is other.kind or var.kind is None or other.kind is None
        elif var.kind:
            # Text such as "1.5" arrives as a float.
            fits = type(other) is var.kind or var.kind is str and type(getattr(other, "value", None)) is float
        else:
            fits = bool(var.path) or other is not None and type(getattr(other, "value", None)) is not bool
        return fits and (DIFFERS, var, other) not in self.facts

    def bind(self, var: Var, other: Term) -> None:
        if type(other) is Var and var.kind and not other.kind:
            var, other = other, var
        try:
            self.facts = with_binding(self.facts, var, other)
        except Impossible as error:
            raise self.abort(error) from None
        self.put(self.bound, var, other)

    def separate(self, term: Term, others: list[Term]) -> None:
        pairs = [pair for other in others for pair in ((term, other), (other, term))]
        self.facts = self.facts.union((DIFFERS, a, b) for a, b in pairs if type(a) is Var)

    def order(self, less: Term, greater: Term) -> bool:
        """Assumes this order, unless the facts exclude it."""
        facts = self.facts | {(LESS, less, greater)}
        try:
            check_order(facts)
        except Impossible:
            return False
        self.facts = facts
        self.separate(less, [greater])
        return True

    def once(self, function: Callable[[], Live]) -> Live:
        """The result of a function that assumes nothing. Runs that made the same choices so far share it."""
        if self.choices is not self.outermost:
            return function()
        self.calls += 1
        key = self.calls, *self.choices.path[: self.choices.depth]
        if key not in self.memo:
            self.memo[key] = function()
        return self.memo[key]

    def explore(self, function: Callable[..., Live], *arguments: Live) -> list[Live]:
        """The results of a function for all of its choices, none of which remains assumed."""
        outer, facts, mark, raised, results = self.choices, self.facts, len(self.undo), self.raised, []
        self.choices = Choices()
        try:
            for _ in range(MAX_TRIALS):
                self.trials += 1
                try:
                    result = function(*arguments)
                    if self.raised is not raised and self.raised:
                        raise self.raised
                    results.append(result)
                except Impossible:
                    self.raised = raised
                finally:
                    self.facts = facts
                    self.roll_back(mark)
                if not self.choices.advance():
                    return results
            raise self.abort(Eager())
        finally:
            self.choices = outer

    def roll_back(self, mark: int) -> None:
        while len(self.undo) > mark:
            table, key, before = self.undo.pop()
            if before is MISSING:
                table.pop(key, None)
            else:
                table[key] = before
