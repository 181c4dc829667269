"""The program that serves one instance of a client class. danso embeds it: see `client/python.rs`."""

from __future__ import annotations

import inspect
import json
import os
import random
import signal
import socket
import sys
import time
import traceback
from collections.abc import Coroutine, Iterator
from typing import TYPE_CHECKING, Any

from ._client_calls import ClientMethod, constructor_arguments
from ._client_loop import Failed, Indefinite, Request, describe, respond
from ._driver.errors import Mistake
from ._driver.loading import explain, load, take_streams
from ._driver.methods import operations, unwrap
from ._values import to_json

if TYPE_CHECKING:
    from asyncio import AbstractEventLoop

CONNECT = "danso:connect"
NEXT = "danso:next"
# After this many exceptions in a row, an instance may have lost its connection or its session.
MAX_EXCEPTIONS = 3
# The seconds between the first attempts to construct: a node may accept connections before it accepts logins.
PAUSES = (0.2, 0.8)
# The user's frames are the first, above those of libraries.
FRAMES = 30


class StartTimeout(BaseException):
    """`except Exception` in a constructor does not catch this."""


class Server:
    def __init__(self, path: str, name: str) -> None:
        self.path, self.name = path, name
        self.client: type | None = None
        self.instance: object = None
        self.methods: dict[tuple[str, bool], ClientMethod] = {}
        self.fails: tuple[type[Exception], ...] = ()
        self.loop: AbstractEventLoop | None = None
        self.login_seconds = 0.0
        # The number of exceptions in a row, and the time of the first.
        self.exceptions, self.failing_since = 0, 0.0
        self.needs_restart = False
        self.logged: set[tuple[str, type]] = set()

    def perform(self, request: Request) -> object:
        if request.f == NEXT:
            return self.choose(request)
        if request.f != CONNECT:
            return self.invoke(request)
        if self.needs_restart:
            return "restart"
        return self.prepare(request) if request.value["checks"] else self.reconnect(request)

    def prepare(self, request: Request) -> object:
        """Makes the first instance, and compares its methods with the calls of the workload."""
        checks = request.value["checks"]
        seconds = checks["limit_ms"] / 1000

        def expire(*_: object) -> None:
            raise StartTimeout(f"still here after {seconds:g}s; if it needs longer, raise target.ready-timeout")

        signal.signal(signal.SIGALRM, expire)
        signal.setitimer(signal.ITIMER_REAL, seconds)
        problem = "did not start"
        try:
            self.construct(request, PAUSES)
            problem = "does not fit the workload"
            for call in checks["calls"]:
                method = self.method(call["f"], call.get("has_key", False))
                if "value" in call:
                    method.arguments("key", call["value"])
        except BaseException as error:
            gap = " " if isinstance(error, Mistake) else "\n"
            return {"error": f"the client {os.path.basename(self.path)} {problem}:{gap}{explain(error, FRAMES)}"}
        finally:
            signal.setitimer(signal.ITIMER_REAL, 0)
        is_operation = any(method.method.name == "next_operation" for method in self.methods.values())
        return {"chooses": "next_operation" in operations(type(self.instance)) and not is_operation}

    def reconnect(self, request: Request) -> object:
        """Makes an instance if there is none, or if keeping the old one has cost as much time as a new one."""
        is_broken = self.exceptions >= MAX_EXCEPTIONS and time.monotonic() - self.failing_since >= self.login_seconds
        if self.instance is None or is_broken:
            self.exceptions = 0
            try:
                self.construct(request, ())
            except Exception as error:
                self.log("the constructor", error)
                # Otherwise the system is probably down, and the old instance may work again afterwards.
                if self.instance is None:
                    return {"error": f"client-not-started: {describe(error):.200}"}
        return None

    def construct(self, request: Request, pauses: tuple[float, ...]) -> None:
        self.client = self.client or load(self.path, self.name)
        arguments = constructor_arguments(self.client, request)
        for pause in (*pauses, None):
            began = time.monotonic()
            try:
                instance = self.instantiate(self.client, arguments)
                break
            except Exception:
                if pause is None:
                    raise
                time.sleep(pause)
        self.fails = definite_exceptions(instance)
        self.instance, self.methods, self.login_seconds = instance, {}, time.monotonic() - began

    def instantiate(self, client: type, arguments: dict[str, Any]) -> object:
        """A constructor that needs the event loop of its `async` methods runs in it. Others may run their own."""

        async def in_loop() -> object:
            return client(**arguments)

        try:
            return client(**arguments)
        except RuntimeError:
            if not any(inspect.iscoroutinefunction(unwrap(getattr(client, f))) for f in operations(client)):
                raise
        return self.complete(in_loop())

    def method(self, f: str, has_key: bool) -> ClientMethod:
        if (f, has_key) not in self.methods:
            self.methods[f, has_key] = ClientMethod(self.instance, f, has_key)
        return self.methods[f, has_key]

    def invoke(self, request: Request) -> object:
        # The workload `queue` lists these at its end, and a queue need not have any.
        if request.f == "dead-letters" and not hasattr(self.instance, "dead_letters"):
            return []
        try:
            method = self.method(request.f, request.key is not None)
            listed, named = method.arguments(request.key, request.value)
        except Mistake as mistake:
            raise Failed(f"unsent: {mistake}") from None
        try:
            result = self.complete(method.call(*listed, **named))
        except Exception as error:
            # After a timeout the response may still arrive, and the next operation would read it.
            is_pending = isinstance(error, (TimeoutError, socket.timeout))
            reason = failed_assertion(error) if isinstance(error, AssertionError) else describe(error)
            if isinstance(error, self.fails) and not is_pending:
                raise Failed(reason) from None
            self.log(request.f, error)
            self.needs_restart = is_pending or not getattr(self.instance, "reuse", True)
            if not self.exceptions:
                self.failing_since = time.monotonic()
            self.exceptions += 1
            raise Indefinite(reason) from None
        self.exceptions = 0
        try:
            return to_json(result)
        except Exception as error:
            raise Indefinite(f"unrecordable: {error}") from None

    def choose(self, request: Request) -> object:
        instance: Any = self.instance
        key = [] if request.key is None else [request.key]
        try:
            chosen = self.complete(instance.next_operation(*key, random.Random(request.value["seed"])))
        except Exception as error:
            self.log("next_operation", error)
            raise
        if chosen is None:
            return None
        if not (isinstance(chosen, (tuple, list)) and len(chosen) == 2 and isinstance(chosen[0], str)):
            raise Failed(f"next_operation returned {chosen!r:.80}; return the name of an operation and its value")
        return {"f": chosen[0], "value": to_json(chosen[1])}

    def complete(self, result: object) -> object:
        """Runs a coroutine or a generator to its end."""
        if isinstance(result, Coroutine):
            import asyncio

            self.loop = self.loop or asyncio.new_event_loop()
            result = self.loop.run_until_complete(result)
        return list(result) if isinstance(result, (Iterator, range)) else result

    def log(self, where: str, error: Exception) -> None:
        if (where, type(error)) not in self.logged:
            self.logged.add((where, type(error)))
            print(f"in {where}: {explain(error, FRAMES)}", file=sys.stderr, flush=True)


def failed_assertion(error: AssertionError) -> str:
    frame = traceback.extract_tb(error.__traceback__)[-1]
    return f"assertion-failed: {os.path.basename(frame.filename)}:{frame.lineno}: {str(error) or frame.line}"


def definite_exceptions(instance: object) -> tuple[type[Exception], ...]:
    given: Any = getattr(instance, "fails", ())
    fails = tuple(given) if isinstance(given, (tuple, list, set)) else (given,)
    if not all(isinstance(kind, type) and issubclass(kind, Exception) for kind in fails):
        raise Mistake(f"`fails` is {given!r}; write classes of exceptions, as in fails = (ConnectionRefusedError,)")
    return fails


def main() -> None:
    requests, responses = take_streams()
    path, _, name = os.environ.pop("DANSO_CLIENT").rpartition(":")
    server = Server(path, name)
    status = 0
    try:
        for line in requests:
            responses.write(respond(json.loads(line.decode()), server.perform).encode() + b"\n")
            responses.flush()
    except BaseException as error:
        print(explain(error, FRAMES), file=sys.stderr, flush=True)
        status = error.code if isinstance(error, SystemExit) and isinstance(error.code, int) else 1
    # The threads of a library would keep the program alive.
    os._exit(status)
