"""Records the operations of threads and asyncio tasks.

An invocation is recorded before the operation starts and its completion after it has ended, under one lock and with
increasing times. So if one operation precedes another in the history, it did so in real time.
"""

from __future__ import annotations

import asyncio
import itertools
import json
import os
import threading
import time
import weakref
from collections import Counter
from collections.abc import Hashable
from pathlib import Path
from types import TracebackType
from typing import Any

from ._errors import UsageError
from ._values import to_json

# With this first line danso takes events literally, and does not look for the conventions of other tools.
HEADER = '{"format": 1, "index": 0, "time": 0, "process": "nemesis", "type": "info", "f": "history", "value": null}'


class _Client:
    """A thread, task or named client. Its process is None while it has an open operation, and after an `info`."""

    process: int | None = None


class Recorder:
    """A history in memory, which any number of threads and asyncio tasks can add to."""

    def __init__(self) -> None:
        # Reentrant, because the garbage collector can end the operation of an abandoned coroutine at any time.
        self._lock = threading.RLock()
        self._pid = os.getpid()
        self._started = time.monotonic_ns()
        self._time = 0
        self._events: list[dict[str, Any]] = []
        self._processes = itertools.count()
        self._callers: weakref.WeakKeyDictionary[object, _Client] = weakref.WeakKeyDictionary()
        self._named: dict[Hashable, _Client] = {}
        self._misuse: UsageError | None = None

    def operation(
        self,
        f: str,
        value: object = None,
        *,
        key: object = None,
        client: Hashable | None = None,
        fails: type[BaseException] | tuple[type[BaseException], ...] = (),
    ) -> Operation:
        """A context manager that records its block as the operation `f` with the argument `value`.

        If the block ends normally, the outcome is `ok`. After an exception or a cancellation it is unknown, unless
        the exception is one of `fails`: those that prove that the operation had no effect and never will.
        Exceptions propagate. `client` names the logical client; by default that is the current task or thread.
        """
        call = {"f": f, "value": self._copy(value, f"the value of {f}")}
        if key is not None:
            call["key"] = self._copy(key, f"the key of {f}")
        return Operation(self, call, client, fails)

    def events(self) -> list[dict[str, Any]]:
        """The events so far. Operations that are still open have no completion, so their outcome is unknown."""
        with self._lock:
            if self._misuse is not None:
                raise UsageError(f"the history is incomplete: {self._misuse}") from self._misuse
            return [{"index": index, **event} for index, event in enumerate(self._events[:], 1)]

    def save(self, path: str | os.PathLike[str]) -> None:
        """Writes the history as JSON lines, which `danso check` and `danso shrink` read."""
        lines = [HEADER, *map(json.dumps, self.events())]
        Path(path).write_text("\n".join(lines) + "\n", encoding="utf-8")

    def _copy(self, value: object, what: str) -> object:
        """The value as JSON, so that later changes of the object do not change the history."""
        try:
            return to_json(value)
        except UsageError as error:
            raise self._misused(f"{what}: {error}") from None

    def _misused(self, message: str) -> UsageError:
        """An error that also prevents a verdict, since a thread or an `except` around the operation may hide it."""
        error = UsageError(message)
        self._misuse = self._misuse or error
        return error

    def _invoke(self, call: dict[str, Any], name: Hashable | None) -> tuple[_Client, int]:
        if os.getpid() != self._pid:
            raise UsageError("a Recorder cannot record in a forked process; use threads or asyncio")
        with self._lock:
            if name is None:
                client = self._callers.setdefault(_task_or_thread(), _Client())
            else:
                client = self._named.setdefault(name, _Client())
            process = next(self._processes) if client.process is None else client.process
            client.process = None
            self._append({"process": process, "type": "invoke", **call})
            return client, process

    def _complete(self, client: _Client, event: dict[str, Any]) -> None:
        with self._lock:
            self._append(event)
            if event["type"] != "info":
                client.process = event["process"]

    def _append(self, event: dict[str, Any]) -> None:
        event["time"] = self._time = max(self._time + 1, time.monotonic_ns() - self._started)
        self._events.append(event)


def never_succeeded(recorder: Recorder) -> list[str]:
    """A note about each operation that was never `ok`; a mistake in the test looks like that."""
    events = recorder.events()
    tried = Counter(event["f"] for event in events if event["type"] == "invoke")
    succeeded = {event["f"] for event in events if event["type"] == "ok"}
    errors = {event["f"]: f"; the last error was {event['error']}" for event in events if event.get("error")}
    return [f"no {f} ever succeeded, of {n} tried{errors.get(f, '')}" for f, n in tried.items() if f not in succeeded]


def _task_or_thread() -> object:
    try:
        return asyncio.current_task() or threading.current_thread()
    except RuntimeError:
        return threading.current_thread()


class Operation:
    """One operation, from `Recorder.operation`. Use it with `with`, also in a coroutine."""

    # An assignment to a misspelled `result` is an error.
    __slots__ = ("_recorder", "_call", "_name", "_fails", "_invoked", "_ended", "_result", "_recorded", "_outcome")

    def __init__(
        self,
        recorder: Recorder,
        call: dict[str, Any],
        client: Hashable | None,
        fails: type[BaseException] | tuple[type[BaseException], ...],
    ) -> None:
        self._recorder, self._call, self._name, self._fails = recorder, call, client, fails
        self._invoked: tuple[_Client, int] | None = None
        self._ended = False
        self._result: object = None
        self._recorded: object = None
        self._outcome: dict[str, str] | None = None

    @property
    def result(self) -> object:
        """What the operation returned. Assign it inside the block; the default is None."""
        return self._result

    @result.setter
    def result(self, value: object) -> None:
        self._require_open()
        self._result, self._recorded = value, self._recorder._copy(value, f"the result of {self._call['f']}")

    def fail(self, reason: str = "") -> None:
        """States that the operation had no effect and never will."""
        self._require_open()
        self._outcome = {"type": "fail", "error": str(reason)}

    def unknown(self, reason: str = "") -> None:
        """States that the operation may or may not take effect, as after HTTP status 500."""
        self._require_open()
        self._outcome = {"type": "info", "error": str(reason)}

    def _require_open(self) -> None:
        if self._invoked is None or self._ended:
            raise self._recorder._misused(f"set the result or outcome of {self._call['f']} inside its `with` block")

    def __enter__(self) -> Operation:
        if self._invoked is not None:
            raise self._recorder._misused("an Operation can be used once; call Recorder.operation for each")
        self._invoked = self._recorder._invoke(self._call, self._name)
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, traceback: TracebackType | None
    ) -> None:
        assert self._invoked is not None
        self._ended = True
        outcome: dict[str, Any]
        if self._outcome is not None:
            outcome = self._outcome
        elif error is None:
            outcome = {"type": "ok", "value": self._recorded}
        else:
            reason = f"{type(error).__name__}: {error}" if str(error) else type(error).__name__
            outcome = {"type": "fail" if isinstance(error, self._fails) else "info", "error": reason}
        client, process = self._invoked
        self._recorder._complete(client, {"process": process, **self._call, **outcome})

    async def __aenter__(self) -> Operation:
        return self.__enter__()

    async def __aexit__(
        self, kind: type[BaseException] | None, error: BaseException | None, traceback: TracebackType | None
    ) -> None:
        self.__exit__(kind, error, traceback)
