from __future__ import annotations


class Seat:
    """One seat, without concurrency or failures. A method returns what the service must answer."""

    def __init__(self) -> None:
        self.user: int | None = None

    def hold(self, user: int) -> str:
        if self.user is not None:
            return "taken"
        self.user = user
        return "held"

    def cancel(self, user: int) -> str:
        if self.user != user:
            return "not yours"
        self.user = None
        return "cancelled"

    def look(self) -> int | None:
        return self.user
