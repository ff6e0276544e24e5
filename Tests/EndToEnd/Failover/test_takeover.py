"""A standby continues everything that the active coordinator has acknowledged."""

import asyncio
import base64
import pathlib
import shutil
import signal

import pytest
from database import PASSWORD, url
from group import assert_ran_once, posts
from harness import Site, finish, ignareo, start, write
from harness import results as parse_results
from machine import TIMEOUT_S, wait_until
from proxy import Proxy

SECRET = "swordfish-0123456789"
ECHO = [{"task": "echo", "args": 1}]


class Shop(Site):
    """Responds to the first four orders at once and to later ones when the gate is open, and counts those in flight."""

    def __init__(self):
        self.orders, self.in_flight, self.most_in_flight = 0, 0, 0
        super().__init__(self.order)

    async def order(self, _):
        self.orders += 1
        self.in_flight += 1
        self.most_in_flight = max(self.most_in_flight, self.in_flight)
        if self.orders > 4:
            await self.gate.wait()
        await asyncio.sleep(0.01)
        self.in_flight -= 1
        return 200, "ok"


def test_a_standby_reports_on_itself_and_redirects_reads(group):
    active, standby = group.coordinator("a", has_key=False), group.coordinator("b", has_key=False)
    assert standby.call("/status").json["standby"] is True
    assert not active.call("/status").json.get("standby")
    assert [standby.call(path).status for path in ("/healthz", "/readyz", "/metrics")] == [200, 503, 200]
    for path, body in [("/nodes?find=a%20b", None), ("/batches", None), ("/login", {})]:
        response = standby.call(path, body)
        assert (response.status, response.headers["Location"]) == (307, f"http://{active.http}{path}")
    assert "no_synchronous_replica" in active.log
    assert PASSWORD not in active.log + standby.log
    wait_until(lambda: active.call("/nodes/b").json.get("standby"), "gossip marks the standby")
    rows = ignareo("nodes", "--coordinator", f"http://{active.http}").stdout.splitlines()
    assert [row.split()[0] for row in rows if "standby" in row] == ["b"]
    for coordinator, value in [(active, 1), (standby, 0)]:
        assert f'ignareo_group_active{{journal="default"}} {value}' in coordinator.call("/metrics").text

    refusal = active.call("/batches", {"tasks": ECHO, "secrets": {"KEY": SECRET}})
    assert 400 <= refusal.status < 500
    assert "--journal-key-file" in refusal.text

    other = group.coordinator("c", "--journal-name", "other")
    assert active.call(f"/batches/{other.submit(ECHO)}").status == 404


@pytest.mark.parametrize("how", ["sigterm", "kill", "empty-disk", "pgbouncer"])
def test_a_takeover_keeps_all_state(group, server, name, how):
    if how == "pgbouncer":
        group.journal = group.journal.replace(f":{server.port}/", f":{server.start_pgbouncer()}/")
    old = group.coordinator("a")
    new = None if how == "empty-disk" else group.coordinator("b")
    group.node()
    shop, site, hook = Shop(), Site(), Site(lambda _: 503)

    ended = old.submit(ECHO, key="once", callback_url=hook.url)
    ended_results = old.final_results(ended)
    hook.wait_for(1)
    orders = old.submit(posts(shop, "order", 20, key="shop", limit={"concurrency": 2}))
    shop.wait_for(6)
    seen = wait_until(lambda: len(results := old.results(orders)) == 4 and results, "four orders have results")
    template = {"task": "http", "args": {"url": site.url + "/item/{{item}}", "method": "POST"}}
    assert old.call("/pools/item/items", [0, 1, 2], key="items").status < 300
    items = old.submit(take=["item"], template=template)
    wait_until(lambda: len(old.results(items)) == 3, "three items are used")
    private = old.submit(open=True, secrets={"KEY": SECRET})
    assert old.call(f"/batches/{private}", {"paused": True}, "PATCH").status == 200
    task = {"task": "http", "args": {"url": f"{site.url}/private", "headers": {"X-Key": "{{$secret.KEY}}"}}}
    assert old.call(f"/batches/{private}/tasks", [task]).status < 300
    stored = server.dump(name).encode() + b"".join(p.read_bytes() for p in pathlib.Path().rglob("*") if p.is_file())
    for spelling in (SECRET.encode(), base64.b64encode(SECRET.encode())[:24]):
        assert spelling not in stored
        assert spelling.hex().encode() not in stored

    assert old.stop(signal.SIGKILL if how == "kill" else signal.SIGTERM) == (-9 if how == "kill" else 0)
    hook.script = lambda _: 200
    calls_before = len(hook.requests)
    new = new or group.coordinator("b")
    new.wait_until_active()
    shop.open_gate()

    assert new.results(ended) == ended_results
    repeated = new.call("/batches", {"tasks": ECHO, "callback_url": hook.url}, key="once")
    assert (repeated.status, repeated.json["id"]) == (200, ended)
    results = new.final_results(orders)
    assert results[:4] == seen
    assert_ran_once(shop, "order", 20, results)
    assert shop.most_in_flight == 2
    assert new.call("/pools/item/items", [0, 1, 2], key="items").status < 300
    assert new.call("/pools/item/items", [3, 4]).status < 300
    assert new.call("/pools/item/close", method="POST").status < 300
    assert_ran_once(site, "item", 5, new.final_results(items))
    assert "/private" not in site.paths()
    assert new.call(f"/batches/{private}", {"paused": False}, "PATCH").status == 200
    assert new.call(f"/batches/{private}/close", method="POST").status < 300
    assert [result["status"] for result in new.final_results(private)] == ["ok"]
    assert site.requests[-1].headers["x-key"] == SECRET
    wait_until(lambda: server.sql("SELECT count(*) FROM ignareo_secrets", name) == "0", "the secret is erased")
    hook.wait_for(calls_before + 1)
    assert hook.requests[-1].json["id"] == ended


def test_the_command_line_rides_through_a_takeover(group):
    old, new = group.coordinator("a"), group.coordinator("b")
    group.node()
    shop = Shop()
    urls = write("urls.txt", [f"{shop.url}/order/{index}" for index in range(20)])
    coordinators = f"http://{old.http},http://{new.http}"
    client = start("submit", urls, "-X", "POST", "--coordinator", coordinators, "--output", "out.ndjson")
    shop.wait_for(20)
    old.stop(signal.SIGTERM)
    shop.open_gate()
    done = finish(client)
    assert done.returncode == 0, done.stderr
    assert_ran_once(shop, "order", 20, parse_results(pathlib.Path("out.ndjson").read_text()))


def test_nothing_is_acknowledged_or_lost_while_the_database_is_away(group, server):
    coordinators = [group.coordinator("a"), group.coordinator("b")]
    active, node, shop = coordinators[0], group.node(), Shop()
    orders = active.submit(posts(shop, "order", 20, key="shop", limit={"concurrency": 2}))
    shop.wait_for(6)
    seen = wait_until(lambda: len(results := active.results(orders)) == 4 and results, "four orders have results")

    server.stop()
    try:
        shop.open_gate()
        wait_until(lambda: active.call("/readyz").status == 503, "the coordinator is not ready")
        wait_until(lambda: node.call("/status").json["running"] == 0, "the node has finished its orders")
        refusal = active.call("/batches", {"tasks": ECHO})
        assert refusal.status == 503
        assert f"127.0.0.1:{server.port}" in refusal.text
        assert active.results(orders) == seen
    finally:
        server.start()

    active = wait_until(lambda: next((each for each in coordinators if each.is_active()), None), "one is active")
    results = active.final_results(orders)
    assert results[:4] == seen
    assert_ran_once(shop, "order", 20, results)
    assert len(active.call("/batches").json["batches"]) == 1


def test_keep_deletes_rows(group, server, name):
    def stored_bytes():
        return int(server.sql("SELECT coalesce(sum(length(bytes)), 0) FROM ignareo_changes", name))

    active, standby = group.coordinator("a", "--keep", "1s"), group.coordinator("b")
    batch = active.submit([{"task": "echo", "args": "x" * 100_000}] * 10)
    assert stored_bytes() > 1_000_000
    group.node()
    wait_until(lambda: active.call(f"/batches/{batch}").status in (404, 410), "the batch is deleted")
    wait_until(lambda: stored_bytes() < 10_000, "its rows are deleted")
    active.stop(signal.SIGTERM)
    standby.wait_until_active()
    assert standby.call(f"/batches/{batch}").status in (404, 410)


def test_a_standby_knows_which_batches_were_read(group):
    active, standby = group.coordinator("a"), group.coordinator("b")
    group.node()
    unread, read = active.submit(ECHO), active.submit(ECHO)
    assert len(active.final_results(read)) == 1
    wait_until(lambda: active.call(f"/batches/{unread}").json["state"] == "done", "the other batch ends")
    active.stop(signal.SIGTERM)
    standby.wait_until_active()
    assert [batch["id"] for batch in standby.call("/batches?unread=true").json["batches"]] == [unread]


def test_an_imported_directory_continues_in_the_database(group):
    old = group.member("coordinator", "files", ["--data", "files"])
    group.node()
    shop = Shop()
    ended = old.submit(ECHO, key="once")
    ended_results = old.final_results(ended)
    assert old.call("/pools/item/items", [0, 1, 2]).status < 300
    tasks = posts(shop, "order", 20, key="shop", limit={"concurrency": 2})
    for task in tasks:
        task["args"]["headers"] = {"X-Key": "{{$secret.KEY}}"}
    orders = old.submit(tasks, secrets={"KEY": SECRET})
    shop.wait_for(6)

    def run_import(*flags):
        return ignareo("import", "files", "--journal", group.journal, *flags, env={"PGPASSWORD": PASSWORD})

    assert run_import("--journal-key-file", "journal.key").returncode != 0, "the directory is in use"
    old.stop()
    assert "--journal-key-file" in run_import().stderr
    done = run_import("--journal-key-file", "journal.key")
    assert done.returncode == 0, done.stderr
    assert run_import("--journal-key-file", "journal.key").returncode != 0, "the journal is not empty"

    new = group.coordinator("a")
    new.wait_until_active()
    shop.open_gate()
    assert new.results(ended) == ended_results
    assert new.call("/batches", {"tasks": ECHO}, key="once").json["id"] == ended
    assert new.call("/pools/item").json["free"] == 3
    assert_ran_once(shop, "order", 20, new.final_results(orders))
    assert {request.headers["x-key"] for request in shop.requests} == {SECRET}
    old.start()
    wait_until(lambda: old.call(f"/batches/{orders}").json.get("in_doubt") == "restored", "the source is in doubt")


def test_an_imported_copy_is_in_doubt(group):
    old = group.member("coordinator", "files", ["--data", "files"])
    orders = old.submit(posts(Shop(), "order", 2))
    old.stop()
    shutil.copytree("files", "copy")
    assert ignareo("import", "copy", "--journal", group.journal, env={"PGPASSWORD": PASSWORD}).returncode == 0
    new = group.coordinator("a")
    wait_until(lambda: new.call(f"/batches/{orders}").json.get("in_doubt") == "restored", "the batch is in doubt")


def test_posts_that_were_journaled_as_sent_but_never_left_run_once(group, server, name):
    # The first record with the node's name is the intent to send it tasks.
    proxy, site = Proxy(server, b"only-node", "stall"), Site()
    old = group.coordinator("a", journal=url(proxy, name=name))
    orders = old.submit(posts(site, "order", 10))
    group.node("only-node")
    assert proxy.interrupted.wait(TIMEOUT_S)
    old.stop()
    proxy.resume.set()
    intents = "SELECT count(*) FROM ignareo_changes WHERE position('only-node'::bytea IN bytes) > 0"
    wait_until(lambda: server.sql(intents, name) != "0", "the intent is committed")
    assert site.paths() == []

    new = group.coordinator("b")
    new.wait_until_active()
    assert_ran_once(site, "order", 10, new.final_results(orders))
    assert "it never received the shard" in new.log


def test_a_group_on_a_copy_of_the_database_leaves_the_live_one_alone(group, server, name):
    live, site = group.coordinator("live"), Site()
    group.node()
    live.final_results(live.submit(ECHO))
    server.sql(f"CREATE DATABASE {name}_copy OWNER ignareo")
    server.sql(server.dump(name) + "\nUPDATE public.ignareo_journals SET lease_expires = now()", f"{name}_copy")
    for trial in [group.coordinator(each, journal=url(server, name=f"{name}_copy")) for each in "ab"]:
        wait_until(lambda trial=trial: "twin_active" in trial.call("/readyz").text, "it finds the live coordinator")
        assert_ran_once(site, trial.name, 3, live.final_results(live.submit(posts(site, trial.name, 3))))
        trial.stop(signal.SIGTERM)
    assert "deposed" not in live.log


def test_a_predecessor_that_has_lost_only_the_database_is_no_twin(group, server, name):
    proxy, shop = Proxy(server, b"cut-here", "stall"), Shop()
    old = group.coordinator("a", journal=url(proxy, name=name))
    group.node()
    orders = old.submit(posts(shop, "order", 10))
    shop.wait_for(10)
    old.call("/batches?name=cut-here", {"tasks": ECHO}, timeout=0.5)
    assert proxy.interrupted.wait(TIMEOUT_S)
    new = group.coordinator("b")
    shop.open_gate()
    assert_ran_once(shop, "order", 10, new.final_results(orders))
    assert new.call("/status").json["standing"] == "active"


def test_a_coordinator_without_nodes_yields_to_the_standby_that_has_one(group, server, name):
    old, site = group.coordinator("a"), Site()
    group.coordinator("b")
    group.partition()
    new = group.coordinator("c")
    group.node()
    orders = old.submit(posts(site, "order", 10))
    assert_ran_once(site, "order", 10, new.final_results(orders))
    assert "it reaches no node" in old.log
    assert server.sql("SELECT election FROM ignareo_journals", name) == "2"


def test_a_group_that_has_lost_its_standby_warns_until_another_starts(group):
    first, second = group.coordinator("a"), group.coordinator("b")
    second.wait_until_standby()

    def problems():
        return [(each["kind"], each["subject"]) for each in second.call("/problems").json["problems"]]

    first.stop()
    second.wait_until_active()
    wait_until(lambda: problems() == [("no_standby", "a")], "the missing standby is listed")
    group.coordinator("c").wait_until_standby()
    wait_until(lambda: not problems(), "the new standby is known")
    assert second.log.count("kind=no_standby") == 1
