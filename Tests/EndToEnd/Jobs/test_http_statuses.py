"""A batch's counts by HTTP status, compared with what the site sent."""

import json

from harness import Site, ignareo, until

PAGE = 200, "".join(f'<a href="/{name}">x</a>' for name in ("a", "b", "gone")), {"Content-Type": "text/html"}


def test_a_crawl_counts_its_pages_and_not_its_setup(cluster):
    main = cluster()
    site = Site(lambda request: 404 if request.path in ("/gone", "/robots.txt") else PAGE)
    assert ignareo("crawl", site.url, "--coordinator", main.url).returncode == 0
    for _ in range(2):
        (batch,) = json.loads(main.call("/batches")[1])["batches"]
        assert (batch["http_statuses"], batch["setup_results"], batch["ok"]) == ({"200": 3, "404": 1}, 1, 5)
        main.restart_coordinator()


def test_the_counts_of_a_running_batch_survive_a_crash(cluster):
    main, site = cluster(), Site(lambda request: int(request.path[1:]))
    tasks = [{"task": "http", "attempts": 1, "args": {"url": f"{site.url}/{status}"}} for status in (200, 200, 403)]
    tasks += [{"task": "echo", "args": {"status": 500}}, {**tasks[0], "meta": {"status": 301, "url": "x"}}]
    path = "/batches/" + json.loads(main.call("/batches", {"tasks": tasks, "open": True})[1])["id"]
    until(lambda: len(main.call(f"{path}/results")[1].splitlines()) == len(tasks))
    for _ in range(2):
        assert json.loads(main.call(path)[1])["http_statuses"] == {"200": 3, "403": 1}
        main.restart_coordinator()
