from __future__ import annotations


class Project:
    def __init__(self) -> None:
        self.issues: dict[int, dict[object, object]] = {}

    def create(self, title: str, result: dict[str, int]) -> object:
        self.issues[result["id"]] = {"id": result["id"], "title": title, "points": 0, ...: ...}
        return self.issues[result["id"]]

    def edit(self, id: int, fields: dict[object, object]) -> object:
        if id in self.issues:
            self.issues[id].update(fields)
        return self.issues.get(id)

    def delete(self, id: int) -> str | None:
        return "done" if self.issues.pop(id, None) else None

    def list(self) -> object:
        return {...: [*self.issues.values()]}
