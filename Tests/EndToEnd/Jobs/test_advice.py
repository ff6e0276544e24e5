"""A rerun accepts the flags that messages advise, and repeats no write because of them."""

import re
import signal

import pytest
from harness import Site, finish, ignareo, post, start, table, write
from test_reruns import column, ok, refused


def moved():
    return Site(lambda request: (301, "", {"Location": "/thanks"}) if request.method == "POST" else 200)


def posts(site):
    return sorted(request.json for request in site.requests if request.method == "POST")


def job(site, rows, form="table", **arguments):
    if form == "tasks":
        return "run", write("t.ndjson", [post(site.url, json=row, **arguments) for row in rows]), "-o", "out.csv"
    template = post(site.url, json="{{n}}", **arguments)
    return "run", write("in.csv", ["n,m", *(f"{row},1" for row in rows)]), "--template", template, "-o", "out.csv"


def listing(script):
    """Pages of one row each, whose total is an estimate."""

    def respond(request):
        number = int(request.path.partition("c=")[2] or 1)
        return 200, {"data": [number], "total": 9, "next": number + 1 if number < 3 else None} | script(number)

    site = Site(respond)
    return site, ("run", site.url, "--next", "c=/next", "--rows", "/data", "--attempts", 1, "-o", "out.csv")


@pytest.mark.parametrize("form", ["table", "tasks"])
def test_redirect_settings_apply_to_the_rows_that_are_left(form):
    site = moved()
    assert ignareo(*job(site, "ab", form)).returncode == 1
    done = ignareo(*job(site, "abc", form, follow_redirects=False, max_redirects=3))
    assert "changed: follow_redirects, max_redirects" in done.stderr
    assert (posts(site), column("status")) == (list("abc"), ["error", "error", "ok"])


@pytest.mark.parametrize("form", ["table", "tasks"])
def test_an_ignored_check_settles_stored_writes(form):
    site, ignore = moved(), ("--ignore-check", "redirected_write")
    assert ignareo(*job(site, "ab", form)).returncode == 1
    ok(*job(site, "ab", form), *ignore, "--dry-run")
    assert ignareo(*job(site, "ab", form), "--ignore-check", "login_page").returncode == 1
    ok(*job(site, "abc", form), *ignore)
    ok(*job(site, "abc", form), "--resend", "failed")
    assert (posts(site), column("status")) == (list("abc"), ["ok"] * 3)
    assert ignareo(*job(site, "ab", form), "--fail-if", "warnings>0").returncode == 1


def test_an_ignored_check_does_not_start_a_job_of_puts_over():
    site = Site(lambda request: (303, "", {"Location": "/login"}) if request.body == b'"b"' else 200)
    assert ignareo(*job(site, "ab", method="PUT")).returncode == 1
    ok(*job(site, "ab", method="PUT"), "--ignore-check", "login_page")
    assert ([request.method for request in site.requests].count("PUT"), column("status")) == (2, ["ok", "ok"])


@pytest.mark.parametrize(("method", "flags"), [("POST", []), ("POST", ["--retry-failed"]), ("PUT", ["--only-new"])])
def test_an_ignored_check_does_not_pass_an_untested_condition(method, flags):
    site = Site(lambda request: (303, "", {"Location": "/login"}) if request.method == method else (200, {"id": 1}))
    command = *job(site, "a", method=method), "--ok-if", "/id"
    assert ignareo(*command).returncode == 1
    for _ in range(2):
        done = ignareo(*command, "--ignore-check", "login_page", *flags)
        assert (done.returncode, "--ok-if has no stored response" in done.stderr) == (1, True), done.stderr
        assert "--ignore-check" not in done.stderr + column("error.message")[0]
    assert (column("status"), len(site.requests)) == (["error"], 2)
    ok(*command, "--ignore-check", "login_page", "--resend", "failed")
    assert len(site.requests) == 4


def test_a_later_condition_warns_of_a_row_that_an_ignored_check_has_settled():
    command = job(moved(), "a")
    ignareo(*command)
    ok(*command, "--ignore-check", "redirected_write")
    assert "cannot be applied" in ok(*command, "--ignore-check", "redirected_write", "--ok-if", "/id")


def test_a_write_whose_response_was_to_be_saved_stays_failed():
    site = moved()
    for flags in (), ("--ignore-check", "redirected_write"):
        assert ignareo(*job(site, "a"), "--save", "out/", *flags).returncode == 1
    assert posts(site) == ["a"]


@pytest.mark.parametrize("advice", [("--next-total", "none"), ("--ignore-check", "unmet_total")])
@pytest.mark.parametrize(("method", "flags"), [("GET", ["--retry-failed"]), ("POST", [])])
def test_a_waived_total_completes_a_stored_listing(advice, method, flags):
    site, command = listing(lambda _: {})
    assert " ".join(advice) in ignareo(*command, "-X", method).stderr
    ok(*command, "-X", method, *advice, *flags)
    assert (column("value"), len(site.requests)) == (list("123"), 3)


def test_advised_flags_reach_the_pages_that_are_left():
    site, command = listing(lambda number: {"data": [], "error": "none today"} if number == 2 else {})
    assert ignareo(*command).returncode == 1
    ok(*command, "--retry-failed", "--ignore-check", "error_page", "--next-total", "none")
    assert (column("value"), site.paths().count("/")) == (list("13"), 1)


def test_a_corrected_rule_rereads_a_listing_but_repeats_no_post():
    site, command = listing(lambda _: {"total": 3})
    wrong = [word if word != "c=/next" else "link" for word in command]
    assert ignareo(*wrong).returncode == 1
    ok(*command, "--retry-failed")
    assert column("value") == list("123")
    assert "add --fresh, which sends every request again" in ignareo(*wrong, "-X", "POST").stderr
    refused(*command, "-X", "POST")
    assert [request.method for request in site.requests].count("POST") == 1


def test_an_interrupted_crawl_takes_follow_actions():
    async def script(request):
        if request.path == "/slow":
            await site.gate.wait()
        return 200, "<a href=/slow>x</a><a href=/brands/ray-ban/>x</a>", {"Content-Type": "text/html"}

    site = Site(script)
    command = "crawl", site.url, "-b", "s=1", "-o", "out.csv"
    process = start(*command, "--ignore-robots")
    site.wait_for(2)
    process.send_signal(signal.SIGINT)
    assert finish(process).returncode == 130
    site.open_gate()
    refused(*command)
    ok(*command, "--ignore-robots", "--follow-actions")
    assert len(table("out.csv")) == 3


@pytest.mark.parametrize(("status", "row"), [("failed", "a"), ("unknown", "b")])
def test_each_advised_resend_repeats_the_rows_that_it_names(status, row):
    def respond(request):
        if request.json == "b":
            raise ConnectionResetError
        return 500

    site = Site(respond)
    flags = re.search(rf"`run (--resend \w+)`(?: repeats)? all {status}", ignareo(*job(site, "ab")).stderr)[1]
    ignareo(*job(site, "ab"), *flags.split())
    assert posts(site) == sorted(["a", "b", row])
