"""SIGTERM and SIGHUP in a program with a resumable map."""

import signal
import subprocess
import sys
import textwrap

import pytest
from conftest import WAIT_S, environment, until

HEAD = """
import os, signal, sys, threading, time, ignareo
from ignareo.resume import termination
signal.signal(signal.SIGHUP, signal.SIG_DFL)
def work(number):
    open(f"call-{number}", "x").close()
    while not os.path.exists("go"):
        time.sleep(0.005)
    return number
def start():
    return ignareo.Cluster.local(2, processes=0).map(work, range(6), resume="job")
"""
GEVENT = "from gevent import monkey; monkey.patch_all()"
READ = "print(list(start()))"


@pytest.fixture
def start(program, tmp_path):
    started = []

    def start(text, prefix="", calls=2):
        command = [sys.executable, "-c", prefix + HEAD + textwrap.dedent(text)]
        pipe = subprocess.PIPE
        started.append(subprocess.Popen(command, cwd=tmp_path, env=environment(), stdout=pipe, stderr=pipe, text=True))
        until(lambda: len(list(tmp_path.glob("call-*"))) >= calls)
        return started[-1]

    yield start
    for process in started:
        process.kill()
        process.communicate()


def end(process):
    output = process.communicate(timeout=WAIT_S)[0]
    return process.returncode, output


def wait_for_drain(process):
    until(lambda: "waiting for the running calls" in process.stderr.readline())


@pytest.mark.parametrize(
    "prefix, text",
    [
        ("", READ),
        (GEVENT, READ),
        ("", "results = start(); threading.Thread(target=time.sleep, args=[600]).start(); time.sleep(600)"),
        ("", "results = start()\nwhile True:\n try: time.sleep(600)\n except BaseException: pass"),
        ("", "with ignareo.Cluster.local(2, processes=1) as cluster: cluster.map(work, range(6), resume='job')"),
        ("", "start()"),
    ],
    ids=["reading", "gevent", "thread", "caught", "shutdown", "exit"],
)
def test_the_process_ends_by_the_signal_when_its_running_calls_are_stored(start, tmp_path, prefix, text):
    process = start(f"termination.CLEANUP_S = 0.2\n{text}", prefix)
    process.terminate()
    wait_for_drain(process)
    (tmp_path / "go").touch()
    assert end(process)[0] == -signal.SIGTERM and len(list(tmp_path.glob("call-*"))) == 2
    assert end(start(READ, prefix)) == (0, "[0, 1, 2, 3, 4, 5]\n")


@pytest.mark.parametrize("prefix", ["", GEVENT])
def test_the_main_thread_gets_system_exit_and_a_second_sighup_cuts_nothing_off(start, tmp_path, prefix):
    process = start(f"try: {READ}\nexcept SystemExit as error: print(error.code); raise", prefix)
    process.send_signal(signal.SIGHUP)
    wait_for_drain(process)
    process.send_signal(signal.SIGHUP)
    (tmp_path / "go").touch()
    assert end(process) == (-signal.SIGHUP, "129\n")
    assert end(start(READ, prefix))[0] == 0


def test_a_signal_during_the_wait_after_an_exception_cuts_nothing_off(start, tmp_path):
    script = """
        with ignareo.Cluster.local(2, processes=1) as cluster:
            results = cluster.map(work, range(6), resume="job")
            while not (os.path.exists("call-0") and os.path.exists("call-1")):
                time.sleep(0.005)
            threading.Timer(1.5, os.kill, [os.getpid(), signal.SIGTERM]).start()
            threading.Timer(2, os.mkdir, ["go"]).start()
            raise KeyError
    """
    assert end(start(script))[0] == -signal.SIGTERM
    assert end(start(READ))[0] == 0


@pytest.mark.parametrize("deadline", [0.2, 600])
def test_the_deadline_or_a_second_sigterm_ends_the_wait(start, deadline):
    process = start(f"termination.DEADLINE_S = {deadline}\n{READ}")
    process.terminate()
    if deadline > WAIT_S:
        wait_for_drain(process)
        process.terminate()
    assert end(process)[0] == -signal.SIGTERM


def test_the_two_signals_of_timeout_count_as_one(start, tmp_path):
    script = """
        termination.ECHO_S = 600
        results = start()
        while not (os.path.exists("call-0") and os.path.exists("call-1")):
            time.sleep(0.005)
        try: signal.raise_signal(signal.SIGTERM)
        finally: signal.raise_signal(signal.SIGTERM); os.mkdir("go")
    """
    assert end(start(script))[0] == -signal.SIGTERM and (tmp_path / "go").exists()


@pytest.mark.parametrize(
    "before, after",
    [
        ("signal.signal(signal.SIGTERM, lambda *_: None)", ""),
        ("signal.signal(signal.SIGTERM, signal.SIG_IGN)", ""),
        # CPython may crash when it dumps the frames of threads that are running.
        ("import faulthandler; faulthandler.register(signal.SIGTERM, all_threads=False)", ""),
        ("", "old = signal.signal(signal.SIGTERM, lambda *args: callable(old) and old(*args))"),
    ],
)
def test_the_programs_own_handler_stays(start, before, after):
    signals = "signal.raise_signal(signal.SIGTERM)"
    script = f"{before}\nresults = start()\n{after}\n{signals}\nos.mkdir('go')\nprint(sum(results))\n{signals}"
    assert end(start(script, calls=0)) == (0, "15\n")


def test_a_forked_child_and_a_finished_map_leave_the_default_action(start):
    script = """
        def is_default():
            with open("/proc/self/status") as status:
                caught = next(int(line.split()[1], 16) for line in status if line.startswith("SigCgt"))
            return not caught & (1 << signal.SIGTERM - 1 | 1 << signal.SIGHUP - 1)
        results = start()
        assert not is_default() and signal.getsignal(signal.SIGTERM) is signal.SIG_DFL
        for _ in range(20):
            if not (child := os.fork()):
                time.sleep(600)
            os.kill(child, signal.SIGTERM)
            assert os.waitpid(child, 0)[1] == signal.SIGTERM
        os.mkdir("go")
        print(sum(results), is_default())
        with ignareo.Cluster.local(processes=0) as cluster:
            cluster.map(time.sleep, [0.01], resume="unread")
        print(is_default(), flush=True)
        thread = threading.Thread(target=lambda: print(sum(start()), flush=True))
        thread.start(); thread.join()
        signal.raise_signal(signal.SIGTERM)
    """
    assert end(start(script, calls=0)) == (-signal.SIGTERM, "15 True\nTrue\n15\n")
