"""A client of the seat service."""

import json
from contextlib import closing
from http.client import HTTPConnection
from typing import Any


class Seats:
    fails = (ConnectionRefusedError,)

    def __init__(self, address: str) -> None:
        self.address = address

    def hold(self, seat: str, user: int) -> object:
        return self._send("POST", f"/seats/{seat}/hold", user=user)

    def confirm(self, seat: str, user: int) -> object:
        return self._send("POST", f"/seats/{seat}/confirm", user=user)

    def cancel(self, seat: str, user: int) -> object:
        return self._send("POST", f"/seats/{seat}/cancel", user=user)

    def look(self, seat: str) -> object:
        return self._send("GET", f"/seats/{seat}")["user"]

    def _send(self, method: str, path: str, **body: int) -> Any:  # noqa: ANN401
        with closing(HTTPConnection(self.address)) as connection:
            connection.request(method, path, json.dumps(body) if body else None)
            response = connection.getresponse()
            if response.status not in (200, 409):
                raise RuntimeError(f"status {response.status}")
            return json.load(response)
