"""What the service must do, without concurrency, storage or failures. See `danso help models`."""

from __future__ import annotations


class Seat:
    """One seat. Each method is an operation, and returns the result that the service must return."""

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
