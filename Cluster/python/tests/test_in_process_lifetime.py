"""How a cluster with `processes=0` ends, and what it leaves behind. No other one is open during these tests."""

import gc
import os
import signal
import socket
import subprocess
import sys
import threading
import time
from concurrent.futures import wait

import pytest
from conftest import WAIT_S, environment, until, write_files

import ignareo
from ignareo import Cluster, Session
from ignareo.gate.client import source


def test_a_blocked_call_costs_only_the_stub(program, site):
    blocked, streams, starts = threading.Event(), (sys.stdin, sys.stdout, os.fstat(1)[:3]), []
    with Cluster.local(2, processes=0, initializer=starts.append, initargs=[1]) as pool:
        pool.submit(int).result()
        (old,) = source.hosted
        stuck = pool.options(timeout_s=1.5).submit(blocked.wait)
        assert (stuck.exception().code, "keeps its thread" in str(stuck.exception())) == ("timeout", True)
        with Session("1/h") as session, Session("none") as other:
            pool.submit(other.get, site.url + "/200").result()
            until(lambda: old not in source.hosted)
            assert [pool.submit(session.get, site.url + "/200").result().text, len(starts)] == ["2", 2]
    blocked.set()
    assert (sys.stdin, sys.stdout, os.fstat(1)[:3]) == streams
    until(lambda: not source.hosted)
    assert other.get(site.url + "/200").text == "3"


def test_a_request_that_waits_at_the_shutdown_is_sent(program, site):
    session, responses = Session(1), []
    threads = [threading.Thread(target=lambda: responses.append(session.get(site.url + "/hold"))) for _ in range(2)]
    with Cluster.local(processes=0) as pool:
        pool.submit(int).result()
        gate = source.get()
        for thread in threads:
            thread.start()
        until(lambda: site.arrivals and gate._waiting)
    site.released.set()
    for thread in threads:
        thread.join(WAIT_S)
    assert [response.status_code for response in responses] == [200, 200]


def test_callbacks_may_block_and_the_shutdown_waits_for_them(program):
    may_end, both, saved = threading.Event(), threading.Barrier(2, timeout=WAIT_S), []

    def save(future):
        both.wait()
        saved.append(future.result() and last.result())

    with Cluster.local(2, processes=0) as pool:
        for _ in range(2):
            pool.submit(may_end.wait).add_done_callback(save)
        last = pool.submit(str, "last")
        may_end.set()
    assert saved == ["last"] * 2


def test_a_successful_exit_runs_all_tasks(program):
    done = []
    with pytest.raises(SystemExit), Cluster.local(1, processes=0) as pool:
        pool.map(done.append, range(9))
        sys.exit()
    assert done == list(range(9))


def test_an_exception_cancels_waiting_tasks_and_lets_running_calls_finish(program, caplog):
    started, ended, futures = [], [], []

    def order(n):
        started.append(n)
        until(lambda: futures and futures[-1].cancelled())
        if n == 1:
            raise ConnectionRefusedError
        ignareo.add(ended.append, "added")
        ended.append(n)
        return n

    with pytest.raises(KeyError), Cluster.local(3, processes=0, attempts=9, repeatable=True) as pool:
        futures = [pool.submit(order, n) for n in range(10)]
        futures[0].add_done_callback(lambda _: until(futures[1].done) and ended.append(-1))
        until(lambda: len(started) == 3)
        raise KeyError
    assert (sorted(started), sorted(ended)) == ([0, 1, 2], [-1, 0, 2])
    assert (futures[0].result(), type(futures[1].exception()), futures[2].result()) == (0, ConnectionRefusedError, 2)
    assert not wait(futures, 0).not_done and all(future.cancelled() for future in futures[3:])
    assert "an exception cancels 7 waiting tasks" in caplog.text


INTERRUPTED = """
import os, signal, sys, time
import ignareo
signal.signal(signal.SIGINT, signal.default_int_handler)

def order(n):
    os.write(1, b"sent\\n")
    while not os.path.exists("may-end"):
        # Under gevent, the signal then arrives in this call.
        sum(range(200_000))
        time.sleep(0.001)
    os.write(1, b"recorded\\n")

if __name__ == "__main__":
    {}
"""
IN_MAP = "with ignareo.Cluster.local(4, processes=0) as pool: list(pool.map(order, range(40)))"
PATCH = "from gevent import monkey; monkey.patch_all()"


def interrupt(directory, job):
    write_files(directory, {"job.py": job})
    pipe = subprocess.PIPE
    command = [sys.executable, "job.py"]
    program = subprocess.Popen(command, cwd=directory, env=environment(), stdout=pipe, stderr=pipe, text=True)
    threading.Thread(target=lambda: (time.sleep(WAIT_S), program.kill()), daemon=True).start()
    assert [program.stdout.readline() for _ in range(4)] == ["sent\n"] * 4
    program.send_signal(signal.SIGINT)
    return program


@pytest.mark.parametrize(
    "job",
    [
        INTERRUPTED.format(IN_MAP),
        PATCH + INTERRUPTED.format(IN_MAP),
        INTERRUPTED.format("with ignareo.Cluster.local(4, processes=0) as pool: pool.map(order, range(40))"),
        INTERRUPTED.format("pool = ignareo.Cluster.local(4, processes=0); list(pool.map(order, range(40)))"),
        INTERRUPTED.format("ignareo.Cluster.local(4, processes=0).map(order, range(40))"),
    ],
    ids=["in map", "under gevent", "at the end of the block", "without a block", "at exit"],
)
def test_the_first_ctrl_c_lets_running_calls_finish(program, tmp_path, job):
    with interrupt(tmp_path, job) as script:
        assert any(line.startswith("waiting for 4 running calls to finish") for line in script.stderr)
        (tmp_path / "may-end").touch()
        assert (script.stdout.read(), "cut off" in (errors := script.stderr.read())) == ("recorded\n" * 4, False)
        # At exit, Python only prints the exception.
        assert script.wait() == -signal.SIGINT or "Exception ignored" in errors


def test_the_second_ctrl_c_cuts_them_off(program, tmp_path):
    with interrupt(tmp_path, INTERRUPTED.format(IN_MAP)) as script:
        assert script.stderr.readline().startswith("waiting for 4 running calls")
        script.send_signal(signal.SIGINT)
        assert "has cut off 4 running calls" in script.stderr.readline()
        assert (script.stdout.read(), script.wait()) == ("", -signal.SIGINT)


def test_with_processes_ctrl_c_in_a_map_counts_the_calls_that_it_cuts_off(program, tmp_path):
    with interrupt(tmp_path, INTERRUPTED.format(IN_MAP.replace("=0", "=1"))) as script:
        assert script.stderr.readline() == "the cancellation has cut off 4 running calls, which may have taken effect\n"
        assert (script.stdout.read(), script.wait()) == ("", -signal.SIGINT)


def test_with_processes_a_timeout_is_still_a_task_error_with_its_message(shipping):
    error = shipping.options(timeout_s=0.2).submit(exec, "import time\nwhile True: time.sleep(0.001)", {}).exception()
    assert (type(error).__name__, "timeout_s expired" in str(error)) == ("TaskError", True)


def test_nothing_is_left_in_the_process(program):
    def leftovers():
        gc.collect()
        return set(threading.enumerate()) - threads, set(os.listdir("/proc/self/fd")) - descriptors

    threads, descriptors = set(threading.enumerate()), set(os.listdir("/proc/self/fd"))
    with Cluster.local(processes=0) as pool:
        list(pool.map(time.sleep, [0.01] * 20))
    dropped = Cluster.local(processes=0).submit(int)
    assert dropped.result() == 0
    del pool, dropped
    until(lambda: leftovers() == (set(), set()))


@pytest.mark.skipif(os.geteuid() != 0, reason="needs root, to become another user")
def test_another_user_cannot_pose_as_a_stub(program):
    def addresses():
        with open("/proc/net/unix") as table:
            return {line.split("@")[1].strip() for line in table if "@ignareo-" in line}

    before = addresses()
    with Cluster.local(processes=0), socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET) as connection:
        # Other tests may run on this machine, so only a socket of this process counts.
        own = [one.getsockname() for one in gc.get_objects() if type(one) is socket.socket and one.fileno() >= 0]
        (address,) = (f"\0{name}" for name in addresses() - before if f"\0{name}".encode() in own)
        client = f"import os, socket; os.setuid(65534); s = socket.socket(fileno={connection.fileno()}); "
        client += f"s.connect({address!r}); s.settimeout(20); assert s.recv(1) == b''"
        subprocess.run([sys.executable, "-c", client], pass_fds=[connection.fileno()], check=True)
