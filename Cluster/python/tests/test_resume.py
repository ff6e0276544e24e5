"""`map(resume=…)` and `return_exceptions` within one program."""

import collections
import contextlib
import dataclasses
import datetime
import decimal
import functools
import json
import os
import pickle
import shutil
import sqlite3
import threading
import time
from concurrent.futures import TimeoutError as MapTimeout

import numpy
import pandas
import pytest
from conftest import HERE, WAIT_S, python, until, write_files

import ignareo
from ignareo import Cluster, JobError, TaskError, UnknownOutcome, values
from ignareo.resume import database
from ignareo.resume.claims import claim
from ignareo.resume.identity import Keys, canonical
from ignareo.resume.signature import Signature


@dataclasses.dataclass
class Order:
    sku: str
    price: decimal.Decimal


@pytest.fixture(scope="module")
def pool(program):
    with Cluster.local(4, processes=0) as pool:
        yield pool


@pytest.fixture
def job(tmp_path):
    return tmp_path / "job"


class Counted:
    """A function that knows its calls."""

    def __init__(self, function=lambda row: row):
        self.function, self.calls = function, []

    def __call__(self, row):
        self.calls.append(row)
        return self.function(row)


def keys_of(*rows, identify=None):
    with contextlib.closing(Keys(identify)) as keys:
        return [keys.next((row,)).hex() for row in rows]


def test_keys_are_those_of_format_1():
    row = {"b": [1.5, None, True], "a": ("é", b"\0", {2, 1}), "c": Order("tea", decimal.Decimal("1.50"))}
    assert canonical(row) == (
        '{"a":["\\u00e9",bytes(00),set(1,2)],"b":[1.5,null,true],"c":Order{"price":decimal(3/2),"sku":"tea"}}'
    )
    assert keys_of(row, row) == ["215a7b828c28161ee700b404799329b7", "215a7b828c28161ee700b404799329b731"]
    assert keys_of(17, identify=lambda row: row) == ["c2954af1b533a7791d902331a3ceeda9"]


@pytest.mark.parametrize(
    "one, other",
    [
        ({"a": 1, "b": None}, collections.OrderedDict(b=float("nan"), a=1.0)),
        ([numpy.int64(3), numpy.float32(0.5), numpy.str_("x"), pandas.NA, pandas.NaT], (3, 0.5, "x", None, None)),
        (pandas.Timestamp("2027-01-02"), datetime.datetime(2027, 1, 2)),
        (numpy.datetime64("2027-01-02", "ns"), datetime.datetime(2027, 1, 2)),
    ],
)
def test_the_same_data_has_the_same_key(one, other):
    assert keys_of(one) == keys_of(other)


def test_different_data_has_different_keys():
    Refund = collections.namedtuple("Refund", "sku price")
    rows = [1, True, "1", 1.5, None, "null", "", [], {}, set(), ["a,b"], ["a", "b"], [["a"], "b"], b"1", {1: 2}]
    rows += [{"1": 2}, Order("a", 1), Refund("a", 1), {"sku": "a", "price": 1}, 2**70, 2**70 + 1, float("inf")]
    assert len({keys_of(row)[0] for row in rows}) == len(rows)


@pytest.mark.parametrize(
    "rows", [[object()], *(getattr(pandas.DataFrame([1]), n)() for n in ("itertuples", "iterrows"))]
)
def test_a_row_without_a_canonical_form_needs_an_id(pool, job, rows):
    work = Counted()
    with pytest.raises(TypeError, match="pass id="):
        list(pool.map(work, rows, resume=job))
    assert not work.calls


def test_rows_may_be_added_reordered_left_out_and_repeated(pool, job):
    work = Counted(lambda row: (row, os.urandom(4)))
    a, b, second_a = pool.map(work, "aba", resume=job)
    assert a != second_a
    c, again = pool.map(work, iter("ca"), resume=job)
    assert again == a
    assert list(pool.map(work, "baaca", resume=job))[:4] == [b, a, second_a, c]
    assert sorted(work.calls) == list("aaabc")


def test_a_known_id_keeps_its_result(pool, job):
    work = Counted(lambda row: row["name"])
    run = functools.partial(pool.map, work, resume=job, id=lambda row: row["sku"], return_exceptions=True)
    assert list(run([{"sku": 17, "name": "tea"}])) == ["tea"]
    known, twin, empty, new = run([{"sku": sku, "name": "coffee"} for sku in ("17", 17.0, float("nan"), 18)])
    assert (known, new, len(work.calls)) == ("tea", "coffee", 2)
    assert "also has the id" in str(twin) and "needs an id" in str(empty)
    with pytest.raises(ValueError, match="identifies its rows by id="):
        pool.map(work, [], resume=job)


def test_results_of_this_process_come_back_with_their_types(pool, job):
    originals = [Order("tea", decimal.Decimal("1.50")), (1, {2}), collections.defaultdict(list), "\udc80" * 300]
    originals += [pandas.Timestamp("2027-01-02"), {"$python": "pickle"}, None, pandas.DataFrame({"a": [1]})]
    work = Counted(originals.__getitem__)
    assert all(one is other for one, other in zip(pool.map(work, range(8), resume=job), originals))
    stored = list(pool.map(work, range(8), resume=job))
    assert list(map(type, stored)) == list(map(type, originals)) and len(work.calls) == 8
    assert stored[:7] == originals[:7] and stored[7].equals(originals[7])


def test_results_and_errors_of_worker_processes_have_the_next_runs_classes(program, tmp_path):
    script = """
        import os, ignareo
        from models import Parsed
        class Receipt:
            def __init__(self, sku): self.sku = sku
        class SoldOut(Exception): pass
        def order(sku):
            os.mkdir(sku)
            if sku == "none": raise SoldOut(sku)
            return Receipt(Parsed[str](content=sku))
        if __name__ == "__main__":
            with ignareo.Cluster.local(processes=1) as cluster:
                results = cluster.map(order, ["tea", "none"], resume="job", return_exceptions=True)
            receipt, error = results
            print(type(receipt) is Receipt, receipt.sku.content, end=" ")
            print(isinstance(error, SoldOut), error, error.__cause__ is not None)
    """
    models = """
        import pydantic, typing
        T = typing.TypeVar("T")
        class Parsed(pydantic.BaseModel, typing.Generic[T]):
            content: T
    """
    write_files(tmp_path, {"job.py": script, "site-packages/models.py": models})
    variables = {"PYTHONPATH": os.pathsep.join([str(HERE.parent), str(tmp_path / "site-packages")])}
    assert [python(tmp_path, "job.py", **variables).stdout for _ in range(2)] == ["True tea True none True\n"] * 2


def test_a_remote_result_is_never_unpickled(shipping, job, tmp_path):
    class Trap:
        def __reduce__(self):
            return os.mkdir, (str(tmp_path / "unpickled"),)

    def order(sku):
        return Order(sku, decimal.Decimal(2))

    trap = values.pickled(pickle.dumps(Trap()))
    for _ in range(2):
        assert list(shipping.map("echo", [trap], resume=tmp_path / "echo")) == [trap]
        assert list(shipping.map(order, ["tea"], resume=job)) == [Order("tea", 2)]
    with contextlib.closing(database.connect(str(job))) as connection:
        connection.execute("UPDATE rows SET outcome = ?", (json.dumps(trap),))
    with pytest.raises(TaskError, match=r"has succeeded, but .*cannot be decoded"):
        list(shipping.map(order, ["tea"], resume=job))
    assert not (tmp_path / "unpickled").exists()


def test_a_failed_call_raises_again_until_it_is_resent(pool, job, caplog):
    work = Counted(lambda row: {}[row])
    for _ in range(2):
        with pytest.raises(KeyError, match="tea"):
            list(pool.map(work, ["tea"], resume=job, resend="unknown"))
    assert len(work.calls) == 1 and 'resend="failed"' in caplog.text
    for count, (cluster, resend) in enumerate(
        [(pool, "failed"), (pool, ("unknown", "failed")), (pool.options(repeatable=True), None)], 2
    ):
        assert isinstance(next(cluster.map(work, ["tea"], resume=job, resend=resend, return_exceptions=True)), KeyError)
        assert len(work.calls) == count
    work.function = str.upper
    repeatable = ignareo.task(name="work", repeatable=True)(work)
    assert [*pool.map(repeatable, ["tea"], resume=job), *pool.map(repeatable, ["tea"], resume=job)] == ["TEA"] * 2
    assert len(work.calls) == 5


def test_a_call_that_is_cut_off_is_unknown_and_not_failed(pool, job):
    work = Counted(lambda row: until(lambda: False))
    for resend in (None, "failed"):
        with pytest.raises(UnknownOutcome, match=r'input 1 .*timeout_s.*resend="unknown"') as raised:
            list(pool.options(timeout_s=1).map(work, ["tea"], resume=job, resend=resend))
        assert raised.value.code == "timeout"
    assert len(work.calls) == 1


def test_a_result_is_stored_before_it_is_yielded_and_also_if_nobody_reads_it(program, job):
    def stored():
        with contextlib.closing(database.connect(str(job))) as connection:
            return {int(text) for (text,) in connection.execute("SELECT outcome FROM rows WHERE state = 'ok'")}

    with Cluster.local(processes=0) as pool:
        assert all(number in stored() for number in pool.map(abs, range(50), resume=job))
        pool.map(abs, range(100), resume=job)
    assert stored() == set(range(100))


def test_an_error_cancels_waiting_calls_and_the_next_map_waits_for_running_ones(pool, job):
    has_raised = threading.Event()
    work = Counted(lambda row: has_raised.wait(WAIT_S) and row if row else 1 / row)
    with pytest.raises(ZeroDivisionError):
        list(pool.map(work, range(100), resume=job))
    has_raised.set()
    assert list(pool.map(work, [], resume=job)) == [] and len(work.calls) <= 5
    assert list(pool.map(work, range(1, 100), resume=job)) == list(range(1, 100))
    assert sorted(work.calls) == list(range(100))


def test_a_stopped_map_does_not_wait_for_retries(pool, job):
    def refuse(row):
        response = collections.namedtuple("Response", "status_code headers")(429, {"Retry-After": "3000"})
        error = TaskError("later", code="http_status", retryable=True, effect=False)
        error.response = response
        raise error

    work = Counted(refuse)
    results = pool.options(attempts=1000).map(work, [1], resume=job)
    until(lambda: work.calls)
    results.close()
    work.function = abs
    assert list(pool.map(work, [1], resume=job)) == [1]


@pytest.mark.parametrize("is_remote", [False, True])
def test_a_result_that_cannot_be_stored_stops_the_job_and_counts_as_failed(pool, shipping, job, tmp_path, is_remote):
    def work(number, directory=str(tmp_path)):
        os.mkdir(f"{directory}/call-{number}")
        return (x for x in ()) if number == 0 else number

    cluster = shipping.options(limit="20/s") if is_remote else pool.options(limit="20/s")
    with pytest.raises(JobError, match=r"input 1: .*cannot be stored.*generator"):
        list(cluster.map(work, range(5000), resume=job, return_exceptions=True))
    failed, second = cluster.map(work, range(2), resume=job, return_exceptions=True)
    assert (type(failed), second) == (TaskError, 1) and len(list(tmp_path.glob("call-*"))) < 1000
    assert isinstance(
        next(cluster.map(work, [0], resume=job, resend="failed", return_exceptions=True)), FileExistsError
    )


def test_a_directory_that_cannot_record_calls_stops_the_job(pool, job):
    work = Counted(lambda number: number or (job.rename(job.with_name("moved")) and 0))
    with pytest.raises(JobError, match="cannot record"):
        list(pool.map(work, range(100), resume=job, buffersize=1, return_exceptions=True))
    assert list(pool.map(work, range(100), resume=job.with_name("moved"))) == list(range(100))
    assert sorted(work.calls) == list(range(100))


@pytest.mark.parametrize("has_thread", [False, True])
def test_ctrl_c_while_the_first_task_is_sent_leaves_the_cluster_usable(program, job, monkeypatch, has_thread):
    start = threading.Thread.start

    def interrupt(thread):
        monkeypatch.undo()
        if has_thread:
            start(thread)
        raise KeyboardInterrupt

    with Cluster.local(processes=0) as pool:
        monkeypatch.setattr(threading.Thread, "start", interrupt)
        with pytest.raises(KeyboardInterrupt):
            pool.map(abs, range(5), resume=job)
        assert list(pool.map(abs, range(5), resume=job)) == list(range(5))


def test_the_end_of_the_block_reports_a_stopped_job_that_nobody_reads(program, job):
    with pytest.raises(JobError, match="cannot be stored"), Cluster.local(processes=0) as pool:
        pool.map(lambda _: threading.Lock(), range(10), resume=job)


def test_an_edited_function_warns_and_another_name_is_refused(pool, job, caplog):
    def define(text):
        exec(text, scope := {})
        return scope.popitem()[1]

    assert list(pool.map(define("def price(x): return x + 1"), [1], resume=job)) == [2]
    assert list(pool.map(define("\n\ndef price(x):\n  return x + 1  # moved"), [1], resume=job)) == [2]
    assert not caplog.text
    assert list(pool.map(define("def price(x): return x + 2"), [1, 2], resume=job)) == [2, 4]
    assert "price was edited" in caplog.text
    with pytest.raises(ValueError, match="has the results of price, not of refund"):
        pool.map(define("def refund(x): return x + 2"), [1], resume=job)
    assert list(pool.map(define("def price(x): return x + 2"), [1], resume=job)) == [2]


def test_the_arguments_of_a_partial_count_as_code():
    one, same, other = (Signature.of(functools.partial(max, base, key=object()), None) for base in (1, 1, 2))
    assert one == same != other and one.name == other.name == "max"


def test_a_directory_takes_one_map_at_a_time_and_can_be_deleted_after_it(pool, job):
    go = threading.Event()
    first = pool.map(go.wait, [WAIT_S], resume=job)
    with pytest.raises(JobError, match="another map of this program"):
        pool.map(go.wait, [WAIT_S], resume=job)
    go.set()
    assert list(first) == [True]
    assert sorted(os.listdir(job)) == ["map.lock", "map.sqlite3"] and job.stat().st_mode & 0o077 == 0
    shutil.rmtree(job)
    assert list(pool.map(abs, [-1], resume=job)) == [1]


def test_a_newer_format_and_a_corrupt_file_are_refused_and_kept(pool, job):
    job.mkdir()
    with contextlib.closing(sqlite3.connect(job / "map.sqlite3")) as connection:
        connection.execute("PRAGMA user_version = 2")
    with pytest.raises(JobError, match="newer version"):
        pool.map(abs, [1], resume=job)
    (job / "map.sqlite3").write_bytes(b"x" * 4096)
    with pytest.raises(JobError, match="cannot be read or written"):
        pool.map(abs, [1], resume=job)
    assert (job / "map.sqlite3").read_bytes() == b"x" * 4096


def test_a_worker_of_an_earlier_run_starts_no_call(pool, job):
    assert list(pool.map(abs, [1], resume=job)) == [1]
    with pytest.raises(TaskError, match="a later run has taken over") as raised:
        claim(str(job), "earlier", "00")
    assert raised.value.effect is False


def test_a_late_claim_keeps_the_stored_result(pool, job):
    assert list(pool.map(abs, [1], resume=job)) == [1]
    with contextlib.closing(database.connect(str(job))) as connection:
        claim(str(job), *connection.execute("SELECT run, hex(key) FROM rows").fetchone())
    assert list(pool.map(abs, [1], resume=job)) == [1]


def test_maps_and_other_tasks_share_max_workers(shipping, local, tmp_path):
    def alone(number, path=str(tmp_path / "running")):
        os.mkdir(path)
        time.sleep(0.002)
        os.rmdir(path)
        return number

    with Cluster(local.url, token=local.token, ship=True, max_workers=1) as cluster:
        maps = [cluster.map(alone, range(15), resume=name and tmp_path / name) for name in ("a", None, "b")]
        assert list(map(list, maps)) == [list(range(15))] * 3


@pytest.mark.parametrize(
    "function, options, message",
    [
        (abs, {"id": abs}, "need resume="),
        (abs, {"resume": True}, "path of a directory"),
        (abs, {"resume": "job", "id": "sku"}, r"row\['sku'\]"),
        (abs, {"resume": "job", "resend": "all"}, "resend= takes"),
        ("http", {"resume": "job"}, "use ignareo.fetch"),
    ],
)
def test_wrong_keywords_are_explained(pool, function, options, message):
    with pytest.raises((TypeError, ValueError), match=message):
        pool.map(function, [1], **options)


@pytest.mark.parametrize("wrap", [list, iter])
def test_return_exceptions_yields_the_errors_of_calls_and_of_inputs(shipping, wrap):
    rows = wrap([1, 0, threading.Lock(), 2])
    first, zero, unsent, last = shipping.map(lambda number: 2 // number, rows, return_exceptions=True)
    assert (first, last) == (2, 1) and isinstance(zero, ZeroDivisionError) and isinstance(unsent, TypeError)


def test_return_exceptions_yields_this_packages_errors_if_the_call_raises_them(pool):
    def fail(error):
        raise error

    errors = [JobError("nested"), ignareo.Unreachable("other cluster")]
    assert list(pool.map(fail, errors, return_exceptions=True)) == errors


def test_return_exceptions_raises_the_error_of_a_lost_cluster(program):
    with pytest.raises(ignareo.Unreachable), Cluster.local(timeout=0.1) as cluster:
        results = cluster.map("sleep", [{"seconds": WAIT_S}], return_exceptions=True)
        cluster._local.stop()
        with pytest.raises(ignareo.Unreachable):
            next(results)


def test_return_exceptions_raises_what_would_leave_rows_out(pool):
    def rows():
        yield 1
        raise ValueError("truncated")

    results = pool.map(abs, rows(), return_exceptions=True)
    assert next(results) == 1
    with pytest.raises(ValueError, match="truncated"):
        next(results)
    go = threading.Event()
    with pytest.raises(MapTimeout):
        list(pool.map(go.wait, [WAIT_S], timeout=0.01, return_exceptions=True))
    go.set()
