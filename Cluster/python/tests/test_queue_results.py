"""`Queue` as a consumer, on a secured cluster that keeps little."""

import itertools
import json
import os
import subprocess
from concurrent.futures import CancelledError, ThreadPoolExecutor

import pytest
from conftest import PROGRAM, WAIT_S, environment, until
from members import Members

from ignareo import ClusterError, NoSuchJob, Queue, QueueFull, TaskError
from ignareo.queues.client import QueueClient

NAMES = (f"q{number}" for number in itertools.count())
LARGE = "x" * 20_000


@pytest.fixture(scope="module")
def members(program, tmp_path_factory):
    with Members(tmp_path_factory.mktemp("queues")) as members:
        members.start_coordinator("boss-1", "--keep", "8MB")
        members.start_node("node-1", runs_python=False)
        yield members


@pytest.fixture
def jobs(members):
    jobs = Queue(next(NAMES), members.address, secure=members.credentials)
    jobs.create(hold=True)
    yield jobs
    members.command("queue", jobs.name, "drop")


@pytest.fixture
def cursor(tmp_path):
    return tmp_path / "cursor"


@pytest.fixture
def acknowledged(monkeypatch):
    """The cursors that were acknowledged."""
    cursors, call = [], QueueClient.call

    def record(self, method, path, body=b"", **options):
        if path.endswith("/ack"):
            cursors.append(body["cursor"])
        return call(self, method, path, body, **options)

    monkeypatch.setattr(QueueClient, "call", record)
    return cursors


def finished(jobs, rows):
    ids = jobs.put_many("echo", rows)
    for id in ids:
        jobs.job(id).result(WAIT_S)
    return ids


def names(members, jobs):
    return [cursor["name"] for cursor in json.loads(members.command("queue", jobs.name, "--json"))["cursors"]]


def test_each_result_has_the_id_and_outcome_of_its_job(jobs, cursor):
    ok, failed, cancelled = jobs.put("echo", 1), jobs.put("fail", code="timeout"), jobs.put("absent")
    assert jobs.job(cancelled).cancel()
    results = {result.id: result for result in itertools.islice(jobs.results(cursor, follow=True), 3)}
    assert (results[ok].ok, results[ok].value, results[ok].error) == (True, 1, None)
    assert (results[failed].ok, type(results[failed].error), results[failed].error.code) == (
        False,
        TaskError,
        "timeout",
    )
    assert (results[cancelled].state, type(results[cancelled].error)) == ("cancelled", CancelledError)


def test_a_break_at_the_last_result_repeats_its_page(jobs, cursor, acknowledged):
    ids = set(finished(jobs, range(3)))
    for count, _ in enumerate(jobs.results(cursor), 1):
        if count == 3:
            break
    assert (cursor.exists(), acknowledged) == (False, [""])
    assert {result.id for result in jobs.results(cursor)} == ids
    assert acknowledged[-1] == cursor.read_text().strip()
    acknowledged.clear()
    assert list(jobs.results(cursor)) == []
    assert acknowledged == [cursor.read_text().strip()] * 2


def test_a_crash_repeats_only_the_last_page(jobs, cursor):
    ids, seen = finished(jobs, [LARGE] * 40), []
    with pytest.raises(ZeroDivisionError):
        for result in jobs.results(cursor):
            seen.append(result.id)
            1 / (39 - len(seen))
    rest = [result.id for result in jobs.results(cursor)]
    assert (seen[-1] in rest, seen[0] in rest, {*seen, *rest}) == (True, False, set(ids))


def test_nothing_is_acknowledged_without_a_file(jobs, acknowledged):
    ids = finished(jobs, [1])
    assert [[result.id for result in jobs.results()] for _ in range(2)] == [ids, ids]
    assert acknowledged == []


def test_following_waits_for_less_than_the_silence_limit(jobs, cursor, acknowledged, monkeypatch):
    monkeypatch.setattr("ignareo.connection.SILENCE_S", 1)
    with ThreadPoolExecutor() as threads:
        # Only an empty page that arrives in time is acknowledged.
        later = threads.submit(lambda: until(lambda: acknowledged[1:]) and jobs.put("echo"))
        assert next(jobs.results(cursor, follow=True)).id == later.result()


def test_the_command_shares_the_file_and_its_lock(members, jobs, cursor):
    words = ("queue", jobs.name, "results", "--cursor", str(cursor), "--exec", "cat")
    finished(jobs, ["first"])
    assert json.loads(members.command(*words))["value"] == "first"
    finished(jobs, ["second"])
    for result in jobs.results(cursor):
        assert result.value == "second"
        with pytest.raises(AssertionError, match="another command is writing"):
            members.command(*words)
        with pytest.raises(ClusterError, match="another consumer"):
            next(jobs.results(cursor))
    finished(jobs, ["third"])
    variables = environment(**members.variables)
    with subprocess.Popen([PROGRAM, *words, "--follow"], env=variables, stdout=subprocess.PIPE) as command:
        try:
            assert json.loads(command.stdout.readline())["value"] == "third"
            assert names(members, jobs) == [str(cursor)]
            with pytest.raises(ClusterError, match="another consumer"):
                next(jobs.results(cursor))
        finally:
            command.kill()


def test_a_child_of_the_loop_does_not_keep_the_lock(jobs, cursor):
    finished(jobs, [1])
    for _ in jobs.results(cursor):
        # What a fork inherits, without forking a process that has threads.
        lock = next(
            fd for fd in os.listdir("/proc/self/fd") if os.path.realpath(f"/proc/self/fd/{fd}").endswith("r.lock")
        )
        inherited = os.dup(int(lock))
    assert list(jobs.results(cursor)) == []
    os.close(inherited)


@pytest.mark.parametrize("text", ["name,price\ntea,3\n", "12345\n", "a" * 20_000])
def test_a_file_with_other_content_is_left_alone(jobs, cursor, text):
    cursor.write_text(text)
    with pytest.raises(ValueError, match="does not contain a cursor"):
        list(jobs.results(cursor))
    assert cursor.read_text() == text


def test_a_consumer_frees_a_full_queue_and_a_forgotten_one_is_given_a_cursor(members, jobs, cursor, tmp_path):
    late = tmp_path / "late"
    assert list(jobs.results(late)) == []
    ids = []
    with pytest.raises(QueueFull, match="nothing was stored"):
        for _ in range(200):
            ids += finished(jobs, [LARGE] * 5)
    assert sorted(result.id for result in jobs.results(cursor)) == sorted(ids)
    with pytest.raises(QueueFull, match=f"forget {late}"):
        jobs.put("echo")
    members.command("queue", jobs.name, "forget", str(late))

    def first_job_is_deleted():
        finished(jobs, [LARGE] * 5)
        list(jobs.results(cursor))
        try:
            return not jobs.job(ids[0]).state
        except NoSuchJob:
            return True

    until(first_job_is_deleted)
    with pytest.raises(ClusterError, match="was deleted") as raised:
        list(jobs.results(late))
    *_, resume, _, path = str(raised.value).split()
    assert path == str(late)
    late.write_text(resume)
    assert list(jobs.results(late))


def test_a_queue_without_hold_keeps_results_from_the_start_of_the_first_loop(members, cursor):
    jobs = Queue(next(NAMES), members.address, secure=members.credentials)
    jobs.create()
    finished(jobs, [1])
    assert next(jobs.results(cursor)).value == 1
    assert (cursor.exists(), names(members, jobs)) == (False, [str(cursor)])


def test_a_reader_that_may_not_acknowledge_is_warned_once(members, jobs, cursor, caplog):
    ids = finished(jobs, [1])
    token = (members.credentials / "read.token").read_text()
    reader = Queue(jobs.name, members.address, token=token, secure=members.credentials)
    assert [result.id for result in reader.results(cursor)] == ids
    assert ["not acknowledged" in message for message in caplog.messages] == [True]
