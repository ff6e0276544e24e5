"""What the overview ranks first, and how outcomes that are not a success look."""

import contextlib
import importlib
import pathlib
import shutil
import subprocess

import pytest
from conftest import Cluster, Page
from test_roles import log_in


def throttled(api, keys):
    tasks = [{"task": "echo", "key": key, "limit": {"rate_per_s": 1}} for key in keys for _ in range(500)]
    api.submit(*tasks, name="polite")


def test_a_requested_limit_is_green_and_hides_no_problem(solo, fresh):
    page, api = solo
    throttled(api, "abc")
    page.open("/")
    page.sees("h1", "Running at the configured limits")
    assert (page.count(".sign.good"), page.count(".problems .bad")) == (1, 0)

    stuck = api.submit({"task": "render"}, {"task": "render"})
    page.sees("h1", "2 tasks cannot run")
    assert "render" in page.texts(".problems li")[0]
    assert page.count(".sign.bad") == 1
    api.ask(f"/batches/{stuck}", method="DELETE")

    api.submit(*[{"task": "fail", "attempts": 20, "args": {"code": "connect", "message": "refused"}}] * 30)
    page.sees("h1", "Attempts are failing")

    fresh.members[-1].kill()
    page.sees("h1", "1 node dead")
    page.click(".problems a", "Details")
    page.sees("td.state", "dead")


def test_the_storage_is_shown_and_warns_before_it_is_full(harness, driver):
    with contextlib.closing(harness.Cluster(coordinator_flags=("--keep", "1MB"))) as members:
        page, api = Page(driver, members.url), Cluster({"coordinator": members.url, "children": []})
        api.submit({"task": "echo", "args": "x" * 100_000}, open=True)
        page.open("/")
        assert "kB running and 0 B finished, of 1.0 MB" in page.sees(".storage", "Storage: 21")
        assert page.count(".sign.good") == 1
        api.submit({"task": "echo", "args": "x" * 320_000}, open=True)
        page.sees("h1", "The storage is filling up")
        page.sees(".problems li", "raise --keep")
        page.check_log()
        driver.get("about:blank")


@pytest.fixture
def lost(solo, fresh, harness):
    """A batch of two POSTs whose node died while they ran, and the site that received them."""
    _, api = solo

    async def hang(_):
        await site.gate.wait()
        return 200

    site = harness.Site(hang)
    batch = api.submit(*[{"task": "http", "args": {"url": site.url, "method": "POST"}}] * 2, name="orders")
    site.wait_for(2)
    fresh.members[-1].kill()
    fresh.member("node", "--join", fresh.gossip)
    site.open_gate()
    return batch, site


def test_unknown_is_not_green_and_every_rerun_asks_first(solo, lost):
    page, api = solo
    batch, site = lost
    page.open("/")
    page.sees("td.name .state.unknown", "done, 2 unknown")
    page.sees(".problems", "2 tasks may or may not have taken effect")
    assert page.count(".sign.good, .state.done") == 0

    for path, button in ("/tasks/0", "Rerun"), ("", "Rerun all 2"), ("", "Rerun 2 unknown"):
        page.open(f"/batches/{batch}{path}")
        page.sees(".head .state.unknown", "unknown")
        page.click("main button", button)
        page.sees("dialog", "may have taken effect already")
        page.click("dialog button", "Back")
    assert (len(api.ask("/batches")["batches"]), len(site.requests)) == (1, 2)

    page.click("main button", "Rerun 2 unknown")
    page.click("dialog button", "Rerun anyway")
    page.sees(".head .state.done", "done")
    assert len(site.requests) == 4


def test_a_rerun_counts_the_posts_that_may_have_taken_effect(solo, harness):
    page, api = solo
    site = harness.Site(lambda request: int(request.path[1:]) if len(site.requests) <= 3 else 200)
    batch = api.submit(
        *({"task": "http", "args": {"url": f"{site.url}/{n}", "method": "POST"}} for n in (400, 422, 500))
    )
    page.open(f"/batches/{batch}/tasks/0")
    page.click("main button", "Rerun")
    page.sees(".head .state.done", "done")
    page.open(f"/batches/{batch}")
    page.click("main button", "Rerun 3 failed")
    page.sees("dialog", "Rerun 2 tasks?")
    page.sees("dialog", "1 task may have taken effect")
    page.click("dialog button", "Rerun anyway")
    site.wait_for(6)
    assert sorted(site.paths()[3:]) == ["/400", "/422", "/500"]


def test_a_node_with_an_unreachable_http_port_is_named(secured, secured_members, harness):
    (page, clients), (members, _) = secured, secured_members
    # It shares the gossip key, but another CA has signed its certificate.
    harness.ignareo("certs", "init", "other")
    harness.ignareo("certs", "issue", "box-7", "--secure", "other")
    shutil.copy("ca/gossip.key", "other/box-7")
    members.member("node", "--join", members.gossip, "--tag", "zone=eu", directory="other/box-7")
    batch = clients["ann"].submit({"task": "echo", "where": {"zone": "eu"}})
    log_in(page, clients["reader"])
    page.sees("h1", "box-7 is unreachable")
    page.open(f"/batches/{batch}")
    page.sees(".reasons", "box-7 is unreachable")
    assert "Node box-7" in harness.ignareo("why", batch, "--coordinator", page.url, "--secure", "ca").stdout
    page.open("/nodes")
    page.sees("h1", "1 of 2 nodes is unhealthy")


def test_an_ejected_node_is_named_with_its_cause(solo, fresh, harness):
    page, api = solo
    harness.ignareo("certs", "init", "ca")
    harness.ignareo("certs", "issue", "proxy", "--host", "127.0.0.1", "--secure", "ca")
    for name, env in ("good", {"SSL_CERT_FILE": "ca/authorities.pem"}), ("box-7", {}):
        fresh.member("node", "--join", fresh.gossip, "--name", name, "--tag", f"name={name}", env=env)
    harness.until(lambda: sum("capacity" in node for node in api.ask("/nodes")["nodes"]) == 3)
    with importlib.import_module("nginx").Nginx("return 200;") as nginx:
        task = {"task": "http", "args": {"url": f"https://127.0.0.1:{nginx.port}/"}}
        failing = api.submit(*[{**task, "where": {"name": "box-7"}}] * 5)
        harness.until(lambda: api.ask(f"/batches/{failing}")["error"] == 5)
        api.submit({**task, "where": {"name": "good"}})
        page.open("/")
        page.sees("h1", "box-7 is ejected")
    page.sees(".problems", "tls: 127.0.0.1")
    page.open("/nodes")
    page.sees("h1", "1 of 3 nodes is unhealthy")
    page.sees(".evidence", "tls: 127.0.0.1")


def test_an_expiring_certificate_is_amber_and_then_red(secured, secured_members, harness):
    (page, clients), (members, _) = secured, secured_members
    log_in(page, clients["reader"], "/nodes/worker")
    page.sees(".evidence", "The certificate of worker expires in")
    page.click("nav a", "Overview")
    page.until(lambda: page.count(".sign.good"))
    for name, days, level in ("soon", 20, "warn"), ("sooner", 3, "bad"):
        harness.ignareo("certs", "issue", name, "--secure", "ca")
        file = pathlib.Path(f"ca/{name}/certificate.pem")
        request = f"openssl x509 -x509toreq -copy_extensions copy -in {file} -key ca/{name}/key.pem"
        sign = f"openssl x509 -req -copy_extensions copy -days {days} -CA ca/authorities.pem -CAkey ca/authority.key"
        file.write_bytes(subprocess.check_output(sign.split(), input=subprocess.check_output(request.split())))
        members.member("node", "--join", members.gossip, directory=f"ca/{name}")
        page.sees("h1", f"The certificate of {name} expires in {days} days")
        assert page.count(f".sign.{level}") == 1
        page.sees(".problems", f"ignareo certs issue {name}")
