#!/usr/bin/env python3
"""Runs probe.c under danso's faults and under real ones, and compares what it observes.

The real faults are those of real.py, in a QEMU guest. Exactly the DIFFERENCES must show, which the list in
docs/reference/faults.md includes. $DANSO is the binary (target/release/danso). It needs root and an idle machine.
"""

import json
import os
import statistics
import sys
import tempfile
from fnmatch import fnmatch
from pathlib import Path

import guest
import real
from guest import ROOT

DANSO = os.environ.get("DANSO", str(ROOT / "target/release/danso"))
PROBE = guest.CACHE / "probe"
TOLERANCE_MS = 60
# As `fault, network: observation`.
DIFFERENCES = [
    "*: clock system-call *",
    "*: clock file-time *",
    "drift, *: wait posix-timer during",
    "[ab]*: wait posix-timer across the step back",
    "p*, proxy: connection impatient-keepalive",
    "p*, proxy: connection sends-during-with-timeout",
]
ARGS = {
    "ahead": f"mode = 'bump', by = '{real.STEP_SECONDS}s'",
    "behind": f"mode = 'bump', by = '-{real.STEP_SECONDS}s'",
    "drift": f"mode = 'drift', rate = '{real.RATE}', monotonic = true",
    "partition": "groups = [['n1'], ['n2']]",
}

Observations = dict[str, float | str]


def under_danso(fault: str, network: str) -> str:
    if real.FAULTS[fault] == real.clocks:
        kind, commands = "clock", [["clocks", "{ip}", str(real.WAIT_MS)]]
    else:
        kind, commands = fault, [["serve", "{ip}"], ["connect", "{ip}", "{serve:1.ip}"]]
    test = f"""
        load = {{ processes = 1, rate = 5, time = '{real.BEFORE + real.DURING + real.AFTER}s' }}
        workload.ops.echo = {{}}
        client = {{ kind = 'tcp-line', role = '{commands[-1][0]}', ops.echo = {{ send = 'a', ok.a = 'nil' }} }}
        check = [{{ run = 'true' }}]
        [[fault]]
        kind = '{kind}'
        args = {{ {ARGS.get(fault, "nodes = 'n1'")}, at = '{real.BEFORE}s', for = '{real.DURING}s' }}
        [target]
        kind = 'process'
        start = 'by-role'
        ready = 'tcp {{addr}}'
    """
    for command in commands:
        test += f"[[target.role]]\nname = '{command[0]}'\nnodes = 1\ncommand = {json.dumps([str(PROBE), *command])}\n"
    with tempfile.TemporaryDirectory() as folder:
        Path(folder, "probe.toml").write_text(test)
        guest.call(DANSO, "run", f"{folder}/probe.toml", "--network", network, "--out", folder)
        return Path(folder, f"latest/nodes/n{len(commands)}/stdout.log").read_text()


def of_clocks(fault: str, lines: list[list[str]]) -> Observations:
    """What each clock has gained and the true lengths of the waits, in milliseconds, and how waits react to signals."""
    readings = [it[1:] for it in lines if it[0] == "clocks"]
    samples = [(float(time), dict(zip(it[::2], map(float, it[1::2]), strict=True))) for time, *it in readings]
    first, last = samples[0][1], samples[-1][1]
    began = min(time for time, it in samples if abs(it["wall"] - first["wall"]) > 10)
    ended = max(time for time, it in samples if abs(it["wall"] - last["wall"]) > 10)
    during = next(it for time, it in samples if time > began + 2000)
    seen: Observations = {f"clock {name} during": during[name] - first[name] for name in first}
    # When danso heals a drift it also sets the wall clock right, which real.py leaves out.
    seen["clock monotonic after"] = last["monotonic"] - first["monotonic"]
    for name in {it[1] for it in lines if it[0] == "wait"}:
        waits = [(float(it[3]), float(it[4])) for it in lines if it[:2] == ["wait", name]]
        for phase, low, high in [("during", began - 100, ended), ("after", ended + 200, samples[-1][0])]:
            seen[f"wait {name} {phase}"] = statistics.median(b - a for a, b in waits if low <= a and b <= high)
        if fault != "drift":
            seen[f"wait {name} across the step back"] = max(b - a for a, b in waits[1:])
    for name in {it[1] for it in lines if it[0] == "signal"}:
        seen[f"signal {name}"] = " or ".join(sorted({it[2] for it in lines if it[:2] == ["signal", name]}))
    return seen


def observations(fault: str, output: str) -> Observations:
    lines = [line.split() for line in output.splitlines() if line.strip()]
    if real.FAULTS[fault] == real.clocks:
        return of_clocks(fault, lines)
    return {f"connection {it[1]}": it[2] for it in lines if it[0] == "connection"}


def agree(one: float | str | None, other: float | str | None) -> bool:
    return abs(one - other) <= TOLERANCE_MS if isinstance(one, float) and isinstance(other, float) else one == other


def main() -> None:
    guest.CACHE.mkdir(parents=True, exist_ok=True)
    guest.call("cc", "-O2", "-static", "-pthread", "-o", PROBE, "ci/machines/guest/probe.c")
    script = f"""set -e; for fault in {" ".join(real.FAULTS)}; do
        python3 ci/machines/guest/real.py $fault target/guest/probe >output; echo fault:; cat output; done"""
    print("real faults, in a guest", flush=True)
    files = [PROBE, *ROOT.glob("ci/machines/guest/*.py")]
    output = guest.run(os.uname().machine, ["iproute2", "nftables"], files, script, minutes=15, show=False)
    found = []
    for fault, printed in zip(real.FAULTS, output.split("fault:")[1:], strict=True):
        expected = observations(fault, printed)
        for network in ["switch"] if real.FAULTS[fault] == real.clocks else ["switch", "nft", "proxy"]:
            seen = observations(fault, under_danso(fault, network))
            differing = sorted(name for name in expected | seen if not agree(expected.get(name), seen.get(name)))
            print(f"{fault}, {network}: {len(differing)} of {len(expected)} observations differ", flush=True)
            for name in differing:
                print(f"  {name}: {expected.get(name)} in reality, {seen.get(name)} under danso")
                found.append(f"{fault}, {network}: {name}")
    with tempfile.TemporaryDirectory() as folder:
        os.environ["PROBE"] = str(PROBE)
        guest.call(DANSO, "run", "ci/machines/guest/skipped.toml", "--out", folder)
        print("skip-idle: no wait ends early, or more than a tenth late", flush=True)
    problems = [f"not documented: {it}" for it in found if not any(fnmatch(it, known) for known in DIFFERENCES)]
    problems += [f"no longer seen: {known}" for known in DIFFERENCES if not any(fnmatch(it, known) for it in found)]
    sys.exit("\n".join(problems) or None)


if __name__ == "__main__":
    main()
