"""The model of the oracle's system, its client classes, and as a program its `command` client or its steps."""

import json
import os
import random
import socket
import sys


class Model:
    def __init__(self) -> None:
        self.numbers: set[int] = set()

    def add(self, number: int) -> bool:
        self.numbers.add(number)
        return True

    def read(self) -> set[int]:
        return self.numbers


class Unavailable(Exception):
    """The request had no effect."""


def request(address: str, op: str, key: object, value: object) -> object:
    try:
        return exchange(address, op, key, value)
    except ConnectionResetError:
        with open(os.path.join(os.path.dirname(__file__), "bugs")) as bugs:
            if op != "add" or "client-repeats" not in bugs.read().split():
                raise
    try:
        return exchange(address, op, key, f"{value}.client-repeats")
    except Client.fails as error:
        raise ConnectionError("the first request may have taken effect") from error


def exchange(address: str, op: str, key: object, value: object) -> object:
    host, _, port = address.rpartition(":")
    with socket.create_connection((host, int(port))) as link:
        link.sendall(f"{op}/{key}/{value}\n".encode())
        status, _, body = link.makefile().readline().strip().partition(" ")
    if status != "200":
        raise Unavailable(body) if status == "503" else ConnectionError(body)
    return body if body == "garbage" else json.loads(body)


class Client:
    fails = (Unavailable, ConnectionRefusedError)

    def __init__(self, address: str) -> None:
        self.address = address


class WithKeys(Client):
    def add(self, key: str, number: int) -> object:
        return request(self.address, "add", key, number)

    def read(self, key: str) -> object:
        return request(self.address, "read", key, None)


class WithoutKeys(Client):
    def add(self, number: int) -> object:
        return request(self.address, "add", "all", number)

    def read(self) -> object:
        return request(self.address, "read", "all", None)


class Choosing:
    def next_operation(self, *arguments: random.Random) -> tuple[str, int] | None:
        chance = arguments[-1]
        return ("add", chance.randrange(10**6, 10**12)) if chance.random() < 0.2 else None


class ChoosingWithKeys(Choosing, WithKeys):
    pass


class ChoosingWithoutKeys(Choosing, WithoutKeys):
    pass


def next_states(state: list[int], f: str, value: int, result: object = ...) -> list[list[int]]:
    if f == "add":
        return [sorted({*state, value})] if result in (..., True) else []
    return [state] if result is ... or isinstance(result, list) and sorted(result) == state else []


if __name__ == "__main__" and sys.argv[1:] == ["steps"]:
    print(json.dumps({"model": "Steps", "init": []}), flush=True)
    for line in sys.stdin:
        if steps := json.loads(line).get("steps"):
            print(json.dumps({"next": [next_states(**step) for step in steps]}), flush=True)
elif __name__ == "__main__":
    for line in sys.stdin:
        op = json.loads(line)
        try:
            outcome = {"type": "ok", "value": request(op["address"], op["f"], op.get("key"), op["value"])}
        except (Unavailable, OSError) as error:
            outcome = {"type": "fail" if isinstance(error, Client.fails) else "info", "error": repr(error)}
        print(json.dumps({"op": op["op"], **outcome}), flush=True)
