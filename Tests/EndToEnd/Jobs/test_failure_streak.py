"""`--stop-after-failures`, and the advice to use it."""

import collections

import pytest
from harness import Site, finish, ignareo, results, start, table, write

ROWS = 2_000


@pytest.fixture(params=["embedded", "cluster"])
def where(request):
    return ["--coordinator", request.getfixturevalue("shared_cluster").url] if request.param == "cluster" else []


def command(site, rows=ROWS):
    return "run", write("in.csv", ["n", *range(rows)]), "--url", site.url, "-d", "{{n}}", "--limit", 2


@pytest.mark.parametrize("status", [400, 500])
def test_failures_stop_a_job_and_a_rerun_sends_only_the_rest(where, status):
    site = Site(lambda _: status)
    words = *command(site), *where, "-o", "out.csv", "--stop-after-failures", 5
    done = ignareo(*words)
    assert done.returncode == 1 and "stopped after 5 consecutive failures" in done.stderr and str(status) in done.stderr
    assert 5 <= len(table("out.csv")) <= len(site.requests) < ROWS / 2

    # The failures of the first run do not count again.
    failed, site.script = len(site.requests), lambda _: 201
    assert "stopped" not in ignareo(*words).stderr
    assert sorted(int(request.body) for request in site.requests) == list(range(ROWS))
    assert collections.Counter(row["status"] for row in table("out.csv")) == {"error": failed, "ok": ROWS - failed}


def test_a_job_without_a_state_shows_the_result_of_each_row_that_it_sent():
    site = Site(lambda _: 400)
    done = ignareo(*command(site), "--stop-after-failures", 5)
    assert done.returncode == 1 and "stopped after 5" in done.stderr
    assert len(results(done.stdout)) == len(site.requests) < ROWS / 2


def test_failures_between_successes_stop_nothing():
    site = Site(lambda request: 400 if int(request.body) % 3 else 201)
    done = ignareo(*command(site, 90), "--stop-after-failures", 20, "-o", "out.csv")
    assert (done.returncode, len(site.requests), "stop" in done.stderr) == (1, 90, False)


def test_a_job_whose_first_writes_all_fail_names_the_flag_at_once_and_continues():
    async def script(_):
        if len(site.requests) > 25:
            await site.gate.wait()
        return 409

    site = Site(script)
    process = start(*command(site, 60), "-o", "out.csv")
    assert any("--stop-after-failures" in line for line in process.stderr)
    site.open_gate()
    assert (finish(process).returncode, len(site.requests)) == (1, 60)


def test_a_detached_job_cannot_count():
    done = ignareo("run", "http://a.test/", "--coordinator", "127.0.0.1:1", "--detach", "--stop-after-failures", 5)
    assert done.returncode == 2 and "cannot be used with --detach" in done.stderr
