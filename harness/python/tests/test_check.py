import collections
import os
import subprocess
import sys
import threading
from pathlib import Path
from unittest import mock

import danso
from support import Seat, TestCase, recorded, wait_until

BOOKED_TWICE = [("hold", 1, "held"), ("hold", 2, "held")]


class CheckTest(TestCase):
    def test_a_valid_history_leaves_no_files(self):
        history = recorded(("hold", 1, "held"), ("hold", 2, "taken"), ("look", None, 1))
        result = danso.check(history, model=Seat)
        self.assertTrue(result)
        self.assertEqual((result.verdict, result.anomalies, result.report), ("valid", [], None))
        self.assertEqual(os.listdir("danso-runs/checks"), [])
        self.assertRaisesRegex(AssertionError, "expected an anomaly, but the verdict is valid", result.assert_finds)
        self.assertTrue(danso.check(history, model=Seat, keep=True).report.is_file())

    def test_an_anomaly_is_shown_with_its_report(self):
        with self.assertLogs("danso", "WARNING") as log:
            result = danso.check(recorded(*BOOKED_TWICE), model=Seat)
        self.assertFalse(result)
        [anomaly] = result.anomalies
        self.assertEqual((anomaly.key, sorted(anomaly.ops)), ("12A", [1, 3]))
        self.assertIn("taken", anomaly.because)
        self.assertTrue(result.report.is_file())
        with self.assertRaises(AssertionError) as raised:
            result.assert_valid()
        for text in [str(raised.exception), repr(result), log.output[0]]:
            for part in [anomaly.name, anomaly.because, str(result.report)]:
                self.assertIn(part, text)
        result.assert_finds(anomaly.name)
        self.assertRaisesRegex(AssertionError, "expected lost-write", result.assert_finds, "lost-write")
        again = f". {sys.prefix}/bin/activate; {result.reproduce}"
        self.assertEqual(subprocess.run(again, shell=True, capture_output=True).returncode, 1)

    def test_unknown_passes_no_assertion(self):
        with self.assertLogs("danso", "WARNING"):
            result = danso.check([], model=Seat)
        self.assertEqual(result.verdict, "unknown")
        for assertion in [lambda: bool(result), lambda: not result, result.assert_valid, result.assert_finds]:
            self.assertRaisesRegex(AssertionError, "unknown: ", assertion)

    def test_a_local_class_checks_records(self):
        limit = 2

        class Tickets:
            def __init__(self):
                self.sold = collections.defaultdict(lambda: 0)

            def buy(self, show, count):
                if self.sold[show] + count > limit:
                    return False
                self.sold[show] += count
                return True

        def records(second):
            yield {"client": 1, "op": "buy", "value": ["opera", 2], "result": True, "start": 1, "end": 2}
            yield {"client": 2, "op": "buy", "value": ["opera", 1], "result": second, "start": 3, "end": 4}

        danso.check(records(False), model=Tickets).assert_valid()
        with self.assertLogs("danso"):
            danso.check(records(True), model=Tickets).assert_finds()

    def test_a_class_of_a_script_without_a_file(self):
        script = (
            "import danso\n"
            "class Echo:\n"
            "    def say(self, word): return word\n"
            "print(danso.check([dict(op='say', value=1, result=2, start=1, end=2)], Echo).verdict)"
        )
        ran = subprocess.run([sys.executable, "-c", script], capture_output=True, text=True)
        self.assertEqual(ran.stdout, "invalid\n", ran.stderr)

    def test_a_built_in_model_takes_options_and_a_file(self):
        recorded(("read", None, "5")).save("history.jsonl")
        danso.check(Path("history.jsonl"), "register", initial="5", timeout=100).assert_valid()
        with self.assertLogs("danso"):
            danso.check("history.jsonl", "register", params={"initial": 5}).assert_finds()

    def test_a_model_that_fails_is_an_error_and_the_history_stays(self):
        class Raises(Seat):
            def hold(self, user):
                return {}[user]

        class Exits(Seat):
            def hold(self, user):
                sys.exit(3)

        class Hangs(Seat):
            def hold(self, user):
                while True:
                    threading.Event().wait(0.01)

        for model, params, shown in [
            (Raises, {}, "return {}[user]"),
            (Exits, {}, "sys.exit(3)"),
            (Hangs, {"timeout": "3s"}, "wait(0.01)"),
        ]:
            with self.assertRaises(danso.ModelError) as raised:
                danso.check(recorded(*BOOKED_TWICE), model, params=params)
            self.assertIn(shown, str(raised.exception))
            self.assertTrue(Path(str(raised.exception).split()[-1]).is_file())
        wait_until(lambda: threading.active_count() == 1, "the model's threads have ended")

    def test_bad_arguments_are_named(self):
        history = recorded(*BOOKED_TWICE)
        for message, call in [
            ("did you mean `register`", lambda: danso.check(history, "regster")),
            ("the model Operation cannot be loaded", lambda: danso.check(history, danso.Operation)),
            ("pass a class", lambda: danso.check(history, Seat())),
            ("record 1 is 'op'", lambda: danso.check({"op": "read"}, "register")),
            ("record 2: <object", lambda: danso.check([{}, {"op": object()}], "register")),
            ("args is a list", lambda: danso.check(history, "register", args="--lenient")),
            ("missing.toml", lambda: danso.run("missing.toml")),
            ("not a TOML value", lambda: danso.run("noop", settings={"params.keys": None})),
        ]:
            self.assertRaisesRegex(danso.UsageError, message, call)

    def test_the_binary_is_that_of_the_wheel(self):
        self.assertEqual(danso.binary(), Path(sys.prefix, "bin/danso"))
        with mock.patch.dict(os.environ, DANSO_BIN="missing"):
            self.assertRaisesRegex(danso.UsageError, "DANSO_BIN is missing", danso.binary)
        # An exit code alone is not a verdict.
        with mock.patch.dict(os.environ, DANSO_BIN="/bin/true"):
            self.assertRaisesRegex(danso.Error, "exited with 0", danso.check, [], "register")
