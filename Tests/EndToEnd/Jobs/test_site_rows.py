"""The rows of `crawl FILE`: replacing and deleting them, and `--keep-columns`."""

import pathlib
import signal

import pytest
from harness import finish, ignareo, results, start, table, until, write
from test_crawl import moved, page
from test_crawl_sites import WIDE, Web, ids


@pytest.fixture(params=["embedded", "cluster"])
def where(request):
    return ["--coordinator", request.getfixturevalue("shared_cluster").url] if request.param == "cluster" else []


def crawl(web, lines, *flags, status=0, output="out.csv"):
    web.asked.clear()
    done = ignareo("crawl", write("sites.csv", lines), *web.flags, "--attempts", 1, "-o", output, *flags)
    assert done.returncode == status, done.stderr
    return table(output) if output.endswith(".csv") else results(pathlib.Path(output).read_text())


def pages(*hosts):
    return [f"http://{host}{path}" for host in hosts for path in ("/", "/a")]


def moving(host, path, _):
    if host == "old.test":
        return moved("http://new.test/")
    return None if path == "/gone" else page("/a")


@pytest.mark.parametrize("flag", ["--retry-failed", "--only-new"])
def test_the_row_of_a_moved_site_can_be_replaced(where, flag):
    web = Web(moving)
    crawl(web, ["old.test", "a.test"], *where, status=1)
    assert ids(crawl(web, ["new.test", "a.test"], flag, *where)) == pages("a.test", "new.test")
    assert {host for host, _ in web.asked} == {"new.test"}


def test_a_row_that_returns_has_its_pages_again():
    web = Web(moving)
    crawl(web, ["a.test"], "--only-new")
    assert ids(crawl(web, ["b.test"], "--only-new")) == pages("b.test")
    assert ids(crawl(web, ["b.test", "a.test"], "--only-new")) == pages("a.test", "b.test")
    assert not web.asked


def test_the_waiting_pages_of_a_deleted_row_are_not_requested(where):
    async def script(host, path, _):
        if host == "slow.test" and path in WIDE:
            await web.gate.wait()
        return page(*WIDE)

    web, flags = Web(script), ("--limit", 1, *where)
    command = "crawl", write("sites.csv", ["slow.test", "a.test"]), *web.flags, "--attempts", 1, "-o", "out.csv"
    process = start(*command, *flags)
    until(lambda: set(web.paths_of("slow.test")) & set(WIDE))
    process.send_signal(signal.SIGINT)
    finish(process)
    assert ids(crawl(web, ["a.test"], *flags)) == sorted(f"http://a.test{path}" for path in ["/", *WIDE])
    assert not web.paths_of("slow.test")
    web.open_gate()
    assert len(crawl(web, ["a.test", "slow.test"], *flags)) == 2 * (1 + len(WIDE))


def test_a_site_keeps_its_pages_while_it_has_a_row():
    web = Web(moving)
    crawl(web, ["Name,Site", "A,a.test", "B,b.test/gone"], "--only-new", status=1)
    rows = crawl(web, ["Name,Site", "A2,http://a.test/", "B2,b.test"], "--only-new", "--keep-columns")
    assert sorted((row["Name"], row["id"]) for row in rows) == [
        *(("A2", url) for url in pages("a.test")),
        *(("B2", url) for url in pages("b.test")),
    ]


def test_a_row_with_a_narrower_path_gets_only_the_pages_under_it():
    links = {"/": ("/en/", "/de/"), "/en/": ("/en/a",)}
    web = Web(lambda _, path, __: page(*links.get(path, ())))
    crawl(web, ["Name,Site", "All,a.test", "B,b.test/de/"], "--only-new")
    write("sites.csv", ["Name,Site", "English,a.test/en/", "B,b.test/de/"])
    done = ignareo("crawl", "sites.csv", *web.flags, "--only-new", "--keep-columns", "-o", "out.csv")
    assert done.returncode == 0 and "2 pages left the output" in done.stderr, done.stderr
    assert sorted((row["Name"], row["id"]) for row in table("out.csv")) == [
        ("B", "http://b.test/de/"),
        ("English", "http://a.test/en/"),
        ("English", "http://a.test/en/a"),
    ]


def test_a_new_query_still_starts_over():
    web = Web(moving)
    crawl(web, ["a.test/?day=1", "b.test"], "--only-new")
    assert ids(crawl(web, ["a.test/?day=2", "b.test"], "--only-new"))[:2] == ["http://a.test/?day=2", "http://a.test/a"]
    assert ("a.test", "/a") in web.asked


def test_a_listing_keeps_its_refusal():
    web = Web(lambda _, path, __: (200, {"data": [1]}, {"Link": '</2>; rel="next"'} if path == "/" else {}))
    flags = *web.flags, "--next", "link", "--only-new", "-o", "out.csv"
    assert ignareo("run", write("urls.txt", ["a.test", "b.test"]), *flags).returncode == 0
    done = ignareo("run", write("urls.txt", ["a.test"]), *flags)
    assert done.returncode == 2 and "without the first" in done.stderr


COMPANIES = ["site,depth,id,row.site,Name", "a.test,deep,7,x,Alder", "old.test,,8,y,Birch"]


def test_each_page_has_the_cells_of_its_row_next_to_the_meta_of_the_crawl(where):
    rows = crawl(Web(moving), COMPANIES, "--keep-columns", *where, status=1)
    assert list(rows[0])[:6] == ["site", "depth", "id", "row.site", "Name", "result.id"]
    names = "site", "depth", "id", "row.site", "Name", "meta.site", "meta.depth", "status"
    assert sorted(tuple(row[name] for name in names) for row in rows) == [
        ("a.test", "deep", "7", "x", "Alder", "a.test", "0", "ok"),
        ("a.test", "deep", "7", "x", "Alder", "a.test", "1", "ok"),
        ("old.test", "", "8", "y", "Birch", "old.test", "0", "error"),
    ]


def test_json_lines_and_items_have_the_cells_too():
    web = Web(lambda host, *_: page(text=f"<li>{host}</li>"))
    [result] = crawl(web, COMPANIES[:2], "--keep-columns", output="out.ndjson")
    crawled = {"site": "a.test", "depth": 0, "referrer": None}
    cells = {"row.site": "a.test", "row.depth": "deep", "id": "7", "row.row.site": "x", "Name": "Alder"}
    assert result["meta"] == crawled | cells
    [item] = crawl(web, COMPANIES[:2], "--keep-columns", "--each", "li", "--extract", "text=:scope")
    assert list(item) == ["site", "depth", "id", "row.site", "Name", "text", "url", "meta.site"]
    assert (item["depth"], item["text"]) == ("deep", "a.test")


def test_an_invalid_row_keeps_its_cells():
    rows = crawl(Web(moving), [*COMPANIES[:2], "no site,1,9,z,Cedar"], "--keep-columns", "--skip-invalid", status=1)
    assert [(row["site"], row["Name"]) for row in rows if row["status"] != "ok"] == [("no site", "Cedar")]
