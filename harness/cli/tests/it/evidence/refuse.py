"""Runs a command with a system call refused, as it is on another machine.

usage: refuse.py 5.15|wsl|pidfd_getfd|pivot_root COMMAND...
"""

import ctypes
import errno
import os
import struct
import sys

SECCOMP, PIVOT_ROOT = {"x86_64": (317, 155), "aarch64": (277, 41)}[os.uname().machine]
# The number of the call, the flag in its second argument that is refused or 0 for any call, and the error.
REFUSED: dict[str, tuple[int, int, int]] = {
    "5.15": (SECCOMP, 1 << 5, errno.EINVAL),  # seccomp does not know WAIT_KILLABLE_RECV
    "wsl": (SECCOMP, 1 << 3, errno.EBUSY),  # a listener exists already
    "pidfd_getfd": (438, 0, errno.EPERM),
    "pivot_root": (PIVOT_ROOT, 0, errno.EPERM),
}
LOAD, EQUAL, HAS, RETURN = 0x20, 0x15, 0x45, 0x06
PR_SET_SECCOMP, PR_SET_NO_NEW_PRIVS = 22, 38

number, flag, error = REFUSED[sys.argv[1]]
program = [
    (LOAD, 0, 0, 0),
    (EQUAL, 0, 3, number),
    (LOAD, 0, 0, 24),
    (HAS, 0, 1 if flag else 0, flag),
    (RETURN, 0, 0, 0x50000 | error),
    (RETURN, 0, 0, 0x7FFF0000),
]
code = ctypes.create_string_buffer(b"".join(struct.pack("HBBI", *line) for line in program))
libc = ctypes.CDLL(None)
assert libc.prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) == 0
assert libc.prctl(PR_SET_SECCOMP, 2, struct.pack("HP", len(program), ctypes.addressof(code)), 0, 0) == 0
os.execvp(sys.argv[2], sys.argv[2:])
