"""`python3 -m ignareo work --reload`, and changes of the modules that the tasks' module imports."""

import contextlib
import itertools
import json
import os
import subprocess
import sys

import pytest
from conftest import WAIT_S, environment, responses, until, write_files


@contextlib.contextmanager
def worker(directory, target):
    """Yields a function that runs a task, and returns its value or the message of its error."""
    command = [sys.executable, "-m", "ignareo", "work", "--reload", target]
    # Python's cache of compiled files is part of the problem.
    variables = environment(PYTHONDONTWRITEBYTECODE="")
    pipe, numbers = subprocess.PIPE, itertools.count()
    with subprocess.Popen(command, cwd=directory, env=variables, stdin=pipe, stdout=pipe, text=True) as process:

        def ask():
            print(json.dumps({"id": str(next(numbers)), "args": {}}), file=process.stdin, flush=True)
            response = next(responses(process.stdout))
            return response["value"] if "value" in response else response["error"]["message"]

        yield ask


@pytest.mark.parametrize("target", ["job.py:work", "job:work", "shop.tasks:work"])
def test_a_changed_local_module_is_loaded_again(tmp_path, target):
    job = "from prices import price\ndef work():\n    import lazy\n    return [price(), lazy.UNIT]\n"
    files = {
        "job.py": job,
        "shop/__init__.py": "from shop.tasks import work",
        "shop/tasks.py": job,
        "prices.py": "from rates import RATE\ndef price(): return 10 * RATE",
        "rates.py": "RATE = 1",
        "lazy.py": "UNIT = 'a'",
    }
    write_files(tmp_path, files)
    with worker(tmp_path, target) as ask:
        assert ask() == [10, "a"]
        # Each has its old size, and probably its old second.
        for name, text, expected in (("lazy", "UNIT = 'b'", [10, "b"]), ("rates", "RATE = 2", [20, "b"])):
            write_files(tmp_path, {f"{name}.py": text})
            until(lambda: ask() == expected)  # noqa: B023
        write_files(tmp_path, {"new.py": "RATE = ", "rates.py": "from new import RATE"})
        until(lambda: "SyntaxError" in ask())
        write_files(tmp_path, {"new.py": "RATE = 3"})
        until(lambda: ask() == [30, "b"])


def test_a_change_in_the_clock_tick_of_the_import_is_noticed(tmp_path):
    now = 2 * 10**18
    job = f"import time\ntime.time_ns = lambda: {now}\ndef work():\n    import lazy\n    return lazy.UNIT\n"
    write_files(tmp_path, {"job.py": job, "lazy.py": "UNIT = 'a'"})
    with worker(tmp_path, "job:work") as ask:
        assert ask() == "a"
        write_files(tmp_path, {"lazy.py": "UNIT = 'b'"})
        os.utime(tmp_path / "lazy.py", ns=(now, now - 3_000_000))
        assert ask() == "b"


@pytest.mark.parametrize("changed", ["job.py", "namespace/rates.py"])
def test_a_module_that_does_not_import_the_changed_one_keeps_its_state(tmp_path, changed):
    files = {
        "job.py": "from namespace import rates, state\ndef work():\n    return [rates.RATE * 1, next(state.calls)]\n",
        "namespace/rates.py": "RATE = 1",
        "namespace/state.py": "import itertools\ncalls = itertools.count()",
    }
    write_files(tmp_path, files)
    with worker(tmp_path, "job.py:work") as ask:
        assert [ask(), ask()] == [[1, 0], [1, 1]]
        write_files(tmp_path, {changed: files[changed].replace("1", "2")})
        assert until(lambda: (value := ask())[0] == 2 and value)[1] >= 2


def test_a_refused_second_version_advises_a_restart_and_imports_nothing_else_again(tmp_path, capfd):
    files = {
        "job.py": "import models\ndef work():\n    return models.VERSION\n",
        "models.py": "import base\nassert not base.tables, 'twice'\nbase.tables.append('user')\nVERSION = 1",
        "base.py": "tables = []\nwith open('imports', 'a') as file: file.write('x')",
    }
    write_files(tmp_path, files)
    with worker(tmp_path, "job.py:work") as ask:
        assert ask() == 1
        write_files(tmp_path, {"models.py": files["models.py"].replace("1", "2")})
        until(lambda: "twice" in str(ask()))
    assert "restart the node" in capfd.readouterr().err
    assert (tmp_path / "imports").read_text() == "x"


def test_a_file_with_a_relative_import_is_named_as_a_module(tmp_path):
    write_files(tmp_path, {"shop/__init__.py": "", "shop/tasks.py": "from . import models"})
    command = [sys.executable, "-m", "ignareo", "work", "shop/tasks.py:work"]
    done = subprocess.run(
        command, cwd=tmp_path, env=environment(), capture_output=True, text=True, timeout=WAIT_S, check=False
    )
    assert (done.returncode, "such as shop.tasks" in done.stderr) == (2, True), done.stderr
