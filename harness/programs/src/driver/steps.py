"""Runs the methods of a model: on copies of states for the search, and on one object for a replay."""

from __future__ import annotations

import marshal
from types import GeneratorType

from .choices import Choices
from .constants import BY_VALUE, Constants
from .dict_order import DictOrder, Watched, unwatched
from .errors import Impossible, Mistake, Restart
from .methods import Method
from .results import encode, quote
from .states import States

TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator
    from typing import Any

    from .dict_order import Value
    from .rewrite import Rewriter

    Question = dict[str, Any]
    # The position and the key of each option that was chosen.
    Chosen = list[tuple[int, object]]

MAX_OUTCOMES = 10_000


def copied(value: Value) -> Value:
    """A method may change its arguments, so each run has its own."""
    return marshal.loads(marshal.dumps(value, BY_VALUE)) if type(value) in (list, dict) else value


def call(function: Value, method: Method, question: Question, choose: object = None) -> Value:
    positional, named = method.arguments(copied(question["value"]))
    if method.takes_result:
        named["result"] = copied(question["result"])
    if method.takes_choose:
        named["choose"] = choose
    return function(*positional, **named)


def result_text(result: object, method: Method, question: Question) -> str:
    if result is None and method.returns_nothing():
        return '{"$any":true}' if method.takes_result else '{"$void":true}'
    if result is True and method.takes_result and type(question["result"]) is not bool:
        raise Mistake(f"{method.name} returns True; to accept the server's result, return `result`")
    return encode(result)


class Steps:
    """The steps of one model."""

    def __init__(self, model: type) -> None:
        self.model, self.constants, self.order = model, Constants(model), DictOrder()
        self.methods: dict[str, Method] = {}
        self.rewriter: Rewriter | None = None
        self.count = 0
        self.replayed: object = None
        self.suspended: list[object] = []
        self.restart()
        if self.states.number(model()) != 0:
            raise Mistake("the model is not pure: two new objects differ; __init__ must not depend on time or chance")

    def restart(self) -> None:
        """Discards all states but the initial one."""
        while True:
            self.order.significant |= self.order.used
            self.order.used.clear()
            self.states = States(self.model, self.constants, self.order)
            if self.states.number(self.model()) == 0:
                return

    def method(self, f: str) -> Method:
        return self.methods.get(f) or self.methods.setdefault(f, Method(self.states.restore(0), f))

    def answer(self, question: Question) -> str:
        method = self.method(question["f"])
        if method.takes_result and "result" not in question:
            return '{"need":"result"}'
        try:
            outcomes = self.outcomes(method, question)
        except Exception:
            if not self.order.used:
                raise
        if self.order.used:
            if self.rewriter:
                raise Restart
            self.rewrite()
            return self.answer(question)
        self.count += 1
        if self.count < 1000 or self.count % 64 == 0:
            self.constants.check()
        return f"[{outcomes}]"

    def rewrite(self) -> None:
        """Prepares to repeat a step that used the order of a dict, perhaps only in `sorted` or the like."""
        from .aggregates import Aggregates

        self.rewriter = self.rewriter or Aggregates()
        self.order.used.clear()

    def outcomes(self, method: Method, question: Question) -> str:
        if not method.takes_choose:
            state = self.states.restore(question["state"])
            result = call(self.bound(state, method), method, question)
            if type(result) is not GeneratorType:
                return f'{{"result":{result_text(result, method, question)},"state":{self.states.number(state)}}}'
        runs = self.runs(method, question, None)
        return ",".join(f'{{"result":{text},"state":{self.states.number(state)}}}' for text, state in runs)

    def bound(self, state: object, method: Method) -> object:
        function = getattr(state, method.name)
        return self.rewriter.rewritten(function) if self.rewriter else function

    def runs(self, method: Method, question: Question, chosen: Chosen | None) -> Iterator[tuple[str, object]]:
        """Each result with the object at that moment. `chosen` receives the choices that led to it."""
        choices, count = Choices(), 0

        def choose(options: Iterable[object]) -> object:
            # All options are tried, so their order has no effect.
            listed = list(unwatched(options) if isinstance(options, Watched) else options)
            at = choices.index(len(listed))
            if chosen is not None:
                chosen.append((at, self.option_key(listed[at])))
            return listed[at]

        for _ in range(MAX_OUTCOMES):
            state = self.states.restore(question["state"], chosen is None)
            try:
                returned = call(self.bound(state, method), method, question, choose)
                for result in returned if type(returned) is GeneratorType else (returned,):
                    count += 1
                    if count > MAX_OUTCOMES:
                        raise Mistake(f"{method.name} has more than {MAX_OUTCOMES} outcomes")
                    yield result_text(result, method, question), state
            except Impossible:
                pass
            if not choices.advance():
                return
            if chosen:
                chosen.clear()
        raise Mistake(f"{method.name} has more than {MAX_OUTCOMES} outcomes")

    def option_key(self, option: object) -> object:
        """Identifies an option, whose position in a set may differ between an object and its copy."""
        try:
            return self.states.graphs().key(option, {})
        except Mistake:
            # Only its position identifies an option that is not data.
            return None

    def replay(self, questions: list[Question | None]) -> str:
        """The results of steps on an object that is never copied. `None` begins with a new object.

        Each question has the number of its `outcome`. An exception ends the list, with its text.
        """
        results = []
        for question in questions:
            if question is None:
                self.replayed, self.suspended = self.model(), []
                continue
            try:
                results.append(f'{{"result":{self.replay_step(question)}}}')
            except (Exception, Impossible) as error:
                text = "has no such outcome" if isinstance(error, Impossible) else f"raises {error!r}"
                results.append(f'{{"result":null,"shown":{quote(text)}}}')
                break
        self.constants.check()
        if self.order.used:
            raise Restart
        return f"[{','.join(results)}]"

    def replay_step(self, question: Question) -> str:
        method = self.method(question["f"])
        function = getattr(self.replayed, method.name)
        if not method.takes_choose:
            returned = call(function, method, question)
            if type(returned) is not GeneratorType:
                return result_text(returned, method, question)
        chosen: Chosen = []
        for at, (text, state) in enumerate(self.runs(method, question, chosen)):
            if at == question["outcome"]:
                wanted = text, self.states.number(state)
                break
        else:
            raise Impossible

        def choose(options: Iterable[object]) -> object:
            listed = list(options)
            if chosen:
                at, key = chosen.pop(0)
                for option in listed[at : at + 1] + listed:
                    if self.option_key(option) == key:
                        return option
            raise Impossible

        if method.takes_choose:
            returned = call(function, method, question, choose)
            if type(returned) is not GeneratorType:
                return result_text(returned, method, question)
        for result in returned:
            if (result_text(result, method, question), self.states.number(self.replayed)) == wanted:
                # The state is the object at this `yield`, so a `finally` after it must not run.
                self.suspended.append(returned)
                return wanted[0]
        raise Impossible
