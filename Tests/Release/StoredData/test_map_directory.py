"""This Python package resumes a `map` from the directory that a release's package has left."""

import os
import shutil
import subprocess
import sys

import pytest
from archives import HOME, ROOT, recorded, since
from harness import ENVIRONMENT, PROGRAM, finish, write
from test_reruns import Shop, once

MAP = """
import datetime, decimal, sys, urllib.request
import ignareo

def order(row):
    with urllib.request.urlopen(row["url"], str(row["number"]).encode()) as response:
        receipt = response.read().decode()
    if row["number"] == 1:
        raise ValueError(receipt)
    return receipt, row["price"], row["day"]

if __name__ == "__main__":
    print(ignareo.__path__[0])
    common = {"url": sys.argv[1], "price": decimal.Decimal("1.50"), "day": datetime.date(2027, 1, 2)}
    rows = [{"number": number, **common} for number in range(8)]
    identify = {"id": lambda row: row["number"]} if sys.argv[3] == "id" else {}
    with ignareo.Cluster.local(1, processes=int(sys.argv[2])) as cluster:
        for result in cluster.map(order, rows, resume="orders", return_exceptions=True, **identify):
            print(type(result).__name__ if isinstance(result, ignareo.UnknownOutcome) else repr(result))
"""


def start_map(package, *words):
    env = {**ENVIRONMENT, "IGNAREO": PROGRAM, "PYTHONPATH": str(package)}
    script = [sys.executable, "-B", "-u", write("job.py", [MAP]), *map(str, words)]
    return subprocess.Popen(script, env=env, stdout=subprocess.PIPE, text=True)


@pytest.mark.parametrize(("processes", "key"), [(0, "content"), (1, "id")])
@recorded("killed-map-by-{key}", since("8da6f79b"))
def test_a_killed_map_yields_its_stored_results_and_runs_the_rest(archive, processes, key):
    shop = Shop(lambda request: (200, f"receipt {request.body.decode()}"))
    expected = [f"('receipt {number}', Decimal('1.50'), datetime.date(2027, 1, 2))" for number in range(8)]
    expected[1], expected[4] = "ValueError('receipt 1')", "UnknownOutcome"
    if archive.is_recording:
        shop.allowed = 4
        # A stored traceback has the package's path.
        package = shutil.copytree(os.environ["RELEASED_PACKAGE"], HOME / "python", dirs_exist_ok=True)
        process = start_map(package, shop.url, processes, key)
        try:
            shop.wait_for(5)
            # A result is stored before it is yielded.
            imported, *stored = (process.stdout.readline().strip() for _ in range(5))
        finally:
            process.kill()
            finish(process)
        assert (imported, stored) == (str(package / "ignareo"), expected[:4])
    archive.upgrade()

    package = ROOT / "Cluster/python"
    done = finish(start_map(package, shop.url, processes, key))
    imported, *resumed = done.stdout.splitlines()
    assert (done.returncode, imported) == (0, str(package / "ignareo"))
    assert (resumed, shop.counts()) == (expected, once(range(8)))
