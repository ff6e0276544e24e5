"""A task follows a standby's redirect to the active coordinator, and no other server's."""

import json

from harness import Site, ignareo, post, results, write


def test_only_a_standby_may_redirect_a_task_to_a_coordinator(group):
    active, standby = group.coordinator("a"), group.coordinator("b")
    standby.wait_until_standby()
    group.node()
    site = Site(lambda request: (307, "", {"Location": request.path[1:]}))
    urls = [f"{detour}http://{member.http}/batches" for detour in ("", site.url + "/") for member in (standby, active)]
    # A standby redirects only reads.
    tasks = [json.dumps({"task": "http", "args": {"url": urls[0]}})]
    tasks += [post(url, json={"tasks": [{"task": "echo"}]}) for url in urls]
    in_a_job = results(ignareo("run", write("tasks.ndjson", tasks), "-o", "-").stdout)
    for rows in in_a_job, active.final_results(active.submit([json.loads(task) for task in tasks])):
        codes = [row.get("error", {}).get("code") for row in sorted(rows, key=lambda row: row["index"])]
        assert codes == [None, None, None, "forbidden_target", "forbidden_target"]
    assert len(active.call("/batches").json["batches"]) == 5


def test_a_crawl_follows_a_standbys_redirect(group):
    active, standby = group.coordinator("a"), group.coordinator("b")
    standby.wait_until_standby()
    site = Site(lambda request: (200, f"<a href=http://{standby.http}/nodes></a>", {"Content-Type": "text/html"}))
    rows = results(ignareo("crawl", site.url, "--check-external", "--ignore-robots", "-o", "-").stdout)
    assert [row["value"]["status"] for row in rows if row["id"] == f"http://{active.http}/nodes"] == [200]
