"""Runs the commands of a case, as a pipeline would."""

import os
import shlex
import subprocess
import sys
from pathlib import Path
from typing import NamedTuple

import project
from cases import Case

TEST = "services/b/test.toml"
# A hunt starts no further run in its last 5 s.
BUDGETS = [6, 20, 45, 90]
# If a system never recovers, each run of a hunt may wait for four deadlines of an hour.
MAX_SECONDS = 3600


class Result(NamedTuple):
    # That of the only command, or of the merged report.
    code: int
    reached: set[str]
    # The tests that danso has written and cannot load.
    unreadable: list[str]


class Pipeline(NamedTuple):
    binary: Path
    folder: Path

    def danso(self, line: str) -> int:
        with open(self.folder / "printed.txt", "a") as log:
            print(f"$ danso {line}", file=log, flush=True)
            return subprocess.run(
                [self.binary, *shlex.split(line)],
                cwd=self.folder,
                env=os.environ | {"DANSO_PYTHON": sys.executable},
                stdout=log,
                stderr=log,
                timeout=MAX_SECONDS,
                check=False,
            ).returncode

    def run(self, case: Case, seed: int, attempt: int) -> Result:
        """Hunts get more time in each attempt."""
        service = (self.folder / TEST).parent
        project.write(case, service)
        is_suite = case["command"].startswith("suite")
        if is_suite:
            # A correct service with the same test comes first.
            project.write(case, service.with_name("a"))
        known = "" if case["known"] == "none" else "--known services/b"
        hunt = f"hunt {TEST} --jobs 1 --until-found --shrink 1ms {known}"
        line = {
            "run": f"run {TEST}",
            "suite": "suite services --jobs 2",
            "hunt": f"{hunt} --budget {BUDGETS[attempt]}s",
            "random-hunt": f"{hunt} --budget {BUDGETS[attempt]}s --guide random",
            "long-hunt": f"{hunt} --budget {BUDGETS[attempt] + 14}s --guide random",
            "suite-hunt": f"suite services --jobs 2 --hunt {BUDGETS[attempt]}s",
        }[case["command"]] + f" --seed {seed}"
        if case["corpus"] != "none":
            self.fill_corpus(case, seed)
            line += " --corpus corpus"
        project.plant(case, case["bug"], service)
        if case["shards"] == "two":
            for shard in (1, 2):
                self.danso(f"{line} --shard {shard}/2 --out night/{shard}")
            code = self.danso("report night --out merged")
        else:
            code = self.danso(line)
        written = sorted(str(file.relative_to(self.folder)) for file in service.glob("test-*"))
        unreadable = [file for file in written if not file.endswith(".toml") or self.danso(f"plan {file}") != 0]
        return Result(code, project.reached(case, service), unreadable)

    def fill_corpus(self, case: Case, seed: int) -> None:
        """An earlier night, before the system had any bug."""
        (self.folder / TEST).with_name("bugs").write_text("")
        self.danso(f"hunt {TEST} --jobs 1 --guide random --shrink 0s --budget 1s --corpus corpus --seed {seed + 1}")
        if case["corpus"] == "damaged":
            min(self.folder.glob("corpus/*/plan-*.json")).unlink()
