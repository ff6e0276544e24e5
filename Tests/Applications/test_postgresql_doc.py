"""One command crawls Debian's PostgreSQL manual from nginx, saves it and extracts its titles."""

import contextlib
import html
import json
import pathlib
import re
import subprocess
import venv

import pytest
from harness import Cluster, ignareo, results, until

MANUAL = pathlib.Path("/usr/share/doc/postgresql-doc-15/html")
PACKAGE = pathlib.Path(__file__).resolve().parents[2] / "Cluster/python"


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


def test_python_crawls_from_a_fresh_virtual_environment(nginx):
    url = nginx(f"root {MANUAL}; gzip on;") + "/index.html"
    venv.create("venv", with_pip=True)
    subprocess.run(["venv/bin/pip", "install", "--quiet", PACKAGE], check=True, timeout=300)
    script = f"""
import ignareo, json
print(json.dumps([dict(page) for page in ignareo.crawl({url!r}, extract=dict(title="title"), resume="job")]))
"""
    expected = sorted((name, title(page)) for name, page in pages(MANUAL).items())
    for _ in range(2):
        rows = json.loads(subprocess.check_output(["venv/bin/python", "-I", "-c", script], timeout=300))
        found = [(row["url"].rpartition("/")[2], row["title"].split()) for row in rows if row["status_code"] == 200]
        assert sorted(found) == expected
