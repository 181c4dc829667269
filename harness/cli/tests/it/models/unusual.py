"""Models that notice a careless copy or comparison of states. All have `put(x)`, `take(x)` and `look()`."""

import dataclasses
import enum
from collections import Counter, OrderedDict, defaultdict
from decimal import Decimal

FREE, EMPTY, NOBODY = object(), [], "no one at all"


class Sentinels:
    class Mark:
        pass

    GONE = Mark()

    def __init__(self):
        self.seats = {1: FREE, 2: [self.GONE], 3: NOBODY}

    def put(self, x):
        self.seats[x] = [dataclasses.MISSING, EMPTY, []][x - 1]

    def take(self, x):
        seat, self.seats[x] = self.seats[x], FREE
        return [seat is FREE, seat is dataclasses.MISSING, seat is EMPTY, seat is NOBODY, seat == [self.GONE]]

    def look(self):
        return sum(seat is FREE for seat in self.seats.values())


class Aliases:
    def __init__(self):
        self.a, self.b = [], EMPTY

    def put(self, x):
        self.a.append(x)
        return self.a

    def take(self, x):
        self.b = [self.a, list(self.a), EMPTY][x - 1]

    def look(self):
        return [self.b, self.b is EMPTY]


class Oldest:
    def __init__(self):
        self.rows = {}

    def put(self, x):
        self.rows[x] = x % 2

    def take(self, x):
        return self.rows.pop(x, None)

    def look(self):
        return list({**self.rows})


class Ties(Oldest):
    def look(self):
        return [max(self.rows, key=self.rows.get, default=0), sorted(self.rows), dict(self.rows)]


class EqualValues(Oldest):
    def put(self, x):
        self.rows[x] = [1, True, 1][x - 1]

    def look(self):
        return min(self.rows.values(), default=0)


class Rounding(Oldest):
    def put(self, x):
        self.rows[x] = [1e16, 1.0, -1e16][x - 1]

    def take(self, x):
        self.put(x)

    def look(self):
        return int(sum(self.rows.values()))


class MovedDict(Oldest):
    saved = ()

    def take(self, x):
        self.saved = [self.rows, self.rows.copy(), dict(self.rows)][x - 1]

    def look(self):
        return list(self.saved)


@dataclasses.dataclass(order=True, unsafe_hash=True)
class Job:
    priority: int
    name: int = dataclasses.field(compare=False)


class Objects(Oldest):
    last = None

    def put(self, x):
        self.last = self.rows[x] = Job(0, x)

    def take(self, x):
        if self.last:
            self.last.priority += 1
            self.last = dataclasses.replace(self.last) if x == 1 else self.last

    def look(self):
        return min(self.rows.values()).name if self.rows else None


class Collections:
    def __init__(self):
        self.counts, self.groups, self.recent = Counter(), defaultdict(list), OrderedDict()

    def put(self, x):
        self.counts[x] += 1
        self.recent[x] = self.recent.pop(x, 0)

    def take(self, x):
        return self.groups[x]

    def look(self):
        return [self.counts.most_common(1), len(self.groups), list(self.recent)[-1:]]


class Callables:
    def __init__(self):
        self.items, self.scale = [], abs
        self.set = self.items.append

    def put(self, x):
        self.set(self.scale(x))

    def take(self, x):
        self.scale = (lambda n, by=x: n * by) if x > 1 else (lambda n: n + x)

    def look(self):
        return self.items


class Money:
    __slots__ = ("total", "sign")
    Sign = enum.Enum("Sign", "PLUS MINUS")

    def __init__(self):
        self.total, self.sign = Decimal(0), self.Sign.PLUS

    def put(self, x):
        self.total += Decimal(["0.5", "0.50", "1"][x - 1])

    def take(self, x):
        self.total, self.sign = self.total.normalize(), self.Sign.MINUS

    def look(self):
        return [str(self.total) + " EUR", self.sign is self.Sign.PLUS]


class Arguments(Aliases):
    _arguments = {"put": [[1], [1, 2]]}

    def put(self, value, choose):
        value.append(choose({"a", "b"}))
        self.a = value


class Choices(Oldest):
    def take(self, x, choose):
        yield None
        if self.rows:
            yield self.rows.pop(choose(set(self.rows)))

    def look(self):
        return sorted(self.rows.items())


class SetOrder:
    """The order of a set is not part of its value, so the verdict may be unknown."""

    _may_be_unknown = True

    def __init__(self):
        self.items = set()

    def put(self, x):
        self.items.add(8 * x)

    def take(self, x):
        return self.items.pop() if self.items else None

    def look(self):
        return list(self.items)
