#!/usr/bin/env python3
"""Measures whether headlines name the faults that planted bugs need, and how fast their plans shrink.

    ci/measure/headlines.py [FIRST-SEED]

Each bug of needs.toml runs under the default faults, with further seeds until it shows.
$DANSO is the binary (target/release/danso).
"""

import json
import os
import subprocess
import sys
import tempfile
import time
import tomllib
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

DANSO = os.environ.get("DANSO", "target/release/danso")
TABLE = tomllib.loads(Path(__file__).with_name("needs.toml").read_text())
SEEDS_PER_BUG = 8
CLUSTERS = 3
MOST_INNOCENT, LEAST_RIGHT = 2, 15
MOST_FAULTS, SHRINK_SECONDS = 3, 120


def danso(*args: object) -> subprocess.CompletedProcess[str]:
    ran = subprocess.run([DANSO, *map(str, args)], capture_output=True, text=True, check=False)
    if ran.returncode not in (0, 1, 2):
        raise RuntimeError(f"{ran.args}: {ran.stderr}")
    return ran


def find(bug: str, first_seed: int, folder: Path) -> Path:
    """Returns the folder of the first run that shows the bug."""
    target, name = bug.split("/")
    for seed in range(first_seed, first_seed + SEEDS_PER_BUG):
        if danso("run", target, "--bug", name, "--time=20s", "--seed", seed, "--out", folder / bug).returncode == 1:
            return folder / bug / "latest"
    raise RuntimeError(f"no run has shown {bug}")


def grade(bug: str, run: Path) -> str:
    results = json.loads((run / "results.json").read_text())
    explanation = results["explanations"][0]
    needed = {kind for group in TABLE["needs"][bug] for kind in TABLE["kinds"][group]}
    named = {results["faults"][number]["kind"] for number in explanation["faults"]}
    if named:
        word = "right" if named & needed else "innocent"
    elif explanation["timing"].startswith("before any fault"):
        word = "innocent" if needed else "right"
    else:
        word = "unnamed"
    print(f"{word:9}{bug}, seed {results['seed']}: {explanation['headline']}", flush=True)
    return word


def shrinks(bug: str, run: Path) -> bool:
    test, began = run.parent / "small.toml", time.monotonic()
    danso("shrink", run, "--schedule", "--time-limit=100s", "--test", test, "--runs", run.parent / "reruns")
    took = time.monotonic() - began
    before = len(json.loads((run / "plan.json").read_text())["schedule"])
    after = len(json.loads(danso("plan", test, "--json").stdout)["schedule"]) if test.exists() else before
    print(f"shrunk   {bug}: from {before} faults to {after} in {took:.0f} s", flush=True)
    return after <= MOST_FAULTS and took <= SHRINK_SECONDS


def main() -> int:
    first_seed = int(sys.argv[1]) if sys.argv[1:] else 1
    bugs = list(TABLE["needs"])
    with tempfile.TemporaryDirectory() as folder, ThreadPoolExecutor(CLUSTERS) as pool:
        found = pool.map(lambda bug: find(bug, first_seed + SEEDS_PER_BUG * bugs.index(bug), Path(folder)), bugs)
        runs, grades = {}, Counter[str]()
        for bug, run in zip(bugs, found, strict=True):
            runs[bug] = run
            grades[grade(bug, run)] += 1
        shrunk = list(pool.map(lambda bug: shrinks(bug, runs[bug]), TABLE["shrink"]))
    print(f"{grades['right']} right, {grades['innocent']} innocent, {grades['unnamed']} unnamed; {sum(shrunk)} shrunk")
    return int(grades["right"] < LEAST_RIGHT or grades["innocent"] > MOST_INNOCENT or not all(shrunk))


if __name__ == "__main__":
    sys.exit(main())
