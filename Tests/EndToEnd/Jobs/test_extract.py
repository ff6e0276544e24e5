"""`--extract`: fields by CSS selector instead of the body."""

import json

import pytest
from harness import Site, ignareo, results, table, write

PAGE = "<meta charset=windows-1251><h1>Зелёный <b>чай</b></h1><a class=tag>hot</a><a class=tag>new</a>"
FIELDS = "--extract", "title=h1::text", "--extract", "tags[]=a.tag::text"


def test_fields_become_columns():
    pages = {"/tea": PAGE.encode("cp1251"), "/none": "<p>nothing", "/large": "<p>filler" * 40_000 + "<h1>End</h1>"}
    site = Site(lambda request: (200, pages[request.path], {"Content-Type": "text/html"}))
    urls = write("urls.txt", (site.url + path for path in pages))
    assert ignareo("run", urls, *FIELDS, "-o", "out.csv").returncode == 0
    rows = [(row["value.title"], json.loads(row["value.tags"])) for row in table("out.csv")]
    assert rows == [("Зелёный чай", ["hot", "new"]), ("", []), ("End", [])]


def test_the_body_is_kept_only_if_wanted(shared_cluster):
    site = Site(lambda _: (200, "<p>ok"))
    job = "run", site.url + "/", "--extract", "title=h1", "--coordinator", shared_cluster.url
    value = {"status": 200, "url": site.url + "/", "http_version": "1.1", "title": None}
    assert results(ignareo(*job).stdout)[0]["value"] == value
    with_body = ignareo(*job, "--task", "http", "--arg", 'want=["status","body"]')
    assert results(with_body.stdout)[0]["value"] == {**value, "body": "<p>ok"}


@pytest.mark.parametrize("page", ["<i></i>" * 100_001, "<i>" * 20 + "x" * 100_000], ids=["matches", "bytes"])
def test_too_much_fails_the_task(page):
    site = Site(lambda _: (200, page))
    error = results(ignareo("run", site.url, "--extract", "all[]=i").stdout)[0]["error"]
    assert (error["code"], len(site.requests)) == ("too_large", 1)


@pytest.mark.parametrize(
    ("flags", "message"),
    [
        (["title=h1:text"], "title is not a valid CSS selector: at character 3"),
        (["a[rel=next]"], "needs a name first"),
        (["url=a::attr(href)"], "page_url"),
        (["a=b", "--extract", "a[]=b"], "collides"),
        (["path=b", "--save", "pages/"], "page_path"),
    ],
)
def test_a_mistake_is_refused_before_anything_is_sent(flags, message):
    site = Site()
    done = ignareo("run", site.url, "--extract", *flags)
    assert (done.returncode, site.requests) == (2, [])
    assert message in done.stderr


def test_head_has_nothing_to_extract_from():
    site = Site()
    done = ignareo("run", site.url, "--extract", "a=b", "-X", "HEAD")
    assert (done.returncode, site.requests) == (1, [])
    assert "needs a response body" in done.stderr
