"""`ignareo retry`, the retry route and copies of a job share the coordinator's record of retried tasks."""

import json
import os
import pty
import shutil
import subprocess

import harness
import pytest
from harness import finish, ignareo, start
from test_missing_batches import Listing, batches
from test_reruns import Shop, column, ok


class Stock(Shop):
    """Rejects the orders that are sold out."""

    def __init__(self, sold_out):
        self.sold_out, self.created = set(sold_out), []
        super().__init__(self.order)

    def order(self, request):
        name = request.body.decode()
        if name in self.sold_out:
            return 422
        self.created.append(name)
        return 201, name


def failed_job(members):
    """The shop, the flags of its job, and the command that retries the job's batch."""
    shop, where = Stock("bdf"), ["--coordinator", members.url]
    assert ignareo(*shop.job("abcdef", *where)).returncode == 1
    shop.sold_out.clear()
    return shop, [*where, "--retry-failed"], ["retry", batches(members)[0]["id"], *where]


def test_a_job_takes_the_results_of_a_retry_and_of_its_retry(cluster):
    members = cluster()
    shop, flags, retry = failed_job(members)
    shop.sold_out = set("df")
    ignareo(*retry)
    shop.sold_out = set("f")
    ignareo("retry", batches(members)[0]["id"], *retry[2:])
    assert members.call(f"/batches/{retry[1]}?purge=true", method="DELETE")[0] == 204
    members.restart_coordinator()
    shop.sold_out.clear()
    assert "would run 2 tasks" in ok(*shop.job("gfedcba", *flags, "--dry-run"))
    ok(*shop.job("gfedcba", *flags))
    assert (sorted(shop.created), column("value.body")) == (list("abcdefg"), list("gfedcba"))


def test_a_retry_skips_the_rows_that_the_job_has_resent(cluster):
    members = cluster()
    shop, flags, retry = failed_job(members)
    ok(*shop.job("xedcba", *flags))
    members.restart_coordinator()
    assert "1 task once more" in ok(*retry)
    assert "already retried" in ok(*retry)
    assert sorted(shop.created) == list("abcdefx")
    ok(*retry, "--again")
    assert sorted(shop.created[7:]) == list("bdf")


def test_a_job_takes_the_effects_of_a_second_retry_of_an_earlier_batch(cluster):
    shop, flags, retry = failed_job(cluster())
    shop.sold_out = set("bdf")
    for rows in "fedcba", "dabcef":
        ignareo(*shop.job(rows, *flags))
    shop.sold_out = set("f")
    ignareo(*retry, "--again")
    shop.sold_out.clear()
    ok(*shop.job("abcdef", *flags))
    assert sorted(shop.created) == column("value.body") == list("abcdef")


def test_a_run_without_its_coordinator_warns_that_it_sees_no_retry(cluster):
    shop, _, _ = failed_job(cluster())
    assert "cannot see or prevent a retry" in ok(*shop.job("abcdef", "--retry-failed", "--dry-run"))


def test_a_job_waits_for_a_running_retry(cluster):
    shop, flags, retry = failed_job(cluster())
    shop.allowed = 6
    ok(*retry, "--detach")
    process = start(*shop.job("abcdef", *flags))
    assert any("is retrying 3 rows" in line for line in process.stderr)
    shop.release()
    assert (finish(process).returncode, sorted(shop.created)) == (0, list("abcdef"))


def test_copies_of_a_job_and_an_operator_race_for_the_same_rows(cluster):
    shop, flags, retry = failed_job(cluster())
    shutil.copytree("out.csv.ignareo", "copy.csv.ignareo")
    job = shop.job("abcdef", *flags)
    copy = [word.replace("out.csv", "copy.csv") for word in job]
    for process in [start(*command) for command in (job, copy, retry)]:
        finish(process)
    ok(*job)
    ok(*copy)
    assert sorted(shop.created) == column("value.body") == column("value.body", "copy.csv") == list("abcdef")


def test_a_retried_page_brings_the_rest_of_its_listing(cluster):
    site, members = Listing(None), cluster()
    site.script = lambda request: 404 if len(site.requests) == 2 else site.page(request)
    command = site.job(1, "--coordinator", members.url)
    ignareo(*command)
    ok("retry", batches(members)[0]["id"], "--coordinator", members.url)
    ok(*command, "--retry-failed")
    assert (column("id"), len(site.requests)) == (["1", "1x", "1xx"], 4)


def test_one_task_can_be_retried_by_its_index(cluster):
    members = cluster()
    shop, flags, retry = failed_job(members)
    route = f"/batches/{retry[1]}/retry?index=3&new=true"
    assert [members.call(route, method="POST")[0] for _ in range(2)] == [202, 409]
    assert json.loads(members.call(f"/batches/{retry[1]}/retryable?new=true")[1])["tasks"] == 2
    ok(*shop.job("abcdef", *flags))
    assert sorted(shop.created) == list("abcdef")


@pytest.mark.parametrize(("reply", "sent"), [(b"\n", 1), (b"y\n", 2), (None, 1)])
def test_a_terminal_asks_before_repeating_a_possible_effect(reply, sent, cluster):
    shop, members = Shop(lambda request: 422 if request.body == b"a" else 500), cluster()
    ignareo(*shop.job("abc", "--coordinator", members.url))
    keyboard, terminal = pty.openpty()
    os.write(keyboard, reply or b"")
    command = [harness.PROGRAM, "retry", batches(members)[0]["id"], "--coordinator", members.url]
    stdin = terminal if reply else subprocess.DEVNULL
    subprocess.run(command, stdin=stdin, stdout=terminal, stderr=terminal, timeout=harness.TIMEOUT_S, check=False)
    screen = os.read(keyboard, 4096).decode(errors="replace")
    os.close(keyboard)
    os.close(terminal)
    assert ("2 of 3 tasks may have taken effect" in screen, "[y/N]" in screen) == (True, bool(reply))
    assert shop.counts() == dict.fromkeys("abc", sent)
