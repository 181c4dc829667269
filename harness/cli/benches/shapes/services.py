"""Models of four small services, and simulated histories of them.

`python3 services.py FOLDER SEED` writes 48 histories, named MODEL-CLIENTS-PERCENT-VERDICT.jsonl.
PERCENT of their operations have an unknown outcome.
"""

from __future__ import annotations

import itertools
import json
import sys
from collections.abc import Callable
from pathlib import Path
from random import Random
from typing import Any

OPERATIONS = 500
CAPACITY = 10
ACCOUNTS = 5

# The name of an operation, and its arguments.
Call = tuple[str, list[int]]


class Limiter:
    """A token bucket."""

    def __init__(self) -> None:
        self.used = 0

    def acquire(self, count: int) -> int:
        if self.used + count > CAPACITY:
            return -1
        self.used += count
        return CAPACITY - self.used

    def refill(self, count: int) -> int:
        self.used -= min(count, self.used)
        return 0


class Bank:
    """Accounts that cannot be overdrawn."""

    def __init__(self) -> None:
        self.funds = [20] * ACCOUNTS

    def transfer(self, payer: int, payee: int, amount: int) -> int:
        is_covered = amount <= self.funds[payer]
        if is_covered:
            self.funds[payer] -= amount
            self.funds[payee] += amount
        return int(is_covered)

    def balance(self, account: int) -> int:
        return self.funds[account]


class Catalog:
    """Prices of articles, which get consecutive ids."""

    def __init__(self) -> None:
        self.prices: dict[int, int] = {}
        self.created = 0

    def create(self, price: int) -> int:
        self.created += 1
        self.prices[self.created] = price
        return self.created

    def update(self, article: int, price: int) -> int:
        if article in self.prices:
            self.prices[article] = price
        return int(article in self.prices)

    def delete(self, article: int) -> int:
        return 0 if self.prices.pop(article, None) is None else 1

    def get(self, article: int) -> int:
        return self.prices.get(article, -1)

    def ids(self) -> list[int]:
        return sorted(self.prices)


class Tasks:
    """A queue to which a task returns when its lease expires."""

    def __init__(self) -> None:
        self.waiting: list[int] = []
        self.owners: dict[int, int] = {}

    def submit(self, task: int) -> int:
        self.waiting.append(task)
        return 0

    def claim(self, worker: int) -> int:
        if self.waiting:
            self.owners[self.waiting[0]] = worker
            return self.waiting.pop(0)
        return -1

    def ack(self, task: int, worker: int) -> int:
        is_owner = self.owners.get(task) == worker
        if is_owner:
            del self.owners[task]
        return int(is_owner)

    def expire(self, task: int) -> int:
        if self.owners.pop(task, None) is None:
            return 0
        self.waiting.append(task)
        return 1


def call_limiter(rng: Random, _: Limiter, client: int, fresh: int) -> Call:
    return ("acquire", [rng.randint(1, 3)]) if rng.randrange(3) else ("refill", [4])


def call_bank(rng: Random, _: Bank, client: int, fresh: int) -> Call:
    accounts = rng.sample(range(ACCOUNTS), 2)
    return ("transfer", [*accounts, rng.randint(1, 9)]) if rng.randrange(2) else ("balance", accounts[:1])


def call_catalog(rng: Random, catalog: Catalog, client: int, fresh: int) -> Call:
    article = rng.choice([*catalog.prices, catalog.created + 1])
    changes: list[Call] = [("create", [fresh]), ("update", [article, fresh]), ("delete", [article])]
    return rng.choice([*changes, ("get", [article]), ("ids", [])])


def call_tasks(rng: Random, tasks: Tasks, client: int, fresh: int) -> Call:
    task, owner = rng.choice(list(tasks.owners.items()) or [(0, client)])
    calls = [("submit", [fresh]), ("claim", [client]), ("ack", [task, owner]), ("expire", [task])]
    return rng.choices(calls, [27, 42, 26, 5])[0]


SERVICES: dict[type, Callable[[Random, Any, int, int], Call]] = {
    Limiter: call_limiter,
    Bank: call_bank,
    Catalog: call_catalog,
    Tasks: call_tasks,
}


def impossible(call: Call, removed: int | None) -> tuple[Call, int] | None:
    """A call like this one with a result that no order explains. `removed` is an id that is gone for good."""
    wrong = {"acquire": (call, CAPACITY), "balance": (call, -1)}
    if removed is not None:
        wrong.update(get=(("get", [removed]), 1), claim=(call, removed))
    return wrong.get(call[0])


def simulate(rng: Random, model: type, clients: int, percent: int, is_valid: bool) -> list[dict[str, object]]:
    """The events of busy clients. Half of the operations with an unknown outcome take effect."""
    free, times = [0.0] * clients, []
    for _ in range(OPERATIONS):
        client = free.index(min(free))
        begin = free[client] + rng.expovariate(5)
        effect = begin + rng.expovariate(2)
        free[client] = effect + rng.expovariate(2)
        times.append((effect, begin, free[client], client))
    service, processes, needs_fault = model(), list(range(clients)), not is_valid
    events: list[tuple[float, dict[str, object]]] = []
    removals: list[tuple[float, int]] = []
    for number, (_effect, begin, end, client) in enumerate(sorted(times), 1):
        f, args = SERVICES[model](rng, service, client, number)
        is_unknown = rng.randrange(100) < percent
        result = None if is_unknown and rng.randrange(2) else getattr(service, f)(*args)
        if f in ("delete", "ack") and result and not is_unknown:
            removals.append((end, args[0]))
        wrong = impossible((f, args), next((gone for at, gone in reversed(removals) if at < begin), None))
        if wrong and needs_fault and not is_unknown and 2 * number > OPERATIONS:
            ((f, args), result), needs_fault = wrong, False
        common = {"process": processes[client], "f": f}
        events.append((begin, {**common, "type": "invoke", "value": args[0] if len(args) == 1 else args or None}))
        events.append((end, {**common, "type": "info"} if is_unknown else {**common, "type": "ok", "value": result}))
        processes[client] += clients * is_unknown
    return [event for _, event in sorted(events, key=lambda timed: timed[0])]


def main(folder: str, seed: str) -> None:
    for model, clients, percent, verdict in itertools.product(SERVICES, (5, 10, 20), (0, 5), ("valid", "invalid")):
        name = f"{model.__name__}-{clients}-{percent}"
        events = simulate(Random(f"{name} {seed}"), model, clients, percent, verdict == "valid")
        Path(folder, f"{name}-{verdict}.jsonl").write_text("".join(json.dumps(event) + "\n" for event in events))


if __name__ == "__main__":
    main(*sys.argv[1:])
