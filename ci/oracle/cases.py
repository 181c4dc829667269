"""The bugs of the oracle's system, the features of danso, and cases in which every two of them meet.

To add a feature, add a row to FEATURES, and to CONFLICTS whatever it cannot be combined with.
"""

import itertools
import random
import sys
from typing import Any, NamedTuple

Table = dict[str, Any]
# The name of a row for each feature.
Case = dict[str, str]
Choice = tuple[str, str]


class Trigger(NamedTuple):
    """What shows a bug: the kinds of generated faults, and a listed fault."""

    kinds: str
    listed: Table
    # A later restart, which repairs the damage and must not hide it.
    repair: Table | None = None


def outage(kind: str, lasts: str) -> Trigger:
    return Trigger(kind, {"kind": kind, "args": {"nodes": "store", "at": "700ms", "for": lasts}})


LOST_REPLY = {"kind": "lose-reply", "args": {"at": "300ms", "point": "api -> store POST /add"}}
LOST_REPLY_OF_CLIENT = {"kind": "lose-reply", "args": {"every": "500ms", "point": "clients -> api *"}}
KILL = outage("kill", "200ms")
TRIGGERS = {
    "none": KILL._replace(kinds="kill,pause"),
    "first-use-race": outage("pause", "100ms"),
    "lost-write": KILL,
    "stale-read": outage("partition", "900ms"),
    "split-brain": outage("partition", "2200ms"),
    "double-effect": Trigger("reset", LOST_REPLY),
    "client-repeats": Trigger("reset", LOST_REPLY_OF_CLIENT),
    "resend": outage("pause", "500ms"),
    "locked-key": KILL,
    "broken-pool": KILL,
    "hang": KILL,
    "garbage": KILL._replace(kinds="kill,pause"),
    "crash": KILL,
    "never-reconnects": KILL._replace(repair={"kind": "kill", "args": {"nodes": "api", "at": "7s", "for": "100ms"}}),
    # These need no fault.
    "lost-update": KILL,
    "stray-refund": KILL,
    "late-duplicate": KILL,
    "panic": KILL,
}

PYTHON = [sys.executable, "-S", "-B"]
# On a busy machine, the optimizing compiler can delay the first requests until a short load is over.
JAVA = ["java", "-XX:TieredStopAtLevel=1"]
OPS = {"ops": {"add": {"value": {"unique": True}}, "read": {"reads": True}}}
EDITS = {"ops": {"add": {"value": {"unique": "v"}, "occurs": "once"}, "read": {"reads": True}}}
SAGA = {
    "start": {"unique": True},
    "outcomes": {"true": "committed", "false": "aborted"},
    "rows": "effects",
    "steps": [{"do": "charge", "undo": "refund"}],
}
WAIVERS = """saga-order compensation orphan-compensations failed-attempts saga-amounts lost-edits lease-expiry
varying-fields unseen-effects repeated-calls outside-data:* durability panics leader-faults actions""".split()
# `{key}` and `WithKeys` are replaced in a test without keys.
PATHS = {"add": "add/{key}/{value}", "read": "read/{key}"}


def client(kind: str, field: str, before: str | list[str], **others: object) -> Table:
    requests = {op: before + path if isinstance(before, str) else [*before, path] for op, path in PATHS.items()}
    return {"client": {"kind": kind, "ops": {op: {field: text, **others} for op, text in requests.items()}}}


def program(*command: str, shared: bool) -> Table:
    return {"client": {"kind": "command", "command": list(command), "shared": shared}}


# Each row has what it adds to the test file. `project.py` and `commands.py` carry out the others. The
# first rows are those of the plain test.
FEATURES: dict[str, dict[str, Table]] = {
    "bug": {name: {} for name in TRIGGERS},
    "client": {
        "http": client("http", "send", "POST /", ok={"200": "json"}, fail=[503]),
        "tcp-line": client("tcp-line", "send", "", ok={"200 ": "json"}),
        "shell": client("shell", "run", ["bash", "{dir}/client.sh", "{addr}"], ok="json"),
        "class": {"client": {"kind": "python", "file": "client.py:WithKeys"}},
        "choosing": {"client": {"kind": "python", "file": "client.py:ChoosingWithKeys"}},
        "command": {"client": {"kind": "command", "command": [*PYTHON, "{dir}/client.py"]}},
        "go": program("{dir}/adapter/client", "WithKeys", shared=False),
        "typescript": program("node", "{dir}/adapter/dist/client.js", shared=True),
        "java": program(*JAVA, "-cp", "{dir}/adapter:{dir}/adapter/*", "Client", "WithKeys", shared=True),
    },
    "refusals": {"listed": {"expect": {"refusals": []}}, "unknown": {}},
    "model": {
        "built-in": {"workload": {"model": "lin-set", **OPS}},
        "python": {"workload": {"model": "client.py:Model", **OPS}},
        "eventual": {"workload": {"model": "client.py:Model", "params": {"consistency": "eventual"}, **OPS}},
        "replicas": {"workload": {"params": {"consistency": "eventual"}, **EDITS}},
        # Its sagas have one step, so one that aborts has nothing to compensate.
        "saga": {"saga": SAGA, "expect": {"waive": ["compensation"]}},
        "steps": {"workload": {"model": [*PYTHON, "client.py", "steps"], **OPS}},
        "serial": {"workload": {"model": "serial", **OPS}},
        "bundled": {"workload": "set", "params": {"judge": "linearizable", "mix": {"add": 1, "read": 1}}},
    },
    "waivers": {"none": {}, "all": {"expect": {"waive": WAIVERS}}},
    "keys": {
        "none": {},
        "listed": {"workload": {"keys": ["a"]}},
        "two": {"workload": {"keys": 2}},
        "replaced": {"workload": {"keys": 2, "ops-per-key": 30}},
    },
    "network": {
        "switch": {"network": "switch"},
        **{name: {"network": name, "hunt": {"exclude": ["calls"]}} for name in ("proxy", "nft")},
    },
    "faults": {"listed": {}, "generated": {}, "rolling": {}, "pairs": {"workload": {"pairs": {}}}},
    "schedule": {
        "none": {},
        "keep-quorum": {"schedule": {"keep-quorum": True}},
        "at-once": {"schedule": {"at-once": 1}},
        "lasts": {"schedule": {"lasts": "700ms"}},
        "storm": {"schedule": {"calm": "400ms", "storm": "2500ms"}},
        "failover": {"schedule": {"failover": "1500ms"}},
    },
    "deadline": {"set": {"expect": {"deadline": "3s"}}, "default": {}, "over-an-hour": {"expect": {"deadline": "61m"}}},
    "idle": {"avoided": {}, "skipped": {"skip-idle": True}},
    "files": {"one": {}, "extends": {}},
    "command": {"run": {}, "suite": {}, "hunt": {}, "random-hunt": {}, "long-hunt": {}, "suite-hunt": {}},
    "corpus": {"none": {}, "reused": {}, "damaged": {}},
    "known": {"none": {}, "unrelated": {}, "same-check": {}, "fixed": {}, "elsewhere": {}},
    "shards": {"none": {}, "two": {}},
}

# No case has a row of the left side together with one of the right side.
CONFLICTS = [
    ("model=bundled", "keys=listed,two,replaced"),
    ("command=run,suite", "corpus=reused,damaged known=unrelated,same-check,fixed,elsewhere"),
    ("command=run", "shards=two"),
    # It is only a doubt.
    ("bug=panic", "waivers=all"),
    ("command=hunt,random-hunt,long-hunt,suite-hunt", "faults=listed,rolling"),
    # Pairs take the place of all faults, and need a new object for each trial.
    ("faults=listed,generated,rolling", "model=serial bug=lost-update"),
    ("faults=pairs", "bug=" + ",".join(sorted(set(TRIGGERS) - {"none", "lost-update"}))),
    ("faults=pairs", "keys=none,listed model=bundled schedule=keep-quorum,at-once,lasts,storm,failover"),
    ("faults=pairs", "corpus=damaged known=unrelated,same-check,fixed,elsewhere"),
    # Only skipped time reaches a timer of an hour.
    ("idle=skipped", "network=proxy,nft"),
    ("idle=avoided", "deadline=over-an-hour"),
    ("bug=late-duplicate", "deadline=set,default known=same-check,fixed"),
    # Their runtimes wake up too often for an hour to pass within the budgets.
    ("deadline=over-an-hour", "client=java"),
    # Only the switch sees calls.
    ("network=proxy,nft", "bug=double-effect known=same-check,fixed,elsewhere"),
    ("bug=client-repeats", "network=proxy,nft client=http,tcp-line,shell,go,typescript,java"),
    # The bug would be the tolerated one, or its fault or its effect would be missing.
    ("bug=double-effect,client-repeats", "known=same-check,fixed"),
    ("faults=rolling", "bug=stale-read,split-brain,double-effect,client-repeats,resend,crash"),
    # The restart would come before the deadline.
    ("bug=never-reconnects", "faults=rolling deadline=default"),
    ("model=eventual,replicas", "bug=stale-read,split-brain"),
    # These clients send only numbers.
    ("model=replicas", "client=choosing,go,typescript,java"),
    # A saga has its own operations and keys, and no read during the load.
    ("model=saga", "client=class,choosing,command,go,typescript,java keys=listed,two,replaced faults=pairs"),
    ("model=saga", "bug=stale-read,split-brain,garbage,locked-key"),
    # The tolerated bug repeats a step, which its known test does not list.
    ("model=saga", "known=same-check"),
    ("bug=stray-refund", "model=built-in,python,eventual,replicas,steps,serial,bundled"),
    ("bug=split-brain", "schedule=none,keep-quorum,at-once,lasts,storm"),
]

# Combinations that have once hidden a bug.
REGRESSIONS = [
    "bug=first-use-race faults=generated",
    "bug=first-use-race faults=generated keys=two",
    "bug=double-effect command=hunt known=elsewhere",
    "bug=resend command=hunt known=fixed schedule=lasts",
    "bug=resend command=random-hunt known=same-check schedule=lasts",
    "bug=garbage command=long-hunt known=unrelated",
    "bug=lost-write command=suite-hunt",
    "bug=client-repeats",
    "bug=locked-key keys=two",
    "bug=broken-pool",
    "bug=broken-pool client=command refusals=unknown",
    "bug=never-reconnects",
    "bug=never-reconnects faults=generated",
    "bug=lost-update model=serial",
    "bug=lost-write model=replicas",
    "bug=stray-refund",
    "bug=panic",
    "bug=late-duplicate",
    "bug=lost-write faults=rolling schedule=keep-quorum",
    "bug=split-brain faults=generated schedule=failover",
]


def choices(text: str) -> list[Choice]:
    entries = (word.split("=") for word in text.split())
    return [(feature, row) for feature, rows in entries for row in rows.split(",")]


FORBIDDEN = {frozenset(pair) for left, right in CONFLICTS for pair in itertools.product(choices(left), choices(right))}


def pairs(case: Case) -> set[frozenset[Choice]]:
    return {frozenset(pair) for pair in itertools.combinations(case.items(), 2)}


def complete(case: Case) -> Case | None:
    """The case with the first possible row of each other feature."""
    if pairs(case) & FORBIDDEN:
        return None
    possible = {
        feature: [row for row in rows if not any({(feature, row), other} in FORBIDDEN for other in case.items())]
        for feature, rows in FEATURES.items()
        if feature not in case
    }
    if not possible:
        return {feature: case[feature] for feature in FEATURES}
    feature = min(possible, key=lambda name: bool(possible[name]))
    return next(filter(None, (complete(case | {feature: row}) for row in possible[feature])), None)


def parse(text: str) -> Case:
    given = dict(choices(text))
    case = complete(given) if all(row in FEATURES.get(name, {}) for name, row in given.items()) else None
    if case is None:
        raise ValueError(f"no case has {text}")
    return case


def describe(case: Case) -> str:
    return " ".join(f"{name}={row}" for name, row in case.items() if name == "bug" or row != [*FEATURES[name]][0])


def covering(bugs: list[str], rng: random.Random) -> list[Case]:
    """A covering array of strength two, by the greedy algorithm of AETG (Cohen et al., 1997)."""
    rows = {feature: list(own) for feature, own in FEATURES.items()} | {"bug": bugs}
    every = [(feature, row) for feature, own in rows.items() for row in own]
    candidates = (dict(pair) for pair in itertools.combinations(every, 2))
    left = {frozenset(two.items()) for two in candidates if len(two) == 2 and complete(two)}
    cases = []
    while left:
        case = dict(rng.choice(sorted(map(sorted, left))))
        for feature in rng.sample(list(rows), len(rows)):
            if feature not in case:
                longer = [case | {feature: row} for row in rng.sample(rows[feature], len(rows[feature]))]
                case = max(filter(complete, longer), key=lambda it: len(pairs(it) & left))
        left -= pairs(case)
        cases.append({feature: case[feature] for feature in FEATURES})
    return cases
