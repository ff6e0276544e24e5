"""What keeps a resumable map from paying twice, and from giving the results of another job."""

import argparse
import collections
import contextlib
import dataclasses
import functools
import json
import shutil
import sqlite3
import types
import urllib.request

import pytest
import requests
from conftest import WAIT_S

from ignareo import Cluster, JobError, TaskError
from ignareo.resume import database, variables
from ignareo.worker import failures

LANGUAGE, API_KEY, MAX_TOKENS, TEMPERATURE, COUNT = "fr", "hunter2", 10, 0.5, 0


@pytest.fixture(scope="module")
def pool(program):
    with Cluster.local(4, processes=0) as pool:
        yield pool


@pytest.fixture
def run(pool, tmp_path):
    """Maps `run.function`, and notes the rows of its calls in `run.calls`."""

    def work(row):
        run.calls.append(row)
        return run.function(row)

    def run(rows, cluster=pool, **options):
        run.calls = []
        return list(cluster.map(work, rows, resume=tmp_path / "job", return_exceptions=True, **options))

    run.function = lambda row: "receipt"
    return run


def fail(error):
    raise error


def as_tuple(fields):
    return collections.namedtuple("Row", fields)(**fields)


def as_dataclass(fields):
    return dataclasses.make_dataclass("Row", list(fields))(**fields)


@pytest.mark.parametrize("shape", [dict, lambda fields: list(fields.values()), as_tuple, as_dataclass])
@pytest.mark.parametrize("wrap", [list, iter])
def test_a_result_in_one_of_five_added_fields_stops_the_job(run, shape, wrap):
    rows = [{"sku": sku, "count": 1} for sku in "abc"]
    run(list(map(shape, rows)))
    wider = [{**row, "a": "receipt", "b": 0, "c": 0, "d": 0, "e": 0} for row in rows]
    with pytest.raises(JobError, match=r"input 1: without its last 5 fields.*Leave out.*another directory") as raised:
        run(wrap(list(map(shape, wider))))
    assert not run.calls and "id=" not in str(raised.value)
    assert run(list(map(shape, rows))) == ["receipt"] * 3 and not run.calls


@pytest.mark.parametrize(
    "result, cell",
    [
        (17, "17"),
        ("0017", 17.0),
        (True, "TRUE"),
        (None, ""),
        (None, float("nan")),
        ("two\r\nlines\n", "two\nlines"),
        (b"A-1", "A-1"),
        ({"order": {"lines": [{"id": "A-1"}]}}, "A-1"),
        ({"id": "é"}, "{'id': 'é'}"),
        ({"id": "é"}, json.dumps({"id": "é"})),
        ('{"id": "A-1"}', "A-1"),
        (types.SimpleNamespace(choices=[types.SimpleNamespace(text="A-1")]), "A-1"),
    ],
)
def test_a_cell_is_compared_as_text_with_the_values_inside_the_result(run, result, cell):
    run.function = lambda row: result
    run([{"sku": "a"}])
    with pytest.raises(JobError, match="its result seems to be in the row"):
        run([{"sku": "a", "number": cell}])


def test_a_list_stops_before_any_call_whatever_rows_come_first(run):
    numbers = iter(range(100, 200))
    run.function = lambda row: next(numbers) if row["sku"] != "bad" else fail(OSError())
    _, _, *twins = run([{"sku": sku} for sku in ("bad", "unwritten", "twin", "twin")])
    rows = [{"sku": "bad"}, {"sku": "new", "number": ""}, {"sku": "unwritten", "number": ""}]
    with pytest.raises(JobError, match="input 4"):
        run([*rows, {"sku": "twin", "number": twins[1]}])
    assert not run.calls


@pytest.mark.parametrize(
    "error, cell, stops",
    [
        (TimeoutError(), "failed", True),
        (KeyError("language"), "", True),
        (KeyError("language"), "KeyError('language')", True),
        (KeyError("language"), "de", False),
        (TaskError("no language", retryable=False, effect=False), "de", False),
    ],
)
@pytest.mark.parametrize("wrap", [list, iter])
def test_a_failed_row_is_called_again_only_with_a_field_that_it_may_have_lacked(run, wrap, error, cell, stops):
    run.function = lambda row: fail(error)
    run([{"text": "a"}])
    with pytest.raises(JobError, match="has no result") if stops else contextlib.nullcontext():
        run(wrap([{"text": "a", "language": cell}]), resend="failed")
    assert len(run.calls) == (not stops)


@pytest.mark.parametrize("wrap", [list, iter])
def test_marks_of_many_refused_rows_do_not_hide_the_results_after_them(run, wrap):
    run.function = lambda row: f"A-{row['sku']}" if row["sku"] == 120 else fail(SDKError(429))
    results = run([{"sku": sku} for sku in range(121)])
    with pytest.raises(JobError):
        run(wrap([{"sku": sku, "order": one if sku == 120 else "failed"} for sku, one in enumerate(results)]))
    assert not run.calls


@pytest.mark.parametrize("heading", ["", "Unnamed: 0"])
def test_the_index_that_pandas_writes_does_not_hide_a_result(run, heading):
    run([{"sku": "a"}])
    with pytest.raises(JobError):
        run([{heading: 0, "sku": "a", "order": "receipt"}])


@pytest.mark.parametrize("cells, stops", [(["", "de"], True), (["?"], True), (["de", "de"], False)])
def test_an_unknown_row_runs_again_only_if_other_rows_show_a_parameter(run, tmp_path, cells, stops):
    run.function = lambda row: row["sku"]
    run([{"sku": 0}, {"sku": 1}])
    with contextlib.closing(database.connect(str(tmp_path / "job"))) as connection:
        connection.execute("UPDATE rows SET state = 'started', outcome = NULL WHERE outcome = '0'")
    with pytest.raises(JobError, match="has no result") if stops else contextlib.nullcontext():
        run([{"sku": sku, "added": cell} for sku, cell in enumerate(cells)])
    assert len(run.calls) == (0 if stops else 2)


@pytest.mark.parametrize(
    "cells, stops", [([1, 2, 3, 1, 5], False), ([1, *["pending"] * 4], True), (["A-0", "A-1", "x", "y", "z"], True)]
)
def test_later_rows_of_a_list_show_that_the_first_equals_its_result_by_chance(run, cells, stops):
    run.function = lambda row: {"id": f"A-{row['sku']}", "version": 1}
    run([{"sku": sku} for sku in range(5)])
    with pytest.raises(JobError, match="input 1:") if stops else contextlib.nullcontext():
        run([{"sku": sku, "added": cell} for sku, cell in enumerate(cells)])
    assert len(run.calls) == (0 if stops else 5)


def test_a_new_parameter_warns_once_also_if_few_rows_equal_their_results(run, caplog):
    run.function = lambda row: {"price": 7, "note": None} if row["sku"] % 5 else fail(TimeoutError())
    run([{"sku": sku} for sku in range(10)])
    for expected in (10, 0):
        run([{"sku": sku, "count": sku, "note": ""} for sku in range(10)])
        assert len(run.calls) == expected
    assert caplog.text.count("lack only the last 2 fields") == 1


def test_a_repeatable_function_only_warns_about_its_results(run, pool, caplog):
    run([{"sku": "a"}])
    run([{"sku": "a", "number": "receipt"}], pool.options(repeatable=True))
    assert len(run.calls) == 1 and "lack only the last 1 field " in caplog.text


def test_rows_that_extend_others_are_no_table_with_new_columns(run, caplog):
    run.function = lambda row: {"content": "receipt"}
    question = {"content": "tea?"}
    run([[question], ["a"]])
    run([[question, {"content": "receipt"}, question], ["b"], ["b", "receipt"]], buffersize=1)
    assert len(run.calls) == 3
    run([["a"], ["a", "receipt"]])
    assert len(run.calls) == 1 and not caplog.text


class SDKError(Exception):
    def __init__(self, status):
        self.response = types.SimpleNamespace(status_code=status, headers={})


def request(path, url, silent_url):
    if path == "down":
        requests.post(silent_url, timeout=WAIT_S)
    elif path == "declined":
        raise TaskError("no credit", retryable=False, effect=False)
    elif path == "slow":
        raise TimeoutError
    elif path.startswith("sdk"):
        raise RuntimeError from SDKError(int(path[3:]))
    elif path == "403":
        urllib.request.urlopen(f"{url}/403", timeout=WAIT_S)
    requests.get(f"{url}/{path}", timeout=WAIT_S).raise_for_status()


@pytest.fixture(params=["pool", "shipping"])
def any_cluster(request):
    return request.getfixturevalue(request.param)


def test_only_refused_calls_are_resent_as_such(any_cluster, site, silent_url, tmp_path, caplog):
    refused = ["down", "declined", "sdk401", "403", "422", "429"]
    others = ["slow", "sdk504", "404", "500", f"303?Location={site.url}/401"]

    def work(path, url=site.url):
        with open(tmp_path / "calls", "a") as file:
            file.write(f"{path}\n")
        request(path, url, silent_url)

    def run(**options):
        (tmp_path / "calls").write_text("")
        cluster = any_cluster.options(attempts=1)
        errors = list(cluster.map(work, refused + others, resume=tmp_path / "job", return_exceptions=True, **options))
        assert isinstance(errors[5], requests.HTTPError) and isinstance(errors[6], TimeoutError)
        return sorted((tmp_path / "calls").read_text().split())

    assert (run(), run()) == (sorted(refused + others), [])
    (notice,) = [message for message in caplog.messages if "resend=" in message]
    parts = ["11 calls", 'resend="refused" repeats the 6', "whole function", "5 may have taken", 'resend="failed"']
    assert sorted(parts, key=notice.index) == parts
    assert run(resend="refused") == sorted(refused)
    assert "refused" not in caplog.messages[-1].partition(": ")[2]
    assert run(resend="failed") == sorted(refused + others)


def test_a_failure_that_was_stored_without_its_status_is_not_refused(run, tmp_path):
    run.function = lambda row: fail(SDKError(429))
    run([1])
    with contextlib.closing(database.connect(str(tmp_path / "job"))) as connection:
        connection.execute("UPDATE rows SET outcome = json_remove(outcome, '$.error.exception.status')")
    assert isinstance(run([1], resend="refused")[0], SDKError) and not run.calls


def test_a_refusal_that_was_being_handled_is_not_the_last_request():
    httpx = pytest.importorskip("httpx")
    for earlier in (SDKError(429), httpx.ConnectError("refused")):
        error = httpx.RemoteProtocolError("Server disconnected without sending a response.")
        error.__context__ = earlier
        described = failures.describe(error)
        assert described["code"] is None and "status" not in described["exception"]


def test_each_run_with_another_setting_warns_without_its_value(pool, tmp_path, caplog):
    def translate(language, rows):
        caplog.clear()
        return list(pool.map(lambda text: f"{text} in {language}", rows, resume=tmp_path))

    assert translate("Latin", []) == []
    for language in ("French", "German", "German", "French"):
        assert translate(language, ["tea"]) == ["tea in French"]
        assert ("reads language," in caplog.text) == (language == "German") and language not in caplog.text
    assert b"French" not in (tmp_path / database.FILE).read_bytes().replace(b"tea in French", b"")


def test_the_settings_are_the_strings_integers_and_booleans_that_the_code_names():
    options, is_formal = argparse.Namespace(model="small", unused="x", password="y"), True

    class Lazy:
        def __getattribute__(self, name):
            raise AssertionError

    class Translator:
        def __init__(self):
            self.keyword, self.session_token, self.calls = "plain", "z", 0

        def __call__(self, text, lazy=None):
            global COUNT
            nonlocal done
            COUNT += 1
            done += 1
            self.calls += 1
            lazy.model = options.model
            named = options.model, options.password, is_formal, self.keyword, self.session_token, proxy.model
            return [(named, LANGUAGE, API_KEY, MAX_TOKENS, TEMPERATURE, __file__) for _ in text]

    proxy, done = Lazy(), 0
    for function in (Translator(), Translator().__call__, functools.partial(Translator().__call__, lazy=1)):
        assert variables.hashes(function).keys() == {
            "options.model",
            "is_formal",
            "self.keyword",
            "LANGUAGE",
            "MAX_TOKENS",
        }
    assert variables.hashes(functools.cache(lambda: LANGUAGE)) == {"LANGUAGE": "82b9a0740619375b"}
    assert variables.hashes(abs) == variables.hashes("http") == variables.hashes(Translator) == {}


@pytest.mark.parametrize("is_empty", [True, False])
def test_a_database_without_a_format_is_refused_and_kept(run, tmp_path, is_empty):
    (job := tmp_path / "job").mkdir()
    with contextlib.closing(sqlite3.connect(job / database.FILE)) as connection:
        connection.execute("SELECT 1" if is_empty else "PRAGMA journal_mode = WAL")
    if is_empty:
        (job / "map.sqlite3-wal").write_bytes(b"rows")
    before = {path: path.read_bytes() for path in job.iterdir()}
    with pytest.raises(JobError, match=r"is corrupt.*all rows run again"):
        run([1])
    assert not run.calls and all(path.read_bytes() == content for path, content in before.items())


def test_a_killed_job_of_0_6_0_has_its_format_only_in_the_log(run, tmp_path):
    job, killed = tmp_path / "job", tmp_path / "killed"
    run([1])
    with contextlib.closing(sqlite3.connect(tmp_path / database.FILE, isolation_level=None)) as old:
        old.execute("PRAGMA journal_mode = WAL")
        for statement in database.SCHEMA:
            old.execute(statement)
        old.execute("ATTACH ? AS new", [str(job / database.FILE)])
        old.executescript("INSERT INTO job SELECT * FROM new.job; INSERT INTO rows SELECT * FROM new.rows; DETACH new")
        killed.mkdir()
        for name in (database.FILE, "map.sqlite3-wal"):
            shutil.copy(tmp_path / name, killed)
    assert (killed / database.FILE).read_bytes()[60:64] == bytes(4)
    shutil.copytree(killed, job, dirs_exist_ok=True)
    assert run([1, 2]) == ["receipt"] * 2 and run.calls == [2]
    # Deleting the database starts over, whatever a kill has left next to it.
    shutil.copytree(killed, job, dirs_exist_ok=True)
    (job / database.FILE).rename(job / "map.sqlite3.new")
    assert run([1]) == ["receipt"] and run.calls == [1]
