"""The code that travels with a job. The node's working directory has none of these files."""

import os
import threading

import calls
import pytest
from conftest import HERE, WAIT_S, python, write_files

from ignareo import Cluster


@pytest.fixture
def run(tmp_path, local_variables):
    def run(files, *arguments, **variables):
        write_files(tmp_path, files)
        done = python(tmp_path, *(arguments or ["job.py"]), **local_variables, **variables)
        assert done.stderr == ""
        return done.stdout.splitlines()

    return run


@pytest.fixture
def cloudpickle():
    return pytest.importorskip("cloudpickle")


def test_local_modules_and_packages(run, tmp_path):
    job = """
    import dataclasses, importlib
    import helper
    from shop.prices import price
    from ignareo import Cluster

    @dataclasses.dataclass
    class Bill:
        parts: list

    class Declined(Exception):
        pass

    def work(bill):
        import late
        from spaced.inner import part
        plugin = importlib.import_module("shop." + "plugin")
        return Bill([*bill.parts, helper.NAME, price(), late.NAME, part.NAME, plugin.NAME])

    def decline():
        raise Declined(__file__)

    if __name__ == "__main__":
        with Cluster(ship=True) as cluster:
            print(cluster.submit(work, Bill(["given"])).result())
            print(cluster.submit(price).result())
            try:
                cluster.submit(decline).result()
            except Declined as error:
                print(error.args[0] != __file__, 'File "job.py"' in str(error.__cause__))
    """
    files = {
        "job.py": job,
        "helper.py": "NAME = 'helper'",
        "late.py": "from later import NAME",
        "later.py": "NAME = 'late'",
        "spaced/inner/part.py": "NAME = 'namespace'",
        "shop/__init__.py": "",
        "shop/prices.py": "from .tax import RATE\ndef price(): return RATE",
        "shop/tax.py": "RATE = 19",
        "shop/plugin.py": "NAME = 'plugin'",
    }
    assert run(files) == ["Bill(parts=['given', 'helper', 19, 'late', 'namespace', 'plugin'])", "19", "True True"]


def test_files_that_nothing_imports_stay_behind(run):
    job = """
    import os
    from ignareo import Cluster

    def files():
        return sorted(set(os.listdir(os.path.dirname(__file__))) - {"cloudpickle", "__pycache__"})

    if __name__ == "__main__":
        with Cluster(ship=True) as cluster:
            print(cluster.submit(files).result())
    """
    assert run({"job.py": job, "passwords.py": "", ".env": ""}) == ["['ignareo', 'job.py']"]


def test_a_link_in_an_installed_directory_does_not_make_its_neighbors_local(run, tmp_path):
    job = """
    import os, linked, neighbor
    from ignareo import Cluster

    if __name__ == "__main__":
        with Cluster(ship=True) as cluster:
            print(type(cluster.submit(neighbor.work).exception()).__name__)
    """
    files = {
        "job.py": job,
        "etc/linked.py": "",
        "site-packages/neighbor.py": "import csv\nif print(): csv.set_x()\ndef work(): pass",
    }
    write_files(tmp_path, files)
    (tmp_path / "site-packages/linked.py").symlink_to(tmp_path / "etc/linked.py")
    path = os.pathsep.join([str(HERE.parent), str(tmp_path / "site-packages")])
    assert run({}, PYTHONPATH=path) == ["", "ModuleNotFoundError"]


def test_the_data_files_of_a_package_travel_within_a_limit(tmp_path, local_variables):
    job = """
    import pathlib, shop
    from ignareo import Cluster

    def files():
        directory = pathlib.Path(shop.__file__).parent
        return sorted(str(file.relative_to(directory)) for file in directory.rglob("*.txt"))

    if __name__ == "__main__":
        with Cluster(ship=True) as cluster:
            print(cluster.submit(files).result())
    """
    files = {"shop/__init__.py": "", "shop/a.txt": "", "shop/forms/b.txt": "", "shop/.secret.txt": ""}
    write_files(tmp_path, {"job.py": job, **files})
    (tmp_path / "shop/huge.txt").write_bytes(bytes(9 << 20))
    done = python(tmp_path, "job.py", **local_variables)
    assert done.stdout == "['a.txt', 'forms/b.txt']\n"
    assert done.stderr == "package data exceeds 8 MiB: shop/huge.txt and larger files are skipped\n"


def test_a_package_that_runs_with_dash_m(run):
    main = """
    from ignareo import Cluster
    from . import tax

    def work():
        from .deep.more import NAME
        return tax.RATE, NAME

    if __name__ == "__main__":
        with Cluster(ship=True) as cluster:
            print(cluster.submit(work).result())
    """
    files = {"shop/__init__.py": "", "shop/__main__.py": main, "shop/tax.py": "RATE = 19"}
    assert run({**files, "shop/deep/more.py": "NAME = 'more'"}, "-m", "shop") == ["(19, 'more')"]


def test_a_command_with_the_name_of_its_package(run, tmp_path):
    cli = """
    from ignareo import Cluster

    def work():
        return "done"

    def main():
        with Cluster(ship=True) as cluster:
            print(cluster.submit(work).result())
    """
    command = "from shop.cli import main\nif __name__ == '__main__':\n    main()"
    files = {"bin/shop": command, "shop/__init__.py": "", "shop/cli.py": cli}
    assert run(files, "bin/shop", PYTHONPATH=os.pathsep.join([str(HERE.parent), str(tmp_path)])) == ["done"]


@pytest.mark.parametrize("unrelated", ["", "if __name__ != '__main__': print('imported')"])
def test_a_script_without_a_main_block_never_runs_on_the_node(run, tmp_path, cloudpickle, unrelated):
    job = f"""
    import dataclasses
    from ignareo import Cluster

    with open({str(tmp_path / "runs")!r}, "a") as file:
        file.write("run")
    {unrelated}
    RATE = 19

    @dataclasses.dataclass
    class Bill:
        total: int

    class Declined(Exception):
        pass

    def work(bill):
        if not bill.total:
            raise Declined("empty")
        return Bill(bill.total * RATE)

    with Cluster(ship=True) as cluster:
        print(cluster.submit(work, Bill(2)).result() == Bill(38))
        print(isinstance(cluster.submit(work, Bill(0)).exception(), Declined))
        RATE = 7
        print(cluster.submit(work, Bill(2)).result())
    """
    assert run({"job.py": job}) == ["True", "True", "Bill(total=14)"]
    assert (tmp_path / "runs").read_text() == "run"


def test_functions_of_the_main_block_and_of_a_session_without_a_file(run, cloudpickle):
    job = """
from ignareo import Cluster

def work(n):
    return n + 1

if __name__ == "__main__":
    def inner(n):
        return work(n) * 2

    with Cluster(ship=True) as cluster:
        print(cluster.submit(inner, 1).result(), cluster.submit(work, 1).result())
"""
    assert run({"job.py": job}) == ["4 2"]
    assert run({}, "-c", job) == ["4 2"]


def test_a_function_sees_the_command_line_and_the_globals_of_its_client(run, cloudpickle):
    job = """
    import argparse
    from ignareo import Cluster

    parser = argparse.ArgumentParser()
    parser.add_argument("--dry-run", action="store_true")
    OPTIONS = parser.parse_args()
    LIVE, LIMIT, CONFIG = True, 100, {"shop": "real"}
    SETTINGS = {"order": {"dry": False}}

    def is_dry():
        return SETTINGS["order"]["dry"]

    def option():
        return OPTIONS.dry_run

    def is_live():
        return LIVE

    def indirect():
        return [is_live() for _ in range(1)]

    def limit():
        return LIMIT

    def shop():
        return CONFIG["shop"]

    def late_import():
        return json.dumps(None)

    def main():
        global LIMIT
        LIMIT = 1
        SETTINGS["order"].update(dry=True)
        with Cluster(ship=True) as cluster:
            assert cluster.submit(is_dry).result()
            print(*(cluster.submit(function).result() for function in (option, indirect, limit, shop, late_import)))

    if __name__ == "__main__":
        import json
        LIVE = False
        CONFIG["shop"] = "mock"
        main()
    """
    assert run({"job.py": job}, "job.py", "--dry-run") == ["True [False] 1 mock null"]


def test_changed_globals_keep_classes_locks_and_caches_whole(run, cloudpickle):
    job = """
    import enum, functools, logging, multiprocessing, threading
    import helper, ignareo

    LOCK = threading.Lock()

    class Color(enum.Enum):
        RED = 1

    @functools.lru_cache
    def rate():
        return RATE

    def price(color):
        with LOCK:
            return color is Color.RED, rate(), helper.SHOP, logging.getLogger().level

    def page():
        return PAGE

    def parent():
        ignareo.add(price, Color.RED)

    def in_child():
        with multiprocessing.get_context("spawn").Pool(1) as pool:
            return pool.apply(double, [2])

    def double(n):
        return 2 * n

    if __name__ == "__main__":
        logging.basicConfig(level=logging.INFO)
        RATE, helper.SHOP = 3, "mock"
        with ignareo.Cluster(ship=True, on_added=lambda added: print(*added.result())) as cluster:
            print(*cluster.submit(price, Color.RED).result())
            print(cluster.submit(lambda color: color is Color.RED and rate(), Color.RED).result())
            for PAGE in (1, 2, 1):
                print(cluster.submit(page).result())
            print(cluster.submit(in_child).result())
            cluster.submit(parent)
    """
    priced = "True 3 mock 20"
    assert run({"job.py": job, "helper.py": "SHOP = 'real'"}) == [priced, "3", "1", "2", "1", "4", priced]


def test_a_script_that_overwrites_a_file_is_not_run_again(run, tmp_path, cloudpickle):
    job = """
    import os
    from ignareo import Cluster

    OUT = open(os.path.join(os.environ["OUT"], "out.txt"), "w")

    def double(n):
        return 2 * n

    if __name__ == "__main__":
        print("header", file=OUT, flush=True)
        with Cluster.local() as cluster:
            print(cluster.submit(double, 2).result(), file=OUT, flush=True)
    """
    run({"job.py": job}, OUT=str(tmp_path))
    assert (tmp_path / "out.txt").read_text() == "header\n4\n"


def test_without_cloudpickle(tmp_path, local_variables):
    job = """
    import functools, sys
    sys.modules["cloudpickle"] = None
    from ignareo import Cluster

    class Rate:
        def __init__(self, table):
            self.table = table

        def __call__(self, n):
            return self.table[n]

    def stale(n):
        return LIVE

    def closure(table):
        return lambda n: table[n]

    if __name__ == "__main__":
        with Cluster(ship=True) as cluster:
            print(*cluster.map(Rate(list(range(100_000))), [1, 99_999]))
            LIVE = False
            print(cluster.submit(stale, 0).result())
            for function in (lambda n: n, closure([1]), closure(list(range(100_000)))):
                try:
                    cluster.submit(function, 0)
                except TypeError as error:
                    print("pip install 'ignareo[cloudpickle]'" in str(error))
    """
    write_files(tmp_path, {"job.py": job})
    done = python(tmp_path, "job.py", **local_variables)
    assert done.stdout.splitlines() == ["1 99999", "False", "True", "True", "True"]
    (warning,) = done.stderr.splitlines()
    assert warning.startswith("Rate cannot travel by value: cloudpickle is not installed")


def test_lambdas_and_closures(shipping, cloudpickle):
    def scaled(factor):
        return lambda n: n * factor

    async def doubled(n):
        return n * 2

    futures = [shipping.submit(scaled(factor), 2) for factor in range(100)]
    assert [future.result(WAIT_S) for future in futures] == list(range(0, 200, 2))
    assert shipping.submit(doubled, 2).result(WAIT_S) == 4
    assert shipping.submit(lambda function: function(3), scaled(2)).result(WAIT_S) == 6


def test_a_closure_may_be_larger_than_a_task(shipping, cloudpickle):
    table = bytes(range(256)) * 8192
    assert list(shipping.map(lambda n: table[n], range(300), timeout=WAIT_S)) == list(table[:300])
    medium = table[:10_000]
    assert [shipping.submit(lambda: len(medium)).result(WAIT_S) for _ in range(3)] == [10_000] * 3


def test_what_cannot_travel_is_refused_at_once(shipping, cloudpickle):
    lock, huge = threading.Lock(), bytes(17 << 20)
    with pytest.raises(TypeError, match=r"lock.*create such an object in the task"):
        shipping.submit(lambda: lock.locked())  # noqa: PLW0108
    with pytest.raises(ValueError, match="17 MiB; the limit is 16 MiB"):
        shipping.submit(lambda: len(huge))
    with pytest.raises(TypeError, match="neither callable"):
        shipping.submit(3)


def test_shipped_code_adds_tasks(local):
    added = []
    with Cluster(local.url, token=local.token, ship=True, on_added=added.append) as cluster:
        assert cluster.submit(calls.count_down, 3).result(WAIT_S) == b"\x03"
    assert [future.result() for future in added] == [b"\x02", b"\x01", b"\x00"]


def test_a_function_of_the_script_adds_itself(run):
    job = """
    import ignareo

    def crawl(n):
        if n:
            ignareo.add(crawl, n - 1, once=str(n))
        return n

    if __name__ == "__main__":
        with ignareo.Cluster(ship=True, on_added=lambda future: print(future.result())) as cluster:
            cluster.submit(crawl, 2)
    """
    assert run({"job.py": job}) == ["1", "0"]


def test_a_process_that_crashes_is_replaced(shipping):
    assert "3" in str(shipping.submit(os._exit, 3).exception(WAIT_S))
    assert shipping.submit(calls.multiply, 2).result(WAIT_S) == 4
