"""One command crawls Debian's PostgreSQL manual from nginx, saves it as HTML or Markdown and extracts its titles."""

import collections
import contextlib
import html
import json
import pathlib
import re
import subprocess
import urllib.parse
import venv
from xml.etree import ElementTree

import pytest
from harness import Cluster, ignareo, results
from markdown_reader import leaves, plain, read, texts

MANUAL = pathlib.Path("/usr/share/doc/postgresql-doc-15/html")
PACKAGE = pathlib.Path(__file__).resolve().parents[2] / "Cluster/python"
BARS = {"navheader", "navfooter"}
INLINE = {"a", "abbr", "acronym", "code", "em", "span", "strong", "sub", "sup"}


def pages(directory):
    return {path.name: path.read_bytes() for path in directory.glob("*.html")}


def title(page):
    return html.unescape(re.search("<title>(.*?)</title>", page.decode(), re.DOTALL)[1]).split()


@contextlib.contextmanager
def cluster_flags(nodes):
    """Without nodes, the command runs embedded."""
    if not nodes:
        yield []
        return
    # A host's pages leave its home node only when that is full. The first page has more links than all have capacity.
    with contextlib.closing(Cluster(nodes, ["--store", "disk=.", "--capacity", "8"])) as cluster:
        yield ["--coordinator", cluster.url, "--store", "disk", "--limit", "none"]


def content(page):
    """The body without navigation and copyright. The pages are XHTML, so an XML parser reads them."""
    body = ElementTree.fromstring(page).find("{*}body")
    body[:] = [child for child in body if child.get("class") not in BARS]
    for element in body.iter():
        element[:] = [child for child in element if child.get("class") != "copyright"]
        # A section's own table of contents only repeats its headings.
        if element.get("class") == "sect1":
            element[:] = [child for child in element if child.get("class") != "toc"]
        element.tag = element.tag.rpartition("}")[2]
    return body


def visible_text(element):
    text = (element.text or "") + "".join(visible_text(child) + (child.tail or "") for child in element)
    return text if element.tag in INLINE else f" {text} "


def listings(element):
    """The text of each `pre` outside tables, without blank lines at its ends."""
    if element.tag == "pre":
        yield re.sub(r"\A\s*\n|\n\s*\Z", "", "".join(element.itertext()))
    elif element.tag != "table":
        for child in element:
            yield from listings(child)


def words(text):
    return collections.Counter(text.split())


def check_markdown(name, body, blocks):
    """Returns the URLs that the page links to."""
    code = iter(block[2] for block in leaves(blocks) if block[0] == "code")
    # `in` consumes the iterator, which also checks the order.
    assert [listing for listing in listings(body) if listing not in code] == [], name
    rendered = list(texts(blocks))
    source, found = words(visible_text(body)), words(" ".join(map(plain, rendered)))
    assert (source - found).total() <= source.total() / 100, (name, source - found)
    styles = {style for text in rendered for character in text for style in character.styles}
    targets = {style[1] for style in styles if isinstance(style, tuple)}
    assert [url for url in targets if not urllib.parse.urlsplit(url).scheme] == [], name
    return {urllib.parse.urldefrag(url).url for url in targets}


@pytest.mark.parametrize("nodes", [0, 3])
def test_crawl_saves_and_extracts(nginx, nodes):
    url = nginx(f"root {MANUAL}; gzip on;") + "/index.html"
    expected = pages(MANUAL)
    with cluster_flags(nodes) as flags:
        for _ in range(2):
            done = ignareo("crawl", url, "--save", "copy/", "--extract", "title=title::text", *flags)
            assert done.returncode == 0, done.stderr
            assert pages(pathlib.Path("copy")) == expected
            rows = [row for row in results(done.stdout) if row["value"]["path"]]
            titles = {row["id"].rpartition("/")[2]: row["value"]["title"].split() for row in rows}
            assert titles == {name: title(page) for name, page in expected.items()}
        assert len({row["node"] for row in rows}) == max(1, nodes)


@pytest.mark.parametrize("nodes", [0, 3])
def test_crawl_saves_markdown(nginx, nodes):
    root = nginx(f"root {MANUAL}; gzip on;")
    with cluster_flags(nodes) as flags:
        done = ignareo("crawl", f"{root}/index.html", "--markdown", "--save", "docs/", *flags)
    assert done.returncode == 0, done.stderr
    sources, docs = pages(MANUAL), pathlib.Path("docs")
    saved = {path.with_suffix(".html").name: path.read_text() for path in docs.glob("*.md")}
    assert saved.keys() == sources.keys()
    assert list(docs.rglob("*.html")) == []
    urls = set()
    for name, markdown in saved.items():
        urls |= check_markdown(name, content(sources[name]), read(markdown))
    assert urls >= {f"{root}/{name}" for name in sources if name != "index.html"}
    assert [name for name, markdown in saved.items() if re.search(r"\[(Prev|Up|Home|Next)\]\(", markdown)] == []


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


@pytest.mark.parametrize("nodes", [0, 3])
def test_the_second_crawl_transfers_no_bodies(nginx, nodes):
    log = pathlib.Path("bodies.log")
    format = "log_format bodies '$status $body_bytes_sent $uri';"
    url = nginx(f"root {MANUAL}; gzip on; access_log {log} bodies;", format) + "/index.html"
    expected = {name: title(page) for name, page in pages(MANUAL).items()}
    with cluster_flags(nodes) as flags:

        def crawl(*words):
            log.write_text("")
            done = ignareo("crawl", url, "--cache", "cache", *words, *flags)
            assert done.returncode == 0, done.stderr
            found = {row["id"].rpartition("/")[2]: row["value"] for row in results(done.stdout)}
            return {name: value for name, value in found.items() if value["status"] == 200}

        assert {value["change"] for value in crawl().values()} == {"new"}
        # The first crawl got weak ETags with its compressed bodies.
        for words in [["--save", "copy/"], [], ["--offline"]]:
            values = crawl("--extract", "title=title::text", *words)
            assert {name: value["title"].split() for name, value in values.items()} == expected
            assert {value["change"] for value in values.values()} == {"same"}
            lines = [line.split() for line in log.read_text().splitlines()]
            responses = collections.Counter((status, size) for status, size, _ in lines if status != "404")
            assert responses == ({} if "--offline" in words else {("304", "0"): len(expected)})
    assert pages(pathlib.Path("copy")) == pages(MANUAL)
