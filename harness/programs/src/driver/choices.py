"""Enumerates the ways in which a function can run."""

from __future__ import annotations

from .errors import Impossible


class Choices:
    """The function runs once for each sequence of choices, in the order of an odometer."""

    def __init__(self) -> None:
        self.path: list[tuple[int, int]] = []
        self.depth = 0

    def index(self, count: int) -> int:
        """One of `count` options."""
        if count == 0:
            raise Impossible
        if count == 1:
            return 0
        if self.depth == len(self.path):
            self.path.append((0, count))
        self.depth += 1
        return self.path[self.depth - 1][0]

    def advance(self) -> bool:
        self.depth = 0
        while self.path:
            chosen, count = self.path.pop()
            if chosen + 1 < count:
                self.path.append((chosen + 1, count))
                return True
        return False
