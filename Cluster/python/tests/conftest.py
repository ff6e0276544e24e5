"""One cluster on this machine for all tests, started as a user would."""

import contextlib
import json
import os
import re
import shutil
import signal
import socket
import subprocess
import sys
import textwrap
import threading
import time
from pathlib import Path

import pytest
import site_server
from limited_site import serving_site
from shop import serving_shop

from ignareo import Cluster

HERE = Path(__file__).parent
EXAMPLES = HERE.parents[1] / "examples"
GUIDE = HERE.parents[1] / "docs/guides/python.md"
PROGRAM = shutil.which(os.environ.get("IGNAREO") or "ignareo")
START_S = 60
WAIT_S = 60


def environment(**more):
    """Without what could lead a test to another cluster, and with this very package."""
    kept = {name: value for name, value in os.environ.items() if not name.startswith("IGNAREO")}
    return {**kept, "PYTHONPATH": str(HERE.parent), "IGNAREO": PROGRAM or "", "IGNAREO_JOURNAL": "memory", **more}


def responses(lines):
    """Of a worker's lines, those that end a task."""
    return (message for message in map(json.loads, lines) if "value" in message or "error" in message)


def until(condition):
    """For what happens in other processes, which send no event."""
    deadline = time.monotonic() + WAIT_S
    while not (outcome := condition()):
        assert time.monotonic() < deadline
        time.sleep(0.005)
    return outcome


def is_alive(pid):
    """A zombie is not: a container's first process may never reap it."""
    try:
        return Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[0] != "Z"
    except OSError:
        return False


def write_files(directory, files):
    for name, text in files.items():
        (directory / name).parent.mkdir(parents=True, exist_ok=True)
        (directory / name).write_text(textwrap.dedent(text))


def recipe(name):
    """A script of the guide."""
    return re.search(rf"```python\n# {name}\n(.*?)```", GUIDE.read_text(), re.DOTALL)[1]


def python(directory, *arguments, **variables):
    """Runs a user's program, which must succeed."""
    done = subprocess.run(
        [sys.executable, *arguments],
        cwd=directory,
        env=environment(**variables),
        capture_output=True,
        text=True,
        timeout=2 * WAIT_S,
        check=False,
    )
    assert done.returncode == 0, done.stdout + done.stderr
    return done


@pytest.fixture(scope="session")
def program():
    if PROGRAM is None:
        pytest.skip("needs a cluster: set IGNAREO=/path/to/ignareo, or put ignareo into PATH")
    return PROGRAM


@pytest.fixture(scope="session")
def url(program, tmp_path_factory):
    with preinstalled(tmp_path_factory.mktemp("cluster"), HERE / "functions.py", "--nodes", "2") as url:
        yield url


@pytest.fixture(scope="session")
def local(program):
    """Runs shipped code. Tests open their own `Cluster` on it."""
    with Cluster.local(processes=1) as cluster:
        yield cluster


@pytest.fixture
def shipping(local):
    with Cluster(local.url, token=local.token, ship=True) as cluster:
        yield cluster


@pytest.fixture
def local_variables(local):
    """With which a program's `Cluster(ship=True)` uses `local`."""
    return {"IGNAREO_COORDINATOR": local.url, "IGNAREO_TOKEN": local.token}


@contextlib.contextmanager
def preinstalled(folder, *arguments):
    """The URL of a cluster whose nodes have the tasks of some modules. Its log is the file `log`."""
    command = [sys.executable, "-m", "ignareo", "up", *arguments, "--http-port", "0"]
    with open(folder / "log", "wb") as log:
        up = subprocess.Popen(command, cwd=folder, env=environment(), stdout=subprocess.PIPE, stderr=log)
    with up:
        timer = threading.Timer(START_S, up.kill)
        timer.start()
        try:
            line = up.stdout.readline()
            timer.cancel()
            assert line, (folder / "log").read_text()
            yield json.loads(line)["coordinator"]
        finally:
            timer.cancel()
            up.send_signal(signal.SIGTERM)
            try:
                up.wait(START_S)
            except subprocess.TimeoutExpired:
                up.kill()


@pytest.fixture(scope="session")
def website():
    with site_server.serving() as url:
        yield url


@pytest.fixture
def silent_url():
    """A port of our own where nobody listens."""
    with socket.socket() as bound:
        bound.bind(("127.0.0.1", 0))
        yield f"http://127.0.0.1:{bound.getsockname()[1]}"


@pytest.fixture
def cluster(url):
    with Cluster(url) as cluster:
        yield cluster


@pytest.fixture
def script(url, tmp_path):
    """Starts a program of a user's, which has `Cluster` and the functions of functions.py."""

    def start(text):
        path = tmp_path / "program.py"
        # A shell's job in the background ignores Ctrl-C, and hands that on.
        head = "import os, signal, sys, time\nsignal.signal(signal.SIGINT, signal.default_int_handler)\n"
        path.write_text(head + "from functions import *\nfrom ignareo import Cluster\n" + text)
        places = os.pathsep.join([str(HERE.parent), str(HERE)])
        return subprocess.Popen(
            [sys.executable, str(path)],
            env=environment(IGNAREO_COORDINATOR=url, PYTHONPATH=places),
            stdout=subprocess.PIPE,
            stderr=subprocess.PIPE,
            text=True,
        )

    return start


@pytest.fixture
def run_job(tmp_path, local_variables):
    """Runs a script next to some modules. Returns the lines of its standard output, and its standard error."""

    def run(job, **modules):
        write_files(tmp_path, {f"{name}.py": text for name, text in {"job": job, **modules}.items()})
        done = python(tmp_path, "job.py", **local_variables)
        return done.stdout.splitlines(), done.stderr

    return run


@pytest.fixture
def shop(program):
    with serving_shop() as shop:
        yield shop


@pytest.fixture
def site():
    with serving_site() as site:
        yield site


@pytest.fixture(params=["embedded", "cluster"])
def place(request):
    """A value for `cluster=`."""
    local = request.getfixturevalue("local") if request.param == "cluster" else None
    return local and Cluster(local.url, token=local.token)


def job_processes(parent=None):
    """The command lines, by process id, of the programs that `fetch` and `crawl` have started."""
    found = {}
    for directory in Path("/proc").glob("[0-9]*"):
        with contextlib.suppress(OSError):
            is_child = int((directory / "stat").read_text().rpartition(")")[2].split()[1]) == (parent or os.getpid())
            if is_child and "--events" in (line := (directory / "cmdline").read_text()):
                found[int(directory.name)] = line
    return found
