import os
import signal
import subprocess
import sys
from pathlib import Path

import danso
from support import TestCase, wait_until

# The node only waits, and the client answers every read with the variable ANSWER.
TEST = """
workload = { model = "register", ops = { read = { reads = true } } }
load     = { processes = 1, rate = 20, time = "10m", timeout = "60s" }

[target]
kind     = "process"
nodes    = 1
command  = ["sh", "-c", "echo up; exec sleep 600"]
ready    = "log up"
setup    = "touch started"
teardown = "touch stopped"

[client]
kind    = "command"
command = ["sh", "{dir}/client.sh"]
env     = { ANSWER = "null" }
"""
CLIENT = r"""
while read -r request; do
    op=${request#*'"op":'}
    echo "{\"op\": ${op%%[!0-9]*}, \"type\": \"ok\", \"value\": $ANSWER}"
done
"""


def descendants(pid):
    children = [child for file in Path(f"/proc/{pid}/task").glob("*/children") for child in read(file).split()]
    return children + [found for child in children for found in descendants(child)]


def read(file):
    try:
        return Path(file).read_text()
    except (FileNotFoundError, ProcessLookupError):
        return ""


def is_running(pid):
    return read(f"/proc/{pid}/stat").rpartition(") ")[2][:1] not in ("", "Z")


class RunTest(TestCase):
    def setUp(self):
        super().setUp()
        Path("test.toml").write_text(TEST)
        Path("client.sh").write_text(CLIENT)

    def test_a_run_returns_the_verdict_the_anomalies_and_the_report(self):
        with self.assertLogs("danso"):
            result = danso.run(Path("test.toml"), seed=7, time=0.5, faults=[], settings={"client.env.ANSWER": 987})
        self.assertEqual((result.verdict, result.seed), ("invalid", 7))
        self.assertIn("987", result.anomalies[0].because)
        self.assertEqual(result.report, Path("danso-runs/latest/report.html").resolve())
        self.assertTrue(result.report.is_file())

    def test_a_system_that_does_not_start_is_an_error(self):
        settings = {"target.command": ["sh", "-c", "echo no database; exit 1"]}
        self.assertRaisesRegex(danso.Error, "no database", danso.run, "test.toml", settings=settings)

    def test_nothing_outlives_an_interrupted_test(self):
        script = "import danso, signal; signal.signal(2, signal.default_int_handler); danso.run('test.toml')"
        for number in [signal.SIGINT, signal.SIGKILL]:
            test = subprocess.Popen([sys.executable, "-c", script], start_new_session=True, stderr=subprocess.DEVNULL)
            self.addCleanup(test.kill)
            wait_until(Path("started").exists, "the node has started")
            processes = descendants(test.pid)
            self.assertGreaterEqual(len(processes), 3)
            os.killpg(test.pid, number)
            self.assertNotEqual(test.wait(), 0)
            if number == signal.SIGINT:
                self.assertFalse(is_running(processes[0]), "the call returns after danso has ended")
            wait_until(lambda: not any(map(is_running, processes)), "all processes have ended")  # noqa: B023
            self.assertTrue(Path("stopped").exists(), "danso has stopped in an orderly way")
            os.remove("started")
            os.remove("stopped")
