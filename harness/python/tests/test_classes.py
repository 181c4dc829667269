import os
import subprocess
from pathlib import Path

import danso
from support import Seat, TestCase

# The class replaces this client.
TEST = """
workload = { ops = { look = { reads = true } } }
load     = { processes = 1, rate = 20, time = "500ms", timeout = "60s" }
target   = { kind = "process", nodes = 1, command = ["sleep", "600"], ready = "run true" }
client   = { kind = "http", ops = { look = { send = "GET /", ok = { 200 = "json" } } } }
"""


class Client:
    def look(self):
        return os.environ.get("ANSWER")


class ClassesTest(TestCase):
    def setUp(self):
        super().setUp()
        Path("test.toml").write_text(TEST)
        self.wrong = {"client": Client, "model": Seat, "faults": [], "settings": {"client.env.ANSWER": "mallory"}}

    def assert_reproduces(self, command):
        environment = {**os.environ, "PATH": f"{danso.binary().parent}:{os.environ['PATH']}"}
        ran = subprocess.run(command, shell=True, env=environment, capture_output=True, text=True)
        self.assertEqual(ran.returncode, 1, ran)
        self.assertIn("non-linearizable", ran.stdout + ran.stderr)

    def test_a_run_takes_classes_and_can_be_repeated(self):
        danso.run("test.toml", client=Client, model=Seat, faults=[]).assert_valid()
        with self.assertLogs("danso"):
            result = danso.run("test.toml", **self.wrong)
        self.assert_reproduces(result.reproduce)

    def test_a_hunt_takes_classes(self):
        with self.assertLogs("danso"):
            args = ["--shrink=0s", "--time=1s"]
            result = danso.hunt("test.toml", until_found=True, jobs=1, args=args, **{**self.wrong, "faults": "pause"})
        result.assert_finds(result.found[0].anomalies[0])
        self.assertRaisesRegex(AssertionError, "mallory", result.assert_valid)
        self.assertTrue(result.report.is_file())
        self.assert_reproduces(result.found[0].reproduce + " --times 1")

    def test_a_class_must_be_importable(self):
        class Local(Client):
            pass

        self.assertRaisesRegex(danso.UsageError, "top level", danso.run, "test.toml", client=Local)
        self.assertRaisesRegex(danso.UsageError, "pass a class", danso.hunt, "test.toml", model=Seat())
