#!/usr/bin/env python3
"""Checks that danso still finds the published bugs of real systems that bugs.tsv lists.

    ci/measure/real-bugs/run.py [--steps kept,hunt,fixed] [--seed N] [--budget 10m] [SYSTEM | BUG]...

The steps:
    kept    the test in this folder shows the bug often enough in 10 runs
    hunt    `danso hunt SYSTEM` shows the bug with two of three seeds, and the test that the first of
            them writes shows it often enough in 10 runs. Prints the times and these counts. A hunt
            that ends at another bug with the same anomaly is replaced, up to three times
    fixed   one hunt of a fixed version does not show the bug

The versions are installed first. $DANSO is the binary (target/release/danso). Hunts and failed steps
are kept in danso-hunts/real-bugs. Exit 1 if a step fails.
"""

import argparse
import csv
import json
import os
import re
import shutil
import subprocess
import sys
from dataclasses import dataclass
from functools import cache
from pathlib import Path

from evidence import EVIDENCE, Document

HERE = Path(__file__).resolve().parent
ROOT = HERE.parents[2]
DANSO = os.environ.get("DANSO", str(ROOT / "target" / "release" / "danso"))
OUT = Path("danso-hunts/real-bugs").absolute()
STEPS = ["kept", "hunt", "fixed"]
REPLAYS = 10
SEEDS, SEEDS_NEEDED = 3, 2
# How many hunts are replaced because another bug has ended them.
MAX_REPLACED = 3
# The version that the distribution has.
PACKAGED = "packaged"


@dataclass(frozen=True)
class Bug:
    """A row of bugs.tsv, which README.md describes."""

    name: str
    affected: str
    fixed: str
    replays: int
    anomalies: str
    text: str

    @property
    def system(self) -> str:
        return self.name.split("-")[0]

    def is_symptom(self, run: Path, anomaly: Document) -> bool:
        text = "\n".join([anomaly["because"], *anomaly["explain"]])
        if anomaly["name"] not in self.anomalies.split(",") or not re.search(self.text, text):
            return False
        return self.name not in EVIDENCE or EVIDENCE[self.name](run, anomaly)

    def shows_in(self, run: Path) -> bool:
        """Whether an anomaly of this run folder is its symptom."""
        return any(self.is_symptom(run, anomaly) for anomaly in anomalies_of(run))

    def found_by(self, hunt: Document) -> list[Document]:
        """The findings of a hunt that show it, the earliest first."""
        return [
            found
            for found, run in kept_runs(hunt)
            if any(self.is_symptom(run, anomaly) for anomaly in own_anomalies(found, run))
        ]

    def is_named_by(self, hunt: Document) -> bool:
        """Whether a hunt has an anomaly with one of its names, at which `--until` ends."""
        symptoms = (symptom for found in findings_of(hunt) for symptom in found["anomalies"])
        return any(symptom.split(": ")[0] in self.anomalies.split(",") for symptom in symptoms)


def findings_of(hunt: Document) -> list[Document]:
    return [found for group in hunt["found"] for found in [group, *group["related"]]]


def kept_runs(hunt: Document) -> list[tuple[Document, Path]]:
    """The findings that have a run folder, each with that folder."""
    return [(found, Path(hunt["folder"], found["folder"])) for found in findings_of(hunt) if found["folder"]]


def anomalies_of(run: Path) -> list[Document]:
    """Each has the fields of its checker, and those of its judgement."""
    results = json.loads((run / "results.json").read_text())
    anomalies = [anomaly for checker in results["checkers"] for anomaly in checker["anomalies"]]
    return [judged | anomaly for judged, anomaly in zip(results["judgement"]["anomalies"], anomalies, strict=True)]


def own_anomalies(found: Document, run: Path) -> list[Document]:
    """The time and the test of a crash are those of its message alone, even if its run has other crashes."""
    anomalies, explanation = anomalies_of(run), found.get("explanation")
    if explanation and explanation["name"] == "node-crashed":
        return [anomalies[explanation["anomaly"]]]
    return anomalies


def read_bugs() -> list[Bug]:
    with open(HERE / "bugs.tsv", newline="") as file:
        rows = csv.DictReader(file, delimiter="\t", quoting=csv.QUOTE_NONE)
        return [Bug(r["bug"], r["affected"], r["fixed"], int(r["replays"]), r["anomalies"], r["text"]) for r in rows]


@cache
def environment(system: str, version: str) -> dict[str, str]:
    """Installs a version, and returns the environment in which tests use it."""
    command = [str(ROOT / "ci" / "external" / "install"), system if version == PACKAGED else f"{system}={version}"]
    printed = subprocess.run(command, stdout=subprocess.PIPE, text=True, check=True).stdout
    if version == PACKAGED:
        return dict(os.environ)
    folder = printed.splitlines()[-1]
    return os.environ | {"PATH": f"{folder}/bin:{os.environ['PATH']}", f"{system.upper()}_HOME": folder}


@cache
def danso_hunt(system: str, version: str, *options: str) -> Document:
    """A hunt; bugs that are fixed in the same version share theirs."""
    return danso(system, version, "hunt", system, *options, f"--out={OUT / version}")


def danso(system: str, version: str, *arguments: str) -> Document:
    """The document that a command prints. A command without one ends this script."""
    command = [DANSO, *arguments, "--json"]
    done = subprocess.run(command, env=environment(system, version), capture_output=True, text=True)
    if done.returncode not in (0, 1, 2):
        sys.exit(f"{' '.join(command)} ended with exit code {done.returncode}:\n{done.stderr}")
    document: Document = json.loads(done.stdout)
    return document


def report(passed: bool, bug: Bug, result: str) -> bool:
    print(f"{'ok' if passed else 'FAILED':7}{bug.name:16} {result}", flush=True)
    return passed


def replay(bug: Bug, test: Path) -> int:
    """How many runs of a test show the bug."""
    out = OUT / f"{bug.name}-replays"
    arguments = ["run", str(test), "--discard-data", f"--out={out}"]
    runs = (danso(bug.system, bug.affected, *arguments) for _ in range(REPLAYS))
    shown = sum(bug.shows_in(Path(run["folder"])) for run in runs)
    if report(shown >= bug.replays, bug, f"{shown} of {REPLAYS} runs of {test} show it"):
        shutil.rmtree(out)
    return shown


def hunt(bug: Bug, first_seed: int, budget: str) -> bool:
    """Hunts with one seed after the other, until the result is certain."""
    seconds: list[str] = []
    tests: list[Path] = []
    hunts = replaced = 0
    while len(seconds) < SEEDS_NEEDED and hunts - len(seconds) <= SEEDS - SEEDS_NEEDED:
        options = [f"--seed={first_seed + hunts + replaced}", f"--budget={budget}", f"--until={bug.anomalies}"]
        result = danso_hunt(bug.system, bug.affected, *options)
        findings = bug.found_by(result)
        if not findings and bug.is_named_by(result) and replaced < MAX_REPLACED:
            replaced += 1
            print(f"{'':7}{bug.name:16} another bug has ended the hunt {result['folder']}", flush=True)
            continue
        hunts += 1
        seconds += [f"{found['after_ms'] / 1000:.0f}" for found in findings[:1]]
        tests += [Path(result["folder"], found["test"]) for found in findings if found["test"]]
    is_found = report(len(seconds) >= SEEDS_NEEDED, bug, f"{len(seconds)} of {hunts} hunts show it")
    shown = replay(bug, tests[0]) if tests else 0
    replays = f"{shown} of {REPLAYS}" if tests else "no test"
    print(f"| {bug.name} | {bug.affected} | {len(seconds)} of {hunts} | {', '.join(seconds)} | {replays} |", flush=True)
    return is_found and shown >= bug.replays


def fixed(bug: Bug, seed: int, budget: str) -> bool:
    result = danso_hunt(bug.system, bug.fixed, f"--seed={seed}", f"--budget={budget}", "--shrink=0s")
    # A hunt that tested nothing does not show that the bug is fixed.
    passed = not any(bug.shows_in(run) for _, run in kept_runs(result)) and result["verdict"] != "unknown"
    return report(passed, bug, f"the hunt of {bug.fixed} is {result['verdict']}: {result['reason']}")


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--steps", default=",".join(STEPS))
    parser.add_argument("--seed", type=int, default=1, help="the seed of the first hunt")
    parser.add_argument("--budget", default="10m", help="the time of each hunt")
    parser.add_argument("names", nargs="*", metavar="SYSTEM | BUG")
    given = parser.parse_args()
    bugs, steps = read_bugs(), given.steps.split(",")
    names = sorted({name for bug in bugs for name in (bug.system, bug.name)})
    for chosen, known in ((steps, STEPS), (given.names, names)):
        for name in set(chosen) - set(known):
            parser.error(f"unknown name `{name}`; there are: {', '.join(known)}")
    bugs = [bug for bug in bugs if not given.names or {bug.system, bug.name} & set(given.names)]
    passed = []
    if "kept" in steps:
        passed += [replay(bug, HERE / f"{bug.name}.toml") >= bug.replays for bug in bugs]
    if "hunt" in steps:
        passed += [hunt(bug, given.seed, given.budget) for bug in bugs]
    if "fixed" in steps:
        passed += [fixed(bug, given.seed, given.budget) for bug in bugs]
    return 0 if all(passed) else 1


if __name__ == "__main__":
    sys.exit(main())
