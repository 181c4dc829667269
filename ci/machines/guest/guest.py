"""Runs shell commands in a QEMU guest that has Debian's kernel and packages, and no network."""

import hashlib
import re
import shlex
import shutil
import subprocess
import tempfile
from dataclasses import dataclass
from pathlib import Path

ROOT = Path(__file__).resolve().parents[3]
CACHE = ROOT / "target" / "guest"
SUITE = "bookworm"
BASE = ["busybox-static", "kmod", "base-files", "bash", "dash", "coreutils", "util-linux", "mount", "python3"]
BOOT_MODULES = ["virtio_pci", "virtio_blk", "crc32c_generic", "ext4"]
# It is on the command line of every guest's kernel, so that a program can tell where it runs.
MARK = "danso_guest"
EXIT = "the guest's script has ended with"

FIRST_STAGE = """#!/busybox sh
/busybox mkdir -p /dev /new
/busybox mount -t devtmpfs dev /dev
for module in /*.ko; do /busybox insmod $module; done
/busybox mount -t ext4 /dev/vda /new
/busybox mkdir -p /new{root}
/busybox mount -t ext4 /dev/vdb /new{root}
exec /busybox switch_root /new /bin/bash {root}/second-stage
"""
SECOND_STAGE = """export PATH=/usr/bin:/bin:/usr/sbin:/sbin:/usr/lib/jvm/default-java/bin:/applets HOME=/root
mkdir -p /proc /sys /applets
mount -t proc proc /proc; mount -t sysfs sys /sys; mount -t devtmpfs dev /dev
dmesg -n 1; mkdir /dev/shm; mount -t tmpfs shm /dev/shm; mount -t cgroup2 cgroup /sys/fs/cgroup
ln -s /proc/self/fd /dev/fd; ln -s gcc /usr/bin/cc; busybox --install -s /applets
printf 'root:x:0:0::/root:/bin/sh\\nnobody:x:65534:65534::/:/bin/sh\\n' >/etc/passwd
echo tcpdump:x:100:65534::/:/bin/sh >>/etc/passwd
echo 127.0.0.1 localhost >/etc/hosts; hostname localhost; ip link set lo up
echo 16777216 >/proc/sys/net/core/rmem_max  # an emulated switch reads packets late
modprobe -a tun fuse loop; chmod 666 /dev/net/tun /dev/fuse; chmod 1777 /tmp
cd {root}; bash script </dev/null > >(cat) 2>&1
status=$?; sleep 1; echo "{exit} $status"
poweroff -f -n
"""


@dataclass(frozen=True)
class Machine:
    """A processor, by the name that Debian uses, and how to emulate it."""

    debian: str
    qemu: str
    console: str


MACHINES = {
    # This processor has branch protection and pointer authentication, as Apple's have.
    "aarch64": Machine("arm64", "qemu-system-aarch64 -machine virt -cpu max,pauth-impdef=on,sve=off", "ttyAMA0"),
    "x86_64": Machine("amd64", "qemu-system-x86_64 -machine q35 -cpu max", "ttyS0"),
}


def call(*command: str | Path) -> str:
    """The output of a command that must succeed."""
    return subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True, cwd=ROOT).stdout


def make_image(folder: Path, image: Path) -> None:
    call("mke2fs", "-q", "-F", "-t", "ext4", "-O", "^has_journal", "-d", folder, image, "6G")


def system(machine: Machine, packages: list[str]) -> Path:
    """The folder with the kernel, its initramfs and the root file system. They are made only once."""
    names = ",".join([f"linux-image-{machine.debian}", *BASE, *packages])
    first_stage = FIRST_STAGE.format(root=shlex.quote(str(ROOT)))
    folder = CACHE / hashlib.sha256(f"{SUITE} {names} {first_stage}".encode()).hexdigest()[:12]
    if folder.exists():
        return folder
    with tempfile.TemporaryDirectory(dir=CACHE) as scratch:
        tree, boot, made = (Path(scratch, name) for name in ("tree", "boot", "made"))
        # The packages are only unpacked, since their scripts may be for another processor.
        call("mmdebstrap", "--variant=extract", f"--arch={machine.debian}", f"--include={names}", SUITE, tree)
        [kernel] = tree.glob("boot/vmlinuz-*")
        version = kernel.name.removeprefix("vmlinuz-")
        call("depmod", "-b", tree, version)
        boot.mkdir()
        modules = call("modprobe", "-d", tree, "-S", version, "--show-depends", "-a", *BOOT_MODULES)
        for number, module in enumerate(dict.fromkeys(re.findall(r"insmod (\S+)", modules))):
            shutil.copy(module, boot / f"{number:02}.ko")
        shutil.copy(tree / "bin/busybox", boot)
        (boot / "init").write_text(first_stage)
        (boot / "init").chmod(0o755)
        made.mkdir()
        subprocess.run("find . | cpio --quiet -o -H newc >../made/initramfs", shell=True, check=True, cwd=boot)
        shutil.copy(kernel, made / "kernel")
        make_image(tree, made / "root")
        return made.rename(folder)


def run(processor: str, packages: list[str], files: list[Path], script: str, minutes: int, show: bool) -> str:
    """The output of `script`, which must succeed. It finds these files of the checkout at their usual paths."""
    machine, root = MACHINES[processor], shlex.quote(str(ROOT))
    CACHE.mkdir(parents=True, exist_ok=True)
    folder = system(machine, packages)
    with tempfile.TemporaryDirectory(dir=CACHE) as scratch:
        tree, image = Path(scratch, "tree"), Path(scratch, "image")
        for file in files:
            copy = tree / file.relative_to(ROOT)
            copy.parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(file, copy, follow_symlinks=False)
        (tree / "second-stage").write_text(SECOND_STAGE.format(root=root, exit=EXIT))
        (tree / "script").write_text(script)
        make_image(tree, image)
        command = f"timeout --foreground {minutes}m {machine.qemu} -smp 2 -m 4G -nic none -no-reboot".split()
        command += ["-display", "none", "-serial", "stdio", "-snapshot"]
        command += ["-kernel", f"{folder}/kernel", "-initrd", f"{folder}/initramfs"]
        command += ["-append", f"console={machine.console} quiet panic=-1 {MARK}=1"]
        for disk in (folder / "root", image):
            command += ["-drive", f"file={disk},format=raw,if=virtio"]
        output = ""
        with subprocess.Popen(
            command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, text=True, errors="replace"
        ) as qemu:
            for line in qemu.stdout or []:
                output += line
                if show:
                    print(line, end="", flush=True)
    if f"{EXIT} 0" not in output:
        raise SystemExit(f"{'' if show else output}the guest has failed, or took over {minutes} minutes")
    return output
