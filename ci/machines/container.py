#!/usr/bin/env python3
"""Runs a command in an imitation of a default Docker container. It needs root, and x86-64.

The command gets its own network, processes and /dev, and Docker's 14 capabilities. The system calls fail
that danso uses and Docker's seccomp profile refuses.
"""

import argparse
import ctypes
import errno
import fcntl
import os
import socket
import struct
import subprocess
import sys

MOUNTS = """
mount -t tmpfs -o mode=755 dev /dev; cd /dev
mknod -m 666 null c 1 3; mknod -m 666 zero c 1 5; mknod -m 666 random c 1 8; mknod -m 666 urandom c 1 9
mkdir shm; mount -t tmpfs -o size=64m shm shm
ln -s /proc/self/fd fd; ln -s fd/0 stdin; ln -s fd/1 stdout; ln -s fd/2 stderr
mount --bind /proc/sys /proc/sys; mount -o remount,bind,ro /proc/sys
for point in $(awk '$2 ~ "^/sys" { print $2 }' /proc/mounts); do mount -o remount,bind,ro "$point"; done
"""
CAPABILITIES = {0, 1, 3, 4, 5, 6, 7, 8, 10, 13, 18, 27, 29, 31}
LAST_CAPABILITY = 40
# pivot_root, mount, umount2, sethostname, unshare, perf_event_open, setns, kcmp, bpf, userfaultfd, io_uring, the new
# calls for mounts, pidfd_getfd and mount_setattr.
REFUSED = [155, 165, 166, 170, 272, 298, 308, 312, 321, 323, *range(425, 434), 438, 442]
CLONE, SECCOMP, CLONE3 = 56, 317, 435
NEW_NAMESPACES, WAIT_KILLABLE_RECV = 0x7E020000, 1 << 5
LOAD, EQUAL, HAS, RETURN = 0x20, 0x15, 0x45, 0x06
ERRNO, ALLOW = 0x50000, 0x7FFF0000
PR_SET_SECCOMP, PR_CAPBSET_DROP, SIOCSIFFLAGS = 22, 24, 0x8914

Instruction = tuple[int, int, int, int]


def refusal(call: int, error: int, argument: int = 0, flags: int = 0) -> list[Instruction]:
    """Refuses a call, or with `flags` only if that argument has one of them."""
    refuse = (RETURN, 0, 0, ERRNO | error)
    if not flags:
        return [(LOAD, 0, 0, 0), (EQUAL, 0, 1, call), refuse]
    return [(LOAD, 0, 0, 0), (EQUAL, 0, 3, call), (LOAD, 0, 0, 16 + 8 * argument), (HAS, 0, 1, flags), refuse]


def prctl(*arguments: int | bytes) -> None:
    if ctypes.CDLL(None, use_errno=True).prctl(*arguments, 0, 0) != 0:
        sys.exit(f"prctl: {os.strerror(ctypes.get_errno())}")


def restrict(is_old: bool) -> None:
    program = refusal(CLONE3, errno.ENOSYS) + refusal(CLONE, errno.EPERM, 0, NEW_NAMESPACES)
    for call in REFUSED:
        program += refusal(call, errno.EPERM)
    if is_old:
        program += refusal(SECCOMP, errno.EINVAL, 1, WAIT_KILLABLE_RECV)
    program.append((RETURN, 0, 0, ALLOW))
    code = ctypes.create_string_buffer(b"".join(struct.pack("HBBI", *it) for it in program))
    prctl(PR_SET_SECCOMP, 2, struct.pack("HP", len(program), ctypes.addressof(code)))
    for capability in set(range(LAST_CAPABILITY + 1)) - CAPABILITIES:
        prctl(PR_CAPBSET_DROP, capability, 0)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--user", type=int, help="run as this user and group")
    parser.add_argument("--before-5.19", dest="is_old", action="store_true", help="with the seccomp of Linux 5.5-5.18")
    parser.add_argument("command", nargs=argparse.REMAINDER)
    options = parser.parse_args()
    if os.getpid() != 1:
        flags = ["--net", "--pid", "--mount", "--ipc", "--fork", "--mount-proc", "--kill-child"]
        os.execvp("unshare", ["unshare", *flags, sys.executable, *sys.argv])
    with socket.socket() as any_socket:
        fcntl.ioctl(any_socket, SIOCSIFFLAGS, struct.pack("16sH22x", b"lo", 1))
    subprocess.run(["sh", "-ec", MOUNTS], check=True)
    restrict(options.is_old)
    if options.user is not None:
        os.setgroups([])
        os.setgid(options.user)
        os.setuid(options.user)
    # The shell stays the first process, and adopts orphans.
    os.execvp("sh", ["sh", "-c", '"$@"; exit $?', "sh", *options.command])


if __name__ == "__main__":
    main()
