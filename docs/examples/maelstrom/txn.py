#!/usr/bin/env python3
"""Lists and registers on the first node; the others forward requests to it. With `--dirty` some
transactions abort halfway without rolling back their appends."""
import copy
import random
import sys
from maelstrom import Node

node, store = Node(), {}
dirty = "--dirty" in sys.argv


@node.on("txn")
def txn(message):
    if node.id != node.ids[0]:
        return node.forward(message, node.ids[0])
    done = []
    for f, key, value in message["body"]["txn"]:
        if dirty and done and random.random() < 0.1:
            return node.reply(message, {"type": "error", "code": 14, "text": "abort"})
        if f == "append":
            store.setdefault(key, []).append(value)
        elif f == "w":
            store[key] = value
        done.append([f, key, copy.copy(store.get(key)) if f == "r" else value])
    node.reply(message, {"type": "txn_ok", "txn": done})


node.run()
