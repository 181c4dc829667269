"""Replaces a file 20 times through a temporary one."""

import os
import tempfile
from pathlib import Path

for _ in range(20):
    file, name = tempfile.mkstemp(prefix="state.", suffix=".tmp", dir=".")
    os.write(file, b"x")
    os.fsync(file)
    os.close(file)
    Path(name).rename("state")
