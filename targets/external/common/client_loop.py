"""The main loop of a client program, with or without `shared = true`: one thread for each client."""

from __future__ import annotations

import json
import os
import queue
import socket
import sys
import threading
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any, Protocol


@dataclass(frozen=True)
class Request:
    """An operation, and the node that it is meant for."""

    f: str
    key: Any
    value: Any
    process: int
    node: str
    address: str
    addresses: dict[str, str]


class Failed(Exception):
    """The operation did not take effect, and never will. Every other exception is an unknown outcome."""


class Indefinite(Exception):
    """The operation may have taken effect. The text is the whole error of the history."""


class Client(Protocol):
    """A connection or session, which performs one operation at a time."""

    def invoke(self, request: Request) -> object:
        """Returns the result of the operation."""

    def close(self) -> None:
        """Releases its connections."""


_output = threading.Lock()


def _send(text: str) -> None:
    with _output:
        print(text, flush=True)


def describe(error: BaseException) -> str:
    """The reason that a history records for an exception."""
    if isinstance(error, (Failed, Indefinite)):
        return str(error)
    reason = f"{type(error).__name__}: {error}"
    return f"bad-response: {reason}" if isinstance(error, json.JSONDecodeError) else reason


def is_outage(error: BaseException | None) -> bool:
    """Whether a broken connection, a timeout or an HTTP status of 500 or more has led to this exception."""
    while error is not None:
        response = getattr(error, "response", None)
        status = getattr(response, "status_code", None) or getattr(error, "status", None)
        if isinstance(status, int):
            return 500 <= status < 600
        if isinstance(error, (ConnectionError, TimeoutError, socket.timeout)):
            return True
        error = error.__context__
    return False


def respond(line: dict[str, Any], perform: Callable[[Request], object]) -> str:
    """Performs a request, and returns the line with its outcome."""
    request = Request(**{name: line[name] for name in Request.__dataclass_fields__})
    try:
        result = perform(request)
        try:
            return json.dumps({"op": line["op"], "type": "ok", "value": result})
        except (TypeError, ValueError) as error:
            raise Indefinite(f"unrecordable: {error}") from None
    except Exception as error:
        outcome = "fail" if isinstance(error, Failed) else "info"
        return json.dumps({"op": line["op"], "type": outcome, "error": describe(error), "outage": is_outage(error)})


def _work(connect: Callable[[Request], Client], lines: queue.SimpleQueue[dict[str, Any] | None]) -> None:
    client: Client | None = None

    def perform(request: Request) -> object:
        nonlocal client
        try:
            client = client or connect(request)
        except Exception as error:
            raise Failed(describe(error)) from error
        return client.invoke(request)

    while (line := lines.get()) is not None:
        _send(respond(line, perform))
    if client is not None:
        client.close()


def serve(connect: Callable[[Request], Client]) -> None:
    """Answers danso's requests. `connect` makes a client before its first operation, and must not perform it."""
    clients: dict[int, queue.SimpleQueue[dict[str, Any] | None]] = {}
    _send(json.dumps({"type": "ready"}))
    for text in sys.stdin:
        line = json.loads(text)
        number = line.get("client", 0)
        if line.get("type") == "close":
            clients.pop(number).put(None)
            continue
        if number not in clients:
            clients[number] = queue.SimpleQueue()
            threading.Thread(target=_work, args=(connect, clients[number]), daemon=True).start()
        clients[number].put(line)
    # The threads of a driver would keep the program alive.
    os._exit(0)
