"""The dashboard while its coordinator is replaced. Each test has a cluster of its own, behind a proxy."""

import contextlib
import importlib
import json

import pytest
from conftest import HERE, Page


@pytest.fixture
def servers(harness):
    """The module with the proxy, which the tests of whole jobs use too."""
    return importlib.import_module("failover_servers")


@pytest.fixture
def own(servers, fresh):
    return fresh, servers.Proxy(fresh.url)


def test_a_page_continues_after_a_restart(own, driver):
    cluster, proxy = own
    batch = json.loads(cluster.call("/batches", {"tasks": [{"task": "echo"}], "open": True})[1])["id"]
    page = Page(driver, proxy.url)
    page.open(f"/batches/{batch}")
    page.sees("main .state", "running")
    cluster.coordinator.kill()
    page.sees(".trouble", "is not responding")
    page.sees(".live", "disconnected")
    cluster.restart_coordinator()
    cluster.call(f"/batches/{batch}/close", method="POST")
    page.sees("main .state", "done")
    page.sees(".live", "live")
    assert page.texts(".trouble") == []


def test_a_lost_response_makes_no_second_batch(own, driver):
    cluster, proxy = own
    proxy.lose = [("POST /batches", 502), ("POST /batches", 504)]
    page = Page(driver, proxy.url)
    page.open("/")
    page.click(".end button", "Submit a batch")
    page.write("textarea", '{"task":"echo"}')
    page.click("dialog button", "Submit")
    page.until(lambda: "/batches/" in driver.current_url)
    assert (len(json.loads(cluster.call("/batches")[1])["batches"]), proxy.lose) == (1, [])


def test_a_page_leaves_a_standby_for_the_active_coordinator(own, servers, driver):
    cluster, proxy = own
    page = Page(driver, proxy.url)
    page.open("/nodes")
    page.sees(".live", "live")
    proxy.target = servers.standby(lambda: cluster.url).url.removeprefix("http://")
    cluster.restart_coordinator()
    page.until(lambda: driver.current_url == f"{cluster.url}/nodes")
    page.sees(".live", "live")


def test_the_list_of_nodes_marks_the_standby(harness, driver, monkeypatch):
    monkeypatch.syspath_prepend(HERE.parent / "Failover")
    database = importlib.import_module("database")
    with contextlib.closing(database.Database()) as server:
        group = importlib.import_module("group").Group(database.url(server.create()))
        with contextlib.closing(group):
            page = Page(driver, f"http://{group.coordinator('first').http}")
            group.coordinator("second")
            group.node()
            page.open("/nodes")
            page.sees("main", "standby coordinator")
            assert ["second" in row for row in page.texts("tr") if "standby" in row] == [True]
            driver.get("about:blank")
