"""One step of the model from an exact state or a summary."""

from __future__ import annotations

from collections.abc import Iterator
from types import GeneratorType
from typing import NamedTuple

from ..choices import Choices
from ..errors import Impossible, Mistake
from ..steps import Steps, call
from .facts import FIELD, Facts, fields, solution
from .heap import Context, Heap
from .history import History, Op
from .hooks import Hooks
from .matching import narrow, unify
from .patterns import distance, outline, pattern
from .symbols import NotARecord, Symbol
from .tables import AbsentKey
from .terms import Live, Term, Undecided, Var, join, substitute, variables
from .views import View
from .world import MISSING, Eager

# If an operation has never answered, its result may look like one of so many records of other operations.
MAX_RECORDS = 3

# The result of an operation that has happened, but whose result is not compared.
UNCOMPARED = "danso:uncompared"


class State(NamedTuple):
    term: Term
    facts: Facts
    # In a summary: the operations of unknown outcome that have taken effect in all of its states.
    done: frozenset[int]

    def join(self, other: State) -> State:
        return State(join(self.term, other.term), self.facts & other.facts, self.done & other.done)


class Outcome(NamedTuple):
    op: Op
    state: State
    bound: dict[Var, Term]
    # The result that the server chose for an operation of unknown outcome.
    result: Term


class Refused(NamedTuple):
    """A run without an outcome. With a `doubt`, which continues "the model …", the step may have further outcomes."""

    distance: int | None = None
    doubt: str = ""


class Computed(BaseException):
    """The model answered an unknown result with a value of its own, such as "sold out"."""


def raises(error: BaseException, op: Op) -> str:
    """An exception as a doubt. Its arguments may be symbols, which have no text."""
    name = "KeyError" if isinstance(error, AbsentKey) else type(error).__name__
    texts = "".join(f" ({it})" for it in error.args if type(it) in (int, str))
    return f"raises {name}{texts} in {op.f}"


class Machine:
    """Runs the operations of one history."""

    def __init__(self, steps: Steps, hooks: Hooks, history: History) -> None:
        self.steps, self.hooks, self.history = steps, hooks, history
        self.context = Context(steps.constants.objects, history)
        self.shapes = {f: self.shapes_of(f) for f in history.samples}
        self.variables: dict[object, Var] = {}
        # The number of runs and trials, by which the searches take turns.
        self.work = 0

    def shapes_of(self, f: str) -> list[Live]:
        """If the history may have only refusals of an operation, it does not show the type of an id."""
        shapes, steps = self.history.shapes_of(f), self.steps
        value = next((op.value for op in self.history.ops if op.f == f), None)

        def has_effect(result: Live) -> bool:
            state, method = steps.model(), steps.method(f)
            try:
                call(getattr(state, method.name), method, {"value": value, "result": result})
            except Exception:
                # The operation may need an earlier one.
                return False
            return steps.states.graphs().key(state, {}) != steps.states.graphs().key(steps.model(), {})

        samples = self.history.samples[f]
        if not samples:
            return [object, *self.history.shapes(self.history.records[:MAX_RECORDS]), None, False, True]
        return shapes if object in shapes or any(map(has_effect, samples)) else [*shapes, object]

    def initial(self, is_summary: bool) -> State:
        heap = Heap(self.context, frozenset(), Choices(), -1, is_summary)
        return State(heap.freeze_state(self.steps.model()), frozenset(), frozenset())

    def step(
        self, state: State, op: Op, is_summary: bool, measured: int = 0, assumes_new: bool = False
    ) -> Iterator[Outcome | Refused]:
        """The end of each run, with a distance for the first `measured` wrong results. An outcome may be repeated."""
        # Whether views are used, whether variables are guessed at once, and the result that the model has computed.
        modes: list[tuple[bool, bool, Term]] = [(True, False, MISSING)]
        facts = state.facts
        if is_summary:
            facts = frozenset(it for it in facts if not any(type(v) is Var and v.op == op.number for v in it))
        for is_lazy, is_concrete, result in modes:
            choices, is_open = Choices(), True
            memo: dict[object, Live] = {}
            while is_open:
                heap = Heap(self.context, facts, choices, op.number, is_summary)
                heap.is_lazy, heap.is_concrete, heap.assumes_new = is_lazy, is_concrete, assumes_new
                heap.memo = memo
                end: Outcome | Refused = Refused()
                mode = None
                try:
                    end = self.guarded_run(heap, state, op, result, measured > 0)
                    measured -= isinstance(end, Refused)
                except Impossible:
                    pass
                except Computed as computed:
                    mode = is_lazy, is_concrete, computed.args[0]
                except Undecided as undecided:
                    heap.doubt = str(undecided)
                except Mistake:
                    raise
                except (Eager, Exception) as error:
                    if is_lazy and (heap.has_views or isinstance(error, Eager)):
                        mode, is_open = (False, is_concrete, result), False
                    elif isinstance(error, Eager):
                        heap.doubt = f"has too many possible results of {op.f}"
                    elif not (is_summary and isinstance(error, AbsentKey) or self.is_rejection(error, heap, op)):
                        heap.doubt = heap.doubt or raises(error, op)
                        mode = None if is_summary else (False, True, result)
                self.work += 1 + heap.trials // 4
                if mode and mode not in modes:
                    modes.append(mode)
                if heap.doubt:
                    yield Refused(doubt=heap.doubt)
                yield end
                is_open = is_open and choices.advance()

    def is_rejection(self, error: BaseException, heap: Heap, op: Op) -> bool:
        """A model need not handle a result that the server cannot have chosen."""
        if op.is_ok or op.f not in self.shapes:
            return False
        names = {name for shape in self.shapes[op.f] if type(shape) is dict for name in shape}
        lacks_field = type(error) is KeyError and any(type(it) is str and it in names for it in error.args)
        is_other = lacks_field or isinstance(error, NotARecord)
        return heap.is_speculative or isinstance(error, AssertionError) or is_other and len(self.shapes[op.f]) > 1

    def guarded_run(self, heap: Heap, state: State, op: Op, result: Term, measures: bool) -> Outcome | Refused:
        self.hooks.world = heap
        try:
            return self.run(heap, state, op, result, measures)
        finally:
            if heap.raised:
                raise heap.raised

    def unknown(self, heap: Heap, shapes: list[Live], path: tuple[str, ...]) -> Live:
        shape = heap.pick(shapes)
        if type(shape) is dict:
            return {name: self.unknown(heap, field, (*path, name)) for name, field in shape.items()}
        if type(shape) is list:
            return [self.unknown(heap, element, (*path, str(at))) for at, element in enumerate(shape)]
        if shape not in (int, str, object):
            return shape
        var = Var(heap.op, path, None if shape is object else shape)
        return Symbol(heap, self.variables.setdefault((heap.op, path, shape), var))

    def run(self, heap: Heap, state: State, op: Op, result: Term, measures: bool) -> Outcome | Refused:
        method, model = self.steps.method(op.f), heap.thaw(state.term)
        positional, named = method.arguments(op.value)
        positional = [heap.thaw(heap.freeze(value)) for value in positional]
        named = {name: heap.thaw(heap.freeze(value)) for name, value in named.items()}
        is_open = method.takes_result and not op.is_ok and result is MISSING
        if method.takes_result:
            if result is MISSING:
                result = heap.freeze(self.unknown(heap, self.shapes[op.f], ()) if is_open else op.seen)
            heap.is_speculative = not variables(result) and (not is_open or len(self.shapes[op.f]) > 1)
            named["result"] = heap.thaw(result)
        if method.takes_choose:
            named["choose"] = self.hooks.choose
        returned = generator = heap.call(self.hooks.rewritten(getattr(model, method.name)), positional, named)
        if type(generator) is GeneratorType:
            returned = next((value for value in generator if not heap.decide()), MISSING)
        if returned is MISSING or heap.raised:
            raise Impossible
        self.hooks.check_views(model)
        if not op.is_ok and not heap.is_changed():
            # It need not have happened.
            raise Impossible
        if returned is None and method.returns_nothing() or op.seen == UNCOMPARED:
            returned = ...
        if op.is_ok:
            mark = len(heap.undo)
            try:
                unify(heap, returned, op.seen)
            except Impossible:
                heap.raised = None
                if not measures:
                    raise
                heap.roll_back(mark)
                return Refused(min(heap.explore(lambda: distance(pattern(heap, returned), op.seen)), default=None))
        elif method.takes_result:
            if is_open and outline(heap, returned) is not named["result"] and returned is not ...:
                if not heap.explore(lambda: unify(heap, returned, heap.thaw(result))):
                    raise Computed(substitute(heap.freeze(self.as_result(heap, returned, ())), heap.bound))
            unify(heap, returned, heap.thaw(result))
        for listing in heap.listings[:1]:
            narrow(heap, *listing)
        if not heap.bound and not heap.is_summary and not heap.is_changed():
            return Outcome(op, State(state.term, heap.facts, state.done), {}, result)
        term = heap.freeze_state(model)
        done = state.done.union(var.op for var in heap.bound if heap.is_summary)
        term = substitute(term, heap.bound) if heap.bound else term
        return Outcome(op, State(term, heap.facts, done), heap.bound, result)

    def as_result(self, heap: Heap, value: Live, path: tuple[str, ...]) -> Live:
        """What the model returned, as the server would have answered it."""
        value = outline(heap, value)
        if type(value) is View:
            raise Undecided("answers an unknown result with a collection")
        if type(value) is dict:
            return {name: self.as_result(heap, item, (*path, name)) for name, item in value.items() if name is not ...}
        if type(value) is list:
            return [self.as_result(heap, item, (*path, str(at))) for at, item in enumerate(value)]
        return self.unknown(heap, [object], path) if value is ... else value

    def order(self, outcomes: list[Outcome]) -> list[list[Live]] | None:
        """The number of each operation, with a value for its unknown result. None if no values were found."""
        facts = outcomes[-1].state.facts if outcomes else frozenset()
        heap = Heap(self.context, frozenset(), Choices(), -1, False)
        heap.bound = {var: value for outcome in outcomes for var, value in outcome.bound.items()}
        for var in {fact[1] for fact in facts if fact[0][0] == FIELD}:
            heap.bound[var] = heap.freeze({name: heap.thaw(field) for name, field in fields(facts, var).items()})
        chosen = {it.op: it.result for it in outcomes if not it.op.is_ok and it.result is not MISSING}
        free = {var for result in chosen.values() for var in variables(substitute(result, heap.bound))}
        values = solution(facts, sorted(free, key=lambda var: (var.op, var.path)))
        if values is None:
            return None
        heap.bound.update(values)
        results = {op: [self.as_result(heap, heap.thaw(result), ())] for op, result in chosen.items()}
        return [[outcome.op.number, *results.get(outcome.op, ())] for outcome in outcomes]
