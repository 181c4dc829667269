from __future__ import annotations

from collections.abc import Callable


class Tickets:
    """The server chooses the id of a new ticket, and which of the open tickets it assigns."""

    def __init__(self) -> None:
        self.titles: dict[object, str] = {}
        self.open: set[object] = set()

    def create(self, title: str, result: object) -> object:
        if result in self.titles:
            return "a new id"
        self.titles[result] = title
        self.open.add(result)
        return result

    def title(self, ticket: object) -> str | None:
        return self.titles.get(ticket)

    def assign(self, choose: Callable[[set[object]], object]) -> object:
        if not self.open:
            return None
        ticket = choose(self.open)
        self.open.remove(ticket)
        return ticket
