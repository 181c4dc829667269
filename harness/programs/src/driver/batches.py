"""Answers many steps at once. A refutation asks for millions, so this is the code whose speed counts."""

from __future__ import annotations

import time
from marshal import dumps
from types import FunctionType, GeneratorType, MethodType

from .constants import BY_VALUE, CONTAINERS, SCALARS
from .dict_order import Watched
from .errors import Restart
from .steps import Steps, call, result_text

TYPE_CHECKING = False
if TYPE_CHECKING:
    from typing import Any

    from .steps import Question

# Seconds after which the rest of a batch is left to the next one, so that danso can check its limits.
SLICE = 0.1
MAX_CACHED_BYTES = 32 << 20


class Batches:
    """Calls and results are numbered, and each is sent once."""

    def __init__(self, steps: Steps) -> None:
        self.steps = steps
        self.calls: list[Any] = []
        self.results: dict[str, int] = {}
        # The number of a simple state by its serialization, which is cheaper than its key. A state is simple if it has
        # only one level of containers, so that the serialization hides no alias.
        self.numbers: dict[bytes, int] = {}
        self.cached_bytes = 0
        self.is_rewritten = False

    def prepared(self, question: Question) -> tuple[Any, ...]:
        """The question, its method, and the function and its arguments if they can be used repeatedly."""
        try:
            method = self.steps.method(question["f"])
            positional, named = method.arguments(question["value"])
        except Exception:
            # danso gets the error when it asks for this step alone.
            return question, None, None, None
        if method.takes_result or method.takes_choose:
            return question, None, None, None
        state = self.steps.states.restore(0)
        bound = self.steps.bound(state, method)
        if type(bound) is MethodType and bound.__self__ is state and type(bound.__func__) is FunctionType:
            if not positional and SCALARS.issuperset(map(type, named.values())):
                return question, method, bound.__func__, named
        return question, method, None, None

    def answer(self, calls: list[Question], batch: list[list[int]]) -> str:
        """Each item of `batch` is a state and calls. The answer has two numbers for each step, the result and the next
        state, and then the new results. Results begin at 1; 0 is for a step that must be asked alone."""
        steps, end = self.steps, time.monotonic() + SLICE
        self.calls += map(self.prepared, calls)
        numbers: list[int] = []
        new: list[str] = []
        for state, *asked in batch:
            if steps.rewriter and not self.is_rewritten:
                self.calls, self.is_rewritten = [self.prepared(it[0]) for it in self.calls], True
            self.expand(state, asked, numbers, new)
            if time.monotonic() > end:
                break
        steps.constants.check()
        if self.cached_bytes > MAX_CACHED_BYTES:
            self.numbers, self.cached_bytes = {}, 0
        return f"\0{' '.join(map(str, numbers))}\0[{','.join(new)}]"

    def expand(self, origin: int, asked: list[int], numbers: list[int], new: list[str]) -> None:
        steps, calls, results, known = self.steps, self.calls, self.results, self.numbers
        states, used, items = steps.states, steps.order.used, dict.items
        state: Any = states.restore(origin)
        is_simple = states.is_simple(origin)
        if is_simple:
            stored, attributes = states.stored[origin][0], state.__dict__
            copiers = [(name, type(attributes[name]), it) for name, it in stored.items() if type(it) in CONTAINERS]
            watched = [name for name, kind, _ in copiers if issubclass(kind, Watched)]
            containers = [(name, attributes[name]) for name, _, _ in copiers]
        for number in asked:
            question, method, function, named = calls[number]
            if method is None:
                numbers += 0, 0
                continue
            if state is None and is_simple:
                state, containers = object.__new__(steps.model), []
                attributes = state.__dict__
                attributes.update(stored)
                for name, kind, value in copiers:
                    attributes[name] = value = kind(value)
                    containers.append((name, value))
            elif state is None:
                state = states.restore(origin)
            try:
                result = function(state, **named) if function else call(steps.bound(state, method), method, question)
                if type(result) is GeneratorType:
                    raise TypeError("a generator has several outcomes")
                text = repr(result) if type(result) is int else result_text(result, method, question)
                serialized = None
                if is_simple:
                    for name, value in containers:
                        if attributes.get(name) is not value:
                            break
                    else:
                        plain = attributes.copy()
                        for name in watched:
                            plain[name] = [..., *items(plain[name])]
                        try:
                            serialized = dumps((plain, len(containers)), BY_VALUE)
                        except ValueError:
                            serialized = None
                after = known.get(serialized) if serialized else None
                if after is None:
                    after = states.number(state)
                    if serialized and not used and states.is_simple(after, len(containers)):
                        known[serialized] = after
                        self.cached_bytes += len(serialized) + 100
            except (Exception, SystemExit):
                # danso gets the error when it asks for this step alone.
                after = None
            if used:
                if self.is_rewritten:
                    raise Restart
                steps.rewrite()
                after = None
            if after != origin or not serialized:
                state = None
            if after is None:
                numbers += 0, 0
                continue
            if text not in results:
                results[text] = len(results) + 1
                new.append(f'{{"result":{text}}}')
            numbers += results[text], after
