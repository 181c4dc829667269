"""Serves the steps of a model, a plain class, over the protocol of docs/models.md.

States are numbered. Each has a stored form, from which every step gets a new object, and a key that is equal
for equal values. Modules that few models need are imported late, because every check waits for this program to start.
"""

from __future__ import annotations

import gc
import json
import marshal
import os
import sys
from collections import OrderedDict, deque
from itertools import chain, combinations
from types import BuiltinFunctionType, CodeType, FunctionType, GeneratorType, MethodType, ModuleType

TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Iterator
    from typing import Any, BinaryIO, NoReturn

SCALARS = frozenset([type(None), bool, int, float, str, bytes])
CONTAINERS = (dict, list, set, deque)
# The sets of types whose values are equal only if their types are, unlike `True`, `1` and `1.0`; numbered.
EXACT = {
    kinds: number
    for number, kinds in enumerate(frozenset(kinds) for size in range(5) for kinds in combinations(SCALARS, size))
    if len(kinds & {bool, int, float}) < 2
}
# The last version of `marshal` whose output depends only on values, not on which objects are identical.
BY_VALUE = 2
STANDARD_WRAPPERS = ("/dataclasses.py", "/reprlib.py")
MAX_OUTCOMES = 10_000
MAX_COMPARED = 500
MAX_FRAMES = 8
quote = json.encoder.encode_basestring_ascii


class Mistake(Exception):
    """The model breaks a convention. The text says which; a traceback would add nothing."""


class Undecided(BaseException):
    """The model needs the value behind a placeholder. `except Exception` in a model does not catch this."""


class Impossible(BaseException):
    """`choose` had nothing to choose from."""


class Uses:
    """What one step did with placeholders."""

    def __init__(self) -> None:
        self.active = False
        self.hashed = False
        self.compared: list[object] = []
        self.undecided: Undecided | None = None


class Placeholder:
    """A result that no client received. It can be stored, returned and tested for equality."""

    __slots__ = ("_name", "_uses")

    def __init__(self, name: str, uses: Uses) -> None:
        self._name, self._uses = name, uses

    def __eq__(self, other: object) -> bool:
        if type(other) is Placeholder:
            return self._name == other._name
        if self._uses.active:
            self._uses.compared.append(other)
        return False

    def __hash__(self) -> int:
        self._uses.hashed |= self._uses.active
        return hash(self._name)

    def __deepcopy__(self, memo: object) -> Placeholder:
        return self

    def __repr__(self) -> str:
        return self._refuse() if self._uses.active else self._name

    def __getattribute__(self, name: str) -> object:
        # `isinstance` reads `__class__`.
        if name in ("_name", "_uses", "_refuse", "__deepcopy__") or not self._uses.active:
            return object.__getattribute__(self, name)
        self._refuse()

    def _refuse(self, *_: object) -> NoReturn:
        if not self._uses.active:
            raise TypeError("not supported by a placeholder")
        self._uses.undecided = Undecided("the model needs the value of a placeholder")
        raise self._uses.undecided

    __lt__ = __le__ = __gt__ = __ge__ = __bool__ = __len__ = __iter__ = __contains__ = __getitem__ = _refuse
    __int__ = __float__ = __index__ = __neg__ = __abs__ = __add__ = __radd__ = __sub__ = __rsub__ = _refuse
    __mul__ = __rmul__ = __mod__ = __floordiv__ = __truediv__ = __and__ = __or__ = __xor__ = _refuse


def encode(value: object) -> str:
    """A result as JSON."""
    kind = type(value)
    if value is None:
        return "null"
    if kind is bool:
        return "true" if value else "false"
    if type(value) is Placeholder:
        return quote(value._name)
    if isinstance(value, str):
        return quote(value)
    if isinstance(value, int):
        return int.__repr__(value)
    if isinstance(value, dict):
        entries = {key if isinstance(key, str) else encode(key).strip('"'): item for key, item in value.items()}
        if len(entries) < len(value):
            raise Mistake(f"the result {value!r} has keys that are equal in JSON")
        text = "{" + ",".join(f"{quote(key)}:{encode(item)}" for key, item in entries.items()) + "}"
        return f'{{"$literal":{text}}}' if len(entries) == 1 and text.startswith('{"$') else text
    if isinstance(value, (set, frozenset)):
        return '{"$unordered":[' + ",".join(sorted(map(encode, value))) + "]}"
    if isinstance(value, (list, tuple, deque, range)):
        return "[" + ",".join(map(encode, value)) + "]"
    if value is Ellipsis:
        return '{"$any":true}'
    return encode_rare(value)


def encode_rare(value: object) -> str:
    import dataclasses
    import decimal
    import enum

    if isinstance(value, enum.Enum):
        return encode(value.value)
    if isinstance(value, (float, decimal.Decimal)) and decimal.Decimal(value).is_finite():
        return float.__repr__(value) if isinstance(value, float) else str(value)
    if dataclasses.is_dataclass(value) and not isinstance(value, type):
        return encode({field.name: getattr(value, field.name) for field in dataclasses.fields(value)})
    raise Mistake(f"the result {value!r} has no JSON form; return None, a bool, number, str, list, dict or set")


def code_objects(model: type) -> Iterator[CodeType]:
    """The code of all methods, with that of the functions inside them."""
    members = [member for base in model.__mro__[:-1] for member in vars(base).values()]
    pending = [getattr(unwrap(member), "__code__", None) for member in members]
    while pending:
        code = pending.pop()
        if isinstance(code, CodeType):
            yield code
            pending.extend(code.co_consts)


def unwrap(function: object) -> object:
    function = getattr(function, "__func__", function)
    while hasattr(function, "__wrapped__"):
        function = function.__wrapped__
    return function


def ordered_names(model: type) -> set[str] | None:
    """The attributes whose order the model may observe, if they are dicts; None if that may be any.

    Other dicts are equal if their entries are. Only the uses below are known to ignore the order.
    """
    import ast

    def ignores_order(node: ast.AST, parents: dict[ast.AST, ast.AST]) -> bool:
        parent = parents[node]
        if isinstance(parent, ast.Attribute):
            call = parents[parent]
            if parent.attr in ("keys", "values", "items", "copy"):
                return isinstance(call, ast.Call) and is_aggregated(call, parents)
            return parent.attr in ("get", "pop", "setdefault", "update", "clear")
        if isinstance(parent, ast.Subscript):
            return parent.value is node
        return isinstance(parent, (ast.Compare, ast.If, ast.UnaryOp)) or is_aggregated(node, parents)

    def is_aggregated(node: ast.AST, parents: dict[ast.AST, ast.AST]) -> bool:
        call = parents[node]
        if not isinstance(call, ast.Call) or not isinstance(call.func, ast.Name):
            return False
        is_aggregate = call.func.id in ("len", "sum", "min", "max", "sorted", "set", "frozenset", "any", "all")
        return is_aggregate and len(call.args) == 1 and not call.keywords

    def reachable(tree: ast.AST) -> dict[ast.AST, ast.AST]:
        """The parent of each node, except inside the classes that the rest does not name."""
        parents, pending = {}, [tree]
        classes: list[ast.AST] = []
        names = {base.__name__ for base in model.__mro__}
        while pending:
            node = pending.pop()
            names.add(getattr(node, "id", None) or getattr(node, "attr", ""))
            for child in ast.iter_child_nodes(node):
                parents[child] = node
                (classes if isinstance(child, ast.ClassDef) else pending).append(child)
            if not pending:
                pending = [node for node in classes if vars(node)["name"] in names]
                classes = [node for node in classes if node not in pending]
        return parents

    ordered = set()
    for path in {code.co_filename for code in code_objects(model)}:
        # `dataclass` generates methods without a file.
        if path == "<string>" and "__dataclass_fields__" in dir(model) or path.endswith(STANDARD_WRAPPERS):
            continue
        try:
            with open(path, "rb") as file:
                tree = ast.parse(file.read())
        except (OSError, SyntaxError):
            return None
        parents = reachable(tree)
        for node in parents:
            word = getattr(node, "id", None) or getattr(node, "attr", None)
            if word in ("vars", "getattr", "__dict__", "asdict", "astuple"):
                return None
            if isinstance(node, ast.Attribute) and isinstance(node.ctx, ast.Load) and not ignores_order(node, parents):
                ordered.add(node.attr)
    return ordered


def copy_flat(attributes: dict[str, Any], nested: tuple[str, ...]) -> dict[str, Any]:
    copy = attributes.copy()
    for name, value in attributes.items():
        if type(value) in CONTAINERS:
            copy[name] = value.copy()
    for name in nested:
        outer = copy[name]
        for key, inner in outer.items() if type(outer) is dict else enumerate(outer):
            outer[key] = inner.copy()
    return copy


class States:
    """The distinct states of a model, by number."""

    def __init__(self, model: type, uses: Uses) -> None:
        self.model, self.uses = model, uses
        self.numbers: dict[object, int] = {}
        # Pickles, or the arguments of `copy_flat`.
        self.stored: list[Any] = []
        # Classes and functions are stored by reference, since a name may not lead to them.
        self.references: dict[int, object] = {}
        self.unordered: dict[str, bool] = {}
        self.ordered: list[set[str] | None] = []
        self.is_plain = all(base.__module__ not in ("builtins", "collections") for base in model.__mro__[:-1])
        self.is_plain &= not any(vars(base).get("__slots__") for base in model.__mro__)
        self.pickle: tuple[Callable[[object], bytes], Callable[[bytes], object]] | None = None

    def number(self, state: object) -> int:
        try:
            key, nested = self.flat_key(state)
        except (TypeError, ValueError):
            key = marshal.dumps(self.key(state, {}, True), BY_VALUE)
            if key not in self.numbers:
                self.stored.append(self.pickling()[0](state))
            return self.numbers.setdefault(key, len(self.stored) - 1)
        while (number := self.numbers.get(key)) is not None:
            if self.stored[number][0] == state.__dict__:
                return number
            # Two hashes collide.
            key = (key,)
        self.stored.append((copy_flat(state.__dict__, nested), nested))
        return self.numbers.setdefault(key, len(self.stored) - 1)

    def restore(self, number: int) -> object:
        stored = self.stored[number]
        if type(stored) is bytes:
            return self.pickling()[1](stored)
        state: object = object.__new__(self.model)
        state.__dict__.update(copy_flat(*stored))
        return state

    def flat_key(self, state: object) -> tuple[object, tuple[str, ...]]:
        """The key of a flat state, and its attributes that contain dicts or lists. No element is visited in Python.

        A state is flat if it has only built-in values, at most two levels of containers, and none of them twice.
        States with equal keys are equal if `==` says so. Raises TypeError or ValueError for other states.
        """
        if not self.is_plain:
            raise TypeError
        key: list[object] = []
        containers: list[int] = []
        nested: tuple[str, ...] = ()
        for name, value in state.__dict__.items():
            kind = type(value)
            if kind in SCALARS:
                key += name, kind, value
                continue
            if kind not in CONTAINERS:
                key += name, hash(value), marshal.dumps(value, BY_VALUE)
                continue
            containers.append(id(value))
            is_dict = kind is dict
            items, entries = (value.values(), value.items()) if is_dict else (value, value)
            is_unordered = self.is_unordered(name) if is_dict else kind is set
            kinds = frozenset(map(type, items))
            exact = EXACT.get(kinds), EXACT.get(frozenset(map(type, value))) if is_dict else 0
            key += name, kind, value.maxlen if kind is deque else None
            if None not in exact:
                key += exact
                key.append(hash(frozenset(entries)) if is_unordered else (*value, *items) if is_dict else tuple(value))
                continue
            if kind is not deque and len(kinds) == 1 and (dict in kinds or list in kinds):
                containers += map(id, items)
                nested += (name,)
                items = chain.from_iterable(map(dict.values, items) if dict in kinds else items)
            # Of the values that `marshal` accepts, exactly the immutable ones have a hash.
            hash(tuple(items))
            key.append(marshal.dumps(sorted(entries) if is_unordered else list(entries), BY_VALUE))
        if len(containers) > 1 and len(set(containers)) < len(containers):
            raise TypeError
        return tuple(key), nested

    def is_unordered(self, name: str) -> bool:
        if name not in self.unordered:
            self.ordered = self.ordered or [ordered_names(self.model)]
            ordered = self.ordered[0]
            # The source has `__x` where the object has `_Class__x`.
            self.unordered[name] = ordered is not None and name not in ordered and "__" not in name
        return self.unordered[name]

    def key(self, value: Any, seen: dict[int, tuple[int, object]], is_root: bool = False) -> Any:  # noqa: ANN401
        """Any value as nested tuples. A mutable object that occurs twice differs from two equal ones."""
        kind = type(value)
        if kind in SCALARS:
            return value
        if kind is Placeholder:
            return ("?", value._name)
        if kind is FunctionType:
            cells = [cell.cell_contents for cell in value.__closure__ or ()]
            if any(type(cell) not in SCALARS and not isinstance(cell, type) for cell in cells):
                raise Mistake(f"the state contains the closure {value.__qualname__}; keep only data in attributes")
            return ("function", id(value.__code__), self.key(cells, {}))
        if isinstance(value, (type, BuiltinFunctionType, ModuleType)):
            return ("reference", id(self.references.setdefault(id(value), value)))
        hashing: object = kind.__hash__
        if hashing is None or hashing is object.__hash__:
            if id(value) in seen:
                return ("again", seen[id(value)][0])
            seen[id(value)] = (len(seen), value)
        if kind is dict:
            return ("dict", self.keys(value, seen), self.keys(value.values(), seen))
        if kind is list or kind is tuple:
            return (kind.__name__, self.keys(value, seen))
        if kind is set or kind is frozenset:
            return (kind.__name__, sorted(marshal.dumps(key, BY_VALUE) for key in self.keys(value, seen)))
        if is_root and hasattr(value, "__dict__"):
            for name, item in vars(value).items():
                if isinstance(item, dict) and not isinstance(item, OrderedDict) and self.is_unordered(name):
                    entries = sorted(item.items(), key=lambda entry: repr(entry[0]))
                    dict.clear(item)
                    dict.update(item, entries)
        try:
            parts = value.__reduce_ex__(4)
        except TypeError as error:
            raise Mistake(f"the state cannot be copied ({error}); keep only data in attributes") from None
        if isinstance(parts, str):
            return ("global", parts)
        # The fourth and fifth part are iterators over elements and entries.
        parts = [list(part) if at in (3, 4) and part is not None else part for at, part in enumerate(parts)]
        return ("object", self.keys(parts, seen))

    def keys(self, values: Iterable[object], seen: dict[int, tuple[int, object]]) -> list[Any]:
        return [value if type(value) in SCALARS else self.key(value, seen) for value in values]

    def pickling(self) -> tuple[Callable[[object], bytes], Callable[[bytes], object]]:
        """The functions that store and restore any state."""
        if self.pickle:
            return self.pickle
        import io
        import pickle

        references, uses = self.references, self.uses

        class Pickler(pickle.Pickler):
            def reducer_override(self, value: object) -> Any:  # noqa: ANN401
                if type(value) is Placeholder:
                    return id, (value._name,)
                if isinstance(value, (type, FunctionType, ModuleType)):
                    references[id(value)] = value
                    return id, (id(value),)
                return NotImplemented

        def resolve(reference: int | str) -> object:
            return Placeholder(reference, uses) if isinstance(reference, str) else references[reference]

        class Unpickler(pickle.Unpickler):
            # The built-in `id` stands for `resolve`, which has no name that could be imported.
            def find_class(self, module: str, name: str) -> Any:  # noqa: ANN401
                return resolve if (module, name) == ("builtins", "id") else super().find_class(module, name)

        def dump(state: object) -> bytes:
            file = io.BytesIO()
            Pickler(file, 4).dump(state)
            return file.getvalue()

        self.pickle = dump, lambda stored: Unpickler(io.BytesIO(stored)).load()
        return self.pickle


class Method:
    """How the value of an operation reaches a method."""

    def __init__(self, state: object, f: str) -> None:
        name = "".join(c if c.isalnum() else "_" for c in f)
        found = [name for name in (name, name + "_") if name in operations(type(state))]
        if not found:
            raise Mistake(f"{type(state).__name__} has no method `{name}`")
        self.name = found[0]
        bound = getattr(state, self.name)
        function: Any = unwrap(bound)
        self.code: CodeType = function.__code__
        positional, named = self.code.co_argcount, self.code.co_kwonlyargcount
        names = self.code.co_varnames[isinstance(bound, MethodType) : positional + named]
        self.takes_result, self.takes_choose = "result" in names, "choose" in names
        self.names = [name for name in names if name not in ("result", "choose")]
        # The flags of `*args` and `**kwargs`.
        self.any_list, self.any_table = bool(self.code.co_flags & 4), bool(self.code.co_flags & 8)
        defaults = self.code.co_varnames[positional - len(function.__defaults__ or ()) : positional]
        self.required = [name for name in self.names if name not in (*defaults, *(function.__kwdefaults__ or ()))]
        self.is_void: bool | None = None

    def arguments(self, value: object) -> tuple[list[object], dict[str, object]]:
        names = self.names
        if type(value) is dict and names != ["value"]:
            table = {key.replace("-", "_"): item for key, item in value.items()}
            if self.any_table or table and all(key in names for key in table):
                return [], table
        if type(value) is list and (self.any_list or len(self.required) > 1):
            if self.any_list:
                return value, {}
            if len(self.required) <= len(value) <= len(names):
                return [], {names[at]: item for at, item in enumerate(value)}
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

    def returns_nothing(self) -> bool:
        """Whether no `return` of the method has a value."""
        if self.is_void is None:
            import dis

            code = list(dis.get_instructions(self.code))
            self.is_void = not any(
                this.opname in ("YIELD_VALUE", "RETURN_GENERATOR")
                or this.opname == "RETURN_CONST" and this.argval is not None
                or this.opname == "RETURN_VALUE"
                and (this.is_jump_target or code[at - 1].opname != "LOAD_CONST" or code[at - 1].argval is not None)
                for at, this in enumerate(code)
            )  # fmt: skip
        return self.is_void


def operations(model: type) -> list[str]:
    """The public methods that are written in Python."""
    names = [name for name in dir(model) if not name.startswith("_")]
    return [name for name in names if isinstance(unwrap(getattr(model, name, None)), FunctionType)]


class Choices:
    """The parameter `choose`. The method runs once for each sequence of choices, in the order of an odometer."""

    def __init__(self) -> None:
        self.path: list[tuple[int, int]] = []
        self.depth = 0

    def __call__(self, options: Iterable[object]) -> object:
        listed = list(options)
        if not listed:
            raise Impossible
        if self.depth == len(self.path):
            self.path.append((0, len(listed)))
        self.depth += 1
        return listed[self.path[self.depth - 1][0]]

    def advance(self) -> bool:
        self.depth = 0
        while self.path:
            chosen, count = self.path.pop()
            if chosen + 1 < count:
                self.path.append((chosen + 1, count))
                return True
        return False


class Driver:
    """Answers the questions about one model."""

    def __init__(self, model: type) -> None:
        self.model, self.uses = model, Uses()
        self.states = States(model, self.uses)
        self.methods: dict[str, Method] = {}
        self.steps = 0
        if self.states.number(model()) != self.states.number(model()):
            raise Mistake("the model is not pure: two new objects differ; __init__ must not depend on time or chance")
        # Containers outside of the object: tables of constants, or state in the wrong place.
        self.shared = {
            f"{base.__name__}.{name}": value
            for base in model.__mro__
            for name, value in vars(base).items()
            if isinstance(value, CONTAINERS) and not name.startswith("__")
        }
        used = {name for code in code_objects(model) for name in code.co_names}
        for name in operations(model):
            module = getattr(unwrap(getattr(model, name)), "__globals__", {})
            self.shared.update({name: module[name] for name in used if isinstance(module.get(name), CONTAINERS)})
        self.contents = {name: self.summary(value) for name, value in self.shared.items()}

    @staticmethod
    def summary(container: Any) -> object:  # noqa: ANN401
        return len(container) if len(container) > 1000 else repr(container)

    def answer(self, question: dict[str, Any]) -> str:
        if "f" not in question:
            return f'{{"shown":{quote(describe(self.states.restore(question["state"])))}}}'
        f = question["f"]
        method = self.methods.get(f) or self.methods.setdefault(f, Method(self.states.restore(0), f))
        if method.takes_result and "result" not in question:
            return '{"need":"result","placeholders":true}'
        outcomes: list[str] = []
        if method.takes_choose:
            choices, text = Choices(), json.dumps(question)
            for _ in range(MAX_OUTCOMES):
                # A method may change its arguments, so each run has its own.
                self.run(method, json.loads(text), choices, outcomes)
                if not choices.advance():
                    break
            else:
                raise Mistake(f"{method.name} has more than {MAX_OUTCOMES} outcomes")
        else:
            self.run(method, question, None, outcomes)
        self.steps += 1
        if self.shared and (self.steps < 1000 or self.steps % 64 == 0):
            for name, value in self.shared.items():
                if self.summary(value) != self.contents[name]:
                    raise Mistake(f"the model is not pure: it changes {name}, which all keys and states share; "
                                  "create it in __init__")  # fmt: skip
        if self.uses.hashed or self.uses.compared:
            return f'{{"outcomes":[{",".join(outcomes)}],"compared":[{self.compared(question["state"])}]}}'
        return f"[{','.join(outcomes)}]"

    def run(self, method: Method, question: dict[str, Any], choose: Choices | None, outcomes: list[str]) -> None:
        state, uses = self.states.restore(question["state"]), self.uses
        positional, named = method.arguments(question["value"])
        if method.takes_result:
            result = question["result"]
            named["result"] = Placeholder(result, uses) if "placeholder" in question else result
        if choose:
            named["choose"] = choose
        try:
            uses.active = True
            returned = getattr(state, method.name)(*positional, **named)
            for result in returned if type(returned) is GeneratorType else (returned,):
                uses.active = False
                if uses.undecided:
                    raise uses.undecided
                if result is None and method.returns_nothing():
                    text = '{"$any":true}' if method.takes_result else '{"$void":true}'
                elif result is True and method.takes_result and type(named["result"]) is not bool:
                    raise Mistake(f"{method.name} returns True; to accept the server's result, return `result`")
                else:
                    text = encode(result)
                outcomes.append(f'{{"result":{text},"state":{self.states.number(state)}}}')
                if len(outcomes) > MAX_OUTCOMES:
                    raise Mistake(f"{method.name} has more than {MAX_OUTCOMES} outcomes")
                uses.active = True
        except Impossible:
            pass
        finally:
            uses.active = False
        if uses.undecided:
            raise uses.undecided

    def compared(self, number: int) -> str:
        """The values that a placeholder was compared with, as JSON.

        A lookup in a dict or a set calls no `__eq__`, so it counts as a comparison with all keys and constants.
        """
        values = self.uses.compared
        if self.uses.hashed:
            values += keys_in([self.states.restore(number), self.shared], set())
            constants = [constant for code in code_objects(self.model) for constant in code.co_consts]
            values += keys_in(constants, set()) + [c for c in constants if type(c) is int]
            values += [c for c in constants if type(c) is str and len(c) <= 40]
        texts = {encode(value) for value in values if type(value) is not Placeholder}
        if len(texts) > MAX_COMPARED:
            raise Undecided(f"the model compares a placeholder with more than {MAX_COMPARED} values")
        return ",".join(sorted(texts))


def keys_in(values: Iterable[object], seen: set[int]) -> list[object]:
    """The keys of all dicts and the elements of all sets in these values, also those inside of tuples."""
    found: list[object] = []
    for value in values:
        if type(value) in SCALARS or id(value) in seen or callable(value):
            continue
        seen.add(id(value))
        if isinstance(value, (dict, set, frozenset)):
            keys = [part for key in value for part in (key if type(key) is tuple else (key,))]
            found += [key for key in keys if type(key) in SCALARS and type(key) is not bytes]
        inner = value.values() if isinstance(value, dict) else getattr(value, "__dict__", {}).values()
        found += keys_in(value if isinstance(value, (list, tuple, deque)) else inner, seen)
    return found


def describe(state: object) -> str:
    if type(state).__str__ is not object.__str__ or not hasattr(state, "__dict__"):
        return str(state)
    if type(state).__repr__ is not object.__repr__ and not hasattr(state, "__dataclass_fields__"):
        return repr(state)
    plain = {name: dict(value) if isinstance(value, dict) else value for name, value in vars(state).items()}
    return ", ".join(f"{name}={value!r}" for name, value in plain.items()) or "empty"


def failure(error: BaseException) -> str:
    """The answer for an exception: its text, then the frames that belong to the model."""
    import traceback

    if isinstance(error, Mistake):
        return json.dumps({"error": str(error)})
    own = failure.__code__.co_filename
    frames = [frame for frame in traceback.extract_tb(error.__traceback__) if frame.filename != own]
    lines = ["Traceback (most recent call last):\n", *traceback.format_list(frames[-MAX_FRAMES:])] if frames else []
    if not isinstance(error, KeyboardInterrupt):
        lines += [str(error)] if isinstance(error, Undecided) else traceback.format_exception_only(type(error), error)
    return json.dumps({"error": "".join(lines).rstrip()})


def serve(model: type, questions: BinaryIO, answers: BinaryIO) -> None:
    """Answers questions about `model` until they end."""
    try:
        driver = Driver(model)
    except BaseException as error:
        answers.write(failure(error).encode() + b"\n")
        answers.flush()
        return
    greeting = {"model": model.__name__, "operations": operations(model), "describes": True}
    answers.write(json.dumps(greeting).encode() + b"\n")
    answers.flush()
    decode, uses = json.JSONDecoder().raw_decode, driver.uses
    for line in questions:
        uses.hashed, uses.compared, uses.undecided = False, [], None
        try:
            answer = driver.answer(decode(line.decode())[0])
        except BaseException as error:
            answer = failure(error)
        answers.write(answer.encode() + b"\n")
        answers.flush()


def load(path: str, name: str) -> type:
    """The class of this name in a file; without a name, the only one that has public methods."""
    module = sys.modules["danso_model"] = ModuleType("danso_model")
    module.__file__ = path
    sys.argv = [path]
    sys.path.append(os.path.dirname(path))
    with open(path, "rb") as file:
        exec(compile(file.read(), path, "exec", dont_inherit=True), vars(module))
    classes = {key: value for key, value in vars(module).items() if isinstance(value, type)}
    own = [key for key, value in classes.items() if value.__module__ == "danso_model" and operations(value)]
    own = [key for key in own if not key.startswith("_")]
    file_name = os.path.basename(path)
    if name in classes or not name and len(own) == 1:
        return classes[name or own[0]]
    if not own:
        raise Mistake(f"{file_name} has no class with a public method; write one method for each operation")
    what = f"no class {name}" if name else "several classes"
    raise Mistake(f"{file_name} has {what}; name one of {', '.join(own)}, as in {file_name}:{own[-1]}")


def main() -> None:
    import _signal  # type: ignore[import-not-found, unused-ignore]

    # danso interrupts a model that hangs, to get its traceback. A background job inherits an ignored SIGINT.
    _signal.signal(_signal.SIGINT, _signal.default_int_handler)
    # The model's own `print` and `input` must not reach the protocol.
    questions, answers = open(os.dup(0), "rb"), open(os.dup(1), "wb")
    os.dup2(os.open(os.devnull, os.O_RDONLY), 0)
    os.dup2(2, 1)
    sys.stdout = sys.stderr
    # Stored states are never garbage, and would be searched again and again.
    gc.set_threshold(100_000)
    try:
        model = load(sys.argv[1], sys.argv[2])
    except BaseException as error:
        answers.write(failure(error).encode() + b"\n")
        answers.flush()
        return
    serve(model, questions, answers)


if __name__ == "__main__":
    main()
