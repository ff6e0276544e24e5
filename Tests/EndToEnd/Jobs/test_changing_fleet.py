"""Nodes with their own disks, and nodes that fall silent."""

import contextlib
import json
import pathlib
import re
import shutil
import signal

import pytest
from harness import Cluster, Site, ignareo, results, until, write

NODES = "abc"
SAVE = "--store", "files", "--save", "logos/"


@pytest.fixture
def fleet():
    """Each node has a store of its own, and a tag with its name."""
    with contextlib.closing(Cluster(nodes=0)) as cluster:
        for name in NODES:
            flags = "--name", name, "--tag", f"n={name}", "--store", f"files={name}"
            cluster.member("node", "--join", cluster.gossip, *flags)
        until(lambda: json.loads(cluster.call("/nodes")[1])["cluster"]["capacity"] > 0)
        yield cluster


@pytest.fixture
def site():
    return Site(lambda request: (200, request.path, {"Content-Type": "image/png"}))


def send(cluster, command, tasks, *flags):
    """Task n runs on node n of the three."""
    lines = [json.dumps({**task, "where": {"n": NODES[n % 3]}}) for n, task in enumerate(tasks)]
    done = ignareo(command, write("tasks.ndjson", lines), "--coordinator", cluster.url, "-o", "-", *flags)
    assert done.returncode == 0, done.stderr
    return done


def merged():
    for name in NODES:
        shutil.copytree(name, "merged", dirs_exist_ok=True)
    return {path.name: path.read_text() for path in pathlib.Path("merged/logos").iterdir()}


@pytest.mark.parametrize(("command", "kind"), [("run", "http"), ("submit", "http"), ("run", "flow")])
def test_merged_directories_have_every_download(fleet, site, command, kind):
    paths = [f"/{n}/logo.png" for n in range(6)] + ["/0/icon.png"]
    arguments = [
        {"url": site.url + path} if kind == "http" else {"steps": [{"get": site.url + path}]} for path in paths
    ]
    done = send(fleet, command, [{"task": kind, "args": args} for args in arguments], *SAVE)
    files = merged()
    assert sorted(files.values()) == sorted(paths)
    assert files["icon.png"] == "/0/icon.png"
    assert "same_path" not in done.stderr


def test_a_file_keeps_its_plain_name_when_later_rows_share_it(fleet, site):
    tasks = [{"task": "http", "args": {"url": f"{site.url}/{n}/logo.png"}} for n in range(4)]
    send(fleet, "run", tasks[:1], *SAVE)
    paths = [result["value"]["path"] for result in results(send(fleet, "run", tasks, *SAVE).stdout)]
    assert paths[0] == "logos/logo.png"
    assert len(set(paths)) == len(merged()) == 4


def test_a_new_row_leaves_its_name_to_the_file_of_a_row_that_has_vanished(fleet, site):
    for n, node in enumerate("ab"):
        task = {"task": "http", "args": {"url": f"{site.url}/{n}/logo.png"}, "where": {"n": node}}
        file = write("today.ndjson", [json.dumps(task)])
        done = ignareo("run", file, "--coordinator", fleet.url, "-o", "out.csv", "--only-new", *SAVE)
        assert done.returncode == 0, done.stderr
    assert sorted(merged().values()) == ["/0/logo.png", "/1/logo.png"]


def test_the_downloads_of_a_submitted_document_are_distinct(fleet, site):
    tasks = [{"task": "http", "args": {"url": f"{site.url}/{node}/logo.png"}, "where": {"n": node}} for node in NODES]
    done = ignareo("submit", write("job.json", [json.dumps({"tasks": tasks})]), "--coordinator", fleet.url, *SAVE)
    assert done.returncode == 0, done.stderr
    assert len(merged()) == len(NODES)


def test_a_proxy_that_hides_the_nodes_fails_no_job(fleet, site):
    def forward(request):
        if request.path.startswith("/nodes"):
            return 403, "forbidden"
        return fleet.call(request.path, request.json if request.body else None)

    tasks = [{"task": "http", "args": {"url": f"{site.url}/{node}/logo.png"}} for node in NODES]
    file = write("job.json", [json.dumps({"tasks": tasks})])
    done = ignareo("submit", file, "--detach", "--coordinator", Site(forward).url, *SAVE)
    assert done.returncode == 0, done.stderr
    done = results(fleet.call(f"/batches/{done.stdout.strip()}/results?follow=true")[1])
    assert len({result["value"]["path"] for result in done}) == len(NODES)
    site.wait_for(len(tasks))


def test_one_explicit_path_for_two_urls_is_reported(fleet, site):
    save = {"store": "files", "path": "logo.png"}
    tasks = [{"task": "http", "args": {"url": f"{site.url}/{n}", "save": save}} for n in range(2)]
    assert "may each save a different file as logo.png" in send(fleet, "run", tasks).stderr


def test_why_names_the_silent_node_that_holds_a_lease(fleet, site):
    def submit(node):
        task = {"task": "http", "args": {"url": site.url}, "key": "@host", "limit": {"rate_per_s": 5}}
        _, body = fleet.call("/batches", {"tasks": [{**task, "where": {"n": node}}] * 500})
        return json.loads(body)["id"]

    def why(*operands):
        return " ".join(ignareo("why", *operands, "--coordinator", fleet.url).stdout.split())

    first = submit("a")
    site.wait_for(2)
    assert "lease" not in why(first)
    holder = fleet.members[1]
    holder.send_signal(signal.SIGSTOP)
    batch = submit("b")
    until(lambda: "Node a holds the lease for the limit of 127.0.0.1" in why(batch))
    assert re.search(r"expires: (\d+ s|1 min.*) more at most", why(batch))
    assert "Node a holds the lease" in why(batch, "0")
    unrelated = json.loads(fleet.call("/batches", {"tasks": [{"task": "render"}]})[1])["id"]
    assert "lease" not in why(unrelated)

    holder.send_signal(signal.SIGCONT)
    until(lambda: "lease" not in why(batch))
