"""Tasks see the annotations of the script's classes, which Python computes on demand since 3.14."""

import sys

import pytest

on_demand = pytest.mark.skipif(sys.version_info < (3, 14), reason="older versions evaluate annotations at once")


@pytest.mark.parametrize("head", ["", "from __future__ import annotations"])
@pytest.mark.parametrize(
    "base", ["typing.TypedDict", "typing.NamedTuple", "typing_extensions.TypedDict", "abc.ABC", "object"]
)
def test_a_class_keeps_its_annotations(run_job, head, base):
    job = f"""
    {head}
    import abc, enum, typing, typing_extensions, ignareo

    class Size(enum.Enum):
        SMALL = 1

    class Shelf:
        pass

    class Row({base}):
        price: float
        size: Size
        shelf: "Shelf"

    def fields():
        return {{name: kind.__name__ for name, kind in typing.get_type_hints(Row).items()}}

    with ignareo.Cluster(ship=True) as cluster:
        print(cluster.submit(fields).result())
    """
    assert run_job(job) == (["{'price': 'float', 'size': 'Size', 'shelf': 'Shelf'}"], "")


def test_annotations_are_inherited_and_may_name_local_and_class_variables(run_job):
    job = """
    import functools, typing, ignareo
    from rows import Named

    class Priced(Named, total=False):
        price: float

    def local(amount):
        class Order:
            Key = bytes
            key: Key
            count: amount

            def find(self, key: Key) -> amount:
                pass

        return Order

    @functools.cache
    def cached(count: int) -> str:
        pass

    def fields(kind):
        return [one.__name__ for one in typing.get_type_hints(kind).values()]

    with ignareo.Cluster(ship=True) as cluster:
        for kind in (Priced, local(int), local(str).find, cached):
            print(*cluster.submit(fields, kind).result())
    """
    rows = """
    import decimal, typing

    class Named(typing.TypedDict):
        weight: decimal.Decimal
    """
    assert run_job(job, rows=rows) == (["Decimal float", "bytes int", "bytes str", "int str"], "")


@on_demand
@pytest.mark.parametrize(
    ("decorator", "base"), [("", "typing.TypedDict"), ("", "typing.NamedTuple"), ("@dataclasses.dataclass", "")]
)
def test_a_class_may_name_itself(run_job, decorator, base):
    job = f"""
    import dataclasses, socket, typing, ignareo

    connection = socket.socket()

    {decorator}
    class Node({base}):
        children: list[Node]

    def check():
        return typing.get_type_hints(Node) == dict(children=list[Node])

    with ignareo.Cluster(ship=True) as cluster:
        print(cluster.submit(check).result())
    """
    assert run_job(job) == (["True"], "")


@on_demand
@pytest.mark.parametrize("base", ["typing.TypedDict", "object"])
def test_annotations_that_no_task_evaluates_need_not_travel(run_job, base):
    job = f"""
    import enum, typing, ignareo

    if typing.TYPE_CHECKING:
        from missing import Client

    type Tree = dict[str, Tree]

    class Aliased(enum.Enum):
        OLD = NEW = 1

    class Row({base}):
        client: Client
        tree: Tree
        kind: Aliased

    def local():
        type Id = int

        class Order({base}):
            id: Id

        return Order

    def names(client: Client, other):
        return Row.__name__, other.__name__

    with ignareo.Cluster(ship=True) as cluster:
        print(*cluster.submit(names, None, local()).result())
    """
    assert run_job(job) == (["Row Order"], "")
