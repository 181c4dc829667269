#!/usr/bin/env python3
"""Cross-compiles danso for aarch64, and tests it in an emulated machine.

    ci/machines/guest/arm.py [clocks] [points] [disks] [switch] [skipping] [runs]     # all by default

`ci/nightly arm` installs what it needs. Nothing else has been tried on aarch64: neither pages of 16 or 64 KiB, nor the
preloaded clock library, nor the preconfigured systems. The workflow `aarch64`, for real hardware, has not run yet.
"""

import json
import os
import shlex
import sys
from pathlib import Path

import guest
from guest import ROOT

TARGET = "aarch64-unknown-linux-gnu"
FOLDER = ROOT / "target" / "arm"
PACKAGES = ["gcc", "libc6-dev", "musl-tools", "golang-go", "default-jdk-headless", "nodejs", "strace"]
PACKAGES += ["etcd-server", "etcd-client", "redis-server", "e2fsprogs", "iproute2", "nftables", "tcpdump"]
PACKAGES += ["findutils", "grep", "sed", "procps", "libc-bin"]

# For each part, its package, its test program and the arguments. The guest has no compiler for Rust or Erlang.
TESTS = {
    "clocks": ("sandbox", "clocks", "--skip kinds::rust --skip kinds::erlang"),
    "points": ("cli", "it", "intercept::"),
    "skipping": ("cli", "it", "skip_idle::each_wait"),
    "disks": ("sandbox", "disk", ""),
    # One at a time, since an emulated processor that runs several drops packets.
    "switch": ("sandbox", "network", r"--list | grep -Eo '(root_tun|rootless_veth)(::\w+)+' | xargs -n1 $test --exact"),
}


def build() -> dict[str, Path]:
    """The programs, by name."""
    os.environ["CARGO_TARGET_AARCH64_UNKNOWN_LINUX_GNU_LINKER"] = "aarch64-linux-gnu-gcc"
    command = f"cargo test --no-run --locked --target {TARGET} -p danso -p danso-sandbox".split()
    command += [f"--target-dir={FOLDER}", "--message-format=json-render-diagnostics"]
    messages = map(json.loads, guest.call(*command, *(f"--test={test}" for _, test, _ in TESTS.values())).splitlines())
    return {it["target"]["name"]: Path(it["executable"]) for it in messages if it.get("executable")}


def main() -> None:
    parts = sys.argv[1:] or [*TESTS, "runs"]
    if not set(parts) <= {*TESTS, "runs"}:
        sys.exit(__doc__)
    programs = build()
    quoted = {name: shlex.quote(str(path)) for name, path in programs.items()}
    script = f"export DANSO_NO_SKIPS=1 RUST_TEST_THREADS=2; mkdir -p target/arm/tmp target/arm/{TARGET}/tmp; failed=0\n"
    for part in parts:
        if part in TESTS:
            package, test, arguments = TESTS[part]
            script += f"(cd harness/{package} && test={quoted[test]} && $test {arguments}) || failed=1\n"
        else:
            script += f"{quoted['danso']} suite ci/machines/guest/arm --jobs 1 || failed=1\n"
    sources = guest.call("git", "ls-files", "-z", "ci/machines/guest", "ci/crates/testing", "docs/examples", "harness")
    files = [ROOT / name for name in sources.split("\0") if name]
    files += programs.values()
    if "running 0 tests" in guest.run("aarch64", PACKAGES, files, script + "exit $failed", minutes=120, show=True):
        sys.exit("a part has no tests: correct TESTS")


if __name__ == "__main__":
    main()
