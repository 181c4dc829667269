from __future__ import annotations


class Seat:
    """One seat, without concurrency or failures. A method returns what the service must answer."""

    def __init__(self) -> None:
        self.user: int | None = None
        self.confirmed = False

    def hold(self, user: int) -> str:
        if self.user is not None:
            return "taken"
        self.user = user
        return "held"

    def confirm(self, user: int) -> str:
        if self.user != user or self.confirmed:
            return "not yours"
        self.confirmed = True
        return "confirm"

    def cancel(self, user: int) -> str:
        if self.user != user:
            return "not yours"
        self.user, self.confirmed = None, False
        return "cancel"

    def look(self) -> int | None:
        return self.user
