"""The operations of a model, and their signatures."""

from __future__ import annotations

import json
from types import CodeType, FunctionType, MethodType

from .errors import Mistake

TYPE_CHECKING = False
if TYPE_CHECKING:
    from typing import Any

SEQUENCES = ("list", "tuple", "sequence", "iterable", "collection")
# The instructions that load a literal. Only those of the first are in `co_consts`.
LOADS = ("LOAD_CONST", "LOAD_COMMON_CONSTANT", "LOAD_SMALL_INT")


def unwrap(function: object) -> object:
    function = getattr(function, "__func__", function)
    while hasattr(function, "__wrapped__"):
        function = function.__wrapped__
    return function


def operations(model: type) -> list[str]:
    """The public methods that are written in Python."""
    names = [name for name in dir(model) if not name.startswith("_")]
    return [name for name in names if isinstance(unwrap(getattr(model, name, None)), FunctionType)]


class Method:
    """How the value of an operation reaches a method. It fills neither the first `skip` parameters nor `own`."""

    def __init__(self, state: object, f: str, skip: int = 0, own: tuple[str, ...] = ("result", "choose")) -> None:
        name = "".join(c if c.isalnum() else "_" for c in f)
        found = [name for name in (name, name + "_") if name in operations(type(state))]
        if not found:
            raise Mistake(f"{type(state).__name__} has no method `{name}`")
        self.name = found[0]
        bound = getattr(state, self.name)
        function: Any = unwrap(bound)
        self.code: CodeType = function.__code__
        positional, named = self.code.co_argcount, self.code.co_kwonlyargcount
        names = self.code.co_varnames[isinstance(bound, MethodType) + skip : positional + named]
        self.takes_result, self.takes_choose = "result" in names, "choose" in names
        self.names = [name for name in names if name not in own]
        # The flags of `*args` and `**kwargs`.
        self.any_list, self.any_table = bool(self.code.co_flags & 4), bool(self.code.co_flags & 8)
        defaults = self.code.co_varnames[positional - len(function.__defaults__ or ()) : positional]
        self.required = [name for name in self.names if name not in (*defaults, *(function.__kwdefaults__ or ()))]
        self.is_void: bool | None = None
        # With one required parameter and optional ones, a list may be meant for the first or for all.
        by_position = [name for name in self.names if name in self.code.co_varnames[:positional]]
        self.is_ambiguous = len(self.required) < 2 <= len(by_position) and not self.any_list
        if self.is_ambiguous:
            annotation = str(function.__annotations__.get(self.names[0])).lower()
            words = "".join(c if c.isalnum() else " " for c in annotation).split()
            self.is_ambiguous = self.names[0] != "value" and not any(word in SEQUENCES for word in words)
        # The first list that was spread, and the first that was not.
        self.lists: dict[bool, str] = {}

    def arguments(self, value: object) -> tuple[list[Any], dict[str, Any]]:
        names = self.names
        if type(value) is list:
            if self.any_list:
                return value, {}
            fits = len(self.required) <= len(value) <= len(names)
            if self.is_ambiguous:
                self.check_consistent(value, fits)
            if fits and (self.is_ambiguous or len(self.required) > 1):
                return [], dict(zip(names, value))
        elif type(value) is dict and names != ["value"]:
            table = {key if key in names else self.parameter(key): item for key, item in value.items()}
            if len(table) == len(value) and (self.any_table or table and all(key in names for key in table)):
                return [], table
        if len(self.required) > 1:
            raise Mistake(
                f"the value {json.dumps(value)} does not fit {self.name}({', '.join(names)}): "
                "several parameters need a list of that length, or a table with their names"
            )
        if value is None and not self.required:
            return [], {}
        if not names:
            return [value] if self.any_list else [], {}
        return [], {names[0]: value}

    def parameter(self, field: str) -> str:
        name = field.replace("-", "_")
        return name + "_" if name not in self.names and name + "_" in self.names else name

    def check_consistent(self, value: object, fits: bool) -> None:
        if fits not in self.lists:
            self.lists[fits] = json.dumps(value)
        if len(self.lists) > 1:
            first = self.names[0]
            raise Mistake(
                f"{self.lists[True]} fits the parameters of {self.name}({', '.join(self.names)}), but "
                f"{self.lists[False]} does not; if `{first}` is the whole list, write `{first}: list`"
            )

    def returns_nothing(self) -> bool:
        """Whether no `return` of the method has a value."""
        if self.is_void is None:
            import dis

            code = list(dis.get_instructions(self.code))
            self.is_void = not any(
                this.opname in ("YIELD_VALUE", "RETURN_GENERATOR")
                or this.opname == "RETURN_CONST" and this.argval is not None
                or this.opname == "RETURN_VALUE"
                and (this.is_jump_target or code[at - 1].opname not in LOADS or code[at - 1].argval is not None)
                for at, this in enumerate(code)
            )  # fmt: skip
        return self.is_void
