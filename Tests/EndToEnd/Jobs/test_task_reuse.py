"""What a node remembers of earlier tasks changes neither a request nor a crawl."""

import json
import urllib.request

from harness import TIMEOUT_S, Site, ignareo, results, write


def linked_site():
    links = "".join(f"<a href={name}>x</a>" for name in ["/", "a", "b#top", "c"])
    return Site(lambda request: 404 if request.path == "/robots.txt" else (200, links, {"Content-Type": "text/html"}))


def test_similar_tasks_reach_their_own_urls():
    first, second = Site(), Site()
    paths = {f"/{n}": f"/{n}" for n in range(40)} | {"/x/../y": "/y", "/a b": "/a%20b", "?q#f": "/?q", "/ü": "/%C3%BC"}
    urls = [site.url + path for site in (first, second) for path in paths]
    tasks = [{"task": "http", "id": url, "args": {"url": url, "headers": {"X-Job": "7"}}} for url in urls]
    write("tasks.ndjson", map(json.dumps, tasks))
    done = ignareo("run", "tasks.ndjson", "--limit", "none")
    assert sorted(row["id"] for row in results(done.stdout) if row["status"] == "ok") == sorted(urls)
    for site in first, second:
        assert sorted(site.paths()) == sorted(paths.values())
        assert {request.headers["x-job"] for request in site.requests} == {"7"}


def test_a_second_crawl_on_the_same_node_gets_every_page(shared_cluster):
    site, started = linked_site(), shared_cluster
    for _ in range(2):
        done = ignareo("crawl", site.url + "/", "--coordinator", started.url)
        depths = {row["id"].removeprefix(site.url): row["meta"]["depth"] for row in results(done.stdout)}
        assert depths == {"/": 0, "/a": 1, "/b": 1, "/c": 1}


def test_a_node_leaves_out_the_links_that_this_coordinator_process_has_sent(cluster):
    site, node = linked_site(), cluster().nodes[0]

    def additions(number, path, crawl, context=(), epoch=1):
        task = {"index": number, "attempt": 1, "task": "http", "args": {"url": site.url + path, "crawl": crawl}}
        query = f"id=00000000-0000-7000-8000-{number:012}&batch=b&coordinator=test&epoch={epoch}&term={epoch}"
        body = "".join(json.dumps(line, separators=(",", ":")) + "\n" for line in [*context, task]).encode()
        request = urllib.request.Request(f"http://{node}/shards?{query}&messages=19", body)
        request.add_header("Content-Type", "application/x-ndjson")
        with urllib.request.urlopen(request, timeout=TIMEOUT_S) as response:
            return next(line["add"] for line in map(json.loads, response) if "index" in line)

    plan = additions(0, "/", {})["context"]

    def links(number, path, epoch):
        children = additions(number, path, ["page", plan["crawl"], 1], [{"context": plan}], epoch)["tasks"]
        return [child["again"]["id"].removeprefix(site.url) for child in children]

    assert links(1, "/a", epoch=1) == ["/", "/b", "/c"]
    assert links(2, "/b", epoch=1) == ["/", "/c"]
    assert links(3, "/b", epoch=2) == ["/", "/a", "/c"]
