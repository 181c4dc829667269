"""What a run folder must contain for a bug, if other bugs have an anomaly with the same name and text."""

from collections.abc import Callable
from itertools import pairwise
from pathlib import Path
from typing import Any

Document = dict[str, Any]


def count_nodes(run: Path) -> int:
    return len(list(run.glob("nodes/n*")))


def has_logged(run: Path, text: str) -> bool:
    return any(text in log.read_text(errors="replace") for log in run.glob("nodes/*/std*.log"))


def zxid(file: Path) -> int:
    """The first transaction of a log of ZooKeeper, or the last one of a snapshot, as in `snapshot.1a.gz`."""
    return int(file.name.split(".")[1], 16)


def needs_earlier_empty_log(data: Path) -> bool:
    """Whether the start of a ZooKeeper server fails at an empty log that is not its last."""
    logs = sorted(data.glob("log.*"), key=zxid)
    empty = [log for log in logs if log.stat().st_size == 0]
    if not empty:
        return False
    if empty[-1] != logs[-1]:
        return True
    # The last log is empty too. The server reads the logs in order, but not those that its snapshot covers.
    snapshot = max((zxid(file) for file in data.glob("snapshot.*") if file.stat().st_size > 0), default=0)
    return any(log in empty and zxid(successor) > snapshot for log, successor in pairwise(logs))


def may_fail_at_last_log(run: Path, anomaly: Document) -> bool:
    """True unless the files show the other cause, so that missing files do not hide the bug."""
    return not needs_earlier_empty_log(run / "nodes" / anomaly["failure"]["node"] / "data" / "version-2")


def has_followers(run: Path, _anomaly: Document) -> bool:
    return count_nodes(run) != 1


def has_single_node(run: Path, _anomaly: Document) -> bool:
    return count_nodes(run) == 1


def has_deleted_election(run: Path, _anomaly: Document) -> bool:
    return has_logged(run, "Attempting to delete candidate container: /election")


def has_abandoned_saga(run: Path, anomaly: Document) -> bool:
    return has_logged(run, f"Exception encountered when recovering workflow {anomaly['key']}:")


EVIDENCE: dict[str, Callable[[Path, Document], bool]] = {
    "zookeeper-2332": may_fail_at_last_log,
    "zookeeper-4643": has_followers,
    "frameworks/curator-724": has_deleted_election,
    "frameworks/jraft-1049": has_single_node,
    "frameworks/dbos-716": has_abandoned_saga,
}
