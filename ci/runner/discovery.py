"""Builds the test binaries of the workspace and lists their tests."""

import json
import subprocess
from dataclasses import dataclass, field
from pathlib import Path


@dataclass(frozen=True)
class Test:
    """A command that runs one test. A Rust test is named `PACKAGE[/BINARY] PATH`."""

    name: str
    command: list[str]
    folder: Path
    environment: dict[str, str] = field(default_factory=dict)
    is_rust: bool = False
    is_nightly: bool = False


def build(root: Path, profile: str) -> list[Test]:
    """Compiles all tests with a profile of Cargo. Raises CalledProcessError if that fails."""
    metadata = json.loads(_output(root, "cargo", "metadata", "--no-deps", "--format-version=1"))
    packages = {package["id"]: package for package in metadata["packages"]}
    arguments = ["--workspace", "--locked", "--no-run", "--message-format=json-render-diagnostics"]
    tests = []
    for line in _output(root, "cargo", "test", f"--profile={profile}", *arguments).splitlines():
        artifact = json.loads(line)
        if not artifact.get("executable") or not artifact["profile"]["test"]:
            continue
        package, target, binary = packages[artifact["package_id"]], artifact["target"], artifact["executable"]
        prefix = package["name"] if "lib" in target["kind"] else f"{package['name']}/{target['name']}"
        # The folder and the variables are those of `cargo test`.
        folder = Path(package["manifest_path"]).parent
        environment = {
            "CARGO_MANIFEST_DIR": str(folder),
            "CARGO_PKG_NAME": package["name"],
            "CARGO_PKG_VERSION": package["version"],
        }
        ignored = _listed(folder, binary, "--ignored")
        for path in _listed(folder, binary):
            # With one thread, the test would run in a thread that does not have its name.
            command = [binary, "--exact", path, "--test-threads=2"]
            tests.append(Test(f"{prefix} {path}", command, folder, environment, True, path in ignored))
    return sorted(tests, key=lambda test: test.name)


def _listed(folder: Path, binary: str, *options: str) -> set[str]:
    lines = _output(folder, binary, "--list", *options).splitlines()
    return {line.removesuffix(": test") for line in lines if line.endswith(": test")}


def _output(folder: Path, *command: str) -> str:
    return subprocess.check_output(command, cwd=folder, text=True)
