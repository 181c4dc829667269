"""Models for the tests."""

import dataclasses
import enum
import os
import random
import subprocess
import sys
import time
from collections import defaultdict, deque
from decimal import Decimal


class Register:
    def __init__(self):
        self.value = None

    def write(self, value):
        self.value = value

    def read(self):
        return self.value

    def cas(self, old, new):
        if self.value != old:
            return False
        self.value = new
        return True


class Queue:
    def __init__(self):
        self.items = deque()

    def enqueue(self, item):
        self.items.append(item)

    def dequeue(self):
        return self.items.popleft() if self.items else None


class NeverEmpty(Queue):
    def dequeue(self):
        return self.items.popleft()


class Set:
    def __init__(self):
        self.items = set()

    def add(self, item):
        is_new = item not in self.items
        self.items.add(item)
        return is_new

    def remove(self, item):
        was_in = item in self.items
        self.items.discard(item)
        return was_in

    def contains(self, item):
        return item in self.items

    def read(self):
        return self.items


class Ids:
    """The server chooses ids, and which entry it takes."""

    def __init__(self):
        self.items = {}

    def create(self, value, result):
        if result in self.items:
            return "a new id"
        self.items[result] = value
        return result

    def get(self, key):
        return self.items.get(key)

    def delete(self, key):
        self.items.pop(key, None)

    def ids(self):
        return set(self.items)

    def take(self, choose):
        return self.items.pop(choose(self.items)) if self.items else None


class AscendingIds(Ids):
    """Compares placeholders, and swallows what they raise."""

    def create(self, value, result):
        try:
            if any(result <= key for key in self.items):
                return "a greater id"
        except BaseException:
            return "no id"
        self.items[result] = value
        return result


class Parity(Ids):
    def ids(self):
        return [key % 2 for key in self.items]


class Signatures:
    n = 0

    def acquire(self, owner, ttl=30):
        return owner, ttl

    def push(self, items: list, front=False):
        return items

    def pay(self, from_, amount):
        return from_, Decimal(str(amount))

    def get(self):
        return self.n

    def set(self, n):
        self.n = n

    def reset(self):
        self.set(0)


class Forgetful(Signatures):
    """A copy lacks an attribute."""

    def __init__(self):
        self.account = Account()

    def __getstate__(self):
        return {"account": self.account}


class Coin:
    """Its state depends on a result that need not occur in the history."""

    def __init__(self):
        self.heads, self.last = 0, None

    def flip(self, result):
        self.heads += result in {"heads"}
        self.last = result

    def count(self):
        return self.heads

    def edge(self):
        return self.last == "edge"


class Lossy:
    def __init__(self):
        self.value = 0

    def write(self, value):
        yield "ok"
        self.value = value
        yield "ok"

    def read(self):
        return self.value


class Color(enum.Enum):
    RED = "red"


@dataclasses.dataclass
class Account:
    balance: Decimal = Decimal(0)
    color: Color = Color.RED


class Shapes:
    def __init__(self):
        self.accounts = defaultdict(lambda: Account())
        self.current = None

    def pay_in(self, account, amount=1):
        print("paying", account)
        self.current = self.accounts[account]
        self.current.balance += Decimal(str(amount * 1.0))
        return self.current.balance

    def again(self):
        self.current.balance += 1

    def del_(self, account):
        return self.accounts.pop(account)

    def whole(self, table):
        return {1: (table, True), "at": ...}


class Cache:
    """The order of its dict matters."""

    def __init__(self):
        self.entries = {}

    def put(self, key):
        self.entries[key] = True

    def oldest(self):
        return next(iter(self.entries))


class Balances:
    """The order of its dict does not matter."""

    def __init__(self):
        self.entries, self.keys = {}, set()

    def put(self, key):
        self.entries[key] = 1
        self.keys.add(key)

    def oldest(self):
        return sum(self.entries.values())


class Broken:
    shared = []

    def __init__(self):
        self.items = {}

    def add(self, key):
        self.items[key] = []

    def throw(self, key):
        print("about to throw")
        del self.items[key]

    def hang(self):
        child = subprocess.Popen(["sleep", "600"], start_new_session=True)
        with open("pids.tmp", "w") as file:
            print(os.getpid(), child.pid, file=file)
        os.rename("pids.tmp", "pids")
        time.sleep(600)

    def exit(self):
        sys.exit(3)

    def crash(self):
        os._exit(4)

    def chance(self):
        return random.random()

    def clock(self):
        self.items["at"] = time.monotonic_ns()

    def share(self):
        self.shared.append(1)

    def opaque(self):
        return object()

    def grow(self, key):
        self.items[key] = "x" * 20_000
        self.order = [*getattr(self, "order", []), key]

    def size(self):
        return len(self.items)
