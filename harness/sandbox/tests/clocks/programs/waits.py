"""Prints the milliseconds that each wait for 200 ms has taken on its own clock."""

import asyncio
import multiprocessing
import select
import threading
import time

WAITS = {
    "sleep": time.sleep,
    "event": threading.Event().wait,
    "semaphore": lambda seconds: multiprocessing.Semaphore(0).acquire(timeout=seconds),
    "select": lambda seconds: select.select([], [], [], seconds),
    "asyncio": lambda seconds: asyncio.run(asyncio.sleep(seconds)),
}
for name, wait in WAITS.items():
    began = time.monotonic()
    wait(0.2)
    print("wait", name, (time.monotonic() - began) * 1000)
