#!/usr/bin/env python3
"""Prints how fast time passes with `skip-idle` while a system waits, and how much processor time that takes.

    ci/measure/skipped-time/run.py [SYSTEM...]     # all by default

Each system runs twice, with a short and a long deadline, and the difference counts. The processor time is that of the
whole machine, so nothing else may run. $DANSO is the binary (target/release/danso).
"""

import json
import os
import subprocess
import sys
import tempfile
import time
from pathlib import Path

HERE = Path(__file__).resolve().parent
ROOT = HERE.parents[2]
DANSO = os.environ.get("DANSO", str(ROOT / "target/release/danso"))
SHORT_SECONDS = 20


def idle(*command: str) -> list[str]:
    return [DANSO, "run", str(HERE / "idle.toml"), "--set", f"target.command={json.dumps(command)}"]


def systems(folder: str) -> dict[str, tuple[list[str], int]]:
    """The command of each system, and the seconds that it waits."""
    python = "import time\nprint('ready', flush=True)\nwhile True: time.sleep(1)"
    celery = [str(ROOT / "targets/external/common/env"), "celery"]
    return {
        "python": (idle("python3", "-c", python), 1800),
        "go": (idle(f"{folder}/tick"), 1800),
        "node": (idle("node", "-e", "console.log('ready'); setInterval(Date.now, 1000)"), 1800),
        "jvm": (idle("java", "-cp", folder, "Tick"), 300),
        "postgres": ([DANSO, "run", str(HERE / "postgres.toml")], 1800),
        "celery": ([*celery, DANSO, "run", str(ROOT / "docs/examples/jobs/celery.toml")], 200),
        "etcd": ([DANSO, "run", "etcd"], 60),
    }


def busy_seconds() -> float:
    user, nice, system, _, _, irq, softirq = map(int, Path("/proc/stat").read_text().split()[1:8])
    return (user + nice + system + irq + softirq) / os.sysconf("SC_CLK_TCK")


def measure(command: list[str], deadline: int, folder: str) -> tuple[float, float]:
    """The true time and the processor time of a run, which must be valid."""
    options = ["--skip-idle", "--faults", "none", "--time", "1s", "--out", folder]
    options += ["--set", f"expect.deadline={deadline}s"]
    began, busy = time.monotonic(), busy_seconds()
    ran = subprocess.run([*command, *options], capture_output=True, text=True, check=False)
    if ran.returncode != 0:
        sys.exit(ran.stdout + ran.stderr)
    return time.monotonic() - began, busy_seconds() - busy


def main() -> None:
    with tempfile.TemporaryDirectory() as folder:
        os.chmod(folder, 0o755)
        known = systems(folder)
        names = sys.argv[1:] or list(known)
        if not set(names) <= set(known):
            sys.exit(f"{__doc__}\nThe systems are {', '.join(known)}.")
        if "go" in names:
            subprocess.run(["go", "build", "-o", f"{folder}/tick", HERE / "tick.go"], check=True)
        if "jvm" in names:
            subprocess.run(["javac", "-d", folder, HERE / "Tick.java"], check=True)
        for name in names:
            command, wait = known[name]
            short_time, short_busy = measure(command, SHORT_SECONDS, folder)
            long_time, long_busy = measure(command, SHORT_SECONDS + wait, folder)
            speed, per_hour = wait / (long_time - short_time), (long_busy - short_busy) * 3600 / wait
            print(f"{name}: {speed:.0f} times as fast, {per_hour:.1f} s of processor time for an hour", flush=True)


if __name__ == "__main__":
    main()
