"""Keeps a top level that runs again on the client's machine from deleting the output of the running job."""

from __future__ import annotations

import ast
import re

RESETS_FILES = re.compile(r"os\.remove|(.*\.)?(unlink|rmtree|mkdir|makedirs)")


class WithoutCleanup(ast.NodeTransformer):
    """It leaves functions alone, because tasks may call them."""

    def visit(self, node: ast.AST) -> ast.AST:
        if isinstance(node, (ast.FunctionDef, ast.AsyncFunctionDef, ast.expr)):
            return node
        if isinstance(node, (ast.Expr, ast.Assign)) and isinstance(node.value, ast.Call):
            callee = ast.unparse(node.value.func)
            if isinstance(node, ast.Expr) and RESETS_FILES.fullmatch(callee):
                return ast.copy_location(ast.Pass(), node)
            if callee.endswith(("open", "FileHandler", "basicConfig", "logger.add")):
                _append_instead(node.value)
        return self.generic_visit(node)


def _append_instead(call: ast.Call) -> None:
    for mode in (*call.args[:2], *(one.value for one in call.keywords if one.arg in ("mode", "filemode"))):
        if isinstance(mode, ast.Constant) and isinstance(mode.value, str) and re.fullmatch("w[bt]?", mode.value):
            mode.value = mode.value.replace("w", "a")
