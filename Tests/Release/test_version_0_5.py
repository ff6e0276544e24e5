"""Members of 0.5.0 get no task with a feature of 0.6.0."""

import pytest
from harness import Site, ignareo, results, write
from releases import release
from test_crawl import page
from test_crawl_revision import directory, mixed_cluster  # noqa: F401 (directory is a fixture)

released = release("6cf447fa")


def new_job(feature, site):
    urls = [f"{site.url}/{number}" for number in range(12)]
    return {
        "file": ("crawl", write("sites.txt", urls)),
        "quota": ("crawl", *urls, "--max-pages-per-site", 20),
        "links": ("crawl", *urls, "--check-links", "-o", "-"),
        "json": ("run", *urls, "--extract", "a=script::json(/a)"),
    }[feature]


@pytest.mark.parametrize("feature", ["file", "quota", "links", "json"])
def test_a_released_node_gets_no_task_with_a_new_feature(feature):
    site = Site(lambda _: page())
    with mixed_cluster(released, "new") as cluster:
        done = ignareo(*new_job(feature, site), "--coordinator", cluster.url)
    assert [(row["node"], row["status"]) for row in results(done.stdout)] == [("new", "ok")] * 12, done.stderr


@pytest.mark.parametrize("feature", ["file", "quota", "links"])
def test_a_released_coordinator_is_refused_before_any_request(feature):
    site = Site(lambda _: page())
    with mixed_cluster(released, "old") as cluster:
        done = ignareo(*new_job(feature, site), "--coordinator", cluster.url)
    assert (done.returncode, site.requests, "is too old" in done.stderr) == (2, [], True), done.stderr
