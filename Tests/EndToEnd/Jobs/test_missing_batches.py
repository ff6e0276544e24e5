"""Jobs whose coordinator has lost or expired their batches, and jobs of reads that cannot resume."""

import json
import pathlib
import shutil
import signal

import pytest
from harness import Site, finish, ignareo, post, start, until, write
from test_reruns import Shop, column, ok, once, where  # noqa: F401


def batches(members):
    return json.loads(members.call("/batches")[1])["batches"]


def purge(members):
    for batch in batches(members):
        members.call(f"/batches/{batch['id']}", method="DELETE")
        until(lambda batch=batch: members.call(f"/batches/{batch['id']}?purge=true", method="DELETE")[0] == 204)


def restart(members, data):
    """With a new node, which knows nothing of the other data directory."""
    for member in members.members:
        member.kill()
        member.wait()
    members.command = "coordinator", "--data", data
    members.restart_coordinator()
    members.member("node", "--join", members.gossip)


def interrupt(command, shop, members):
    """Once the shop's allowed requests have succeeded. The request in flight succeeds afterwards."""
    process = start(*command)
    until(lambda: sum(batch["ok"] for batch in batches(members)) == shop.allowed)
    shop.wait_for(shop.allowed + 1)
    process.send_signal(signal.SIGINT)
    finish(process)
    shop.release()
    until(lambda: batches(members)[0]["running"] == 0)


def test_a_stopped_job_writes_the_results_that_were_still_arriving(cluster):
    async def script(request):
        if request.body == b"b":
            return 401
        await site.gate.wait()
        return 200

    site, members = Site(script), cluster()
    rows, template = write("in.csv", ["n", "a", "b"]), post(site.url, body="{{n}}")
    flags = "--limit", "none", "--stop-after", 1, "--coordinator", members.url, "-o", "out.csv"
    process = start("run", rows, "--template", template, *flags)
    # The command's own pause replaces the reason of the coordinator's.
    until(lambda: any(batch.get("paused") and "stop_reason" not in batch for batch in batches(members)))
    site.open_gate()
    assert (finish(process).returncode, column("status")) == (1, ["ok"])


def test_receipts_outlast_their_batch_and_the_rest_runs_when_it_is_back(cluster):
    shop, members = Shop(allowed=5), cluster()
    command = shop.job(range(20), "--limit", 1, "--coordinator", members.url)
    interrupt(command, shop, members)
    restart(members, "empty")
    for _ in range(2):
        assert ignareo(*command).returncode == 1
        assert column("status") == ["ok"] * 5 + ["unknown"] * 15
    restart(members, "data")
    assert "is back" in ok(*command, "--columns", "value.json.echo")
    assert (shop.counts(), column("value.json.echo")) == (once(range(20)), column("n"))


def test_a_batch_that_is_back_is_cancelled_although_its_rows_were_resent(cluster):
    shop, members = Shop(allowed=1), cluster()
    command = shop.job(range(9), "--limit", 1, "--coordinator", members.url)
    interrupt(command, shop, members)
    restart(members, "empty")
    ok(*command, "--resend", "unknown")
    restart(members, "data")
    ok(*command)
    assert batches(members)[0]["state"] == "cancelled"


def test_a_batch_from_an_older_copy_of_the_data_is_not_resumed(cluster):
    shop, members = Shop(allowed=1), cluster()
    command = shop.job(range(12), "--limit", 1, "--coordinator", members.url)
    interrupt(command, shop, members)
    shutil.copytree("data", "copy", ignore=shutil.ignore_patterns("stamp"))  # As unnoticed as a disk snapshot.
    shop.allowed = 6
    interrupt(command, shop, members)
    restart(members, "copy")
    sent = shop.counts()
    assert "older copy" in ignareo(*command).stderr
    assert (shop.counts(), column("status")) == (sent, ["ok"] * 6 + ["unknown"] * 6)


@pytest.mark.parametrize("paging", [[], ["--next", "/next"]])
def test_receipts_are_stored_as_they_arrive(paging, cluster):
    shop, members = Shop(lambda _: (200, {"next": None}), allowed=3), cluster()
    command = shop.job(range(4), "--limit", 1, "--coordinator", members.url, *paging)
    process, received = start(*command), pathlib.Path("out.csv.ignareo/received-1")
    until(lambda: received.exists() and received.read_text().count("\n") == 3)
    shop.wait_for(4)
    process.kill()
    finish(process)
    shop.release()
    purge(members)
    assert ignareo(*command).returncode == 1
    assert (column("status").count("ok"), shop.counts()) == (3, once(range(4)))


def test_a_resend_without_a_response_keeps_the_receipt():
    shop = Shop(allowed=1)
    command = shop.job("a", "--id-column", "n", "--columns", "status,value.body")
    ok(*command)
    pathlib.Path("ids").write_text("a")
    shop.cut([*command, "--resend", "@ids"], 2)
    assert ignareo(*command).returncode == 1
    assert (column("value.body"), len(shop.requests)) == (['{"echo": "a"}'], 2)


class Listing(Site):
    """Three pages, of which the last responds with `failure` while that is set."""

    def __init__(self, failure):
        self.failure = failure
        super().__init__(self.page)

    def page(self, request):
        if request.path.endswith("xx") and self.failure:
            return self.failure
        following = None if request.path.endswith("xx") else request.path + "x"
        return 200, {"data": [{"id": request.path.partition("=")[2]}], "next": following}

    def job(self, since, *flags):
        paging = "--next", "/next", "--rows", "/data", "--stop-after", 1
        return "run", f"{self.url}/?since={since}", *paging, "-o", "out.csv", *flags


@pytest.mark.parametrize(("failure", "flags"), [(401, []), (404, ["--retry-failed"])])
def test_a_listing_starts_over_after_its_batch_has_expired(failure, flags, cluster):
    site, members = Listing(failure), cluster()
    command = site.job(1, "--coordinator", members.url)
    assert ignareo(*command).returncode == 1
    purge(members)
    site.failure = None
    assert "starts over" in ok(*command, *flags, "--dry-run")
    assert "starts over" in ok(*command, *flags)
    assert column("id") == ["1", "1x", "1xx"]


@pytest.mark.parametrize(("failure", "flags"), [(401, []), (None, ["--only-new"])])
def test_a_listing_starts_over_with_a_new_query(failure, flags, where):  # noqa: F811
    site = Listing(failure)
    ignareo(*site.job(1, *flags, *where))
    site.failure = None
    assert "starts over" in ok(*site.job(2, *flags, *where))
    assert (column("id"), len(site.requests)) == (["2", "2x", "2xx"], 6)
