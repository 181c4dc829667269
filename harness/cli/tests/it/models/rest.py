"""Typical models of services that choose ids. `_id` and `_answer` say how the simulated server makes them."""

import dataclasses
import uuid


class ById:
    _id = staticmethod(int)

    @staticmethod
    def _answer(id, title):
        return id

    def __init__(self):
        self.rows = {}

    def create(self, title, result):
        if result in self.rows:
            return "a new id"
        self.rows[result] = title
        return result

    def rename(self, id, title):
        if id in self.rows:
            self.rows[id] = title
        return id in self.rows

    def delete(self, id):
        return self.rows.pop(id, None)

    def list(self):
        return self.rows


class Inserted(ById):
    def list(self):
        return [{"id": id, "title": title} for id, title in self.rows.items()]


class OnlyIds(ById):
    def list(self):
        return list(map(int, sorted(self.rows)))


class Uuids(ById):
    _id = staticmethod(lambda n: str(uuid.UUID(int=n * 2654435761 % 2**32)))

    def list(self):
        return {(id, title) for id, title in self.rows.items()}


class Texts(ById):
    _id = staticmethod(lambda n: f"r{n:04}")

    def list(self):
        return {"count": len(self.rows), "results": sorted(self.rows.items(), reverse=True)[:1000]}


class Ascending(ById):
    def create(self, title, result):
        if self.rows and result <= max(self.rows):
            return "a greater id"
        return super().create(title, result)

    def list(self):
        return {str(id): title for id, title in self.rows.items()}


class Records(ById):
    """It does not test whether an id is new."""

    @staticmethod
    def _answer(id, title):
        return {"id": id, "url": f"/rows/{id}/", "title": title, "done": False}

    def _show(self, id):
        return {"id": id, "url": f"/rows/{id}/", **self.rows[id]}

    def create(self, title, result):
        self.rows[result["id"]] = {"title": title, "done": False}
        return self._show(result["id"])

    def rename(self, id, title):
        if id not in self.rows:
            return None
        self.rows[id].update(title=title, done=True)
        return self._show(id)

    def list(self):
        shown = []
        for id in sorted(self.rows):
            row = self._show(id)
            if not row["title"]:
                continue
            shown.append(row)
        return shown


class Partial(Records):
    @staticmethod
    def _answer(id, title):
        return {"id": id, "title": title, "done": False, "ignored": "x"}

    def _show(self, id):
        return {"id": id, **self.rows[id], ...: ...}

    def list(self):
        return {"results": {...: [self._show(id) for id in sorted(self.rows)]}, ...: ...}


class Titles(ById):
    """Equal items in any order."""

    def list(self):
        return {...: [{"title": self.rows[id], ...: ...} for id in sorted(self.rows)]}


class StoredPatterns(Partial):
    _is_small = True

    def create(self, title, result):
        self.rows[result["id"]] = {"title": title, "done": False, ...: ...}
        return self._show(result["id"])

    def list(self):
        return {...: list(self.rows.values()) + [dict(row) for row in self.rows.values()][:1]}


@dataclasses.dataclass
class Row:
    id: int
    title: str
    is_deleted: bool = False


class Flagged(ById):
    def create(self, title, result):
        if not isinstance(result, int) or result in [row.id for row in self.rows.values()]:
            return "a new id"
        self.rows[result] = Row(result, title)
        return result

    def rename(self, id, title):
        try:
            self.rows[id].title = title
        except KeyError:
            return 404
        return 200

    def delete(self, id):
        if row := self.rows.get(id):
            row.is_deleted = True

    def list(self):
        rows = [dataclasses.asdict(row) for row in self.rows.values() if not row.is_deleted]
        rows.sort(key=lambda row: -row["id"])
        return rows


class TwoTables(ById):
    def __init__(self):
        self.rows, self.open = {}, set()

    def create(self, title, result):
        self.open.add(result)
        return super().create(title, result)

    def delete(self, id):
        self.open.discard(id)

    def list(self):
        return [[id, self.rows[id]] for id in sorted(self.open)]


class Listed(ById):
    @staticmethod
    def _answer(id, title):
        return {"id": id, "title": title}

    def __init__(self):
        self.rows = []

    def create(self, title, result):
        self.rows.append({"id": result["id"], "title": title})
        return self.rows[-1]

    def rename(self, id, title):
        for row in self.rows:
            if row["id"] == id:
                row["title"] = title
                return row
        return None

    def delete(self, id):
        self.rows = [row for row in self.rows if row["id"] != id]

    def list(self):
        return sorted(self.rows, key=lambda row: row["id"])


class Page(ById):
    """A row with an unknown id can displace another."""

    _is_small = True

    def list(self):
        return [self.rows[id] for id in sorted(self.rows)[:2]]


class Indexed(Records):
    _is_small = True
    last = None

    def create(self, title, result):
        shown = super().create(title, result)
        self.last = self.rows[result["id"]]
        return shown

    def list(self):
        return [self.last, {row["title"] for row in self.rows.values()}]


class Draining(ById):
    _is_small = True

    def list(self):
        return [self.rows.pop(id) for id in sorted(self.rows) if id > 15]


class Computing(ById):
    _is_small = _may_be_unknown = True

    def list(self):
        return sorted(id % 2 for id in self.rows)
