"""A method for each operation. It returns the whole response: danso finds out which fields vary."""

from __future__ import annotations

import json
from contextlib import closing
from http.client import HTTPConnection


class Carts:
    def __init__(self, address: str) -> None:
        self.address = address

    def create(self) -> object:
        return self._send("POST", "/carts")

    def add(self, cart: str, price: int) -> object:
        return self._send("POST", f"/carts/{cart}/items", {"price": price})

    def checkout(self, cart: str) -> object:
        return self._send("POST", f"/carts/{cart}/checkout")

    def look(self, cart: str) -> object:
        return self._send("GET", f"/carts/{cart}")

    def _send(self, method: str, path: str, body: object = None) -> object:
        """With requests or httpx, a method can return their response as it is."""
        with closing(HTTPConnection(self.address)) as connection:
            text = None if body is None else json.dumps(body)
            connection.request(method, path, text, {"Content-Type": "application/json"})
            response = connection.getresponse()
            return {"status": response.status, "body": json.loads(response.read() or "null")}
