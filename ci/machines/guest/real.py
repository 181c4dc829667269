"""Runs the probe under a real fault, without danso, and prints what it observes.

    real.py FAULT PROBE

It sets the clock and the packet filter of its machine, so it refuses to run anywhere but in a guest.
"""

import subprocess
import sys
import time
from pathlib import Path

from guest import MARK

# The seconds before, during and after a fault.
BEFORE, DURING, AFTER = 2.5, 4.5, 6
WAIT_MS, STEP_SECONDS, RATE = 1000, 2, 0.9
NEAR, FAR = "10.9.0.1", "10.9.0.2"
USUAL_TICK = 10_000


def shell(script: str) -> None:
    subprocess.run(["sh", "-ec", script], check=True, stdout=subprocess.DEVNULL)


def change_clock(fault: str, direction: int) -> None:
    if fault == "drift":
        shell(f"busybox adjtimex -t {round(USUAL_TICK * RATE) if direction > 0 else USUAL_TICK}")
    else:
        step = direction * STEP_SECONDS * (1 if fault == "ahead" else -1)
        time.clock_settime(time.CLOCK_REALTIME, time.time() + step)


def clocks(fault: str, probe: str) -> None:
    with subprocess.Popen([probe, "clocks", "127.0.0.1", str(WAIT_MS)]) as node:
        time.sleep(BEFORE)
        change_clock(fault, 1)
        time.sleep(DURING * (RATE if fault == "drift" else 1))
        change_clock(fault, -1)
        time.sleep(AFTER)
        node.kill()


def boot_host() -> None:
    shell(f"""ip netns add far; ip link add cable type veth peer name eth0 netns far; ip link set cable master lan up
              ip -n far link set eth0 address 02:00:00:00:00:02 up; ip -n far address add {FAR}/24 dev eth0""")


def start_server(probe: str) -> subprocess.Popen[bytes]:
    server = subprocess.Popen(["ip", "netns", "exec", "far", probe, "serve", FAR], stdout=subprocess.PIPE)
    assert server.stdout and server.stdout.readline()
    return server


def connections(fault: str, probe: str) -> None:
    shell(f"""ip link add lan address 02:00:00:00:00:01 up type bridge; ip address add {NEAR}/24 dev lan
              ip link add spare up master lan type dummy; nft add table inet cut""")
    boot_host()
    server = start_server(probe)
    with subprocess.Popen([probe, "connect", NEAR, FAR]) as client:
        time.sleep(BEFORE)
        if fault == "partition":
            shell("nft 'add chain inet cut incoming { type filter hook input priority 0; policy drop; }'")
        else:
            if fault == "power-failure":
                shell("ip link delete cable; ip netns delete far")
            server.kill()
        time.sleep(DURING)
        shell("nft delete table inet cut")
        if fault == "power-failure":
            boot_host()
        if fault != "partition":
            server = start_server(probe)
        time.sleep(AFTER)
        client.kill()
    server.kill()
    shell("ip link delete cable; ip link delete spare; ip link delete lan; ip netns delete far")


FAULTS = {
    "ahead": clocks,
    "behind": clocks,
    "drift": clocks,
    "partition": connections,
    "kill": connections,
    "power-failure": connections,
}

if __name__ == "__main__":
    if f"{MARK}=1" not in Path("/proc/cmdline").read_text().split():
        sys.exit("this is not a guest: run ci/machines/guest/compare.py")
    FAULTS[sys.argv[1]](*sys.argv[1:3])
