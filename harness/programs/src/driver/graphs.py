"""Compares and copies states of any structure: objects, aliases, cycles and references to constants."""

from __future__ import annotations

import io
import marshal
import pickle
from collections import defaultdict
from types import BuiltinFunctionType, CodeType, FunctionType, ModuleType

from .constants import BY_VALUE, SCALARS, Constants, captured, is_standard, nested_code, referents
from .dict_order import DictOrder, Watched
from .errors import Mistake

TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Iterable
    from typing import Any


class Graphs:
    """The keys and the pickles of one model's states."""

    def __init__(self, constants: Constants, order: DictOrder) -> None:
        self.constants, self.order = constants, order
        # What a pickle refers to by its address.
        self.references = references = dict(constants.objects)
        self.seen: dict[int, tuple[int, object]] = {}
        self.unordered: dict[int, str] = {}
        self.assigning: dict[CodeType, bool] = {}
        self.mutable: dict[type, bool] = {}

        class Pickler(pickle.Pickler):
            def persistent_id(self, value: object) -> int | None:
                return id(value) if id(value) in references else None

        class Unpickler(pickle.Unpickler):
            persistent_load = staticmethod(references.__getitem__)

        self.pickler, self.unpickler = Pickler, Unpickler

    def dump(self, state: object) -> bytes:
        """The pickle of a state whose key has been computed."""
        file = io.BytesIO()
        self.pickler(file, 4).dump(state)
        return file.getvalue()

    def load(self, stored: bytes) -> object:
        return self.unpickler(io.BytesIO(stored)).load()

    def key(self, value: object, unordered: dict[int, str]) -> bytes:
        """`unordered` has the addresses of the dicts whose order does not count, and their attributes."""
        self.seen, self.unordered = {}, unordered
        return marshal.dumps(self.trees([value]), BY_VALUE)

    def trees(self, values: Iterable[object]) -> list[Any]:
        return [value if type(value) in SCALARS else self.tree(value) for value in values]

    def tree(self, value: Any) -> object:  # noqa: ANN401
        """A value as nested tuples. A mutable object that occurs twice differs from two equal ones."""
        kind, address = type(value), id(value)
        if kind is FunctionType:
            return self.function(value)
        is_function = kind is BuiltinFunctionType and isinstance(value.__self__, (ModuleType, type(None)))
        if is_function or isinstance(value, (type, ModuleType)):
            self.references[address] = value
            return ("reference", address)
        is_constant = address in self.constants.objects
        if address in self.unordered and (is_constant or address in self.seen):
            # A watched copy would be another object.
            self.order.used.add(self.unordered[address])
        if is_constant:
            if address not in self.constants.guarded and (kind.__hash__ is None or referents(value)):
                self.constants.guard(value)
            return ("reference", address)
        if self.is_mutable(kind):
            if address in self.seen:
                return ("again", self.seen[address][0])
            self.seen[address] = (len(self.seen), value)
        if isinstance(value, Watched):
            self.order.used.add(value.attribute)
            return None
        if address in self.unordered:
            keys = sorted(value, key=repr)
            factory = value.default_factory if kind is defaultdict else None
            return ("unordered", self.trees([kind, factory, *keys]), self.trees(map(value.get, keys)))
        if kind is dict:
            return ("dict", self.trees(value), self.trees(value.values()))
        if kind is list or kind is tuple:
            return (kind.__name__, self.trees(value))
        if kind is set or kind is frozenset:
            # The number of an element distinguishes it from an equal one, if the state refers to it again.
            elements = [(self.trees([it]), self.seen.get(id(it), (None,))[0]) for it in value]
            return (kind.__name__, sorted(marshal.dumps(element, BY_VALUE) for element in elements))
        try:
            parts = value.__reduce_ex__(4)
        except TypeError as error:
            raise Mistake(f"the state cannot be copied ({error}); keep only data in attributes") from None
        if isinstance(parts, str):
            return ("global", parts)
        # The fourth and fifth part are iterators over elements and entries.
        parts = [list(part) if at in (3, 4) and part is not None else part for at, part in enumerate(parts)]
        return ("object", self.trees(parts))

    def is_mutable(self, kind: type) -> bool:
        if kind not in self.mutable:
            hashing: object = kind.__hash__
            is_frozen = getattr(getattr(kind, "__dataclass_params__", None), "frozen", False)
            has_own_hash = isinstance(hashing, FunctionType) and not is_standard(hashing.__code__.co_filename)
            self.mutable[kind] = hashing is None or hashing is object.__hash__ or has_own_hash and not is_frozen
        return self.mutable[kind]

    def function(self, function: FunctionType) -> object:
        """Functions are never copied, so they must hold nothing that changes."""
        code = function.__code__
        self.references[id(function)] = function
        if id(function) in self.constants.objects:
            return ("reference", id(function))
        held = [*captured(function), *(function.__defaults__ or ()), *(function.__kwdefaults__ or {}).values()]
        data = [it for it in held if type(it) not in SCALARS and not isinstance(it, type)]
        if held and (any(id(it) not in self.constants.objects for it in data) or self.assigns(code)):
            raise Mistake(f"the state contains the closure {function.__qualname__}; keep only data in attributes")
        return ("function", id(code), self.trees(held))

    def assigns(self, code: CodeType) -> bool:
        """Whether a function assigns to a variable of an enclosing one."""
        if code not in self.assigning:
            import dis

            steps = [step for inner in nested_code(code) for step in dis.get_instructions(inner)]
            self.assigning[code] = any(it.opname == "STORE_DEREF" and it.argval in code.co_freevars for it in steps)
        return self.assigning[code]
