"""Sessions with a real gate: the local program in scripts, and the node in tasks.

A slow machine only lengthens the times between arrivals, so the tests assert lower bounds.
"""

import os
import subprocess
import sys
import textwrap
import time
from concurrent.futures import CancelledError, ThreadPoolExecutor

import pytest
from conftest import WAIT_S, environment, is_alive, python, until

from ignareo import Cluster, Session

GEVENT = "from gevent import monkey; monkey.patch_all({})\n"
PRELUDES = {"threads": "", "gevent": GEVENT.format(""), "gevent with threads": GEVENT.format("thread=False")}
pytestmark = pytest.mark.usefixtures("program")


def run(directory, text, *arguments, prelude="", **variables):
    (directory / "job.py").write_text(prelude + textwrap.dedent(text))
    done = python(directory, "job.py", *arguments, **variables)
    assert done.stderr == ""
    return done.stdout.split()


@pytest.mark.parametrize("prelude", PRELUDES.values(), ids=PRELUDES)
def test_the_sessions_of_a_script_share_a_limit(prelude, site, tmp_path):
    script = """
        import sys, threading, ignareo
        def visit():
            with ignareo.Session(limit="20/s") as session:
                session.get(sys.argv[1] + "/302?Location=/200")
        threads = [threading.Thread(target=visit) for _ in range(10)]
        for thread in threads: thread.start()
        for thread in threads: thread.join()
    """
    run(tmp_path, script, site.url, prelude=prelude)
    assert (len(site.arrivals), site.span > 0.7) == (20, True)


@pytest.mark.parametrize("limit", ["auto", "100/s", "none"])
def test_retry_after_pauses_the_host_and_is_not_in_elapsed(limit, site, tmp_path):
    script = """
        import sys, time, ignareo
        ignareo.Session(sys.argv[2]).get(sys.argv[1] + "/429?Retry-After=1")
        started = time.monotonic()
        response = ignareo.Session(sys.argv[2]).get(sys.argv[1] + "/200")
        print(response.elapsed.total_seconds() < time.monotonic() - started - 0.1)
    """
    assert (run(tmp_path, script, site.url, limit), site.span >= 1) == (["True"], True)


@pytest.mark.parametrize("prelude", PRELUDES.values(), ids=PRELUDES)
def test_no_reply_is_lost_among_many_waiting_requests(prelude, tmp_path):
    script = """
        import sys, threading
        from ignareo.gate.client import source
        from ignareo.gate.waits import run
        sys.setswitchinterval(1e-5)
        def pass_often(host):
            gate = source.get()
            for permit in [next(gate.numbers) for _ in range(100)]:
                run(gate.acquisition(permit, b',"host":"%d","limit":{"concurrency":2}' % host, None))
                gate.release(permit, b"")
        threads = [threading.Thread(target=pass_often, args=[number % 5]) for number in range(30)]
        for thread in threads: thread.start()
        for thread in threads: thread.join()
        print(next(source.get().numbers))
    """
    assert run(tmp_path, script, prelude=prelude) == ["3001"]


def test_the_newest_request_takes_over_the_reading_while_others_come_and_go(tmp_path):
    script = """
        import sys
        from ignareo.gate.client import source
        from ignareo.gate.mailbox import Mailbox
        gate, newest = source.get(), Mailbox()
        newest.wake = lambda: print("woken")
        gate._waiting.update((permit, newest) for permit in range(100))
        for permit in range(99): del gate._waiting[permit]
        def other_thread(frame, event, function):
            if event == "c_call" and function is next:
                gate._waiting.clear()
                gate._waiting[100] = newest
        sys.setprofile(other_thread)
        gate._leave(0, Mailbox())
        sys.setprofile(None)
        gate._waiting.clear()
    """
    assert run(tmp_path, script) == ["woken"]


def test_a_forked_child_and_a_killed_gate_get_new_gates(site, tmp_path):
    script = """
        import os, sys, ignareo
        from ignareo.gate.client import source
        session = ignareo.Session(limit=1)
        def visit(): print(session.get(sys.argv[1] + "/200", headers={"Connection": "close"}).text, flush=True)
        visit()
        if (child := os.fork()) == 0:
            visit()
            sys.exit()
        os.waitpid(child, 0)
        os.kill(source.get().pid, 9)
        try: visit()
        except ignareo.ClusterError: visit()
    """
    assert run(tmp_path, script, site.url, PYTHONWARNINGS="ignore") == ["1", "2", "3"]


def test_the_gate_ends_with_a_killed_script(site):
    script = f"import os, ignareo; ignareo.Session().get('{site.url}/200'); "
    script += "print(ignareo.gate.client.source.get().pid, flush=True); os.kill(os.getpid(), 9)"
    done = subprocess.run([sys.executable, "-c", script], env=environment(), capture_output=True, check=False)
    until(lambda: not is_alive(int(done.stdout)))


def test_a_program_without_a_gate_is_named(site, tmp_path):
    script = """
        import sys, ignareo
        try: ignareo.Session().get(sys.argv[1])
        except ignareo.ClusterError as error: print(error)
    """
    assert "check its version" in " ".join(run(tmp_path, script, site.url, IGNAREO="true"))
    assert site.arrivals == []


def test_the_package_works_without_requests(tmp_path):
    script = """
        import inspect, sys
        sys.modules["requests"] = None
        import ignareo
        from ignareo import *
        inspect.getmembers(ignareo)
        try: from ignareo import Session
        except ImportError as error: print(error)
    """
    assert " ".join(run(tmp_path, script)).endswith("pip install requests")


@pytest.mark.parametrize("engine", ["threads", "gevent"])
def test_a_limit_holds_across_processes_with_their_threads_and_initializers(engine, site, tmp_path):
    script = """
        import sys, ignareo
        from concurrent.futures import ThreadPoolExecutor
        session = ignareo.Session(limit="20/s")
        def visit(url):
            with ThreadPoolExecutor(2) as pool:
                return [one.status_code for one in [session.get(url), *pool.map(session.get, [url] * 2)]]
        if __name__ == "__main__":
            url = sys.argv[1] + "/200"
            with ignareo.Cluster.local(processes=3, initializer=visit, initargs=[url]) as cluster:
                print(*{status for statuses in cluster.map(visit, [url] * 9) for status in statuses})
    """
    assert run(tmp_path, script, site.url, prelude=PRELUDES[engine]) == ["200"]
    assert site.span > (len(site.arrivals) - 6) / 20


def visit(url, limit=1, **options):
    return Session(limit).get(url, **options).text


def visit_twice_at_once(url):
    session = Session(1)
    with ThreadPoolExecutor(2) as pool:
        return [response.text for response in pool.map(session.get, [url] * 2)]


def pid_after(url):
    visit(url)
    return os.getpid()


def test_time_at_the_gate_is_not_in_the_timeout(shipping, site):
    shipping.submit(visit, f"{site.url}/429?Retry-After=3").result(WAIT_S)
    assert shipping.options(timeout_s=2).submit(visit, f"{site.url}/200").result(WAIT_S) == "1"
    assert site.span >= 3


@pytest.mark.parametrize("holder", [visit, visit_twice_at_once])
def test_a_killed_task_returns_its_permits(holder, site):
    with Cluster.local(processes=1) as cluster:
        stuck = cluster.spawn(holder, f"{site.url}/hold")
        until(lambda: site.arrivals)
        waiting = cluster.submit(visit, f"{site.url}/200")
        stuck.kill(timeout=WAIT_S)
        assert (waiting.result(WAIT_S / 2), site.counts["/hold"]) == ("1", 1)


def wait_in_line(url, marker, **options):
    try:
        marker.touch()
        visit(url, **options)
    finally:
        marker.unlink()


@pytest.mark.parametrize("options", [{}, {"share_s": 1}], ids=["at the gate", "for a shared response"])
def test_a_task_that_is_killed_while_it_waits_sends_nothing(options, shipping, site, tmp_path):
    first = shipping.submit(visit, f"{site.url}/hold", **options)
    until(lambda: site.arrivals)
    waiting = shipping.spawn(wait_in_line, f"{site.url}/hold", tmp_path / "waits", **options)
    until((tmp_path / "waits").exists)
    waiting.kill(timeout=WAIT_S)
    until(lambda: not (tmp_path / "waits").exists())
    site.released.set()
    assert (first.result(WAIT_S), type(waiting.exception), len(site.arrivals)) == ("1", CancelledError, 1)


def wait_for(path):
    while not path.exists():
        time.sleep(0.005)


def order_in_a_thread(url, directory):
    def order():
        wait_for(directory / "go")
        try:
            session.get(url)
        finally:
            (directory / "ended").touch()

    with Session() as session:
        ThreadPoolExecutor().submit(order)
        (directory / "started").touch()
        wait_for(directory / "never")


def test_a_thread_that_outlives_its_killed_task_sends_nothing(shipping, site, tmp_path):
    handle = shipping.spawn(order_in_a_thread, f"{site.url}/200", tmp_path)
    until((tmp_path / "started").exists)
    handle.kill(timeout=WAIT_S)
    (tmp_path / "go").touch()
    until((tmp_path / "ended").exists)
    assert site.arrivals == []


def test_a_dead_worker_returns_its_permits(site):
    with Cluster.local(processes=1) as cluster:
        pid = cluster.submit(pid_after, f"{site.url}/200").result(WAIT_S)
        stuck = cluster.submit(pid_after, f"{site.url}/hold")
        until(lambda: site.counts["/hold"])
        os.kill(pid, 9)
        assert stuck.exception(WAIT_S).code == "worker_crashed"
        assert cluster.submit(pid_after, f"{site.url}/200").result(WAIT_S / 2) != pid


def test_a_change_of_the_batch_replaces_the_limit_of_waiting_requests(program, site):
    with Cluster.local(processes=1) as cluster:
        futures = [cluster.submit(visit, f"{site.url}/200", "1/h") for _ in range(3)]
        until(lambda: site.arrivals)

        def command(*words):
            variables = environment(**cluster.command_environment())
            return subprocess.check_output([program, *words], env=variables, text=True, timeout=WAIT_S)

        command("change", command("batches").splitlines()[1].split()[0], "--limit", "127.0.0.1=100/s")
        assert sorted(future.result(WAIT_S) for future in futures) == ["1", "2", "3"]


def test_a_preinstalled_worker_shares_responses_within_each_batch(url, site):
    import functions

    def texts():
        with Cluster(url) as cluster:
            return set(cluster.map(functions.shared_get, [f"{site.url}/200"] * 20))

    first, second = texts(), texts()
    # Two nodes have a process each.
    assert (len(first) <= 2, len(second) <= 2, first & second) == (True, True, set())
