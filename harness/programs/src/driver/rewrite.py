"""Compiles the functions of a model again, with calls to hooks.

The class and its module stay as they are, and replays use them. A function whose source is missing or outdated runs
without hooks, so no verdict may depend on a hook being called.
"""

from __future__ import annotations

import ast
import linecache
import warnings
from types import CodeType, FunctionType, MethodType

from .constants import is_standard, nested_code

TYPE_CHECKING = False
if TYPE_CHECKING:
    from .dict_order import Value

# The constant that stands for the rewriter until the code is compiled.
HOOKS = "\0hooks"


def hook(name: str, *arguments: ast.expr) -> ast.Call:
    """A call of this method of the rewriter."""
    return ast.Call(ast.Attribute(ast.Constant(HOOKS), name, ast.Load()), list(arguments), [])


class Rewriter:
    """A subclass has the hooks, and names the transformer that inserts them."""

    transformer: type[ast.NodeTransformer]

    def __init__(self) -> None:
        self.files: dict[str, dict[CodeType, CodeType]] = {}
        self.functions: dict[FunctionType, FunctionType] = {}

    def rewritten(self, function: Value) -> Value:
        """Any callable, with hooks if possible."""
        if type(function) is MethodType:
            return MethodType(self.rewritten(function.__func__), function.__self__)
        if type(function) is not FunctionType:
            return function
        if function in self.functions:
            return self.functions[function]
        path = function.__code__.co_filename
        if path not in self.files:
            is_own = function.__globals__.get("__name__", "").startswith(f"{__package__}.")
            self.files[path] = {} if is_own or is_standard(path) else self.compiled(path)
        code = self.files[path] and self.files[path].get(function.__code__)
        if not code:
            return function
        copy = FunctionType(code, function.__globals__, None, function.__defaults__, function.__closure__)
        copy.__kwdefaults__ = function.__kwdefaults__
        if "<locals>" not in function.__qualname__:
            self.functions[function] = copy
        return copy

    def compiled(self, path: str) -> dict[CodeType, CodeType]:
        """The new code of each function of a file, by its original code."""
        try:
            # The file's warnings were shown when it was loaded.
            with warnings.catch_warnings():
                warnings.simplefilter("ignore")
                tree = ast.parse("".join(linecache.getlines(path)))
                before = compile(tree, path, "exec", dont_inherit=True)
                tree = ast.fix_missing_locations(self.transformer().visit(tree))
                after = self.linked(compile(tree, path, "exec", dont_inherit=True))
        except (SyntaxError, ValueError):
            return {}

        def functions(module: CodeType) -> dict[object, CodeType]:
            named = [code for code in nested_code(module) if code.co_name.isidentifier()]
            return {(code.co_name, code.co_firstlineno, code.co_freevars): code for code in named}

        new = functions(after)
        return {code: new[place] for place, code in functions(before).items() if place in new}

    def linked(self, constant: Value) -> Value:
        if isinstance(constant, CodeType):
            return constant.replace(co_consts=tuple(map(self.linked, constant.co_consts)))
        return self if type(constant) is str and constant == HOOKS else constant
