"""Fails if clients were sold more than the one item of the shop."""

import json
import os

with open(os.environ["DANSO_HISTORY"], encoding="utf-8") as history:
    events = [json.loads(line) for line in history]
sold = sum(event.get("type") == "ok" and event.get("value") == "sold" for event in events)
assert sold <= 1, f"{sold} items were sold"
