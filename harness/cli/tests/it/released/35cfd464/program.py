"""A program for the Python module of this release. Change it only to add to it."""

import typing

import danso


class Counter:
    def __init__(self) -> None:
        self.total = 0

    def add(self, amount: int) -> int:
        self.total += amount
        return self.total


def history(total: int) -> danso.Recorder:
    recorder = danso.Recorder()
    with recorder.operation(f="add", value=1, key="k", client="a", fails=ConnectionRefusedError) as operation:
        assert isinstance(operation, danso.Operation)
        operation.fail(reason="refused")
    with recorder.operation("add", 2, key="k") as operation:
        operation.result = total
    with recorder.operation("add", 4, key="k") as operation:
        operation.unknown(reason="timeout")
    return recorder


assert danso.binary()
assert typing.get_args(danso.Verdict) == ("valid", "invalid", "unknown")
assert issubclass(danso.UsageError, danso.Error) and issubclass(danso.ModelError, danso.Error)
assert [event["type"] for event in history(2).events()[1::2]] == ["fail", "ok", "info"]

history(2).save(path="history.jsonl")
options = dict(initial=None, params=None, consistency=None, timeout="5m", out="out", keep=True, args=())
danso.check(records="history.jsonl", model=Counter, **options).assert_valid()

wrong = danso.check(history(3), Counter)
found = wrong.anomalies[0]
wrong.assert_finds(anomaly=found.name)
assert not wrong and found == danso.Anomaly(found.name, "k", found.ops, found.because, found.explain)

load = dict(seed=2, time=1, faults="none", workload="register", nodes=1, processes=2, rate=30)
ran = danso.run(test="noop", settings={"load.timeout": "30s"}, check_live=False, out="out", args=(), **load)
assert ran == danso.Result("valid", ran.reason, [], ran.report, ran.folder, 2, ran.reproduce, ran.notes, ran.data)
assert ran and ran.report.parent == ran.folder
