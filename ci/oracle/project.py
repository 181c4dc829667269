"""Writes the files of a case, as a user would have them."""

import json
import shutil
from pathlib import Path

import adapter_clients
from cases import FEATURES, LOST_REPLY, PYTHON, TRIGGERS, Case, Table

COMMAND = [*PYTHON, "{dir}/system.py"]
BASE: Table = {
    "load": {"processes": 4, "rate": 40, "time": "3s", "timeout": "3s"},
    "expect": {},
    "client": {"role": "api"},
    "target": {
        "kind": "process",
        "start": "by-role",
        "ports": [8080],
        "ready": "tcp {addr}",
        "role": [
            {"name": "store", "nodes": 1, "command": [*COMMAND, "store", "{ip}", "{port}"]},
            {"name": "api", "nodes": 2, "command": [*COMMAND, "api", "{ip}", "{port}", "{store:1.addr}"]},
        ],
    },
    "check": [
        {"name": name, "run": "curl -sSf --noproxy '*' http://{store:1.addr}/" + name, "want": ""}
        for name in ("twice", "rounded")
    ],
}
ROLLING = {"kind": "restart-rolling", "args": {"at": "700ms", "for": "1s", "mode": "kill"}}
# The bug that the system has besides that of its case.
TOLERATED = {"unrelated": "rounding", "same-check": "double-effect"}


def merged(base: Table, own: Table) -> Table:
    tables = [key for key in own if isinstance(own[key], dict) and isinstance(base.get(key), dict)]
    return base | own | {key: merged(base[key], own[key]) for key in tables}


def toml(value: object) -> str:
    if isinstance(value, dict):
        return "{ " + ", ".join(f'"{key}" = {toml(entry)}' for key, entry in value.items()) + " }"
    return "[" + ", ".join(map(toml, value)) + "]" if isinstance(value, list) else json.dumps(value)


def saga_requests(ops: Table) -> Table:
    """The operations of a saga, sent as those of a set are."""
    start = json.dumps(ops["add"]).replace("add/", "order/")
    effects = json.dumps(ops["read"]).replace("read/{key}", "rows/all")
    return {"start": json.loads(start), "effects": json.loads(effects)}


def tests(case: Case) -> dict[str, Table]:
    """The tables of each file."""
    test = BASE
    for feature, row in case.items():
        test = merged(test, FEATURES[feature][row])
    if case["model"] == "saga":
        test["client"] = test["client"] | {"ops": saga_requests(test["client"]["ops"])}
    # A few seconds are too short to reach the crash points.
    if case["command"] in ("hunt", "random-hunt", "suite-hunt"):
        test = merged(test, {"expect": {"waive": [*test["expect"].get("waive", []), "crash-points"]}})
    trigger = TRIGGERS[case["bug"]]
    if case["faults"] == "pairs":
        test["faults"] = "none"
    elif case["faults"] != "generated":
        test["fault"] = [ROLLING if case["faults"] == "rolling" else trigger.listed]
    elif case["bug"] == "none" and case["known"] == "same-check":
        test["faults"] = "kill,reset"
    else:
        test["faults"] = trigger.kinds
    if trigger.repair:
        test = merged(test, {"load": {"time": "8s"}})
        if case["faults"] == "listed":
            test["fault"].append(trigger.repair)
    # Most bugs need a fault of the store, which a short load might not draw.
    elif case["faults"] == "generated" and case["bug"] not in ("none", "double-effect", "client-repeats"):
        test = merged(test, {"schedule": {"nodes": "store"}})
    files = {"test.toml": test}
    if case["files"] == "extends":
        files["../../base.toml"] = {key: test.pop(key) for key in ("load", "check", "client", "expect")}
        test["extends"] = "../../base.toml"
    known: Table = {"extends": "test.toml", "load": {"time": "1s"}, "expect": {"verdict": "invalid"}}
    if case["known"] == "unrelated":
        files["known.toml"] = merged(known, {"faults": "none", "expect": {"finding": "check-violated: rounded"}})
    elif case["known"] != "none":
        known["without"] = ["schedule"] if "schedule" in test else []
        if case["known"] == "elsewhere":
            known["target"] = {"env": {"BUGS": "double-effect"}}
        files["known.toml"] = merged(known, {"fault": [LOST_REPLY], "expect": {"finding": "check-violated: twice"}})
    return files


def write(case: Case, folder: Path) -> None:
    """Writes a service whose only bug is the tolerated one."""
    folder.mkdir(parents=True)
    for name in ("system.py", "client.py", "client.sh"):
        shutil.copy(Path(__file__).with_name(name), folder)
    adapter_clients.install(case["client"], folder)
    plant(case, "none", folder)
    for name, tables in tests(case).items():
        text = "".join(f"{key} = {toml(value)}\n" for key, value in tables.items())
        if case["keys"] == "none" and case["model"] != "saga":
            text = text.replace("{key}", "all").replace("WithKeys", "WithoutKeys")
        (folder / name).write_text(text)


def plant(case: Case, bug: str, folder: Path) -> None:
    (folder / "bugs").write_text(f"{bug} {TOLERATED.get(case['known'], '')}")


def reached(case: Case, folder: Path) -> set[str]:
    """The bugs that have reached a client or a check, and are not tolerated."""
    file = folder / "reached"
    bugs = set(file.read_text().split()) if file.exists() else set()
    return bugs - {TOLERATED.get(case["known"], "")}
