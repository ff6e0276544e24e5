"""APIs that report errors with status 200."""

import json
import os

import pytest
from harness import Site, ignareo, results, table, write

DOCUMENT = {"id": 0, "state": "a=b", "ok": True, "off": False, "list": [], "object": {}, "text": "", "nothing": None}


@pytest.mark.parametrize("flags", [[], ["--arg", 'want=["status"]', "--task", "http"]])
@pytest.mark.parametrize(
    ("body", "warns"),
    [
        ({"error": {"code": "protectedpage"}}, True),
        ({"data": None, "errors": [{"message": "no"}]}, True),
        ({"error": None, "errors": []}, False),
        ({"error": 0, "data": {"error": "a log entry"}}, False),
    ],
)
def test_an_error_member_warns(body, warns, flags):
    done = ignareo("run", Site(lambda _: (200, body)).url, "-d", "a=1", *flags)
    assert (done.returncode, "error_in_body" in done.stdout) == (0, warns)


def test_a_large_response_warns_too():
    site = Site(lambda _: (200, "\n" + json.dumps({"items": ["x"] * 100_000, "errors": True})))
    assert "error_in_body" in ignareo("run", site.url, "-d", "a=1").stderr


def test_conditions():
    holding = ["/id", "/id=0.0", "/state=a=b", "/ok=true", "/nothing=null", "!/absent", "!/list", "!/id=1"]
    failing = ["/off", "/list", "/object", "/text", "/nothing", "/absent", "/absent=null", "/state=a", ["/ok", "!/ok"]]
    url = Site(lambda _: (200, DOCUMENT)).url
    tasks = [json.dumps({"task": "http", "args": {"url": url, "ok_if": text}}) for text in holding + failing]
    codes = [result.get("error", {}).get("code") for result in results(ignareo("run", write("in", tasks)).stdout)]
    assert codes == [None] * len(holding) + ["assertion"] * len(failing)


@pytest.mark.parametrize("text", ["ok", "", "/a!=1", "/a==1", "/a>0", "/a = 1"])
def test_an_invalid_condition_sends_nothing(text):
    site = Site()
    assert (ignareo("run", site.url, "--ok-if", text).returncode, site.requests) == (2, [])


def test_a_rejected_response_is_not_saved():
    done = ignareo("run", Site().url, "--ok-if", "!/error", "--save", "file")
    assert "it is not JSON" in done.stdout
    assert not os.path.exists("file")


def test_the_end_of_a_listing_need_not_meet_it():
    site = Site(lambda request: 404 if "page" in request.path else (200, {"ok": True, "data": [1]}))
    assert ignareo("run", site.url, "--next", "page=+1", "--ok-if", "/ok").returncode == 0


@pytest.fixture
def wiki():
    return Site(lambda request: (200, {"error": "locked"} if request.body == b"n=2" else {"edit": "x" * 20_000}))


def edit(wiki, *flags):
    rows, columns = write("in.csv", ["n,m", "1,", "2,"]), "status,value.json.edit,error.may_have_executed"
    done = ignareo(
        "run", rows, "--curl", f"curl {wiki.url} -d n={{{{n}}}}", "--columns", columns, "-o", "o.csv", *flags
    )
    return done.returncode, [row["status"] for row in table("o.csv")], len(wiki.requests)


def test_a_failed_write_is_sent_again_only_by_choice(wiki):
    assert edit(wiki, "--ok-if", "/edit") == (1, ["ok", "error"], 2)
    assert table("o.csv")[1]["error.may_have_executed"] == "true"
    assert edit(wiki, "--ok-if", "/edit", "--retry-failed") == (1, ["ok", "error"], 2)
    assert edit(wiki, "--ok-if", "/edit", "--resend", "failed") == (1, ["ok", "error"], 3)


def test_a_later_condition_applies_to_stored_responses(wiki):
    assert edit(wiki) == (0, ["ok", "ok"], 2)
    assert edit(wiki, "--ok-if", "/typo", "--resend", "failed") == (1, ["error", "error"], 2)
    assert edit(wiki, "--ok-if", "/edit") == (1, ["ok", "error"], 2)
    assert edit(wiki, "--ok-if", "/edit", "--resend", "failed") == (1, ["ok", "error"], 3)


def test_a_corrected_condition_recovers_the_responses(wiki):
    assert edit(wiki, "--ok-if", "/typo") == (1, ["error", "error"], 2)
    assert edit(wiki, "--ok-if", "/edit", "--resend", "failed") == (1, ["ok", "error"], 3)
    assert len(table("o.csv")[0]["value.json.edit"]) == 20_000


def test_removing_a_later_condition_restores_the_results(wiki):
    edit(wiki)
    edit(wiki, "--ok-if", "/typo")
    assert edit(wiki, "--resend", "failed") == (0, ["ok", "ok"], 2)


def test_a_corrected_condition_repeats_no_put(wiki):
    edit(wiki, "-X", "PUT", "--ok-if", "/typo")
    assert edit(wiki, "-X", "PUT", "--ok-if", "/edit") == (1, ["ok", "error"], 2)
    assert len(table("o.csv")[0]["value.json.edit"]) == 20_000


def test_a_condition_warns_if_the_responses_were_not_stored(wiki):
    command = ("run", wiki.url, "-d", "n=2", "--save", "file", "-o", "o.csv")
    ignareo(*command)
    assert "cannot be applied to the stored results of 1 row" in ignareo(*command, "--ok-if", "/edit").stderr


def test_masking_changes_no_verdict():
    site = Site(lambda _: (200, {"state": "done"}))
    command = ("run", site.url, "-d", "k={{$secret.K}}", "--secret", "K", "--ok-if", "/state=done", "-o", "o.csv")
    assert [ignareo(*command, env={"K": "done"}).returncode for _ in range(2)] == [0, 0]
