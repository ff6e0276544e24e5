"""Ordinary steps after a job of writes: none repeats a write, loses a response, or reports a stale success."""

import asyncio
import json
import os
import signal

import pytest
from harness import finish, ignareo, results, start, write
from test_reruns import Shop, column, ok, once, refused, where  # noqa: F401


@pytest.mark.parametrize("method", ["PUT", "DELETE"])
def test_only_new_can_be_added_to_repeatable_writes(method):
    shop = Shop()
    ok(*shop.job("ab", "-X", method))
    ok(*shop.job("abc", "-X", method, "--only-new"))
    assert shop.counts() == once("abc")
    ok(*shop.job("a", "-X", method))
    assert shop.counts()["a"] == 2


def test_the_summary_numbers_a_failure_as_the_output_does(where):  # noqa: F811
    shop = Shop(lambda request: 422 if request.body == b"c" else 200)
    ok(*shop.job("abcd", "--first", 1, *where))
    for rows, flags in ("abcd", []), ("cdab", ["--retry-failed"]), ("dabc", ["--retry-failed"]):
        summary = ignareo(*shop.job(rows, *flags, *where)).stdout
        assert f"task {column('index')[column('status').index('error')]}: " in summary
    errors = json.loads(ignareo(*shop.job("abcd", "--retry-failed", "--json", *where)).stdout)["summary"]["errors"]
    assert errors["http_status"]["statuses"]["422"]["example"]["index"] == 2


def test_only_new_does_not_take_deletes_for_earlier_puts():
    shop = Shop()
    ok(*shop.job("a", "-X", "PUT"))
    for _ in range(2):
        ok(*shop.job("a", "-X", "DELETE", "--only-new"))
    assert [request.method for request in shop.requests] == ["PUT", "DELETE"]


def test_only_new_warns_of_an_output_without_state():
    command = "run", Shop().url, "-o", "out.csv"
    ok(*command)
    assert ["every row as new" in ok(*command, "--only-new") for _ in range(2)] == [True, False]


def test_ctrl_c_without_an_output_file_prints_the_responses_in_flight(cluster):
    shop = Shop(allowed=2)
    urls = write("in.txt", [f"{shop.url}/{n}" for n in range(40)])
    process = start("run", urls, "-X", "POST", "--limit", 3, "--coordinator", cluster().url)
    shop.wait_for(5)
    process.send_signal(signal.SIGINT)
    assert any("in flight" in line for line in process.stderr)
    shop.release()
    done = finish(process)
    assert sorted(result["id"].removeprefix(shop.url) for result in results(done.stdout)) == sorted(shop.paths())
    assert (done.returncode, len(shop.requests) < 40) == (130, True)


@pytest.mark.parametrize("flags", [[], ["--id-column", "n"], ["--only-new"]])
def test_respelled_rows_keep_their_results(flags):
    shop, body = Shop(), "{{n}},{{note}}"
    old = ["00101,2026-03-04", "102,2026-03-25", "103.0,Jose\u0301"]
    new = ["101,3/4/26", "102,3/25/26", "103,Jos\u00e9", "104,3/4/26"]
    ok(*shop.job(old, *flags, body=body))
    assert "3 rows changed only in spelling" in ok(*shop.job(new, *flags, body=body))
    assert "spelling" not in ok(*shop.job(new, *flags, body=body))
    ok(*shop.job(old, *flags, body=body))
    assert shop.counts() == once([*old, new[-1]])


@pytest.mark.parametrize("flags", [["--id-column", "n"], ["--only-new"]])
@pytest.mark.parametrize(
    ("old", "new"),
    [
        (["1.10"], "1.1"),
        (["2026-03-04"], "03/04/2026"),
        (["01", "001"], "1"),
        (["4006381333931"], "4.00638E+12"),
        (["2026-03-25 10:11:12"], "3/25/2026 10:11"),
    ],
)
def test_an_ambiguous_spelling_is_refused(old, new, flags):
    shop = Shop()
    ok(*shop.job(old, *flags))
    assert "ambiguous" in refused(*shop.job([new], *flags))
    ok(*shop.job([*old, new], *flags))
    assert shop.counts() == once([*old, new])


def test_a_row_that_returns_with_an_ambiguous_spelling_is_refused():
    shop = Shop()
    for row in "a,19.90", "b,03/04", "c", "b,04/03":
        ok(*shop.job([row], "--only-new"))
    assert "ambiguous" in refused(*shop.job(["a,19.9"], "--only-new"))


def test_long_numbers_that_keep_their_notation_make_new_rows():
    shop, rows = Shop(), ["a,1.5E+12", "b,1.6E+12", "c,4006381333931", "d,4006381333932", "e,1E+03"]
    for row in rows:
        ok(*shop.job([row], "--only-new"))
    assert shop.counts() == once("abcde")


def test_a_spelling_does_not_hide_a_changed_template():
    shop = Shop()
    ok(*shop.job(["01"], "-H", "Authorization: old"))
    assert "request has changed" in refused(*shop.job(["1"], body="refund {{n}}"))
    ok(*shop.job(["1"], "-H", "Authorization: new", "--timeout", 9, "--attempts", 2))
    assert shop.counts() == once(["01"])


def test_a_price_may_lose_its_zero_but_other_values_make_a_new_row():
    shop = Shop()
    for rows in ["01,19.90", "02,ann", "2026-03-04"], ["1,19.9", "3,ann", "2026-04-03"]:
        ok(*shop.job(rows, "--id-column", "n"))
    assert shop.counts() == once(["01", "02", "2026-03-04", "3", "2026-04-03"])


@pytest.mark.parametrize("flags", [[], ["--only-new"], ["--dry-run"]])
@pytest.mark.parametrize(
    ("old", "new"), [("00101", "101"), ("1.10", "1.1"), ("2026-03-04", "3/4/26"), ("Jose\u0301", "Jos\u00e9")]
)
def test_a_respelled_id_with_other_cells_is_refused(old, new, flags):
    shop, ids = Shop(), ("--id-column", "n")
    ok(*shop.job([f"{old},open"], *ids))
    for _ in range(2):
        assert "restore the ids" in refused(*shop.job([f"{new},filed", "7,new"], *ids, *flags))
    ok(*shop.job([f"{old},filed", "7,new"], *ids))
    ok(*shop.job([f"{old},filed", f"{new},other"], *ids))
    assert shop.counts() == once([old, "7", new])


def test_a_respelled_id_is_refused_in_another_column():
    shop = Shop()
    ok(*shop.job(["007,x"], "--id-column", "n"))
    assert "restore the ids" in refused(*shop.job(["y,7"], "--id-column", "note", "--only-new"))


@pytest.mark.parametrize("start", ["killed", "without ids"])
def test_a_respelled_id_is_refused_although_no_result_has_it(start):
    shop, ids = Shop(allowed=0 if start == "killed" else 9), ("--id-column", "n")
    if start == "killed":
        shop.cut(shop.job(["007"], *ids), 1)
    else:
        ok(*shop.job(["007"]))
        ok(*shop.job(["007"], *ids))
    assert 'was: "007"' in refused(*shop.job(["7,filed"], *ids))


@pytest.mark.parametrize(
    "files",
    [["1.1", "1.10"], ["03/04/2026", "04/03/2026"], ["007", "8", "7"], ["2026-03-04 10:00:01", "2026-03-04 10:00:02"]],
)
def test_ids_that_follow_each_other_make_new_rows(files):
    shop = Shop()
    for number, row in enumerate(files):
        ok(*shop.job([f"{row},note {number}"], "--id-column", "n"))
    assert shop.counts() == once(files)


@pytest.mark.parametrize("only_new", [[], ["--only-new"]])
@pytest.mark.parametrize("option", ["-T", "--data-binary"])
def test_a_changed_file_warns_until_it_is_resent(option, only_new):
    shop = Shop(lambda _: 422 if len(shop.requests) == 3 else 200)
    names = write("list", [write("a", ["old a"]), write("b", ["old b"])])
    source = "{{line}}" if option == "-T" else "@{{line}}"
    command = "run", names, "--task", "http", "--arg", f"url={shop.url}/{{{{line}}}}", option, source, "-o", "out.csv"
    strict, resend = ("--fail-if", "warnings>0"), ("--resend", "changed", *only_new)
    ok(*command, *strict, *resend)
    write("b", ["new b"])
    for _ in range(2):
        done = ignareo(*command, *strict, "--only-new")
        assert (done.returncode, "1 row, and the server keeps the old content; --resend changed" in done.stderr) == (
            1,
            True,
        )
    assert ignareo(*command, *resend).returncode == 1
    ok(*command, *strict, *resend)
    for flags in resend, ["--only-new"]:
        ok(*command, *strict, *flags)
    assert shop.counts() == {"old a\n": 1, "old b\n": 1, "new b\n": 2}


def test_a_cluster_cannot_resend_changed_files():
    flags = "--resend", "changed", "--coordinator", Shop().url
    assert "cannot compare" in refused(*Shop().job("a", *flags))


@pytest.mark.parametrize("upload", [("--data-binary", "@doc"), ("-F", "file=@doc")])
def test_a_changed_file_is_a_changed_request(upload):
    shop = Shop(lambda _: 400 if len(shop.requests) == 2 else 200)
    command, resend = ("run", shop.url, *upload, "-o", "out.csv"), ("--resend", "@" + write("ids", [shop.url]))
    for _ in range(2):
        write("doc", ["old"])
        ok(*command)
    write("doc", ["new"])
    ok(*command, "--only-new")
    for status in 1, 0:
        assert "doc has changed" in refused(*command)
        assert ignareo(*command, *resend).returncode == status
    ok(*command)
    os.remove("doc")
    ok(*command)
    assert [b"new" in request.body for request in shop.requests] == [False, True, True]


KEYED = "--idempotency-header", "K", "--id-column", "n"


def keys(shop):
    return len({request.headers["k"] for request in shop.requests})


@pytest.mark.parametrize(("statuses", "exit_status"), [([500, 409, 201], 0), ([409], 1), ([429, 409], 1)])
def test_a_conflict_is_retried_only_after_an_attempt_in_doubt(statuses, exit_status):
    shop = Shop(lambda _: statuses[len(shop.requests) - 1])
    assert ignareo(*shop.job("a", *KEYED)).returncode == exit_status
    assert (len(shop.requests), keys(shop)) == (len(statuses), 1)


def test_a_respelled_row_in_doubt_keeps_its_key():
    shop = Shop(lambda _: 500)
    for row, flags in ("001", []), ("01", []), ("1", ["--resend", "failed"]):
        ignareo(*shop.job([row], *KEYED, "--attempts", 1, *flags))
    assert (shop.counts(), keys(shop)) == (once(["001", "1"]), 1)


def test_a_conflict_after_a_crash_is_retried():
    shop = Shop(lambda _: 409 if len(shop.requests) < 4 else 201, allowed=0)
    command = shop.job("a", *KEYED, "--attempts", 2)
    shop.cut(command, 1)
    assert (ignareo(*command).returncode, len(shop.requests)) == (1, 3)
    ok(*command)
    assert (len(shop.requests), keys(shop)) == (4, 1)


@pytest.mark.parametrize(("statuses", "count"), [([201], 2), ([422], 2), ([404], 2), ([500, 500], 1), ([500, 404], 1)])
def test_a_resend_gets_a_new_key_only_after_a_definite_response(statuses, count):
    shop = Shop(lambda _: [*statuses, 201][len(shop.requests) - 1])
    command = shop.job("a", *KEYED, "--attempts", 2)
    ignareo(*command)
    ok(*command, "--resend", "@" + write("ids", "a"))
    assert keys(shop) == count


@pytest.mark.parametrize(("condition", "status"), [("max>200ms", 1), ("retried>0", 1), ("rate<1000/s", 2)])
def test_a_failed_condition_does_not_pass_on_stored_results(condition, status):
    shop = Shop()
    shop.script = lambda _: asyncio.sleep(0.3 * (len(shop.requests) == 2), 429 if len(shop.requests) == 1 else 200)
    statuses = [ignareo(*shop.job(rows, "--fail-if", condition)).returncode for rows in ("a", "a", "ab")]
    assert statuses == [1, status, status]
    ok(*shop.job("ab", "--fail-if", "p99>1min"))
    assert shop.counts() == {"a": 2, "b": 1}
