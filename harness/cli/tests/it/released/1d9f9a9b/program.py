"""A program for what this release added to the Python module. Change it only to add to it."""

import json

from uploads.client import Client
from uploads.model import File

import danso

if __name__ == "__main__":
    # Only the client's `next_operation` can choose a chunk or a commit.
    result = danso.run("uploads/uploads.toml", client=Client, model=File, seed=2, faults="none", time="2s")
    result.assert_valid()
    events = map(json.loads, (result.folder / "history.jsonl").read_text().splitlines())
    assert {"chunk", "commit"} <= {event.get("f") for event in events if event.get("type") == "ok"}
    assert result.data["judgement"]["doubts"] == []
