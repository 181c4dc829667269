#!/usr/bin/env python3
"""Tests that no feature of danso hides a bug, or invents one. README.md beside it has the properties.

    ci/oracle/run.py --seed 1                             every two features meet, with a bug and without
    ci/oracle/run.py --sample 4                           the regressions, and so many of those cases
    ci/oracle/run.py 'bug=locked-key keys=two'            one case

$DANSO is the binary (target/release/danso). The folder of a case that fails is kept. Exit 1 if any does.
"""

import argparse
import os
import random
import shutil
import sys
import tempfile
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import nullcontext
from pathlib import Path

import cases
from commands import BUDGETS, Pipeline, Result

ROOT = Path(__file__).resolve().parents[2]
BINARY = Path(os.environ.get("DANSO", ROOT / "target/release/danso")).resolve()
VALID, INVALID, UNKNOWN = 0, 1, 2
# A case that skips time does not wait, and so needs a processor of its own.
PROCESSORS = threading.Semaphore(len(os.sched_getaffinity(0)))


def violation(bug: str, result: Result) -> str | None:
    """What no further attempt could excuse."""
    if result.code not in (VALID, INVALID, UNKNOWN):
        return f"danso exits with {result.code}"
    if bug == "none" and result.code == INVALID:
        return "property 1: invalid without a bug"
    if result.reached and result.code == VALID:
        return f"property 2: valid, although {min(result.reached)} has reached a client"
    if result.unreadable:
        return f"property 4: {result.unreadable[0]} does not load as a test"
    return None


def check(case: cases.Case, seed: int, folder: Path) -> tuple[str | None, list[int]]:
    """The property that a case violates, and the exit codes of its attempts."""
    codes = []
    for attempt in range(len(BUDGETS)):
        own_seed = random.Random(f"{seed} {attempt} {cases.describe(case)}").getrandbits(31)
        result = Pipeline(BINARY, folder / str(attempt)).run(case, own_seed, attempt)
        codes.append(result.code)
        if problem := violation(case["bug"], result):
            return problem, codes
        # An `unknown` that the bug has not caused shows nothing.
        is_found = result.code == INVALID or bool(result.reached)
        if result.code == VALID if case["bug"] == "none" else is_found:
            return None, codes
    if case["bug"] == "none":
        return "property 1: never valid without a bug", codes
    return ("property 3: the bug is not found" if VALID in codes else None), codes


def is_quick(case: cases.Case) -> bool:
    """The default deadline would take the time of a sample, and so would final reads that never succeed."""
    return case["deadline"] == "set" and (case["bug"] == "none" or case["model"] not in ("eventual", "replicas"))


def generate(seed: int, sample: int | None) -> list[cases.Case]:
    rng = random.Random(seed)
    healthy, *bugs = cases.TRIGGERS
    groups = [cases.covering(bugs, rng), cases.covering([healthy], rng)]
    fixed = [cases.parse(text) for text in cases.REGRESSIONS]
    if sample is None:
        return groups[0] + groups[1] + fixed + [cases.parse(f"bug={bug}") for bug in cases.TRIGGERS]
    quick = [list(filter(is_quick, group)) for group in groups]
    return [case for group in quick for case in rng.sample(group, min(len(group), sample // 2))] + fixed


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("case", nargs="*", type=cases.parse)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--sample", type=int)
    parser.add_argument("--jobs", type=int, default=6, help="cases at once; they mostly wait")
    parser.add_argument(
        "--out", type=Path, default=ROOT / "target/oracle", help="not in /tmp, which nodes do not share"
    )
    args = parser.parse_args()
    args.out.mkdir(parents=True, exist_ok=True)

    def passes(case: cases.Case) -> bool:
        with PROCESSORS if case["idle"] == "skipped" else nullcontext():
            began, folder = time.monotonic(), Path(tempfile.mkdtemp(prefix="", dir=args.out)).resolve()
            problem, codes = check(case, args.seed, folder)
        line = f"{time.monotonic() - began:4.0f} s  exit {codes}  '{cases.describe(case)}'"
        print(f"FAILED {line}\n       {problem}; see {folder}" if problem else f"ok     {line}", flush=True)
        if not problem:
            shutil.rmtree(folder)
        return not problem

    chosen = args.case or generate(args.seed, args.sample)
    print(f"seed {args.seed}, {len(chosen)} cases", flush=True)
    with ThreadPoolExecutor(args.jobs) as pool:
        passed = sum(pool.map(passes, chosen))
    print(f"{passed} of {len(chosen)} cases passed")
    return int(passed < len(chosen))


if __name__ == "__main__":
    sys.exit(main())
