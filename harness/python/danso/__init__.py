"""Runs danso from Python tests. `danso help python` shows the manual.

    danso.run("seats.toml").assert_valid()

    recorder = danso.Recorder()
    with recorder.operation("hold", user, key=seat) as operation:
        operation.result = service.hold(seat, user)
    danso.check(recorder, model=Seat).assert_valid()
"""

from ._check import check
from ._errors import Error, ModelError, UsageError
from ._hunt import Finding, HuntResult, hunt
from ._process import binary
from ._recorder import Operation, Recorder
from ._result import Anomaly, Result, Verdict
from ._run import run

__all__ = [
    "Anomaly",
    "Error",
    "Finding",
    "HuntResult",
    "ModelError",
    "Operation",
    "Recorder",
    "Result",
    "UsageError",
    "Verdict",
    "binary",
    "check",
    "hunt",
    "run",
]
