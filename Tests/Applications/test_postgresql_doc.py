"""One command crawls Debian's PostgreSQL manual from nginx, saves it and extracts its titles."""

import contextlib
import html
import json
import pathlib
import re

import pytest
from harness import Cluster, ignareo, results, until

MANUAL = pathlib.Path("/usr/share/doc/postgresql-doc-15/html")


def pages(directory):
    return {path.name: path.read_bytes() for path in directory.glob("*.html")}


def title(page):
    return html.unescape(re.search("<title>(.*?)</title>", page.decode(), re.DOTALL)[1]).split()


@pytest.mark.parametrize("nodes", [0, 3])
def test_crawl_saves_and_extracts(nginx, nodes):
    url = nginx(f"root {MANUAL}; gzip on;") + "/index.html"
    flags, expected = [], pages(MANUAL)
    with contextlib.ExitStack() as stack:
        if nodes:
            cluster = stack.enter_context(contextlib.closing(Cluster(nodes, ["--store", "disk=."])))
            until(lambda: len(json.loads(cluster.call("/nodes")[1])["nodes"]) > nodes)
            flags = ["--coordinator", cluster.url, "--store", "disk", "--limit", "none"]
        for _ in range(2):
            done = ignareo("crawl", url, "--save", "copy/", "--extract", "title=title::text", *flags)
            assert done.returncode == 0, done.stderr
            assert pages(pathlib.Path("copy")) == expected
            rows = [row for row in results(done.stdout) if row["value"]["path"]]
            titles = {row["id"].rpartition("/")[2]: row["value"]["title"].split() for row in rows}
            assert titles == {name: title(page) for name, page in expected.items()}
        assert len({row["node"] for row in rows}) == max(1, nodes)
