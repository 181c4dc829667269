"""Hunts every known bug within its budget, and counts those that are found.

    ci/measure/hunts benchmark [--twins] [--work FOLDER] [GROUP | GROUP/CASE]...

A case is found if its first seed finds it, or else both of the next two. Each hunt adds a line to
hunts.tsv in the work folder and is not repeated while that line exists.
With --twins, the corrected versions are hunted instead, and none may be invalid. If a case has a `text`,
its twin fails only with that bug.

$DANSO is the binary (target/release/danso), and $DANSO_CASES the folder of the programs (../shared).
Exit 1 if a group has too many misses.
"""

import argparse
import csv
import json
import os
import shutil
import signal
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from functools import partial
from pathlib import Path

from evidence import Document
from run import DANSO, HERE, ROOT, Bug, environment, read_bugs

SOURCES = Path(os.environ.get("DANSO_CASES", ROOT.parent / "shared"))
NONE = "-"
LINEARIZABILITY = (
    "stale-read,lost-write,lost-update,aborted-read,resurrected-value,divergent-offset,non-monotonic-read,"
    "thin-air,non-linearizable"
)
PREPARE_FRAMEWORKS = (
    "systems/prepare curator 5.6.0 5.8.0 && systems/prepare jraft 1.3.14 1.3.15 && sagas/prepare watermill && "
    "sagas/prepare dbos && python3 -m pip install -q --no-deps --target sagas/dbos/fixed dbos==2.24.0"
)


@dataclass(frozen=True)
class Group:
    budget: str
    allowed_misses: int = 0
    # The folder of its programs, and the shell command that prepares a copy of it.
    source: str = ""
    prepare: str = "true"


GROUPS = {
    "libraries": Group("2m", 1, "trials/libraries", "apps/prepare"),
    "clusters": Group("3m", 1, "trials/clusters", "./build"),
    "assumptions": Group("2m", 0, "trials/assumptions", "python3 -m pip install -q --target lib psycopg2-binary"),
    "verdicts": Group("2m", 0, "trials/verdicts", f"cp '{ROOT}/docs/examples/jobs/check_jobs.py' live/jobs_check.py"),
    "storage": Group("1m", 0, "findings/storage"),
    "calls": Group("2m", 0, "findings/calls", "apps/prepare"),
    "replicated": Group("5m", 1, "audit/replicated", "./prepare tarantool mnesia jgroups"),
    "frameworks": Group("5m", 1, "review", PREPARE_FRAMEWORKS),
    "systems": Group("10m"),
    "planted": Group("3m", 3),
}


@dataclass(frozen=True)
class Case:
    """A row of cases.tsv, which README.md describes."""

    case: str
    folder: str
    arguments: str
    twin: str = NONE
    anomalies: str = NONE
    bug: Bug | None = None

    @property
    def group(self) -> str:
        return self.case.split("/")[0]

    def corrected(self) -> Case:
        """Cases without a `text` share a twin that has the same test."""
        if self.bug:
            return Case(f"{self.case}-fixed", self.folder, self.twin, NONE, self.anomalies, self.bug)
        return Case(f"{self.group}/{self.twin.split()[0]}", self.folder, self.twin)


def read_case(row: dict[str, str]) -> Case:
    bug = None if row["text"] == NONE else Bug(row["case"], NONE, NONE, 0, row["anomalies"], row["text"])
    return Case(row["case"], row["folder"], row["arguments"], row["twin"], row["anomalies"], bug)


def read_cases() -> list[Case]:
    with open(HERE / "cases.tsv", newline="") as file:
        rows = csv.DictReader(file, delimiter="\t", quoting=csv.QUOTE_NONE)
        cases = [read_case(row) for row in rows]
    cases += [Case(f"systems/{bug.name}", ".", bug.system, NONE, bug.anomalies, bug) for bug in read_bugs()]
    for canary in sorted((ROOT / "targets" / "bundled").glob("*/*.toml")):
        target, bug = canary.parent.name, canary.stem
        cases.append(Case(f"planted/{target}/{bug}", ".", f"{target} --bug {bug}", target))
    return cases


def prepare(name: str, work: Path) -> None:
    """Copies and builds the programs of a group, unless that has been done."""
    group, copy = GROUPS[name], work / name
    if not group.source or copy.exists():
        return
    shutil.copytree(SOURCES / group.source, copy)
    command = f"chmod -R u+w . && {group.prepare}"
    if subprocess.run(command, shell=True, cwd=copy).returncode != 0:
        shutil.rmtree(copy)
        sys.exit(f"`{group.prepare}` failed in a copy of {SOURCES / group.source}")


def run_hunt(command: list[str], folder: Path, out: Path, bug: Bug | None) -> Document:
    """Interrupts the hunt when it shows `bug`. `--until` would also stop at another anomaly of the same name."""
    variables, pipe = environment(bug.system, bug.affected) if bug and bug.affected != NONE else None, subprocess.PIPE
    earlier = set(out.glob("*/*/hunt.json"))
    with subprocess.Popen(command, cwd=folder, env=variables, stdout=pipe, stderr=pipe, text=True) as process:
        while True:
            try:
                printed, errors = process.communicate(timeout=2)
                break
            except subprocess.TimeoutExpired:
                for file in set(out.glob("*/*/hunt.json")) - earlier:
                    if bug and bug.found_by(json.loads(file.read_text()) | {"folder": file.parent}):
                        process.send_signal(signal.SIGINT)
                        bug = None
    if process.returncode not in (0, 1, 2):
        sys.exit(f"{' '.join(command)} ended with exit code {process.returncode}:\n{errors}")
    result: Document = json.loads(printed)
    return result


def hunt(case: Case, seed: int, work: Path, budget: str | None, clusters: int | None) -> bool:
    """Whether one hunt shows the bug."""
    record = work / "hunts.tsv"
    for line in record.read_text().splitlines():
        if line.startswith(f"{case.case}\t{seed}\t"):
            return line.split("\t")[2] != NONE
    out = work / "out" / f"{case.case.split('/')[-1]}-{seed}"
    names = case.anomalies.replace("linearizability", LINEARIZABILITY)
    command = [DANSO, "hunt", *case.arguments.split(), f"--budget={budget or GROUPS[case.group].budget}"]
    command += [f"--seed={seed}", "--shrink=0s", f"--out={out}", "--json"]
    if clusters:
        command.append(f"--jobs={clusters}")
    if not case.bug:
        command.append("--until-found" if names == NONE else f"--until={names}")
    result = run_hunt(command, work / case.folder, out, case.bug)
    found = [one for group in result["found"] for one in [group, *group["related"]]]
    seen = ",".join(sorted({name for one in found for name in one["anomalies"]}))
    if case.bug:
        found = case.bug.found_by(result)
    elif names != NONE:
        found = [one for one in found if set(one["anomalies"]) & set(names.split(","))]
    elif result["verdict"] != "invalid":
        found = []
    seconds = f"{min(one['after_ms'] for one in found) / 1000:.0f}" if found else NONE
    line = f"{case.case}\t{seed}\t{seconds}\t{result['verdict']}\t{seen}"
    print(line, flush=True)
    with open(record, "a") as file:
        file.write(line + "\n")
    return bool(found)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--twins", action="store_true", help="hunt the corrected versions")
    parser.add_argument("--work", type=Path, default=Path("danso-hunts/benchmark"))
    parser.add_argument("--budget", help="the time of each hunt, in place of that of its group")
    parser.add_argument("--clusters", type=int, help="the clusters of each hunt, as on a small runner")
    parser.add_argument("--one-seed", action="store_true", help="do not repeat a miss")
    parser.add_argument("--jobs", type=int, default=1, help="hunts at once; more than one slow each other down")
    parser.add_argument("names", nargs="*", metavar="GROUP | GROUP/CASE")
    given = parser.parse_args()
    every, cases, work = read_cases(), [], given.work.absolute()
    for name in given.names or GROUPS:
        chosen = [case for case in every if f"{case.case}/".startswith(f"{name}/")]
        cases += chosen or parser.error(f"unknown case `{name}`; the groups are: {', '.join(GROUPS)}")
    if given.twins:
        twins = (case.corrected() for case in cases)
        cases = list({twin.case: twin for twin in twins if twin.arguments != NONE}.values())
    work.mkdir(parents=True, exist_ok=True)
    (work / "hunts.tsv").touch()
    groups = list(dict.fromkeys(case.group for case in cases))
    for name in groups:
        prepare(name, work)

    def passes(case: Case) -> bool:
        finds = partial(hunt, case, work=work, budget=given.budget, clusters=given.clusters)
        is_found = finds(1)
        if given.twins:
            return not is_found
        return is_found or not given.one_seed and all(finds(seed) for seed in (2, 3))

    with ThreadPoolExecutor(given.jobs) as pool:
        passed = dict(zip(cases, pool.map(passes, cases), strict=True))
    status = 0
    for name in groups:
        own = [case for case in cases if case.group == name]
        failed = [case.case for case in own if not passed[case]]
        print(f"{name:12}{len(own) - len(failed)} of {len(own)}" + "".join(f"; not {case}" for case in failed))
        status |= len(failed) > (0 if given.twins else GROUPS[name].allowed_misses)
    return status


if __name__ == "__main__":
    sys.exit(main())
