"""Builds the clients of `adapters/` with the adapters that `danso new app` writes."""

import shutil
import subprocess
import tempfile
import threading
from functools import cache
from pathlib import Path

HERE = Path(__file__).resolve().parent
# `$sources` and `$harness` are folders of this repository, and `$prefix` is that of ci/external/install.
SCRIPTS = {
    "go": 'cp -r "$harness"/go/{danso,go.mod} "$sources/client.go" . && go build -buildvcs=false -o client',
    "typescript": """cp "$harness"/typescript/{danso.ts,*.json} "$sources/client.ts" .
        "$prefix/typescript/node_modules/.bin/tsc" --typeRoots "$prefix/typescript/node_modules/@types" """,
    "java": """cp "$prefix"/java/lib/jackson-*.jar .
        javac -d . -cp '*' "$harness/java/src/test/java/danso/Danso.java" "$sources/Client.java" """,
}
BUILDING = threading.Lock()


@cache
def build(language: str) -> tempfile.TemporaryDirectory[str]:
    folder = tempfile.TemporaryDirectory()
    setup = 'set -e; . "$1/targets/external/common/folders.sh"; harness=$1/harness sources=$1/ci/oracle/adapters\n'
    subprocess.run(["bash", "-c", setup + SCRIPTS[language], "-", HERE.parents[1]], cwd=folder.name, check=True)
    return folder


def install(client: str, folder: Path) -> None:
    """Gives the folder of a case the program of its client, if that has an adapter."""
    if client in SCRIPTS:
        with BUILDING:
            shutil.copytree(build(client).name, folder / "adapter")
