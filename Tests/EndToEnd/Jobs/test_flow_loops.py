"""Flows with loops, checked at the server."""

import json
import pathlib
import re

from harness import Site, ignareo, write

MANUAL = (pathlib.Path(__file__).parents[3] / "Cluster/docs/reference/flow.md").read_text()


def value_of(flow):
    done = ignareo("run", write("flow.ndjson", [json.dumps({"task": "flow", "args": flow})]), "--limit", "none")
    assert done.returncode == 0, done.stdout + done.stderr
    return json.loads(done.stdout)["value"]


def test_the_manuals_flow_reads_every_page_once():
    def api(request):
        page = int(request.path.partition("=")[2] or 0)
        following = f"{site.url}/api/items?page={page + 1}" if page < 4 else None
        return 200, json.dumps({"items": [2 * page, 2 * page + 1], "next": following})

    site = Site(api)
    flow = re.search(r"### Branches and loops\n.*?```json\n(.*?)```", MANUAL, re.DOTALL).group(1)
    assert value_of(json.loads(flow.replace("http://shop.example", site.url))) == list(range(10))
    assert len(site.requests) == 5


def test_a_list_and_its_detail_pages_become_one_value():
    pages = {
        "/shop/": '<ul><li><a href="items/1#top">1<li><a href="items/2">2</a><a href="items/1"></a><a href="/about">',
        "/shop/items/1": "<h1>Tea &amp; milk</h1>",
        "/shop/items/2": "<h1>Coffee</h1>",
    }
    site = Site(lambda request: (200, pages[request.path], {"Content-Type": "text/html"}))
    detail = [
        {"get": "{{link}}", "as": "item"},
        {"extract": {"title": {"from": "item.body", "css": "h1::text"}}},
        {"collect": {"titles": "{{title}}"}},
    ]
    steps = [
        {"get": f"{site.url}/shop/", "as": "list"},
        {"links": "list", "within": f"{site.url}/shop/items/", "as": "links"},
        {"for_each": "{{links}}", "as": "link", "do": detail},
    ]
    assert value_of({"steps": steps, "return": "{{titles}}"}) == ["Tea & milk", "Coffee"]
    assert site.paths() == list(pages)
