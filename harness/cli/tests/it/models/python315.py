"""Models with the syntax and the built-in types of Python 3.15."""

CLOSED = sentinel("CLOSED")
MARKS = frozendict(free=object())


class Tags:
    def __init__(self):
        self.tags = {}

    def create(self, value, result):
        if result in self.tags:
            return "a new id"
        self.tags[result] = value
        return result

    def all(self):
        return sorted([*tags for tags in self.tags.values()])

    def distinct(self):
        return len({*tags for tags in self.tags.values()})

    def marked(self):
        return {**dict.fromkeys(tags, True) for tags in self.tags.values()}


class Door:
    def __init__(self):
        self.state = frozendict(door=[CLOSED])

    def open(self):
        self.state = frozendict(door=[MARKS["free"]])

    def look(self):
        return [self.state["door"][0] is CLOSED, self.state["door"][0] is MARKS["free"]]
