"""The model of the oracle's system, its client classes, and as a program its `command` client."""

import json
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


if __name__ == "__main__":
    for line in sys.stdin:
        op = json.loads(line)
        try:
            outcome = {"type": "ok", "value": request(op["address"], op["f"], op.get("key"), op["value"])}
        except (Unavailable, OSError) as error:
            outcome = {"type": "fail" if isinstance(error, Client.fails) else "info", "error": repr(error)}
        print(json.dumps({"op": op["op"], **outcome}), flush=True)
