"""The arguments of the constructor and of the methods of a client class."""

from __future__ import annotations

import inspect
import json
from typing import Any

from ._client_loop import Request
from ._driver.errors import Mistake
from ._driver.methods import Method, operations


def constructor_arguments(client: type, request: Request) -> dict[str, object]:
    """What the names of the constructor's parameters ask for."""
    nodes: dict[str, list[str]] = request.value["roles"]
    roles = {role: [request.addresses[node] for node in nodes[role]] for role in nodes}
    host, _, port = request.address.rpartition(":")
    known: dict[str, object] = {
        "address": request.address,
        "host": host.strip("[]"),
        "port": int(port),
        "node": request.node,
        "addresses": request.addresses,
        "roles": roles,
        "process": request.process,
    }
    for role, addresses in roles.items():
        if addresses:
            known.setdefault(role.replace("-", "_"), request.address if request.node in nodes[role] else addresses[0])
    arguments = {}
    for name, parameter in inspect.signature(client).parameters.items():
        if parameter.kind in (parameter.VAR_POSITIONAL, parameter.VAR_KEYWORD):
            continue
        if name in known:
            arguments[name] = known[name]
        elif parameter.default is parameter.empty:
            raise Mistake(
                f"the constructor of {client.__name__} has the unknown parameter `{name}`; "
                f"give it a default, or use one of {', '.join(known)}"
            )
    return arguments


class ClientMethod:
    """A method that takes the key, if the operation has one, and then the value as a model's method does."""

    def __init__(self, instance: object, f: str, has_key: bool) -> None:
        name = "".join(c if c.isalnum() else "_" for c in f)
        if name in operations(type(instance)) and name in getattr(instance, "__dict__", ()):
            raise Mistake(f"the attribute `{name}` hides the method for the operation {f}; rename the attribute")
        try:
            self.method = Method(instance, f, skip=has_key, own=())
        except Mistake as mistake:
            raise Mistake(f"{mistake}; add it, or leave the operation {f} out of the workload") from None
        self.has_key = has_key
        self.call = getattr(instance, self.method.name)
        self.signature = inspect.signature(self.call)

    def arguments(self, key: object, value: object) -> tuple[list[Any], dict[str, Any]]:
        """Raises `Mistake` unless the method can receive both."""
        try:
            listed, named = self.method.arguments(value)
            # A model may ignore the value. In a client, that means that the parameter for the key is missing.
            if listed or named or value in (None, [], {}):
                listed = [key, *listed] if self.has_key else listed
                self.signature.bind(*listed, **named)
                return listed, named
        except (Mistake, TypeError):
            pass
        fields = [field.replace("-", "_") for field in value] if isinstance(value, dict) else []
        if not fields or not all(field.isidentifier() and field != "key" for field in fields):
            fields = [] if value is None else ["value"]
        fitting = ", ".join(["self", *["key"] * self.has_key, *fields])
        given = f"a table with {', '.join(value)}" if isinstance(value, dict) else f"the value {json.dumps(value)}"
        name, code = self.method.name, self.method.code
        raise Mistake(
            f"{name}({', '.join(['self', *self.signature.parameters])}) cannot take "
            f"{'a key' if self.has_key else 'no key'} and {'no value' if value is None else given}; "
            f"write {name}({fitting}) at {code.co_filename}:{code.co_firstlineno}"
        )
