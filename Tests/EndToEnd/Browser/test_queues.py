"""The pages of queues, and how a queue's problems and segments look on the other pages."""

import contextlib
import urllib.error

import pytest
from conftest import Cluster, Page
from test_roles import FAIL, log_in


def create(api, name, *tasks, **options):
    api.ask(f"/queues/{name}", options, method="PUT")
    return api.ask(f"/queues/{name}/tasks", tasks)["batch"] if tasks else None


@pytest.fixture
def incident(harness, driver):
    """The consumer of `invoices` has died."""
    with contextlib.closing(harness.Cluster(coordinator_flags=("--keep", "1MB"))) as members:
        page, api = Page(driver, members.url), Cluster({"coordinator": members.url, "children": []})
        create(api, "invoices", hold=True)
        with contextlib.suppress(urllib.error.HTTPError):
            while True:
                api.ask("/queues/invoices/tasks", [{"task": "echo", "args": "x" * 62_500}])
                harness.until(lambda: (queue := api.ask("/queues/invoices"))["ok"] == queue["total"])
        yield page, api
        page.check_log()
        driver.get("about:blank")


def test_a_full_queue_is_the_headline_and_leads_to_its_figures(incident):
    page, _ = incident
    page.open("/")
    page.sees("h1", "Queue invoices refuses new tasks")
    assert page.count(".sign.good") == 0
    page.sees(".problems", "Restart its consumer")
    page.click(".problems a", "Queue invoices")
    page.sees(".head .state", "full")
    page.sees(".statistics", "Refusals\n1")
    page.click("nav a", "Queues")
    assert page.sees("td.unacknowledged", "kB")


def test_the_incident_is_described_in_chinese(incident):
    page, _ = incident
    script = {"source": 'Object.defineProperty(navigator, "languages", { value: ["zh-CN"] })'}
    added = page.driver.execute_cdp_cmd("Page.addScriptToEvaluateOnNewDocument", script)
    try:
        page.open("/")
        page.sees("h1", "队列 invoices 拒绝新任务")
        page.sees(".problems", "请重启其消费者")
    finally:
        page.driver.execute_cdp_cmd("Page.removeScriptToEvaluateOnNewDocument", added)


def test_dead_letters_are_grouped_and_a_retry_asks_before_it_repeats_an_effect(solo, harness):
    page, api = solo
    site = harness.Site(lambda request: int(request.path[1:]) if len(site.requests) <= 3 else 200)
    create(
        api,
        "orders",
        *({"task": "http", "args": {"url": f"{site.url}/{n}", "method": "POST"}} for n in (400, 400, 500)),
    )
    page.open("/queues/orders")
    page.until(lambda: page.column(".failures .figure") == ["2", "1"])
    page.sees(".failures .example", "POST")
    page.click("main button", "Retry 3 failed")
    page.sees("dialog", "1 task may have taken effect")
    assert len(site.requests) == 3
    page.click("dialog button", "Rerun anyway")
    page.until(lambda: not page.texts(".failures"))
    site.wait_for(6)
    assert api.ask("/queues/orders")["dead_letters"] == 0


def test_lists_of_batches_omit_segments_but_links_reach_them(solo):
    page, api = solo
    api.submit({"task": "echo"}, name="plain")
    segments = [create(api, f"q{number}", {"task": "render"}) for number in range(25)]
    for path in ("/batches", "/"):
        page.open(path)
        page.until(lambda: page.column("td.name a") == ["plain"])
        page.sees(".heading", "1 of 1")
    assert len(api.ask("/batches")["batches"]) == 26
    page.click(".problems a", "Segment of q")
    page.sees(".reasons", "render")
    assert page.driver.current_url.rpartition("/")[2] in segments
    page.click(".about a", "q")
    page.sees("td.name", "Segment")


def test_the_overview_shows_the_worst_problems_and_the_others_on_request(solo):
    page, api = solo
    api.submit(*({"task": f"render-{number}"} for number in range(14)))
    page.open("/")
    page.click(".verdict button", "Show 4 more")
    page.until(lambda: page.count(".problems li") == 14)


def test_only_the_owner_and_operators_may_pause_and_retry(secured):
    page, clients = secured
    create(clients["ann"], "orders", FAIL)
    for name, is_permitted in {"reader": False, "bob": False, "ann": True, "admin": True}.items():
        log_in(page, clients[name], "/queues/orders")
        page.sees(".failures", "no price")
        assert [action in page.texts("button") for action in ("Pause", "Retry 1 failed")] == [is_permitted] * 2, name
        if name == "ann":
            page.click("nav a", "Queues")
            page.click("td button", "Pause")
            page.sees("td.name", "paused")
            page.click("td button", "Resume")
            page.sees("td.name", "open")
        page.click("button", "Log out")
        page.until(lambda: page.count("input[name=token]"))
