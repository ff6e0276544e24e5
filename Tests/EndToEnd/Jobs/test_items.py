"""`--each` and `--follow`: one row for each item of a list over several pages."""

import json
import pathlib
import re
import signal
import urllib.parse

import pytest
from harness import Site, finish, ignareo, results, start, table, until, write

HTML = {"Content-Type": "text/html"}
FIELDS = "--extract", "name=h3", "--extract", "price=.price", "--extract", "link=a::url(href)"
ITEMS = "--each", "li.product", *FIELDS


def listing(number, pages):
    """The second product of each page has no price."""
    prices = [f"<b class=price>{number}.10</b>", "", f"<b class=price>{number}.30</b>"]
    items = (f"<li class=product><h3>p{number}-{n}</h3>{prices[n]}<a href=../p/{number}-{n}></a>" for n in range(3))
    link = f"<a class=next href='?page={number + 1}'>Next page</a>" if number < pages else ""
    return f"<h3>Shop</h3><a href=/about>about</a><ul>{''.join(items) if number <= pages else ''}</ul>{link}"


def shop(pages, held_from=None):
    async def respond(request):
        url = urllib.parse.urlsplit(request.path)
        if url.path != "/list/":
            return 404
        number = int(url.query.removeprefix("page=") or 1)
        if held_from and number >= held_from:
            await site.gate.wait()
        return 200, listing(number, pages), HTML

    site = Site(respond)
    return site


def products(site, pages):
    return [
        {
            "name": f"p{number}-{n}",
            "price": [f"{number}.10", "", f"{number}.30"][n],
            "link": f"{site.url}/p/{number}-{n}",
            "url": f"{site.url}/list/?page={number}",
        }
        for number in range(1, pages + 1)
        for n in range(3)
    ]


def crawl(site, *words):
    return "crawl", site.url + "/list/?page=1", *words


def serve(pages):
    return Site(lambda request: (200, pages[request.path], HTML) if request.path in pages else 404)


def rows(done):
    assert done.returncode == 0, done.stderr
    return [json.loads(line) for line in done.stdout.splitlines()]


@pytest.mark.parametrize("nodes", [0, 3])
def test_a_list_over_several_pages_is_one_table(cluster, nodes):
    site = shop(4)
    flags = ("--coordinator", cluster(nodes=nodes).url) if nodes else ()
    done = ignareo(*crawl(site, "--follow", "a.next", *ITEMS, "-o", "out.csv", "--fail-if", "warnings>0", *flags))
    assert (done.returncode, table("out.csv")) == (0, products(site, 4)), done.stderr
    assert list(table("out.csv")[0]) == ["name", "price", "link", "url"]
    assert site.paths() == ["/robots.txt", *(f"/list/?page={n}" for n in range(1, 5))]


@pytest.mark.parametrize("sign", [signal.SIGKILL, signal.SIGINT])
@pytest.mark.parametrize("nodes", [0, 2])
@pytest.mark.parametrize("job", [("crawl", "--follow", "a.next"), ("run", "--next", "page=+1")], ids=["crawl", "run"])
def test_each_item_comes_once_after_a_kill(cluster, job, nodes, sign):
    site = shop(12, held_from=7)
    flags = ("--coordinator", cluster(nodes=nodes).url) if nodes else ()
    command = *job, site.url + "/list/?page=1", *ITEMS, "-o", "out.csv", *flags
    process = start(*command)
    until(lambda: "/list/?page=7" in site.paths())
    process.send_signal(sign)
    site.open_gate()
    finish(process)
    done = ignareo(*command)
    assert (done.returncode, table("out.csv")) == (0, products(site, 12)), done.stderr


def test_each_item_comes_once_after_a_kill_of_all_members(cluster):
    site, started = shop(12, held_from=7), cluster()
    process = start(*crawl(site, "--follow", "a.next", *ITEMS, "-o", "out.csv", "--coordinator", started.url))
    until(lambda: "/list/?page=7" in site.paths())
    started.members[1].kill()
    started.restart_coordinator()
    started.member("node", "--join", started.gossip)
    site.open_gate()
    done = finish(process)
    assert (done.returncode, table("out.csv")) == (0, products(site, 12)), done.stderr


def test_run_keeps_the_columns_and_the_order_of_its_input():
    site = shop(2)
    write("in.csv", ["tag,url", f"b,{site.url}/list/?page=2", f"a,{site.url}/list/?page=1"])
    done = ignareo("run", "in.csv", *ITEMS, "--keep-columns", "-o", "out.csv")
    assert done.returncode == 0, done.stderr
    assert [(row["tag"], row["name"]) for row in table("out.csv")] == [
        (tag, f"p{number}-{n}") for tag, number in (("b", 2), ("a", 1)) for n in range(3)
    ]


def test_fields_have_any_name_and_may_be_the_items_own():
    site = serve({"/": "<p id=a>one <b>x</b><b>y</b></p><p>two"})
    fields = {"status": "::attr(id)", "url": "::own-text", "body": "::html", "tags[]": "b", "value": "::text"}
    words = [f"--extract={name}={selector}" for name, selector in fields.items()]
    page = {"page_url": site.url + "/"}
    markup = '<p id="a">one <b>x</b><b>y</b></p>'
    assert rows(ignareo("run", site.url + "/", "--each", "p", *words)) == [
        {"status": "a", "url": "one", "body": markup, "tags": ["x", "y"], "value": "one xy", **page},
        {"status": None, "url": "two", "body": "<p>two</p>", "tags": [], "value": "two", **page},
    ]
    assert rows(ignareo("run", site.url, "--each", "b", "--columns", "text")) == [{"text": "x"}, {"text": "y"}]


def test_urls_are_those_that_a_browser_requests():
    links = "<a href='x?q=书#top'></a><a href=' //b.example '></a><a href='http://['></a><a href=mailto:a@b></a>"
    page = f"<meta charset=gbk>{links}{' ' * 2000}<base href=../base/>".encode("gbk")
    site = Site(lambda request: (200, page, HTML) if request.path == "/a/b/" else (302, "", {"Location": "/a/b/"}))
    url = site.url.replace("//", "//ann:hunter2@")
    (result,) = results(ignareo("run", url, "--extract=one=a::url(href)", "--extract=all[]=a::url(href)").stdout)
    first = site.url + "/a/base/x?q=%CA%E9#top"
    assert result["value"]["all"] == [first, "http://b.example/", "http://[", "mailto:a@b"]
    (result,) = results(ignareo("run", url, "--extract=one=a::url(href)").stdout)
    assert result["value"]["one"] == first


@pytest.mark.parametrize(
    ("words", "warning"),
    [
        (("--each", "li.nope", *FIELDS), "--each 'li.nope' matched nothing on 2 pages"),
        ((*ITEMS, "--extract", "sku=.sku"), "--extract sku matched nothing in the items of 2 pages"),
        ((*ITEMS, "--follow", "a.nope"), "--follow 'a.nope' matched no link on 2 pages"),
        ((*ITEMS, "--follow", "a[href='/about']"), "/about could not be found"),
    ],
)
def test_a_doubt_warns_but_does_not_fail(words, warning):
    command = crawl(shop(2), "--follow", "a.next", *words, "-o", "out.csv")
    done = ignareo(*command)
    assert (done.returncode, warning in " ".join(done.stderr.split())) == (0, True), done.stderr
    assert done.stderr.count("matched no") <= 2
    assert ignareo(*command, "--fail-if", "warnings>0").returncode == 1


def test_a_wrong_selector_keeps_the_previous_table():
    site = shop(2)
    for each in "li.product", "li.nope":
        assert ignareo(*crawl(site, "--follow", "a.next", "--each", each, *FIELDS, "-o", "out.csv")).returncode == 0
    assert (table("out.csv"), table("out.previous.csv")) == ([], products(site, 2))


@pytest.mark.parametrize(
    ("link", "cause"),
    [
        ("<a rel=nofollow href=/3>", "nofollow: 1"),
        ("<meta name=robots content=nofollow><a href=/3>", "nofollow: 1"),
        ("<a href=//other.example/3>", "scope: 1"),
    ],
)
def test_a_next_link_that_is_skipped_warns(link, cause):
    site = serve({"/": "<p>1</p><a href=/2>", "/2": "<p>2</p>" + link, "/3": "<p>3"})
    done = ignareo("crawl", site.url, "--follow", "a", "--each", "p")
    assert [row["text"] for row in rows(done)] == ["1", "2"]
    assert f"links of --follow were skipped ({cause}" in done.stderr


def test_one_list_under_two_urls_warns():
    page = "<p>1<p>2<nav><a href=/?page=1></a><a href=/?page=10></a></nav>"
    site = serve({"/": page, "/?page=1": page, "/?page=10": "<p>3"})
    command = "crawl", site.url, "--follow", "nav", "--each", "p"
    done = ignareo(*command)
    assert len(rows(done)) == 5 and "had the same items as an earlier page" in done.stderr
    advised = re.search(r"--exclude '(.*?)'", done.stderr)[1]
    assert [row["text"] for row in rows(ignareo(*command, "--exclude", advised))] == ["1", "2", "3"]


@pytest.mark.parametrize("href", ["#", "javascript:next()", "/#page=2"])
def test_a_pager_that_needs_scripts_warns(href):
    done = ignareo("crawl", serve({"/": f"<p>1<a href='{href}'>"}).url, "--follow", "a", "--each", "p")
    assert len(rows(done)) == 1 and "--follow 'a' matched no link" in done.stderr


def test_a_list_that_ends_at_a_login_warns():
    responses = {"/": (200, "<p>1<a href=/2>"), "/2": (302, "", {"Location": "/login"}), "/login": (200, "<form>")}
    site = Site(lambda request: responses.get(request.path, 404))
    done = ignareo("crawl", site.url, "--follow", "a", "--each", "p")
    assert len(rows(done)) == 1 and "/login had neither items nor a link to follow" in done.stderr


def test_run_names_an_input_without_items():
    site = serve({"/a": "<p>1", "/b": "nothing"})
    done = ignareo("run", site.url + "/a", site.url + "/b", "--each", "p", "--fail-if", "warnings>0")
    assert len(rows(done)) == 1 and f"{site.url}/b had no items" in done.stderr


def test_stored_results_without_items_warn_and_keep_their_table():
    command = "run", serve({"/": "<p>1"}).url, "--extract", "n=p", "-o", "out.csv", "--only-new"
    assert ignareo(*command).returncode == 0
    assert "ran without --each, and gave no rows" in ignareo(*command, "--each", "p").stderr
    assert [row["value.n"] for row in table("out.previous.csv")] == ["1"]


def test_a_detached_crawl_gives_the_same_table(shared_cluster):
    site, place = shop(3), ("--coordinator", shared_cluster.url)
    batch = ignareo(*crawl(site, "--follow", "a.next", *ITEMS, "--detach", *place)).stdout.strip()
    done = ignareo("results", batch, "--follow", "--items", "-o", "out.csv", "--fail-if", "warnings>0", *place)
    assert (done.returncode, table("out.csv")) == (0, products(site, 3)), done.stderr


def test_a_page_that_fails_or_is_cut_off_fails_the_job():
    site = serve({"/": "<p>1</p><a href=/2>", "/2": "<p>2" * 100})
    done = ignareo("crawl", site.url, "--each", "p", "--arg", "max_body_bytes=100", "-o", "out.csv")
    assert (done.returncode, [row["text"] for row in table("out.csv")]) == (1, ["1"])
    assert "so items would be missing; raise max_body_bytes" in done.stderr


def test_follow_alone_gives_one_row_for_each_page():
    site = shop(3)
    done = ignareo(*crawl(site, "--follow", 'a:contains("Next page")', "--extract", "name=li h3", "-o", "out.csv"))
    assert (done.returncode, [row["value.name"] for row in table("out.csv")]) == (0, ["p1-0", "p2-0", "p3-0"])


@pytest.mark.parametrize(
    ("words", "message"),
    [
        (("crawl", "--follow", "a", "--follow", "a["), "--follow: 'a[' is not a valid CSS selector"),
        (("crawl", "--each", "a::attr(href)"), "--each: selects elements"),
        (("run", "--each", "li", "--extract", "x=a >"), "--extract: x is not a valid CSS selector"),
        (("run", "--each", "li", "--rows", "/items"), "--rows: cannot be combined with --each"),
        (("run", "--each", "li", "--next", "/more"), "crawl --follow"),
    ],
)
def test_mistakes_are_refused_before_any_request(words, message):
    site = Site()
    done = ignareo(*words, site.url)
    assert (done.returncode, site.requests, message in done.stderr) == (2, [], True), done.stderr
    assert not list(pathlib.Path().iterdir())
