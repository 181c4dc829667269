"""Imports the driver from the environment, where danso has put each of its files, and runs it."""

import os
import sys
from importlib.machinery import ModuleSpec
from types import ModuleType

PREFIX = "DANSO_DRIVER_"
SOURCES = {name[len(PREFIX) :]: os.environ.pop(name) for name in list(os.environ) if name.startswith(PREFIX)}


class Importer:
    """The variable of the file `ids/heap.py` ends with `ids_heap`."""

    def find_spec(self, name: str, path: object, target: object = None) -> "ModuleSpec | None":
        package, *parts = name.split(".")
        for file in (parts, [*parts, "__init__"]) if package == "danso_driver" else ():
            if "_".join(file) in SOURCES:
                return ModuleSpec(name, self, origin="_".join(file), is_package=file != parts)  # type: ignore[arg-type]
        return None

    def create_module(self, spec: ModuleSpec) -> None:
        return None

    def exec_module(self, module: ModuleType) -> None:
        file = vars(module)["__spec__"].origin
        exec(compile(SOURCES[file], f"<danso>/{file}", "exec"), vars(module))


sys.meta_path.insert(0, Importer())
__import__("danso_driver.server").server.main()
