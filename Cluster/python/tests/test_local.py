"""`Cluster.local()`: who may use it, what it prints, and that it leaves nothing."""

import os
import signal
import subprocess
import sys
from pathlib import Path

import pytest
from conftest import WAIT_S, environment, is_alive, python, until, write_files

from ignareo import Cluster, ClusterError

JOB = """
import os, sys, time
from ignareo import Cluster

def processes():
    return os.getpid(), os.getppid()

def pause(cluster):
    print(*cluster.submit(processes).result(), flush=True)
    sys.stdin.readline()

def with_block():
    with Cluster.local(processes=1) as cluster:
        pause(cluster)

def without_shutdown():
    global cluster
    cluster = Cluster.local(processes=1)
    pause(cluster)

def busy():
    cluster = Cluster.local(processes=1)
    cluster.submit(time.sleep, 3600)
    pause(cluster)

def forking():
    cluster = Cluster.local(processes=1)
    if os.fork() == 0:
        sys.exit()
    os.wait()
    if os.fork() == 0:
        sys.stdin.read()
        os._exit(0)
    print(*cluster.submit(processes).result(), flush=True)
    time.sleep(3600)

if __name__ == "__main__":
    globals()[sys.argv[1]]()
"""


def processes_with(variable):
    found = set()
    for pid in filter(str.isdigit, os.listdir("/proc")):
        try:
            if variable.encode() in Path(f"/proc/{pid}/environ").read_bytes().split(b"\0"):
                found.add(int(pid))
        except OSError:
            continue
    return found


@pytest.mark.parametrize(
    ("how", "ending"),
    [
        ("with_block", None),
        ("without_shutdown", None),
        ("busy", signal.SIGKILL),
        ("forking", signal.SIGKILL),
    ],
)
def test_nothing_is_left(program, tmp_path, how, ending):
    write_files(tmp_path, {"job.py": JOB})
    temporary = tmp_path / "temporary"
    temporary.mkdir()
    with subprocess.Popen(
        [sys.executable, "job.py", how],
        cwd=tmp_path,
        env=environment(TMPDIR=str(temporary)),
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
    ) as job:
        try:
            pids = {int(pid) for pid in job.stdout.readline().split()}
            assert len(pids) == 2
            assert pids < processes_with(f"TMPDIR={temporary}")
            assert list(temporary.iterdir())
            if ending:
                job.send_signal(ending)
                until(lambda: not any(map(is_alive, pids)))
            else:
                job.communicate(b"\n", WAIT_S)
                assert (job.returncode, any(map(is_alive, pids))) == (0, False)
        finally:
            job.kill()
    until(lambda: not processes_with(f"TMPDIR={temporary}"))
    assert list(temporary.iterdir()) == []
    assert {path.name for path in tmp_path.iterdir()} == {"job.py", "temporary"}


def test_only_its_token_is_accepted(local, monkeypatch):
    monkeypatch.delenv("IGNAREO_TOKEN", raising=False)
    assert local.url.startswith("http://127.0.0.1:")
    for token in (None, local.token[:-1] + ("a" if local.token[-1] != "a" else "b")):
        with pytest.raises(ClusterError) as caught:
            Cluster(local.url, token=token)
        assert caught.value.status == 401


def test_prints_reach_the_script_and_tasks_start_in_its_directory(program, tmp_path, silent_url):
    job = """
    import os, sys
    from ignareo import Cluster

    def loud(n):
        print("out", n, open("input.txt").read(), os.environ["SHOP"])
        print("err", n, file=sys.stderr)
        os.system("echo subprocess")
        print("unfinished", end="")

    if __name__ == "__main__":
        with Cluster.local(processes=1) as cluster:
            cluster.submit(loud, 1)
    """
    write_files(tmp_path, {"job.py": job, "input.txt": "tée"})
    # Settings for another cluster must not reach this one.
    other = {"IGNAREO_COORDINATOR": silent_url, "IGNAREO_TOKEN": "other", "IGNAREO_SECURE": str(tmp_path)}
    done = python(tmp_path, "job.py", SHOP="open", **other)
    assert (done.stdout, done.stderr) == ("out 1 tée open\nsubprocess\nunfinished", "err 1\n")


def test_modules_find_their_data_files_and_run_as_they_were_shipped(program, tmp_path):
    job = """
    import pathlib
    from ignareo import Cluster

    HERE = pathlib.Path(__file__).parent

    def read():
        import shop.prices
        return (HERE / "job.txt").read_text(), *shop.prices.read()

    if __name__ == "__main__":
        with Cluster.local(processes=1) as cluster:
            cluster.submit(abs, 1).result()
            (HERE / "shop/prices.py").write_text("edited meanwhile")
            print(*cluster.submit(read).result())
    """
    prices = """
    import importlib.resources, pathlib

    def read():
        places = pathlib.Path(__file__).parent, importlib.resources.files("shop")
        return [(place / "prices.txt").read_text() for place in places]
    """
    files = {"job.py": job, "job.txt": "a", "shop/__init__.py": "", "shop/prices.py": prices, "shop/prices.txt": "b"}
    write_files(tmp_path / "project", files)
    assert python(tmp_path, "project/job.py").stdout == "a b b\n"


def test_a_missing_program_is_reported(monkeypatch):
    monkeypatch.setenv("IGNAREO", "/no/such/program")
    with pytest.raises(ClusterError, match="IGNAREO=/no/such/program not found"):
        Cluster.local()


def test_a_program_that_does_not_start_is_reported(program):
    with pytest.raises(ClusterError, match="did not start"):
        Cluster.local(processes=-1)
