"""Only a test that ran, and ran whole, counts as passed."""

import contextlib
import io
import os
import tempfile
import unittest
from pathlib import Path

import discovery
from execution import Executor
from main import run
from selection import SelectionError, matching
from summary import Summary, passed_whole

PASS = "echo 'test result: ok. 1 passed; 0 failed'"
CLUSTER = f'[ -z "$DANSO_DEFER_LOG" ] || {{ echo t >>"$DANSO_DEFER_LOG"; exit 101; }}; {PASS}'


def suite(with_clusters=(), timeout=300, times=None, **scripts):
    tests = [discovery.Test(name, ["sh", "-c", script], Path(), is_rust=True) for name, script in scripts.items()]
    with contextlib.redirect_stdout(io.StringIO()) as output:
        summary = Summary(len(tests), nightly=0)
        run(tests, set(with_clusters), Executor(dict(os.environ), timeout), summary)
        if times:
            summary.write_times(times)
        return summary.finish(), output.getvalue()


class Runner(unittest.TestCase):
    def test_each_outcome_is_counted_once(self):
        passed, output = suite(
            with_clusters=["chosen"],
            chosen=CLUSTER,
            left=CLUSTER,
            lacking=f'printf "t\\tetcd\\n" >>"$DANSO_SKIP_LOG"; {PASS}',
            again=f'printf "t\\tmissed\\n" >>"$DANSO_RETRY_LOG"; {PASS}',
        )
        self.assertTrue(passed)
        self.assertIn("skipped  1 requiring etcd\nretried  again: missed\n", output)
        self.assertIn("2 passed, 0 failed, 1 skipped\n1 retried, 1 left to --full", output)

    def test_the_rest_is_whatever_has_not_passed_with_all_its_cases(self):
        with tempfile.TemporaryDirectory() as folder:
            times = Path(folder, "times.tsv")
            _, output = suite(
                times=times,
                whole=PASS,
                part=f'echo t >>"$DANSO_SHORTENED_LOG"; {PASS}',
                left=CLUSTER,
                lacking=f'echo t >>"$DANSO_SKIP_LOG"; {PASS}',
                bad="false",
            )
            self.assertEqual(passed_whole(times), {"whole"})
        self.assertIn("2 passed, 1 failed, 1 skipped", output)

    def test_a_test_fails_unless_it_reports_success(self):
        skip_then_fail = 'echo t >>"$DANSO_SKIP_LOG"; false'
        for script in ["true", f"{PASS}; false", PASS.replace("1", "0"), "kill -9 $$", skip_then_fail]:
            passed, output = suite(good=PASS, bad=script)
            self.assertFalse(passed, script)
            self.assertIn("FAILED   bad\n1 passed, 1 failed", output)

    def test_a_test_that_hangs_is_killed(self):
        passed, output = suite(timeout=0.1, hangs="exec sleep 600")
        self.assertFalse(passed)
        self.assertIn("killed after", output)

    def test_a_pattern_must_match(self):
        tests = [discovery.Test("a b::c", [], Path())]
        self.assertEqual(matching(tests, ["a b::*"]), {"a b::c"})
        self.assertRaises(SelectionError, matching, tests, ["a b::*", "renamed"])
