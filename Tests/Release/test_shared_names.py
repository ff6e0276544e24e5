"""Downloads of one name on clusters with members of bcc77c34, RELEASED_IGNAREO, and 6bb1acf2, ROW_STATE_IGNAREO."""

import contextlib
import json
import pathlib

import pytest
from harness import Cluster, Site, ignareo, results, until, write
from test_crawl_revision import directory, released  # noqa: F401


@contextlib.contextmanager
def one_node(coordinator, node):
    """Each argument is a context in which the program is that member's."""
    with coordinator:
        cluster = Cluster(nodes=0)
    with contextlib.closing(cluster):
        with node:
            cluster.member("node", "--join", cluster.gossip, "--name", "box", "--store", "files=store")
        until(lambda: json.loads(cluster.call("/nodes")[1])["cluster"]["capacity"] > 0)
        yield cluster


def download(cluster):
    done = ignareo("run", "urls.txt", "--store", "files", "--save", "logos/", "--coordinator", cluster.url)
    assert done.returncode == 0, done.stderr
    return [result["value"]["path"] for result in results(done.stdout)], done.stderr


@pytest.mark.parametrize("old", ["coordinator", "node"])
def test_released_members_run_the_job_with_a_warning_and_their_files_keep_their_names(released, old):  # noqa: F811
    site = Site(lambda request: (200, request.path, {"Content-Type": "image/png"}))
    write("urls.txt", [f"{site.url}/{n}/logo.png" for n in range(4)])
    current = contextlib.nullcontext()
    with one_node(released() if old == "coordinator" else current, released()) as cluster:
        paths, messages = download(cluster)
        assert f"upgrade {'box' if old == 'node' else 'the coordinator'}" in messages
        for command in "nodes", "doctor":
            done = ignareo(command, "--coordinator", cluster.url)
            assert ("outdated" in done.stdout and "--login" in done.stdout + done.stderr) == (old == "node")
    assert "logos/logo.png" in paths

    pathlib.Path("data").rename("earlier")
    with one_node(current, current) as cluster:
        again, messages = download(cluster)
    assert (again, "upgrade" in messages) == (paths, False)
    assert len(list(pathlib.Path("store/logos").iterdir())) == 4


def test_a_released_node_without_the_store_does_not_matter(released):  # noqa: F811
    site = Site(lambda request: (200, request.path, {"Content-Type": "image/png"}))
    write("urls.txt", [f"{site.url}/{n}/logo.png" for n in range(4)])
    with one_node(contextlib.nullcontext(), contextlib.nullcontext()) as cluster:
        with released():
            cluster.member("node", "--join", cluster.gossip)
        until(lambda: "missing_features" in cluster.call("/nodes")[1])
        paths, messages = download(cluster)
    assert ("logos/logo.png" in paths, "upgrade" in messages) == (False, False)
