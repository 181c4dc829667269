"""The contents and settings of the test images."""

import shutil
import subprocess
from collections.abc import Callable
from pathlib import Path

from layers import Layer, save

Image = tuple[list[Layer], dict[str, object]]

PATH = "/usr/local/bin:/usr/bin:/bin:/usr/sbin:/sbin"
TOOLS = """dash cat chmod chown cp cut date dd dirname echo env false find grep head hostname id ln ls mkdir mktemp mv
    printf readlink rm sed seq setpriv sleep sort stat sync tail tee test touch tr true uname wc""".split()


def program(name: str) -> Path:
    found = shutil.which(name, path="/usr/bin:/bin")
    if found is None:
        raise SystemExit(f"{name} not found: install its Debian package")
    return Path(found)


def newest(folder: str, pattern: str) -> Path:
    found = sorted(Path(folder).glob(pattern))
    if not found:
        raise SystemExit(f"{folder}/{pattern} not found: install its Debian package")
    return found[-1]


def users(layer: Layer, **homes: str) -> None:
    """Lists root, and these users with ids from 999 downwards."""
    accounts = [("root", 0, "/root"), *((name, 999 - i, home) for i, (name, home) in enumerate(homes.items()))]
    layer.text("/etc/passwd", "".join(f"{name}:x:{uid}:{uid}::{home}:/bin/sh\n" for name, uid, home in accounts))
    layer.text("/etc/group", "".join(f"{name}:x:{uid}:\n" for name, uid, _ in accounts))


def base() -> list[Layer]:
    """A shell and some tools. The second layer deletes /etc/deleted."""
    first = Layer()
    first.programs(*map(program, TOOLS), Path("/bin/dash"))
    first.symlink(str(Path("/bin").resolve() / "sh"), "dash")
    first.folder("/tmp", 0o1777)
    first.folder("/root", 0o700)
    first.folder("/run")
    first.symlink("/var/run", "/run")
    first.text("/etc/deleted", "A higher layer deletes this file.\n")
    second = Layer(first)
    second.delete("/etc/deleted")
    second.text("/etc/nsswitch.conf", "passwd: files\ngroup: files\nhosts: files dns\n")
    users(second, app="/tmp")
    return [first, second]


def entry_point(layer: Layer, name: str) -> list[str]:
    layer.text("/usr/local/bin/entrypoint", Path(__file__).with_name(f"{name}.sh").read_text(), 0o755)
    return ["entrypoint"]


def shell() -> Image:
    return base(), {"Env": [f"PATH={PATH}"], "Cmd": ["sh"]}


def redis() -> Image:
    lower = base()
    programs = Layer(*lower)
    programs.programs(program("redis-server"), program("redis-cli"))
    top = Layer(*lower, programs)
    users(top, redis="/data")
    top.folder("/data", owner=999)
    return [*lower, programs, top], {
        "Env": [f"PATH={PATH}", "LANG=C", "TZ=UTC"],
        "Entrypoint": entry_point(top, "redis"),
        "Cmd": ["redis-server"],
        "WorkingDir": "/data",
        "Volumes": {"/data": {}},
        "ExposedPorts": {"6379/tcp": {}},
    }


def postgres() -> Image:
    home, data = newest("/usr/lib/postgresql", "*/bin/postgres").parents[1], "/var/lib/postgresql/data"
    lower = base()
    programs = Layer(*lower)
    programs.programs(*(home / "bin" / name for name in ["postgres", "initdb", "pg_ctl", "psql", "pg_isready"]))
    programs.programs(home / "lib/plpgsql.so", home / "lib/dict_snowball.so")
    programs.tree(Path("/usr/share/postgresql", home.name), without=["man"])
    for zone in ["UTC", "GMT"]:
        programs.copy(Path("/usr/share/zoneinfo", zone))
    top = Layer(*lower, programs)
    users(top, postgres="/var/lib/postgresql")
    top.folder("/var/lib/postgresql", owner=999)
    top.folder(data, 0o1777, owner=999)
    top.folder("/run/postgresql", 0o3777, owner=999)
    top.folder("/docker-entrypoint-initdb.d")
    return [*lower, programs, top], {
        "Env": [f"PATH={PATH}:{home}/bin", f"PGDATA={data}"],
        "Entrypoint": entry_point(top, "postgres"),
        "Cmd": ["postgres"],
        "Volumes": {data: {}},
        "ExposedPorts": {"5432/tcp": {}},
        "StopSignal": "SIGINT",
    }


def python() -> Image:
    lower = base()
    top = Layer(*lower)
    top.programs(program("python3"))
    top.tree(Path("/usr/lib", program("python3").resolve().name), without=["test", "ensurepip", "lib2to3"])
    top.symlink("/usr/local/bin/python", str(program("python3")))
    return [*lower, top], {"Env": [f"PATH={PATH}", "LANG=C.UTF-8"], "Cmd": ["python3"]}


def shop() -> Image:
    """What the Dockerfile of docs/examples/compose describes."""
    lower, settings = python()
    top = Layer(*lower)
    script = "import sys, psycopg2, redis; print(*{name.split('.')[0] for name in sys.modules})"
    imported = subprocess.run([program("python3"), "-Ic", script], stdout=subprocess.PIPE, text=True, check=False)
    if imported.returncode != 0:
        raise SystemExit("install Debian's packages python3-psycopg2 and python3-redis")
    for name in imported.stdout.split():
        if (package := Path("/usr/lib/python3/dist-packages", name)).is_dir():
            top.tree(package)
        else:
            top.copy(package.with_suffix(".py"))
    top.text("/app/app.py", (Path(__file__).parents[3] / "docs/examples/compose/app.py").read_text())
    own = {"WorkingDir": "/app", "User": "999", "ExposedPorts": {"8080/tcp": {}}, "Cmd": ["python3", "app.py"]}
    return [*lower, top], {**settings, **own}


def java() -> Image:
    home = newest("/usr/lib/jvm", "java-*-openjdk-*/bin/java").resolve().parents[1]
    lower = base()
    top = Layer(*lower)
    top.programs(home / "bin/java")
    top.tree(home / "conf")
    desktop = [path.name for word in ["awt", "splash", "sound", "font"] for path in home.glob(f"lib/*{word}*")]
    top.tree(home / "lib", without=["src.zip", "ct.sym", "classes_nocoops.jsa", *desktop])
    return [*lower, top], {"Env": [f"PATH={PATH}:{home}/bin", f"JAVA_HOME={home}"], "Cmd": ["java", "-version"]}


RECIPES: dict[str, Callable[[], Image]] = {
    recipe.__name__: recipe for recipe in [shell, redis, postgres, python, shop, java]
}


def main(out: Path, names: list[str]) -> None:
    if unknown := [name for name in names if name not in RECIPES]:
        raise SystemExit(f"unknown image {unknown[0]}: expected {', '.join(RECIPES)}")
    out.mkdir(parents=True, exist_ok=True)
    for name in names:
        save(out / f"{name}.tar", *RECIPES[name]())
