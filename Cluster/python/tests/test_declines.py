"""One node of a secured cluster lacks a package that a shipped program needs."""

import os

from conftest import HERE, python, write_files
from members import Members

JOB = """
import subprocess, sys
import only_here
from ignareo import Cluster

def work(n):
    return only_here.double(n)

if __name__ == "__main__":
    with Cluster(ship=True) as cluster:
        for node in ("node-a", "node-b"):
            cluster.options(where={"host": node}).submit(abs, 1).result()
        print(sum(cluster.map(work, range(100))), flush=True)
        subprocess.run([sys.argv[1], "nodes"], stderr=subprocess.STDOUT)
"""


def test_calls_leave_a_node_that_lacks_a_package(program, tmp_path):
    write_files(tmp_path, {"job/job.py": JOB, "site-packages/only_here.py": "def double(n):\n    return 2 * n"})
    packages = str(tmp_path / "site-packages")
    with Members(tmp_path) as members:
        members.start_coordinator("boss-1")
        members.start_node("node-a", "--worker-env", "PYTHONPATH", PYTHONPATH=packages)
        members.start_node("node-b")
        path = os.pathsep.join([str(HERE.parent), packages])
        done = python(tmp_path / "job", "job.py", program, PYTHONPATH=path, **members.variables)
        total, *words = done.stdout.split()
        assert total == "9900", done.stderr
        assert "cannot load the Python program of batch" in " ".join(words)
        assert "No module named 'only_here'" in " ".join(words)
        assert not [node for node in members.get("/nodes")["nodes"] if "problem" in node]
