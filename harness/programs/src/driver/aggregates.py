"""Lets `sorted`, `sum` and the like read a watched dict, if its elements give the same result in every order."""

from __future__ import annotations

import ast

from .dict_order import Watched, unwatched
from .rewrite import Rewriter, hook

TYPE_CHECKING = False
if TYPE_CHECKING:
    from .dict_order import Value

AGGREGATES = ("sorted", "min", "max", "sum", "len", "any", "all", "set", "frozenset", "dict")


class Calls(ast.NodeTransformer):
    """`sum(x.values())` becomes `aggregate(sum, x, "values")`."""

    def visit_Call(self, node: ast.Call) -> ast.AST:
        self.generic_visit(node)
        is_aggregate = isinstance(node.func, ast.Name) and node.func.id in AGGREGATES
        if not is_aggregate or len(node.args) != 1 or isinstance(node.args[0], ast.Starred):
            owner = node.func.value if isinstance(node.func, ast.Attribute) else node.func
            if isinstance(owner, (ast.Name, ast.Call)):
                node.func = hook("rewritten", node.func)
            return node
        source, view = node.args[0], ""
        if isinstance(source, ast.Call) and isinstance(source.func, ast.Attribute):
            if source.func.attr in ("keys", "values", "items") and not source.args and not source.keywords:
                view, source = source.func.attr, source.func.value
        node.func, node.args = hook("aggregate").func, [node.func, source, ast.Constant(view)]
        return node


class Aggregates(Rewriter):
    transformer = Calls

    def aggregate(self, function: Value, source: Value, view: str, /, **options: Value) -> object:
        if isinstance(source, Watched):
            if function is len:
                return len(unwatched(source))
            if function is dict and source.base is dict and not view and not options:
                return source.copy()
            table = unwatched(source)
            elements = list(getattr(table, view or "keys")())
            # Keys are distinct, so they alone decide the order of items.
            compared = list(table) if view == "items" and function in (sorted, min, max) else elements
            if "key" not in options and is_symmetric(function, set(map(type, compared)), options):
                return function(elements, **options)
        return function(getattr(source, view)() if view else source, **options)


def is_symmetric(function: object, kinds: set[type], options: dict[str, object]) -> bool:
    """Equal elements must be interchangeable, unlike `1` and `True`, and sums must be exact."""
    if function in (sum, any, all):
        return kinds <= {int, bool} and not options
    return function in (sorted, min, max, set, frozenset) and (kinds <= {int} or kinds <= {str})
