"""Makes layers from this machine's files, and writes images in the format of `docker save`."""

import hashlib
import io
import json
import os
import platform
import re
import subprocess
import tarfile
import tempfile
from collections.abc import Mapping, Sequence
from pathlib import Path

# A fixed time gives equal layers equal digests.
TIME = 1_700_000_000


class Layer:
    """The entries of a layer. It has the symbolic links and folders that lead to each file."""

    def __init__(self, *lower: "Layer") -> None:
        self.entries: dict[Path, tuple[tarfile.TarInfo, Path | bytes | None]] = {}
        self.inherited = {path: entry for layer in lower for path, entry in layer.entries.items()}

    def add(self, path: Path, kind: bytes, mode: int, content: Path | bytes | None = None) -> tarfile.TarInfo:
        parent = path.parent
        if parent != parent.parent and parent not in self.entries:
            if parent in self.inherited:
                below = self.inherited[parent][0]
                self.folder(str(parent), below.mode, below.uid)
            else:
                self.folder(str(parent))
        info = tarfile.TarInfo(str(path.relative_to("/")))
        info.type, info.mode, info.mtime = kind, mode, TIME
        self.entries[path] = (info, content)
        return info

    def folder(self, path: str, mode: int = 0o755, owner: int = 0) -> None:
        info = self.add(Path(path), tarfile.DIRTYPE, mode)
        info.uid = info.gid = owner

    def text(self, path: str, text: str, mode: int = 0o644) -> None:
        self.add(Path(path), tarfile.REGTYPE, mode, text.encode()).size = len(text.encode())

    def symlink(self, path: str, target: str) -> None:
        self.add(Path(path), tarfile.SYMTYPE, 0o777).linkname = target

    def delete(self, path: str) -> None:
        """Hides a file of a lower layer."""
        self.text(str(Path(path).with_name(f".wh.{Path(path).name}")), "")

    def copy(self, path: Path) -> None:
        """Adds a file of this machine at the same path."""
        current = Path("/")
        for index, part in enumerate(path.parts[1:], 2):
            current = current.parent if part == ".." else current / part
            if current.is_symlink():
                if current not in self.inherited:
                    self.symlink(str(current), os.readlink(current))
                self.copy(current.parent.joinpath(os.readlink(current), *path.parts[index:]))
                return
        if current.is_file() and current not in self.inherited:
            status = current.stat()
            info = self.add(current, tarfile.REGTYPE, status.st_mode & 0o777, current)
            # Python and Java compare their caches with these times.
            info.size, info.mtime = status.st_size, int(status.st_mtime)

    def programs(self, *paths: Path) -> None:
        """Adds programs or libraries, and the libraries that they need."""
        # ldd also fails for a script, which needs no libraries.
        found = subprocess.run(["ldd", *paths], capture_output=True, text=True, check=False).stdout
        libraries = sorted(set(re.findall(r"(/\S+) \(0x", found)))
        for path in [*paths, *map(Path, libraries)]:
            if not path.exists():
                raise SystemExit(f"{path} not found: install its Debian package")
            self.copy(path)
        # It names the libraries that are outside of the usual folders.
        self.copy(Path("/etc/ld.so.cache"))

    def tree(self, root: Path, without: Sequence[str] = ()) -> None:
        """Adds the files below `root`, except those with a component in `without`."""
        if not root.is_dir():
            raise SystemExit(f"{root} not found: install its Debian package")
        files = [path for path in sorted(root.rglob("*")) if not set(path.relative_to(root).parts) & set(without)]
        for path in files:
            self.copy(path)
        if libraries := [path for path in files if path.suffix == ".so" and path.exists()]:
            self.programs(*libraries)

    def archive(self) -> bytes:
        output = io.BytesIO()
        with tarfile.open(fileobj=output, mode="w") as tar:
            for _, (info, content) in sorted(self.entries.items()):
                data = content.read_bytes() if isinstance(content, Path) else content
                tar.addfile(info, None if data is None else io.BytesIO(data))
        return output.getvalue()


def save(path: Path, layers: Sequence[Layer], settings: Mapping[str, object]) -> None:
    """Writes an image. The file appears when it is complete."""
    with tempfile.TemporaryDirectory(dir=path.parent) as folder:
        with tarfile.open(Path(folder, path.name), "w") as tar:

            def add(name: str, data: bytes) -> str:
                """Stores `data` as `name`, in which {} is its digest, and returns the digest."""
                digest = hashlib.sha256(data).hexdigest()
                info = tarfile.TarInfo(name.format(digest))
                info.size = len(data)
                tar.addfile(info, io.BytesIO(data))
                return digest

            digests = [add("{}/layer.tar", layer.archive()) for layer in layers]
            config = {
                "os": "linux",
                "architecture": {"x86_64": "amd64", "aarch64": "arm64"}.get(platform.machine(), platform.machine()),
                "config": settings,
                "rootfs": {"type": "layers", "diff_ids": [f"sha256:{digest}" for digest in digests]},
            }
            manifest = {
                "Config": add("{}.json", json.dumps(config).encode()) + ".json",
                "RepoTags": [f"{path.stem}:latest"],
                "Layers": [f"{digest}/layer.tar" for digest in digests],
            }
            add("manifest.json", json.dumps([manifest]).encode())
        Path(folder, path.name).replace(path)
