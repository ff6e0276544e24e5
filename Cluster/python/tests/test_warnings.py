"""What would otherwise go wrong silently."""

from conftest import HERE, python, write_files


def test_a_worker_with_other_source_is_reported_once_for_each_node(url, tmp_path):
    job = """
    from functions import square
    from ignareo import Cluster

    with Cluster() as cluster:
        print(sum(cluster.map(square, range(50))))
    """
    source = (HERE / "functions.py").read_text()
    write_files(tmp_path, {"job.py": job, "functions.py": source.replace("\n", "\r\n")})
    assert python(tmp_path, "job.py", IGNAREO_COORDINATOR=url).stderr == ""
    write_files(tmp_path, {"functions.py": source.replace("x * x", "x ** 3")})
    done = python(tmp_path, "job.py", IGNAREO_COORDINATOR=url)
    warnings = done.stderr.splitlines()
    assert (done.stdout, len(warnings) in (1, 2), len(set(warnings))) == ("40425\n", True, len(warnings))
    assert all("runs 'square' from a file that differs from this program's" in line for line in warnings)


def test_input_that_an_iterator_has_left_is_reported_at_exit(url, tmp_path):
    job = """
from ignareo import Cluster

with Cluster() as cluster:
    unread = cluster.map("echo", iter(range(100)), buffersize=5)
    finished = cluster.map("echo", iter(range(3)))
"""
    warnings = python(tmp_path, "-c", job, IGNAREO_COORDINATOR=url).stderr.splitlines()
    assert warnings == ["map has left inputs unread: it reads 5 ahead, more as results are taken"]


def test_tasks_that_an_exception_cancels_are_reported(url, tmp_path):
    job = """
import contextlib
from ignareo import Cluster

with contextlib.suppress(KeyError), Cluster() as cluster:
    cluster.map("sleep", [{"seconds": 30}] * 3)
    raise KeyError
"""
    done = python(tmp_path, "-c", job, IGNAREO_COORDINATOR=url)
    assert done.stderr == "3 unfinished tasks are cancelled because of an exception\n"
