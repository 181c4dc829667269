"""Loads a class, and answers danso's questions about it."""

from __future__ import annotations

import gc
import json
import sys

from .batches import Batches
from .errors import Restart
from .loading import explain, load, take_streams
from .methods import operations
from .results import quote
from .steps import Steps

TYPE_CHECKING = False
if TYPE_CHECKING:
    from typing import Any, BinaryIO

    from .ids.hooks import Hooks
    from .ids.solver import Solver


class Server:
    """Beside steps and descriptions, it answers the questions of `batch.rs`, `replay.rs` and `solver.rs`."""

    def __init__(self, model: type) -> None:
        self.steps = Steps(model)
        self.batches = Batches(self.steps)
        self.solvers: dict[int, Solver] = {}
        self.hooks: Hooks | None = None

    def greeting(self) -> str:
        model = self.steps.model
        # An attribute may hide a method that no operation calls.
        hidden = getattr(model(), "__dict__", {})
        methods = [self.steps.method(name) for name in operations(model) if name not in hidden]
        python = {
            "chosen": [method.name for method in methods if method.takes_result],
            "void": [method.name for method in methods if method.returns_nothing() and not method.takes_result],
            "ambiguous": {method.name: method.names[0] for method in methods if method.is_ambiguous},
        }
        greeting = {"model": model.__name__, "operations": operations(model), "describes": True}
        return json.dumps({**greeting, "danso-driver": python})

    def answer(self, question: dict[str, Any]) -> str:
        try:
            if "f" in question:
                return self.steps.answer(question)
            if "batch" in question:
                return self.batches.answer(question["calls"], question["batch"])
            if "replay" in question:
                return self.steps.replay(question["replay"])
            if "solver" in question:
                return json.dumps({"danso-solver": self.solve(question)}, default=str)
            return f'{{"shown":{quote(describe(self.steps.states.restore(question["state"], False)))}}}'
        except Restart:
            self.steps.restart()
            self.batches, self.solvers = Batches(self.steps), {}
            return '{"danso-restart":true}'
        except BaseException as error:
            return failure(error)

    def solve(self, question: dict[str, Any]) -> dict[str, object]:
        from .ids.hooks import Hooks
        from .ids.solver import Solver

        number = question["solver"]
        if "end" in question:
            self.solvers.pop(number, None)
            return {}
        if "ops" in question:
            self.hooks = self.hooks or Hooks()
            self.solvers[number] = Solver(self.steps, self.hooks, question["ops"], question["samples"])
        return self.solvers[number].advance()


def describe(state: object) -> str:
    if type(state).__str__ is not object.__str__ or not hasattr(state, "__dict__"):
        return str(state)
    if type(state).__repr__ is not object.__repr__ and not hasattr(state, "__dataclass_fields__"):
        return repr(state)
    plain = {name: dict(value) if isinstance(value, dict) else value for name, value in vars(state).items()}
    return ", ".join(f"{name}={value!r}" for name, value in plain.items()) or "empty"


def failure(error: BaseException) -> str:
    """The answer for an exception."""
    return json.dumps({"error": explain(error)})


def serve(model: type, questions: BinaryIO, answers: BinaryIO) -> None:
    """Answers questions about `model` until they end."""
    try:
        server = Server(model)
        greeting = server.greeting()
    except BaseException as error:
        answers.write(failure(error).encode() + b"\n")
        answers.flush()
        return
    answers.write(greeting.encode() + b"\n")
    answers.flush()
    decode = json.JSONDecoder().raw_decode
    for line in questions:
        answers.write(server.answer(decode(line.decode())[0]).encode() + b"\n")
        answers.flush()


def main() -> None:
    import _signal  # type: ignore[import-not-found, unused-ignore]

    # danso interrupts a model that hangs, to get its traceback. A background job inherits an ignored SIGINT.
    _signal.signal(_signal.SIGINT, _signal.default_int_handler)
    questions, answers = take_streams()
    # Stored states are never garbage, and would be searched again and again.
    gc.set_threshold(100_000)
    try:
        model = load(sys.argv[1], sys.argv[2])
    except BaseException as error:
        answers.write(failure(error).encode() + b"\n")
        answers.flush()
        return
    serve(model, questions, answers)
