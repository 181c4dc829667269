"""Inserts the calls of `hooks` where Python would otherwise use a value without calling one of its methods."""

from __future__ import annotations

import ast
import copy

from ..rewrite import hook
from .terms import Live

# These consume a generator at once.
CONSUMERS = ("sorted", "list", "tuple", "set", "frozenset", "dict", "any", "all", "min", "max", "sum", "next")
ELEMENT = "danso element"


def binding(target: ast.expr, value: ast.expr, conditions: list[ast.expr]) -> ast.comprehension:
    """`for target in (value,) if conditions`."""
    return ast.comprehension(target, ast.Tuple([value], ast.Load()), conditions, 0)


def per_element(target: ast.expr, conditions: list[ast.expr], result: ast.expr, *more: ast.comprehension) -> ast.Lambda:
    """`lambda element: [result for target in (element,) if conditions]`."""
    body = ast.ListComp(result, [binding(target, ast.Name(ELEMENT, ast.Load()), conditions), *more])
    return ast.Lambda(ast.arguments([], [ast.arg(ELEMENT)], None, [], [], None, []), body)


def names(node: ast.AST) -> list[str]:
    return [it.id for it in ast.walk(node) if isinstance(it, ast.Name)]


def declared(node: ast.FunctionDef) -> list[str]:
    """Parameters, and variables of other scopes."""
    outer = [name for it in ast.walk(node) if isinstance(it, (ast.Global, ast.Nonlocal)) for name in it.names]
    return outer + [it.arg for it in ast.walk(node.args) if isinstance(it, ast.arg)]


def as_generator(node: ast.expr) -> ast.expr:
    """`map(f, rows)` as a generator expression."""
    is_map = isinstance(node, ast.Call) and isinstance(node.func, ast.Name) and node.func.id == "map"
    if not isinstance(node, ast.Call) or not is_map or len(node.args) != 2:
        return node
    if not isinstance(node.args[0], (ast.Name, ast.Attribute, ast.Lambda)) or isinstance(node.args[1], ast.Starred):
        return node
    loop = ast.comprehension(ast.Name(ELEMENT, ast.Store()), node.args[1], [], 0)
    return ast.GeneratorExp(ast.Call(node.args[0], [ast.Name(ELEMENT, ast.Load())], []), [loop])


def is_movable(node: ast.AST) -> bool:
    """Whether code means the same inside a lambda."""
    is_bound = any(isinstance(it, (ast.NamedExpr, ast.Await, ast.Yield, ast.YieldFrom)) for it in ast.walk(node))
    return not is_bound and not {"super", "locals", "vars", "eval"} & set(names(node))


class Syntax(ast.NodeTransformer):
    def __init__(self) -> None:
        # The names in the current function.
        self.names: list[str] = []

    def visit_FunctionDef(self, node: ast.FunctionDef) -> ast.AST:
        outer, self.names = self.names, names(node) + declared(node)
        for at in reversed(range(len(node.body) - 1)):
            if self.merge_loop(node.body[at], node.body[at + 1]):
                del node.body[at + 1]
        self.generic_visit(node)
        self.names = outer
        return node

    def is_local(self, loop: ast.For, target: ast.expr) -> bool:
        """Whether these variables are used only inside a loop."""
        is_plain = all(isinstance(it, (ast.Name, ast.Tuple, ast.Store)) for it in ast.walk(target))
        return is_plain and all(self.names.count(name) == names(loop).count(name) for name in names(target))

    def merge_loop(self, start: Live, loop: ast.stmt) -> bool:
        """`out = []` and a loop that only appends to it become a comprehension."""
        if not isinstance(loop, ast.For) or loop.orelse or not isinstance(start, (ast.Assign, ast.AnnAssign)):
            return False
        targets = start.targets if isinstance(start, ast.Assign) else [start.target]
        is_empty = isinstance(start.value, ast.List) and not start.value.elts
        if not is_empty or len(targets) > 1 or not isinstance(targets[0], ast.Name):
            return False
        body, clauses, out = loop.body, [ast.comprehension(loop.target, loop.iter, [], 0)], targets[0].id
        while body:
            first, *rest = body
            if isinstance(first, ast.Assign) and len(first.targets) == 1:
                clauses.append(binding(first.targets[0], first.value, []))
            elif not isinstance(first, ast.If) or first.orelse or rest and not isinstance(first.body[0], ast.Continue):
                break
            else:
                clauses[-1].ifs.append(ast.UnaryOp(ast.Not(), first.test) if rest else first.test)
                rest = rest or first.body
            body = rest
        call = body[0].value if len(body) == 1 and isinstance(body[0], ast.Expr) else None
        append = ast.dump(ast.Attribute(ast.Name(out, ast.Load()), "append", ast.Load()))
        if not isinstance(call, ast.Call) or ast.dump(call.func) != append or len(call.args) != 1:
            return False
        if isinstance(call.args[0], ast.Starred):
            return False
        is_local = all(self.is_local(loop, clause.target) for clause in clauses)
        if names(loop).count(out) > 1 or not is_movable(loop) or not is_local:
            return False
        start.value = ast.ListComp(call.args[0], clauses)
        return True

    def visit_For(self, node: ast.For) -> ast.AST:
        """A loop that ends at the first element that passes a test needs only that element."""
        is_local, test = self.is_local(node, node.target), node.body[0]
        self.generic_visit(node)
        if is_local and len(node.body) == 1 and isinstance(test, ast.If) and not test.orelse and is_movable(test.test):
            continues = any(isinstance(it, ast.Continue) for it in ast.walk(test))
            if isinstance(test.body[-1], (ast.Return, ast.Break)) and not continues:
                passes = per_element(copy.deepcopy(node.target), [test.test], ast.Name(ELEMENT, ast.Load()))
                node.iter, node.body = hook("first", node.iter, passes), test.body
        return node

    def visit_Try(self, node: ast.Try | ast.With) -> ast.AST:
        self.generic_visit(node)
        node.body.insert(0, ast.Expr(hook("catching")))
        return node

    visit_With = visit_Try

    def visit_Call(self, node: ast.Call) -> ast.AST:
        first = None
        if isinstance(node.func, ast.Name) and node.func.id in CONSUMERS and node.args:
            first = node.args[0] = as_generator(node.args[0])
        self.generic_visit(node)
        if isinstance(first, ast.GeneratorExp):
            node.args[0] = self.comprehension(first, first.elt, "generator")
        node.func = hook("callee", node.func)
        return node

    def comprehension(self, node: Live, element: ast.expr, form: str) -> ast.expr:
        loop, *more = node.generators
        is_flat = all(isinstance(it.iter, ast.Tuple) and len(it.iter.elts) == 1 for it in more)
        if not is_flat or loop.is_async or isinstance(element, ast.Starred) or not is_movable(node):
            unchanged: ast.expr = node
            return unchanged
        return hook("comprehension", ast.Constant(form), loop.iter, per_element(loop.target, loop.ifs, element, *more))

    def visit_ListComp(self, node: ast.ListComp) -> ast.AST:
        return self.comprehension(self.generic_visit(node), node.elt, "list")

    def visit_SetComp(self, node: ast.SetComp) -> ast.AST:
        return self.comprehension(self.generic_visit(node), node.elt, "set")

    def visit_DictComp(self, node: ast.DictComp) -> ast.AST:
        self.generic_visit(node)
        if node.value is None:
            # As in `{**row for row in rows}`.
            return node
        return self.comprehension(node, ast.Tuple([node.key, node.value], ast.Load()), "dict")

    def visit_Set(self, node: ast.Set) -> ast.AST:
        self.generic_visit(node)
        return hook("new_set", ast.List(node.elts, ast.Load()))

    def visit_Dict(self, node: ast.Dict) -> ast.AST:
        self.generic_visit(node)
        if None in node.keys or node.keys and all(isinstance(key, ast.Constant) for key in node.keys):
            return node
        pairs: list[ast.expr] = [ast.Tuple([key, it], ast.Load()) for key, it in zip(node.keys, node.values) if key]
        return hook("new_dict", ast.List(pairs, ast.Load()))

    def visit_Compare(self, node: ast.Compare) -> ast.AST:
        self.generic_visit(node)
        relation = node.ops[0]
        if len(node.ops) > 1 or not isinstance(relation, (ast.In, ast.NotIn, ast.Is, ast.IsNot)):
            return node
        test = hook("is_in" if isinstance(relation, (ast.In, ast.NotIn)) else "is_same", node.left, *node.comparators)
        return ast.UnaryOp(ast.Not(), test) if isinstance(relation, (ast.NotIn, ast.IsNot)) else test

    def visit_JoinedStr(self, node: ast.JoinedStr) -> ast.AST:
        if any(isinstance(it, ast.FormattedValue) and (it.format_spec or it.conversion != -1) for it in node.values):
            return node
        return hook("text", *[self.visit(it.value) if isinstance(it, ast.FormattedValue) else it for it in node.values])
