"""The objects outside of a model's state. A copy of a state refers to the same ones, and no step may change them."""

from __future__ import annotations

import builtins
import os
import sys
from collections import deque
from types import CodeType, FunctionType, MappingProxyType, ModuleType

from .errors import Mistake
from .methods import operations, unwrap

TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Iterator
    from typing import Any

SCALARS = frozenset([type(None), bool, int, float, str, bytes])
CONTAINERS = (dict, list, set, deque)
# `frozendict` exists since Python 3.15.
MAPPINGS: tuple[type[Any], ...] = (dict, MappingProxyType, getattr(builtins, "frozendict", dict))
# The last version of `marshal` whose output depends only on values, not on which objects are identical.
BY_VALUE = 2
STANDARD_LIBRARY = os.path.dirname(os.__file__) + os.sep
# A model in a test may refer to fixtures of any size. The nearest objects are found first.
MAX_OBJECTS = 100_000


def is_standard(path: str) -> bool:
    """Whether a file belongs to the standard library."""
    return path.startswith((STANDARD_LIBRARY, "<frozen")) and "-packages" not in path


def nested_code(code: CodeType) -> Iterator[CodeType]:
    """The code of a function, and that of the functions inside it."""
    yield code
    for constant in code.co_consts:
        if isinstance(constant, CodeType):
            yield from nested_code(constant)


def captured(function: FunctionType) -> list[Any]:
    """The values of the variables of enclosing functions that it uses."""
    values = []
    for cell in function.__closure__ or ():
        try:
            values.append(cell.cell_contents)
        except ValueError:
            # The variable has not been assigned yet.
            values.append(None)
    return values


def attributes_of(value: object) -> dict[str, Any]:
    """The attributes of an object, also those in slots."""
    members = [item for base in type(value).__mro__ if "__slots__" in vars(base) for item in vars(base).items()]
    slots = [name for name, member in members if type(member).__name__ == "member_descriptor"]
    return {**getattr(value, "__dict__", {}), **{name: getattr(value, name) for name in slots if hasattr(value, name)}}


def referents(value: object) -> list[object]:
    """The objects that code can reach from this one in one step."""
    if isinstance(value, MAPPINGS):
        return [*value, *value.values()]
    if isinstance(value, (list, tuple, set, frozenset, deque)):
        return list(value)
    if isinstance(value, FunctionType):
        found = [*captured(value), value.__defaults__, value.__kwdefaults__]
        if is_standard(value.__code__.co_filename):
            return found
        names = {name for code in nested_code(value.__code__) for name in code.co_names}
        found += [value.__globals__.get(name) for name in names] + [sys.modules.get(name) for name in names]
        modules = set()
        for module in found:
            if isinstance(module, ModuleType) and module not in modules:
                modules.add(module)
                found += [vars(module).get(name) for name in names]
        return found
    if isinstance(value, (staticmethod, classmethod)):
        return [value.__func__]
    if isinstance(value, property):
        return [value.fget, value.fset]
    owner = (value if isinstance(value, type) else type(value)).__module__
    if owner == "builtins" or owner != "types" and is_standard(getattr(sys.modules.get(owner), "__file__", "") or ""):
        return []
    if isinstance(value, type):
        members = [member for name, member in vars(value).items() if not name.endswith("__") or callable(member)]
        return [*value.__bases__, *members]
    return [type(value), *attributes_of(value).values()]


def reachable(root: object) -> dict[int, object]:
    found, pending = {id(root): root}, deque([root])
    while pending and len(found) < MAX_OBJECTS:
        try:
            values = referents(pending.popleft())
        except Exception:
            # A proxy of a framework may fail at any access, so a model cannot get a constant from it either.
            continue
        for value in values:
            if id(value) not in found:
                found[id(value)] = value
                pending.append(value)
    return found


def summary(value: object) -> object:
    if isinstance(value, CONTAINERS):
        return len(value) if len(value) > 1000 else repr(value)
    return repr(attributes_of(value))


class Constants:
    """What the class, its module and its closures hold, and what two new objects have in common."""

    def __init__(self, model: type) -> None:
        first, second = reachable(model()), reachable(model())
        self.objects = {address: value for address, value in first.items() if address in second}
        # Tables of constants, or state in the wrong place: the name, the object and its summary.
        self.guarded: dict[int, tuple[str, object, object]] = {}
        members = {f"{base.__name__}.{name}": it for base in model.__mro__[:-1] for name, it in vars(base).items()}
        codes = [getattr(unwrap(member), "__code__", None) for member in members.values()]
        used = {name for code in codes if code for inner in nested_code(code) for name in inner.co_names}
        for operation in operations(model):
            module = getattr(unwrap(getattr(model, operation)), "__globals__", {})
            members.update({name: module.get(name) for name in used})
        for name, value in members.items():
            if isinstance(value, CONTAINERS) and not name.endswith("__"):
                self.guard(value, name)

    def guard(self, value: object, name: str = "") -> None:
        """Includes an object in later calls of `check`."""
        if id(value) not in self.guarded:
            name = name or f"an object of type {type(value).__name__} outside of its state"
            self.guarded[id(value)] = name, value, summary(value)

    def check(self) -> None:
        for name, value, before in self.guarded.values():
            if summary(value) != before:
                raise Mistake(
                    f"the model is not pure: it changes {name}, which all keys and states share; create it in __init__"
                )
