"""What the tests share. They run against an installed wheel: see harness/cli/tests/it/python.rs."""

import os
import tempfile
import time
import unittest

import danso


class TestCase(unittest.TestCase):
    """A test in an empty current folder."""

    def setUp(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.addCleanup(os.chdir, os.getcwd())
        os.chdir(folder.name)


class Seat:
    def __init__(self):
        self.user = None

    def hold(self, user):
        if self.user is not None:
            return "taken"
        self.user = user
        return "held"

    def look(self):
        return self.user


def recorded(*operations):
    """A history of operations (f, value, result), one after the other."""
    recorder = danso.Recorder()
    for f, value, result in operations:
        with recorder.operation(f, value, key="12A") as operation:
            operation.result = result
    return recorder


def wait_until(condition, what):
    deadline = time.monotonic() + 120
    while not condition():
        assert time.monotonic() < deadline, f"timed out waiting until {what}"
        time.sleep(0.02)
