"""`--markdown`: the main content of pages, in results and in files."""

import contextlib
import gzip
import hashlib
import json
import pathlib

import pytest
from harness import Cluster, Site, ignareo, results, table, write

HTML = {"Content-Type": "text/html"}
TEXT = "Tea needs water that has only just boiled, and then some patience. " * 5 + "Enjoy."
PATHS = ["/", "/guide/", "/guide/intro", "/guide/os.path", "/faq.html"]
NAMES = ["index.md", "guide/index.md", "guide/intro.md", "guide/os.path.md", "faq.md"]


def page(title, text=TEXT):
    menu = "".join(f"<a href={path}>menu</a>" for path in [*PATHS, "/a.pdf", "/gone", "/moved"])
    return f"<title>t</title><nav>{menu}</nav><main><h1>{title}</h1><p>{text}</main><footer>Imprint</footer>"


def expected(title, text=TEXT):
    return f"# {title}\n\n{text}"


def manual():
    responses = {path: (200, page(path), HTML) for path in PATHS}
    responses["/a.pdf"] = 200, b"%PDF-1.7\0\1", {"Content-Type": "application/pdf"}
    responses["/moved"] = 301, page("moved"), {**HTML, "Location": "/faq.html"}
    return Site(lambda request: responses.get(request.path, (404, page("missing"), HTML)))


def files(directory):
    root = pathlib.Path(directory)
    return {str(path.relative_to(root)): path.read_bytes() for path in root.rglob("[!.]*") if path.is_file()}


def run(site, paths, *flags):
    write("urls.txt", [site.url + path for path in paths])
    return ignareo("run", "urls.txt", *flags)


def by_path(site, done):
    return {row["id"].removeprefix(site.url): row for row in results(done.stdout)}


@pytest.mark.parametrize("nodes", [0, 2])
def test_a_crawl_saves_each_page_in_place_of_its_html(nodes):
    site, flags = manual(), []
    with contextlib.ExitStack() as stack:
        if nodes:
            cluster = stack.enter_context(contextlib.closing(Cluster(nodes, ["--store", "disk=."])))
            flags = ["--coordinator", cluster.url, "--store", "disk"]
        for _ in range(2):
            done = ignareo("crawl", site.url + "/", "--markdown", "--save", "docs/", *flags)
            assert done.returncode == 0, done.stderr
            pages = {name: f"{expected(path)}\n".encode() for name, path in zip(NAMES, PATHS, strict=True)}
            assert files("docs") == {**pages, "a.pdf": b"%PDF-1.7\0\1"}
    rows = by_path(site, done)
    assert not any(row.get("warnings") for row in rows.values())
    assert {path: row["value"]["markdown"] for path, row in rows.items()} == {
        **{path: expected(path) for path in PATHS},
        **dict.fromkeys(["/a.pdf", "/gone", "/moved"]),
    }
    assert rows["/faq.html"]["value"]["sha256"] == hashlib.sha256(pages["faq.md"]).hexdigest()


def test_a_table_has_the_markdown_next_to_the_fields():
    site = manual()
    done = ignareo("crawl", site.url + "/", "--markdown", "--extract", "title=title", "-o", "pages.csv")
    assert done.returncode == 0, done.stderr
    row = next(row for row in table("pages.csv") if row["id"] == site.url + "/faq.html")
    assert (row["value.title"], row["value.markdown"]) == ("t", expected("/faq.html"))


@pytest.mark.parametrize("flags", [[], ["--save", "out/"]])
def test_large_compressed_and_legacy_pages(flags):
    long = " ".join([TEXT] * 10_000)
    site = Site(
        lambda request: {
            "/long": (200, page("long", long), HTML),
            "/gzip": (200, gzip.compress(page("gzip").encode()), {**HTML, "Content-Encoding": "gzip"}),
            "/latin": (200, page("Café").encode("latin-1"), {"Content-Type": "text/html; charset=iso-8859-1"}),
        }[request.path]
    )
    done = run(site, ["/long", "/gzip", "/latin"], "--markdown", "--extract", "title=title", *flags)
    assert done.returncode == 0, done.stderr
    found = {path: row["value"]["markdown"] for path, row in by_path(site, done).items()}
    assert found == {"/long": expected("long", long), "/gzip": expected("gzip"), "/latin": expected("Café")}
    if flags:
        assert files("out") == {f"{path[1:]}.md": f"{text}\n".encode() for path, text in found.items()}


@pytest.mark.parametrize("command", [["run", "urls.txt", "--task", "http", "--arg", "url={{line}}"], ["crawl", "URL"]])
def test_part_of_a_page_is_not_saved(command):
    site = manual()
    write("urls.txt", [site.url + "/"])
    words = [word.replace("URL", site.url + "/") for word in command]
    done = ignareo(*words, "--markdown", "--save", "out/", "--arg", "max_body_bytes=300")
    assert done.returncode == 1
    assert "raise max_body_bytes" in done.stdout
    assert files("out") == {}


def test_what_is_not_a_page_says_so():
    site = Site(
        lambda request: {
            "/a.pdf": (200, b"%PDF-1.7\0", {"Content-Type": "application/pdf"}),
            "/app": (200, "<div id=root></div><script src=a.js></script>", HTML),
            "/a.txt": (200, "# plain\n", {"Content-Type": "text/plain"}),
            "/a.md": (200, "# own\n", {"Content-Type": "text/markdown"}),
            "/mislabelled": (200, page("x"), {"Content-Type": "text/plain"}),
        }[request.path]
    )
    done = run(site, ["/a.pdf", "/app", "/a.txt", "/a.md", "/mislabelled"], "--markdown")
    assert done.returncode == 0, done.stderr
    assert {
        path: (row["value"]["markdown"], [warning["code"] for warning in row.get("warnings", [])])
        for path, row in by_path(site, done).items()
    } == {
        "/a.pdf": (None, ["not_extracted"]),
        "/app": ("", ["not_extracted"]),
        "/a.txt": ("```\n# plain\n```", []),
        "/a.md": ("# own\n", []),
        "/mislabelled": (expected("x"), []),
    }


def test_an_empty_response_keeps_the_earlier_file():
    bodies = [page("x"), ""]
    site = Site(lambda _: (200, bodies.pop(0), HTML))
    for _ in range(2):
        done = run(site, ["/x.html"], "--markdown", "--save", "out/")
        assert files("out") == {"x.md": f"{expected('x')}\n".encode()}
    assert "earlier file was kept" in done.stderr


def test_a_page_without_a_type_is_saved_as_markdown_too():
    bodies = {"/page": "<!doctype html>" + page("x"), "/data": "1,2"}
    site = Site(lambda request: (200, bodies[request.path], {"Content-Type": ""}))
    run(site, bodies, "--markdown", "--save", "out/")
    assert files("out") == {"page.md": f"{expected('x')}\n".encode(), "data": b"1,2"}


@pytest.mark.parametrize("kind", ["text/csv", "application/xml"])
def test_a_large_file_that_is_not_a_page_is_saved_as_it_is(kind):
    body = b"a,b\n" * 5_000_000
    site = Site(lambda _: (200, body, {"Content-Type": kind}))
    done = run(site, ["/export"], "--markdown", "--save", "out/")
    assert (done.returncode, files("out") == {"export": body}) == (0, True), done.stderr


def test_a_page_in_place_of_a_document_still_fails():
    responses = [(200, b"%PDF-1.7\0", {"Content-Type": "application/pdf"}), (200, page("Sign in"), HTML)]
    site = Site(lambda _: responses.pop(0))
    assert [run(site, ["/a.pdf"], "--markdown", "--save", "out/").returncode for _ in range(2)] == [0, 1]
    assert files("out") == {"a.pdf": b"%PDF-1.7\0"}


def test_a_secret_is_masked_although_it_is_escaped_and_stays_out_of_links():
    secret = "planted~key_-1234"
    site = Site(lambda request: (200, secret if "echo" in request.path else "<a href=#top>up</a>", HTML))
    tasks = [{"task": "http", "args": {"url": site.url + path + "?k={{$secret.KEY}}"}} for path in ("/echo", "/link")]
    command = "run", write("tasks.ndjson", map(json.dumps, tasks)), "--secret", "KEY", "--markdown", "--save", "out/"
    done = ignareo(*command, env={"KEY": secret})
    echo, link = (row["value"] for row in results(done.stdout))
    assert (echo["markdown"], files("out")[link["path"]].decode()) == ("…", f"[up]({site.url}/link?k=…#top)\n")


def test_pages_of_one_name_get_distinct_files():
    site = Site(lambda request: (200, page(request.path), HTML))
    paths = ["/a", "/a.html", "/b/a.htm", "/a?x=1"]
    done = run(site, paths, "--markdown", "--save", "out/")
    saved = files("out")
    assert [saved[by_path(site, done)[path]["value"]["path"]] for path in paths] == [
        f"{expected(path)}\n".encode() for path in paths
    ]


def test_a_selector_overrides_the_choice():
    site = manual()
    [row] = results(run(site, ["/"], "--markdown-from", "h1, footer, footer *").stdout)
    assert row["value"]["markdown"] == "# /\n\nImprint"
    done = run(site, ["/"], "--markdown-from", "article")
    assert results(done.stdout)[0]["value"]["markdown"] == expected("/")
    assert "no match" in done.stderr


def test_fields_and_items_as_markdown():
    site = Site(lambda _: (200, "<base href=/b/><ul><li><a href=x>one</a><li><b>two</b></ul>", HTML))
    [row] = results(run(site, ["/"], "--extract", "list=ul::markdown").stdout)
    assert row["value"]["list"] == f"- [one]({site.url}/b/x)\n- **two**"
    rows = map(json.loads, run(site, ["/"], "--each", "li", "--extract", "text=::markdown").stdout.splitlines())
    assert [row["text"] for row in rows] == [f"[one]({site.url}/b/x)", "**two**"]


@pytest.mark.parametrize(
    ("flags", "message"),
    [
        (["--markdown-from", "main["], "--markdown-from"),
        (["--markdown-from", "main::html"], "omit its pseudo-element"),
        (["--markdown", "--extract", "markdown=h1"], "collides"),
        (["--markdown", "--save", "out/", "--sha256", "00"], "--sha256"),
    ],
)
def test_a_mistake_is_refused_before_any_request(flags, message):
    site = manual()
    done = run(site, ["/"], *flags)
    assert (done.returncode, site.requests) == (2, [])
    assert message in done.stderr
