"""The package's modules import each other in one direction only."""

import ast
import graphlib
from pathlib import Path

import pytest
from conftest import HERE, write_files


def import_order(package: Path):
    """Raises `CycleError`. Imports in functions and under `TYPE_CHECKING` count too."""
    names = {path: ".".join(path.relative_to(package.parent).with_suffix("").parts) for path in package.rglob("*.py")}
    modules = {name.removesuffix(".__init__") for name in names.values()}
    graph = {name.removesuffix(".__init__"): set(imports(path, name, modules)) for path, name in names.items()}
    return list(graphlib.TopologicalSorter(graph).static_order())


def imports(path, name, modules):
    for node in ast.walk(ast.parse(path.read_text())):
        if isinstance(node, ast.Import):
            yield from (alias.name for alias in node.names)
        elif isinstance(node, ast.ImportFrom):
            base = ".".join(filter(None, [*name.split(".")[: -node.level], node.module]))
            for alias in node.names:
                yield f"{base}.{alias.name}" if f"{base}.{alias.name}" in modules else base


def test_the_package_has_no_import_cycle():
    order = import_order(HERE.parent / "ignareo")
    assert order.index("ignareo.futures") < order.index("ignareo.batching.chain") < order.index("ignareo.cluster")


@pytest.mark.parametrize(
    "text",
    [
        "import shop.cart",
        "from . import cart",
        "def total():\n    from .cart import Cart",
        "if TYPE_CHECKING:\n    from shop.cart import Cart",
    ],
)
def test_each_kind_of_import_can_close_a_cycle(tmp_path, text):
    write_files(tmp_path, {"shop/cart.py": "from shop import item", "shop/item.py": text})
    with pytest.raises(graphlib.CycleError):
        import_order(tmp_path / "shop")
