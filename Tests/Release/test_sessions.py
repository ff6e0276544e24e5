"""`ignareo.Session` with the members of bcc77c34, RELEASED_IGNAREO, and 6bb1acf2, ROW_STATE_IGNAREO."""

import contextlib
import json
import pathlib
import sys

import pytest
from harness import Cluster, Site, ignareo, results, until, write
from test_crawl_revision import directory, released  # noqa: F401 (fixtures)

PACKAGE = pathlib.Path(__file__).parents[2] / "Cluster/python"
WORKER = f"visit=PYTHONPATH={PACKAGE} {sys.executable} -B -m ignareo work job.py:visit"


@pytest.mark.parametrize("old", ["node", "coordinator"])
def test_an_old_node_is_named_and_an_old_coordinator_grants_leases(released, old):  # noqa: F811
    site = Site()
    write("job.py", ["import ignareo", "def visit(url): return ignareo.Session('50/s').get(url).status_code"])
    with released() if old == "coordinator" else contextlib.nullcontext():
        cluster = Cluster(nodes=0)
    with contextlib.closing(cluster):
        with released() if old == "node" else contextlib.nullcontext():
            cluster.member("node", "--join", cluster.gossip, "--worker", WORKER)
        until(lambda: len(json.loads(cluster.call("/nodes")[1])["nodes"]) == 2)
        write("tasks.ndjson", [json.dumps({"task": "visit", "args": {"url": site.url}})] * 3)
        done = ignareo("submit", "tasks.ndjson", "--output", "-", "--coordinator", cluster.url)
    found = results(done.stdout)
    if old == "node":
        assert ["this node is too old" in result["error"]["message"] for result in found] == [True] * 3
    else:
        assert [result["value"] for result in found] == [200] * 3
    assert len(site.requests) == (0 if old == "node" else 3)
