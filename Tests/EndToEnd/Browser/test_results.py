"""The list of a batch's results."""

import csv
import json
import time
import urllib.request

FAIL = {"task": "fail", "args": {"code": "assertion", "message": "no price"}}
ROWS = ".results td.task a"


def echo(value):
    return {"task": "echo", "args": value}


def open_finished(page, batch):
    page.open(f"/batches/{batch}")
    page.sees(".head .state", "done")


def test_pages_show_each_result_once(solo):
    page, api = solo
    open_finished(page, api.submit(*map(echo, range(120))))
    seen = []
    for note in "50 of 120", "Page 2 · 50 of 120", "Page 3 · 20 of 120":
        page.sees(".results .note", note)
        seen += page.column(ROWS)
        page.click(".results button", "Next")
    assert sorted(map(int, seen)) == list(range(120))
    assert page.column(".results button:disabled") == ["Next"]
    page.click(ROWS)
    page.sees("h1", "Task")
    page.driver.back()
    page.sees(".results .note", "Page 3")
    page.click(".results button", "Previous")
    page.until(lambda: page.column(ROWS) == seen[50:100])


def test_results_are_filtered_and_downloaded(solo):
    page, api = solo
    open_finished(page, api.submit(*map(echo, range(100)), FAIL, echo('a "Needle" <img src=x>'), FAIL))
    page.write(".results input", '"needle"')
    page.until(lambda: page.column(ROWS) == ["101"])
    assert page.count("main img") == 0
    page.write(".results input", " ")
    page.click(".results option", "error")
    page.until(lambda: sorted(page.column(ROWS)) == ["100", "102"])
    page.sees(".results td.value", "assertion: no price")

    def download(name):
        with urllib.request.urlopen(page.driver.find_element("link text", name).get_attribute("href")) as response:
            return response.read().decode().splitlines()

    assert sorted(row["index"] for row in csv.DictReader(download("CSV"))) == ["100", "102"]
    assert [json.loads(line)["status"] for line in download("NDJSON")] == ["error", "error"]


def test_results_appear_while_the_batch_runs(solo):
    page, api = solo
    batch = api.submit(echo("first"), open=True)
    page.open(f"/batches/{batch}")
    page.sees(".results td.value", "first")
    api.ask(f"/batches/{batch}/tasks", {"tasks": [echo("second")]})
    page.sees(".results td.value", "second")


def test_large_values_end_a_page_early(solo, harness):
    page, api = solo
    site = harness.Site(lambda _: (200, "x" * (7 << 20)))
    task = {"task": "http", "id": "big", "args": {"url": site.url, "max_body_bytes": 8 << 20}}
    open_finished(page, api.submit(*[task] * 8))
    page.sees(".results .note", "5 of 8")
    assert set(page.column(".results td.value")) == {"(larger than 1 MiB)"}
    assert set(page.column(".results td.task small")) == {"big"}
    page.click(".results button", "Next")
    page.sees(".results .note", "Page 2 · 3 of 8")


def test_a_page_does_not_read_the_whole_batch(solo):
    page, api = solo
    batch = api.submit(*[echo("x" * 200)] * 100_000)
    while api.ask(f"/batches/{batch}")["state"] == "running":
        time.sleep(0.2)
    page.open("/")
    page.driver.execute_script("""
        window.received = 0;
        const read = ReadableStreamDefaultReader.prototype.read;
        ReadableStreamDefaultReader.prototype.read = async function () {
          const chunk = await read.call(this);
          window.received += chunk.value?.length ?? 0;
          return chunk;
        };
    """)
    page.click("td.name a")
    page.sees(".results .note", "50 of 100,000")
    assert page.count(ROWS) == 50
    # All results together have over 30 MB.
    assert 0 < page.driver.execute_script("return window.received") < 5_000_000


def test_shortened_node_names_keep_the_part_that_differs(solo, fresh):
    page, api = solo
    for number in 17, 18:
        name = f"node-host-10-0-3-{number}.internal.example-7947"
        fresh.member("node", "--join", fresh.gossip, "--name", name, "--tag", f"number={number}")
    open_finished(page, api.submit(*[{"task": "echo", "where": {"number": number}} for number in ("17", "18")]))
    first, second = sorted(page.until(lambda: page.column(".results td.node")))
    assert "3-17" in first
    assert "3-18" in second
    cut = "return [...document.querySelectorAll('td.node div')].filter(node => node.scrollWidth > node.clientWidth)"
    assert page.driver.execute_script(cut) == []


def test_a_crawl_shows_http_statuses_and_fields_without_its_setup(solo, fresh, harness):
    page, api = solo
    links = "".join(f'<a href="/{name}">x</a>' for name in ("a", "gone"))

    def serve(request):
        body = f"<h1>Page {request.path}&lt;img src=x></h1>{links}"
        return (200, body, {"Content-Type": "text/html"}) if request.path in ("/", "/a") else 404

    site = harness.Site(serve)
    assert harness.ignareo("crawl", site.url, "--extract", "title=h1::text", "--coordinator", fresh.url).returncode == 0
    open_finished(page, api.ask("/batches")["batches"][0]["id"])
    assert page.texts("h1") == ["127.0.0.1"]
    assert page.column(".statuses div") == ["HTTP 2002", "HTTP 4041"]
    page.sees(".results .note", "3 of 3")
    assert page.column(".results th") == ["Task", "Status", "HTTP", "title", "Node", "Duration"]
    rows = sorted(zip(page.column(".results td.http"), page.column(".results td.field0"), strict=True))
    assert rows == [("200", "Page /<img src=x>"), ("200", "Page /a<img src=x>"), ("404", "")]
    page.click(".statuses .bad button")
    for _ in range(2):
        page.until(lambda: page.column(".results td.task small") == [f"{site.url}/gone"])
        page.driver.refresh()


def test_fields_may_have_the_names_of_a_crawls_or_a_listings_own(solo, harness):
    page, api = solo
    site = harness.Site(lambda _: (200, "<h1>Oslo</h1><b>7</b>", {"Content-Type": "text/html"}))
    extract = {"location": "h1::text", "page": "b::text"}
    open_finished(page, api.submit({"task": "http", "args": {"url": site.url, "extract": extract}}))
    page.until(lambda: page.column(".results td[data-field]") == ["Oslo", "7"])
