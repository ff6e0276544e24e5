"""A resumable map whose program is killed, interrupted and edited, as the receiving server sees it."""

import random
import signal
import subprocess
import sys

import pytest
from conftest import WAIT_S, environment, python, recipe, until, write_files
from ledger import Job, done, serving_ledger

from ignareo.addresses import Coordinator
from ignareo.connection import Line

MODES = ["threads", "processes", "remote"]
SKUS = [f"sku{number}" for number in range(30)]


@pytest.fixture
def ledger(program):
    with serving_ledger() as ledger:
        yield ledger


@pytest.fixture(params=MODES)
def job(request, tmp_path, ledger, local_variables):
    return Job(tmp_path, ledger, request.param, local_variables)


@pytest.fixture
def remote(tmp_path, ledger, local_variables):
    return Job(tmp_path, ledger, "remote", local_variables)


@pytest.fixture
def coordinator(local):
    line = Line(Coordinator(local.url, local.token))
    yield line.call
    line.close()


def start_until_held(job, rows, free=10, **options):
    """Four calls are running when it returns."""
    job.ledger.hold_after(free)
    process = job.start(rows, **options)
    job.ledger.wait_for_held(4)
    return process


def kill(process):
    process.kill()
    return process.communicate()[0].splitlines()


def test_each_write_arrives_once_or_its_row_is_unknown(job):
    chance, writes = random.Random(MODES.index(job.mode)), job.ledger.writes
    rows, seen, kills = [], {}, 4
    for run in range(kills):
        rows += [{"sku": f"{'sku' if number else 'bad'}{run}-{number}", "count": 1} for number in range(25)]
        job.ledger.refused = {row["sku"] for row in chance.sample(rows, 6)}
        chance.shuffle(rows)
        given = [dict(reversed(row.items()), count=1.0) if chance.random() < 0.5 else row for row in rows[3:]]
        job.edit(f"return {run}")
        job.ledger.hold_after(chance.randrange(15))
        process = job.start(given, resend=chance.choice([None, "refused"]))
        job.ledger.wait_for_held(1)
        if run % 2:
            # The kill now hits calls, responses and commits at any stage.
            job.ledger.release()
        for row, line in zip(given, kill(process)):
            if line == done(row["sku"]):
                seen[row["sku"]] = line
        job.ledger.release()
    lines, _ = job.run(rows)
    job.ledger.refused = set()
    for count in (1, chance.randint(2, 5)):
        notes = dict.fromkeys("abcd"[: count - 1], "")
        # The cell has a part of the result, or the name of the error.
        cells = ["done" if line == done(row["sku"]) else line for row, line in zip(rows, lines)]
        written = [{**row, "result": cell, **notes} for row, cell in zip(rows, cells)]
        chance.shuffle(written)
        assert "JobError" in job.start(written, resend="refused").communicate(timeout=WAIT_S)[1]
    assert any(line == "HTTPError" and row["sku"].startswith("sku") for row, line in zip(rows, lines))
    lines, errors = job.run(rows, resend="refused")
    outcomes = dict(zip((row["sku"] for row in rows), lines))
    assert len(lines) == len(rows) and max(writes.values()) == 1, errors
    for sku, line in outcomes.items():
        assert line == "UnknownOutcome" or (writes[sku] and line == ("HTTPError" if "bad" in sku else done(sku)))
    assert seen.items() <= outcomes.items()
    # A kill hits four running calls, and four results on their way to the disk. A remote cluster has them all.
    assert lines.count("UnknownOutcome") <= (0 if job.mode == "remote" else 8 * kills)


@pytest.mark.parametrize("mode", ["threads", "processes"])
def test_after_a_kill_only_running_calls_are_unknown_and_only_they_are_resent(tmp_path, ledger, mode):
    job = Job(tmp_path, ledger, mode, {})
    kill(start_until_held(job, SKUS))
    ledger.release()
    sent = set(ledger.writes)
    lines, errors = job.run(SKUS)
    unknown = {sku for sku, line in zip(SKUS, lines) if line == "UnknownOutcome"}
    assert 4 <= len(unknown) <= 8 and unknown <= sent and 'resend="unknown"' in errors
    assert ledger.writes == dict.fromkeys(SKUS, 1)
    assert job.run(SKUS, resend="unknown") == (list(map(done, SKUS)), "")
    assert {sku for sku in SKUS if ledger.writes[sku] == 2} == unknown


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM])
def test_the_first_signal_cancels_waiting_calls_and_stores_running_ones(job, number):
    process = start_until_held(job, SKUS)
    process.send_signal(number)
    assert "Ctrl-C would cut them off" in process.stderr.readline()
    job.ledger.release()
    assert ("KeyboardInterrupt" in process.communicate(timeout=WAIT_S)[1]) == (number == signal.SIGINT)
    assert process.returncode == -number
    assert len(job.ledger.writes) == 14
    assert job.run(SKUS) == (list(map(done, SKUS)), "")
    assert job.ledger.writes == dict.fromkeys(SKUS, 1)


def test_a_second_ctrl_c_leaves_only_running_calls_unknown(remote):
    process = start_until_held(remote, SKUS)
    process.send_signal(signal.SIGINT)
    process.stderr.readline()
    process.send_signal(signal.SIGINT)
    process.communicate(timeout=WAIT_S)
    remote.ledger.release()
    assert remote.run(SKUS)[0].count("UnknownOutcome") == 4
    assert remote.ledger.writes == dict.fromkeys(SKUS, 1)


def test_a_resume_cancels_queued_tasks_and_collects_running_ones(remote, coordinator):
    kill(start_until_held(remote, SKUS))
    path = f"/batches/{coordinator('GET', '/batches?limit=1')['batches'][0]['id']}"
    second = remote.start(SKUS[:20])
    until(lambda: coordinator("GET", path)["cancelled"] == 16)
    assert not coordinator("GET", path)["open"]
    remote.ledger.release()
    assert second.communicate(timeout=WAIT_S)[0].splitlines() == list(map(done, SKUS[:20]))
    assert remote.ledger.writes == dict.fromkeys(SKUS[:20], 1)


def test_rows_of_a_lost_batch_are_unknown_until_their_cluster_is_asked(remote, coordinator):
    kill(start_until_held(remote, SKUS))
    remote.mode = "threads"
    lines, errors = remote.run(SKUS)
    assert lines.count("UnknownOutcome") >= 20 and "does not have their batch" in errors
    remote.ledger.release()
    remote.mode = "remote"
    assert remote.run(SKUS)[0] == list(map(done, SKUS))
    assert remote.ledger.writes == dict.fromkeys(SKUS, 1)


def test_the_guides_orders_survive_a_kill(shop, tmp_path):
    script = recipe("orders.py").replace("http://shop.example", shop.url)
    (tmp_path / "orders.csv").write_text("reference,number\n" + "".join(f"r{n},{n}\n" for n in range(6)))
    shop.held = {"/orders"}
    process = subprocess.Popen([sys.executable, "-c", script], cwd=tmp_path, env=environment(), stdout=subprocess.PIPE)
    until(lambda: shop.requests)
    kill(process)
    shop.released.set()
    lines = python(tmp_path, "-c", script).stdout.splitlines()
    bodies = [request.body for request in shop.requests]
    assert len(lines) == 6 and len(set(bodies)) == len(bodies) and "UnknownOutcome" in "".join(lines)
    assert all(line == f"r{n} '{n}'" or "UnknownOutcome" in line for n, line in enumerate(lines))


def test_a_second_program_is_refused_while_the_first_runs(tmp_path, ledger):
    job = Job(tmp_path, ledger, "threads", {})
    first = start_until_held(job, SKUS)
    assert "another program is using" in job.start(SKUS).communicate(timeout=WAIT_S)[1]
    ledger.release()
    assert first.communicate(timeout=WAIT_S)[0].splitlines() == list(map(done, SKUS))


@pytest.mark.parametrize("processes", [0, 1])
def test_an_uncaught_exception_stores_running_calls_without_a_with_block(program, tmp_path, processes):
    script = f"""
        import os, sys, time, ignareo
        def work(number):
            open(f"call-{{number}}", "x").close()
            while number and not os.path.exists("failed"):
                time.sleep(0.005)
            return number
        if __name__ == "__main__":
            results = ignareo.Cluster.local(2, processes={processes}).map(work, range(500), resume="job")
            if os.path.exists("failed"):
                sys.exit(list(results) != list(range(500)))
            next(results)
            while not os.path.exists("call-2"):
                time.sleep(0.005)
            open("failed", "x").close()
            raise KeyError
    """
    write_files(tmp_path, {"job.py": script})
    with pytest.raises(AssertionError, match="KeyError"):
        python(tmp_path, "job.py")
    assert len(list(tmp_path.glob("call-*"))) < 500
    python(tmp_path, "job.py")


@pytest.mark.parametrize("engine", ["gevent", "asyncio"])
def test_calls_behind_one_that_blocks_the_event_loop_have_only_waited(program, tmp_path, engine):
    script = f"""
        {"from gevent import monkey; monkey.patch_all()" if engine == "gevent" else ""}
        import os, ignareo
        {"async " if engine == "asyncio" else ""}def work(number):
            if number == 5 and not os.path.exists("crashed"):
                os.mkdir("crashed")
                os._exit(1)
            os.mkdir(f"call-{{number}}")
        if __name__ == "__main__":
            for _ in range(2):
                with ignareo.Cluster.local(processes=1) as cluster:
                    results = list(cluster.map(work, range(50), resume="job", return_exceptions=True))
            print(*(number for number, result in enumerate(results) if result is not None))
            assert all(result is None or type(result) is ignareo.UnknownOutcome for result in results), results
    """
    write_files(tmp_path, {"job.py": script})
    unknown = set(map(int, python(tmp_path, "job.py").stdout.split()))
    assert 5 in unknown and unknown <= set(range(6))
    assert len(list(tmp_path.glob("call-*"))) == 49
