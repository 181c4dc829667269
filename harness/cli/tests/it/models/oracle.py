"""Usage: oracle.py unusual|rest|outage COUNT SEED MAX_UNKNOWN

Writes random histories, and prints the verdicts that each may get. A small history has at most MAX_UNKNOWN operations
of unknown outcome, which may be up to 4.

The verdict on a small history is found by brute force in plain Python: every order, choice and id is tried on a new
object, which is never copied or compared. Long histories are right or wrong by construction.
"""

import copy
import inspect
import json
import math
import random
import sys
from pathlib import Path

import rest
import unusual

sys.path.append(str(Path(__file__).parents[4] / "programs/src"))
from driver.ids.hooks import Hooks  # noqa: E402
from driver.ids.searches import Summaries, exhaustive  # noqa: E402
from driver.ids.solver import Solver  # noqa: E402
from driver.ids.terms import Undecided  # noqa: E402
from driver.steps import Steps  # noqa: E402

# Small histories show only these ids.
SHOWN_IDS = [10, 20, 30]
# The start of each range of other ids that the models can distinguish. `Draining` compares ids with 15.
HIDDEN_RANGES = [5, 11, 16, 25, 35]


class NoSuchChoice(Exception):
    pass


def answered(result):
    """One of the answers that a result allows, and the same one for all orders of `{...: rows}`."""
    if type(result) is list:
        return list(map(answered, result))
    if type(result) is not dict:
        return result
    if result.get(..., ...) is not ...:
        return sorted(answered(result[...]), key=json.dumps, reverse=True)
    return dict(("ignored", "x") if key is ... else (key, answered(item)) for key, item in result.items())


def perform(state, op, variant):
    """The result as JSON. The variant is an id, or the numbers of a choice and of a `yield`."""

    def choose(options):
        if variant[0] >= len(options):
            raise NoSuchChoice
        return sorted(options)[variant[0]]

    method, value = getattr(state, op["f"]), copy.deepcopy(op["value"])
    named = {"choose": choose} if "choose" in method.__code__.co_varnames else {}
    if op["f"] == "create":
        named["result"] = state._answer(state._id(variant), value["title"])
    result = method(**value, **named) if type(value) is dict else method(*[value][: value is not None], **named)
    if inspect.isgenerator(result):
        result = next((it for at, it in enumerate(result) if at == variant[1]), NoSuchChoice)
    result = answered(result)
    if result is NoSuchChoice or result != named.get("result", result):
        raise NoSuchChoice
    return json.dumps(result, sort_keys=True, default=sorted)


def variants(model, op, ids):
    has_choices = "choose" in getattr(model, op["f"]).__code__.co_varnames
    return ids if op["f"] == "create" else [(a, b) for a in range(3) for b in range(2)] if has_choices else [None]


def last_result(model, path):
    state = model()
    try:
        return [perform(state, op, variant) for op, variant in path][-1]
    except NoSuchChoice:
        return None


def hidden_ids(ops: list) -> list:
    """Ids that represent all others: in each range, one for each unknown result, and both an even and an odd one."""
    unknown = sum(op["f"] == "create" and "seen" not in op for op in ops)
    return [start + n for start in HIDDEN_RANGES for n in range(max(unknown, 2))]


def has_order(model, path, left, hidden):
    deadline = min((op["completed"] for op in left if "seen" in op), default=math.inf)
    for op in left if deadline < math.inf else ():
        ids = SHOWN_IDS + hidden * ("seen" not in op)
        for variant in variants(model, op, ids) if op["invoked"] < deadline else ():
            result = last_result(model, longer := [*path, (op, variant)])
            if result and result == op.get("text", result):
                if has_order(model, longer, [other for other in left if other is not op], hidden):
                    return True
    return deadline == math.inf


def rest_call(rng, model, f, ids, title):
    id = model._id(rng.choice(ids))
    return {"f": f, "value": {"create": {"title": title}, "rename": {"id": id, "title": title}, "delete": id}.get(f)}


def record(rng, op, at, result, overlap=1.5):
    op["invoked"] = at - overlap * rng.random() ** 2
    if result:
        op.update(completed=at + overlap * rng.random() ** 2, text=result, seen=json.loads(result))
    return op


def small(rng, model, max_unknown):
    """Operations that overlap. The simulated system sometimes loses one, or exchanges two."""
    ops, path, count = [], [], rng.randint(3, 6)
    for at in range(count):
        if hasattr(model, "create"):
            f = "list" if at == count - 1 else rng.choice(["create", "create", "create", "rename", "delete", "list"])
            op = rest_call(rng, model, f, SHOWN_IDS, rng.choice("ab"))
        else:
            f = "look" if at == count - 1 else rng.choice(["put", "put", "put", "take", "take", "look"])
            values = getattr(model, "_arguments", {}).get(f, [1, 2, 3])
            op = {"f": f, "value": None if f == "look" else rng.choice(values)}
        if path and rng.random() < 0.35:
            moved = path.pop(rng.randrange(len(path)))
            path += [moved] * rng.randrange(2)
        step = op, rng.choice(variants(model, op, SHOWN_IDS))
        if result := last_result(model, [*path, step]):
            unknown = sum("seen" not in it for it in ops)
            is_unknown = at < count - 1 and unknown < max_unknown and rng.random() < 0.4
            path.append(step)
            ops.append(record(rng, op, at, not is_unknown and result))
    kinds = {(op["f"], "seen" in op) for op in ops}
    if ("look", True) not in kinds and not {("create", True), ("create", False)} <= kinds:
        return small(rng, model, max_unknown)
    return ops, has_order(model, [], ops, hidden_ids(ops))


def outage(rng, model, is_valid):
    """Of 80 operations, 30 in a row have an unknown outcome, half of them creates. One row may be lost meanwhile."""
    state, ops, ids, effect = model(), [], [0], rng.choice([0.1, 0.5, 0.9])
    for at in range(80):
        is_unknown = 25 <= at < 55
        f = rng.choice(["rename", "rename", "delete"] + ["create", "create", "list"] * (not is_unknown))
        f = "create" if at < 5 or is_unknown and at % 2 else "list" if at == 79 else f
        op = rest_call(rng, model, f, ids, f"t{at}")
        happens = not is_unknown or rng.random() < effect
        result = happens and perform(state, op, 100 + at)
        ops.append(record(rng, op, at, not is_unknown and result))
        # No operation names the first row, and the others only once they were seen.
        shown = range(101, 180) if f in ("create", "list") and not is_unknown else ()
        ids += [n for n in shown if n not in ids and str(model._id(n)) in result]
        if at == 40 and not is_valid:
            state.delete(model._id(100))
    return ops, is_valid


def assert_not_refuted(steps, hooks, ops):
    """danso usually finds an order first, which would hide a wrong refutation."""
    machine = Solver(steps, hooks, ops, {"create": []}).machine
    for search in (Summaries(machine, lambda: machine.history.required[-1]).search(), exhaustive(machine)):
        try:
            assert any(search), f"{search} refutes {steps.model}: {ops}"
        except Undecided:
            continue


def write(path, ops):
    events = []
    for process, op in enumerate(ops):
        event = {"process": process, "type": "invoke", "f": op["f"], "value": op["value"]}
        end = {"type": "ok", "value": op["seen"]} if "seen" in op else {"type": "info"}
        events += [(op["invoked"], event), (op.get("completed", op["invoked"]), {**event, **end})]
    Path(path).write_text("".join(json.dumps(event) + "\n" for _, event in sorted(events, key=lambda it: it[0])))


def main(kind, count, seed, max_unknown):
    module, cases, hooks = unusual if kind == "unusual" else rest, {}, Hooks()
    models = [it for it in vars(module).values() if hasattr(it, "look") or hasattr(it, "create")]
    for model in [it for it in models if kind != "outage" or not hasattr(it, "_is_small")]:
        rng, steps = random.Random(f"{seed} {model.__name__}"), Steps(model)
        files = cases[f"{module.__file__}:{model.__name__}"] = {}
        for at in range(count):
            ops, is_valid = outage(rng, model, at % 2 == 1) if kind == "outage" else small(rng, model, max_unknown)
            if kind == "rest" and is_valid:
                assert_not_refuted(steps, hooks, ops)
            write(name := f"{model.__name__}-{at}.jsonl", ops)
            files[name] = ["valid" if is_valid else "invalid"] + ["unknown"] * hasattr(model, "_may_be_unknown")
    print(json.dumps(cases))


if __name__ == "__main__":
    main(sys.argv[1], *map(int, sys.argv[2:]))
