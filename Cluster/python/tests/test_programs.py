"""Whole programs: how they end, and what becomes of their tasks."""

import json
import os
import signal
import socket
import subprocess
import sys
import urllib.request

import pytest
from conftest import HERE, PROGRAM, environment, responses, until
from test_cluster import newest

from ignareo import __version__

WAIT_S = 60
ONE_CANCELLED = (
    "the program has ended and cancels 1 unfinished task; to wait for tasks, use `with Cluster(...)` or call "
    "shutdown()\n"
)


def ignareo(arguments, url, redirection=""):
    """A command as a shell runs it."""
    command = ["sh", "-c", f'"$@" {redirection}', "sh", PROGRAM, *arguments]
    more = {"IGNAREO_COORDINATOR": url}
    return subprocess.run(command, env=environment(**more), capture_output=True, text=True, timeout=WAIT_S, check=False)


def test_the_package_has_the_programs_version():
    if PROGRAM is None:
        pytest.skip("needs the program: set IGNAREO=/path/to/ignareo, or put ignareo into PATH")
    assert ignareo(["version"], "").stdout.split()[:2] == ["ignareo", __version__]


def test_ctrl_c_cancels(script, url):
    program = script("""
with Cluster() as cluster:
    futures = [cluster.submit("sleep", seconds=30) for _ in range(3)]
    cluster.submit("echo", 1).result()
    print("here", flush=True)
    futures[0].result()
""")
    assert program.stdout.readline() == "here\n"
    program.send_signal(signal.SIGINT)
    _, errors = program.communicate(timeout=WAIT_S)
    assert program.returncode == -signal.SIGINT
    assert errors.splitlines()[-1] == "KeyboardInterrupt"
    assert newest(url)["state"] == "cancelled"


def test_a_program_that_ends_cancels_what_it_left(script, url):
    program = script("""
cluster = Cluster()
cluster.submit("sleep", seconds=30)
print(cluster.submit(square, 4).result())
""")
    output, errors = program.communicate(timeout=WAIT_S)
    assert (program.returncode, output, errors) == (0, "16\n", ONE_CANCELLED)
    assert newest(url)["state"] == "cancelled"


def test_a_signal_that_does_not_interrupt_the_wait_of_the_block_is_handled(script, url):
    program = script("""
import threading
def interrupt():
    while not os.path.exists(__file__ + ".go"):
        time.sleep(0.005)
    signal.pthread_kill(threading.get_ident(), signal.SIGINT)
threading.Thread(target=interrupt, daemon=True).start()
with Cluster() as cluster:
    cluster.submit("sleep", seconds=600)
    cluster.submit("echo", 1).result()
    print("here", flush=True)
""")
    assert program.stdout.readline() == "here\n"
    until(lambda: not newest(url)["open"])
    os.mkdir(program.args[1] + ".go")
    program.communicate(timeout=WAIT_S)
    assert newest(url)["state"] == "cancelled"


def test_ctrl_c_while_the_block_waits(script, url):
    program = script("""
with Cluster() as cluster:
    cluster.submit("sleep", seconds=30)
    cluster.submit("echo", 1).result()
    print("here", flush=True)
""")
    assert program.stdout.readline() == "here\n"
    until(lambda: not newest(url)["open"])
    program.send_signal(signal.SIGINT)
    program.communicate(timeout=WAIT_S)
    assert program.returncode == -signal.SIGINT
    assert newest(url)["state"] == "cancelled"


def test_a_program_that_ends_at_once(script, url):
    program = script('Cluster().submit("sleep", seconds=30)')
    assert program.communicate(timeout=WAIT_S) == ("", ONE_CANCELLED)
    assert newest(url)["state"] == "cancelled"


def test_a_program_waits_for_what_it_shut_down(script, url):
    program = script("""
cluster = Cluster()
cluster.submit("sleep", seconds=0.3)
cluster.shutdown(wait=False)
""")
    assert program.communicate(timeout=WAIT_S) == ("", "")
    assert newest(url)["state"] == "done"


def test_a_forked_child_leaves_the_batch_alone(script, url):
    program = script("""
with Cluster() as cluster:
    future = cluster.submit("sleep", seconds=0.2)
    if os.fork() == 0:
        try:
            cluster.submit(square, 1)
        except RuntimeError as error:
            print(error, flush=True)
        sys.exit()
    os.wait()
    print(future.result())
""")
    output, _ = program.communicate(timeout=WAIT_S)
    assert output == "a Cluster does not work in a forked process: create a new one there\n{'seconds': 0.2}\n"
    assert newest(url)["state"] == "done"


def test_a_changed_file_is_loaded_again(tmp_path):
    source = tmp_path / "mine.py"
    source.write_text("def work(args):\n    return args + 1\n")
    command = [sys.executable, "-m", "ignareo", "work", "--reload", f"{source}:work"]
    process = subprocess.Popen(
        command, env=environment(), stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True
    )

    def ask(number):
        process.stdin.write(f'{{"id":"{number}","args":{{"args":{number}}}}}\n')
        process.stdin.flush()
        return next(responses(process.stdout))

    assert ask(1)["value"] == 2
    # As long as before, and within the same second.
    source.write_text("def work(args):\n    return args + 9\n")
    assert ask(2)["value"] == 11
    source.rename(tmp_path / "saving.py")
    assert ask(3)["value"] == 12
    source.write_text("rate = 3\ndef work(args) return rate\n")
    for number in (4, 5):
        assert "SyntaxError" in ask(number)["error"]["message"]
    source.write_text("def work(args):\n    return [args]\n")
    assert ask(6)["value"] == [6]
    process.communicate(timeout=WAIT_S)


def worker(function, lines):
    return subprocess.run(
        [sys.executable, "-m", "ignareo", "work", function],
        input="".join(json.dumps(line) + "\n" for line in lines),
        env=environment(),
        cwd=HERE,
        capture_output=True,
        text=True,
        timeout=WAIT_S,
        check=False,
    )


def test_the_protocol():
    done = worker("functions:square", [{"id": "1", "args": {"x": 3}}, {"id": "2", "args": {"x": "a"}}])
    hello, *answers = map(json.loads, done.stdout.splitlines())
    assert hello["hello"]["cancel"] is True
    first, second = sorted(answers, key=lambda answer: answer["id"])
    assert first == {"id": "1", "value": 9}
    assert second["error"]["message"].startswith("TypeError: can't multiply")
    assert "Traceback (most recent call last)" in second["error"]["traceback"]
    assert done.returncode == 0


def test_args_that_python_cannot_read_are_answered():
    text = '{"id":"7","args":{"x":' + "[" * 100_000 + "]" * 100_000 + "}}\n"
    command = [sys.executable, "-m", "ignareo", "work", "functions.py:square"]
    done = subprocess.run(
        command, input=text, env=environment(), cwd=HERE, capture_output=True, text=True, timeout=WAIT_S, check=False
    )
    (response,) = responses(done.stdout.splitlines())
    assert response["error"]["code"] == "bad_arguments"


def test_a_worker_ends_with_its_node(tmp_path):
    (tmp_path / "long.py").write_text("import time\ndef wait(s):\n  print('begun', flush=True)\n  time.sleep(s)\n")
    process = subprocess.Popen(
        [sys.executable, "-m", "ignareo", "work", "long.py:wait"],
        env=environment(),
        cwd=tmp_path,
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
        stderr=subprocess.PIPE,
    )
    with process:
        process.stdin.write(b'{"id":"1","args":{"s":3600}}\n')
        process.stdin.flush()
        assert b"hello" in process.stdout.readline()
        assert json.loads(process.stdout.readline()) == {"id": "1", "log": "begun"}
        process.stdin.close()
        process.stdout.close()
        assert process.wait(WAIT_S) == 1


@pytest.mark.parametrize(
    ("target", "told"),
    [
        ("nowhere:square", "'nowhere' cannot be imported"),
        ("nowhere.py:square", "no such file"),
        ("functions:nothing", "'functions' has no function 'nothing'"),
        ("functions", "is not of the form MODULE:FUNCTION"),
    ],
)
def test_a_wrong_command_says_what_is_wrong(target, told):
    done = worker(target, [])
    assert done.returncode == 2
    assert told in done.stderr.splitlines()[-1]


@pytest.mark.parametrize(
    ("arguments", "more", "told"),
    [
        (
            ["functions"],
            {"IGNAREO": "/no/such/program"},
            "IGNAREO=/no/such/program not found",
        ),
        (["json"], {"IGNAREO": "true"}, "no function in json is decorated with @task"),
        (["functions", "functions.py"], {"IGNAREO": "true"}, "two tasks have the name 'square'"),
    ],
)
def test_up_says_what_is_wrong(arguments, more, told):
    command = [sys.executable, "-m", "ignareo", "up", *arguments]
    done = subprocess.run(
        command, env=environment(**more), cwd=HERE, capture_output=True, text=True, timeout=WAIT_S, check=False
    )
    assert done.returncode == 2
    assert told in done.stderr


@pytest.mark.parametrize("where", ["1>&-", "1>/dev/full"])
@pytest.mark.parametrize("arguments", [["help"], ["keygen"], ["batches"], ["batches", "--json"]])
def test_output_that_is_lost_is_told(arguments, where, url):
    done = ignareo(arguments, url, where)
    assert done.returncode == 1
    assert "cannot write to standard output" in done.stderr


def test_a_batch_whose_id_is_lost_is_told(url, tmp_path):
    tasks = tmp_path / "tasks.ndjson"
    tasks.write_text('{"task":"echo"}\n')
    done = ignareo(["submit", str(tasks), "--detach"], url, "1>&-")
    assert done.returncode == 1
    name = newest(url)["id"]
    assert f"batch {name} was accepted" in done.stderr
    done = ignareo(["results", name], url, "1>&-")
    assert (done.returncode, "cannot write to standard output" in done.stderr) == (1, True)


def test_a_message_moves_no_cursor(url, tmp_path):
    tasks = tmp_path / "tasks.ndjson"
    tasks.write_text('{"task":"echo","\\u001b]0;title\\u0007":1}\n')
    done = ignareo(["submit", str(tasks)], url)
    assert done.returncode == 1
    assert "]0;title" in done.stderr
    assert not set(done.stderr) & {"\x1b", "\x07"}


def test_a_secret_that_others_may_read_is_told(url, tmp_path):
    secret = tmp_path / "secret"
    secret.write_text("s3cret\n")
    secret.chmod(0o666)
    command = [PROGRAM, "coordinator", "--http", "127.0.0.1:0", "--gossip", "127.0.0.1:0"]
    with open(tmp_path / "log", "wb") as log:
        process = subprocess.Popen(
            [*command, "--callback-secret-file", secret],
            cwd=tmp_path,
            env=environment(),
            stdout=subprocess.PIPE,
            stderr=log,
        )
    with process:
        process.stdout.readline()
        process.terminate()
        process.wait(WAIT_S)
    assert f"key_file_open file={secret}" in (tmp_path / "log").read_text()


def test_idle_clients_silence_no_member():
    command = f"ulimit -n 64; exec '{PROGRAM}' node --http 127.0.0.1:0 --gossip 127.0.0.1:0 --log-level error"
    with subprocess.Popen(["/bin/sh", "-c", command], env=environment(), stdout=subprocess.PIPE) as node:
        try:
            http_address = json.loads(node.stdout.readline())["http"]
            host, port = http_address.split(":")
            idle = [socket.create_connection((host, int(port)), 10) for _ in range(100)]
            with urllib.request.urlopen(f"http://{http_address}/healthz", timeout=20) as answer:
                assert answer.status == 200
            for connection in idle:
                connection.close()
        finally:
            node.terminate()


def test_a_module_that_makes_a_cluster_when_imported(tmp_path, silent_url):
    (tmp_path / "careless.py").write_text(f"from ignareo import Cluster\nCluster({silent_url!r})\n")
    done = worker(f"{tmp_path}/careless.py:f", [])
    assert 'put the main code under `if __name__ == "__main__":`' in done.stderr.splitlines()[-1]
