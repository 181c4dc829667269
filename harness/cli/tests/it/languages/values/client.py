"""Answers with a new fraction of the type that the operation names. There are no tags."""

import json
import os
import sys

for line in sys.stdin:
    request = json.loads(line)
    is_text = request["value"] == "text" or "ONLY_TEXT" in os.environ
    value = f"{request['op']}.99" if is_text else request["op"] + 0.5
    if request["f"] == "tags":
        value = []
    print(json.dumps({"op": request["op"], "type": "ok", "value": value}), flush=True)
