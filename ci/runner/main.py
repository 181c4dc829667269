"""Runs danso's tests, each in a process of its own.

  ci/test               the short suite of ci/runner/short-suite.toml, with the build of `cargo run`
  ci/test --full        all tests and all their random cases, with optimized checkers, and Clippy
  ci/test --rest        the same, without the tests that passed with all their cases in the last call
  ci/test hunt:: sagas  the tests whose names contain one of these texts, with clusters or without

DANSO_TEST_PROFILE=test gives the short suite the build of `--full`, which saves one build if both are run.
The time of each test is written to target/test-times.tsv.
"""

# cargo-nextest would have to be compiled first, and cannot tell a skipped test from one that passed.

import argparse
import os
import signal
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from fnmatch import fnmatchcase
from pathlib import Path

from discovery import Test, build
from execution import Executor, Result
from selection import SelectionError, ShortSuite, matching
from summary import Summary, passed_whole

ROOT = Path(__file__).resolve().parents[2]
TARGET = ROOT / os.environ.get("CARGO_TARGET_DIR", "target")
TIMES = TARGET / "test-times.tsv"
# Many tests without clusters wait for other processes too.
JOBS = min(3 * len(os.sched_getaffinity(0)), 16)
# The number of turns of `danso_testing::lock`.
CLUSTER_JOBS = 3
# These take minutes. They start first, so that the other tests do not end long before them.
LONGEST = [
    "danso/it languages::oracle::models_in_four_languages_agree_with_brute_force",
    "danso/it oracle::every_kind_of_fault_is_written_as_a_test_*",
    "danso-workloads custom::pairs::tests::verdicts_are_those_of_brute_force",
]

# Clippy uses the processor time that clusters leave. It has its own folder, which Cargo locks.
CLIPPY = "nice -n 19 cargo clippy --workspace --all-targets --locked --quiet --target-dir"
TOOLS = [
    Test("rustfmt", "cargo fmt --all --check".split(), ROOT),
    Test("clippy", [*CLIPPY.split(), str(TARGET / "clippy"), "--", "-D", "warnings"], ROOT),
    Test("doctests", "cargo test --workspace --doc --locked --quiet".split(), ROOT),
    Test("runner", [sys.executable, "-B", "-m", "unittest", "discover", "tests"], ROOT / "ci/runner"),
]


def run(tests: list[Test], with_clusters: set[str], executor: Executor, summary: Summary) -> None:
    """Runs the tests without clusters first, so that they do not delay the nodes of the others."""
    deferred: list[Test] = []
    # These come last: between the others, each would leave the machine idle until the longest has ended.
    alone: list[Test] = []

    def attempt(test: Test) -> None:
        result = executor.run(test, clusters=False)
        if result.outcome == "deferred" and test.name in with_clusters:
            (alone if result.output == "runs alone" else deferred).append(test)
        else:
            summary.add(result)

    def complete(test: Test) -> None:
        summary.add(executor.run(test, clusters=True))

    with ThreadPoolExecutor(JOBS) as pool, ThreadPoolExecutor(CLUSTER_JOBS) as cluster_pool:
        try:
            list(pool.map(attempt, [test for test in tests if test.name != "clippy"]))
            background = pool.map(complete, [test for test in tests if test.name == "clippy"])
            list(cluster_pool.map(complete, deferred + alone))
            list(background)
        finally:
            executor.stop()


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser("ci/test", description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    size = parser.add_mutually_exclusive_group()
    size.add_argument("--full", action="store_true", help="run the full suite")
    size.add_argument("--rest", action="store_true", help="run what the last call left of the full suite")
    size.add_argument("--quick", action="store_true", help="run the short suite; this is the default")
    parser.add_argument("--list", action="store_true", help="only print the names of the tests")
    parser.add_argument("--timeout", type=float, default=1800, metavar="SECONDS", help="kill a test after this time")
    parser.add_argument("texts", nargs="*", metavar="TEXT", help="a part of the name of a test")
    return parser.parse_args()


def main() -> int:
    arguments = parse_arguments()
    is_full = arguments.full or arguments.rest
    done = passed_whole(TIMES) if arguments.rest else set()
    profile = "test" if is_full else os.environ.get("DANSO_TEST_PROFILE", "dev")
    found = TOOLS + build(ROOT, profile)
    short = ShortSuite(ROOT / "ci/runner/short-suite.toml", [test for test in found if not test.is_nightly])
    patterns = [f"*{text}*" for text in arguments.texts or [""]]
    named = matching([test for test in found if not test.is_nightly], patterns)
    tests = [test for test in found if test.name in named and test.name not in done]
    if arguments.list:
        print(*(test.name for test in tests), sep="\n")
        return 0

    tests.sort(key=lambda test: not any(fnmatchcase(test.name, pattern) for pattern in LONGEST))
    with_clusters, slow = short.with_clusters, short.slow
    if is_full or arguments.texts:
        with_clusters, slow = named, set()
    summary = Summary(len(tests), nightly=len(matching(found, patterns) - named))
    for test in tests:
        if test.name in slow:
            summary.add(Result(test, "deferred"))
    environment = os.environ | {"DANSO_CASES_DIVISOR": str(1 if is_full else short.cases_divisor)}
    executor = Executor(environment, arguments.timeout)
    run([test for test in tests if test.name not in slow], with_clusters, executor, summary)
    summary.write_times(TIMES)
    return 0 if summary.finish() else 1


if __name__ == "__main__":
    for number in (signal.SIGHUP, signal.SIGINT, signal.SIGTERM):
        signal.signal(number, signal.default_int_handler)
    try:
        sys.exit(main())
    except KeyboardInterrupt:
        print("\nci/test: interrupted", file=sys.stderr)
        sys.exit(130)
    except subprocess.CalledProcessError as error:
        sys.exit(f"ci/test: no test ran, because `{' '.join(error.cmd[:2])}` failed")
    except (SelectionError, FileNotFoundError) as error:
        print(f"ci/test: {error}", file=sys.stderr)
        sys.exit(254)
