"""Which responses become files, and whose files they replace."""

import gzip
import json
import pathlib

import pytest
from harness import Site, ignareo, results, table, write


def files():
    return {path.name: path.read_bytes() for path in pathlib.Path("out").glob("[!.]*")}


def test_each_secret_name_keeps_its_file_through_a_rotation():
    site = Site(lambda request: (200, request.headers["x-api-key"]))
    headers = [{"X-Api-Key": "{{$secret." + name + "}}"} for name in "ABC"]
    write(
        "in.ndjson", [json.dumps({"task": "http", "args": {"url": site.url + "/a.csv", "headers": h}}) for h in headers]
    )
    paths = []
    for version in (1, 2):
        keys = {name: f"key-{name}-{version}" for name in "ABC"}
        done = ignareo("run", "in.ndjson", "--save", "out/", *(f"--secret={name}" for name in keys), env=keys)
        paths.append([result["value"]["path"] for result in results(done.stdout)])
        assert files() == {path: key.encode() for path, key in zip(paths[0], keys.values(), strict=True)}


@pytest.mark.parametrize("pattern", ["out/", "out/{{user}}.csv"])
def test_flows_of_two_users_save_their_own_files(pattern):
    site = Site(
        lambda r: (200, r.headers["cookie"]) if r.method == "GET" else (200, "", {"Set-Cookie": r.body.decode()})
    )
    steps = [{"post": site.url + "/login", "form": {"u": "{{user}}"}}, {"get": site.url + "/export.csv"}]
    template = json.dumps({"task": "flow", "args": {"steps": steps}})
    for _ in range(2):
        done = ignareo("run", write("in.csv", ["user", "ann", "bob"]), "--template", template, "--save", pattern)
        assert (done.returncode, sorted(files().values())) == (0, [b"u=ann", b"u=bob"]), done.stderr


@pytest.mark.parametrize(("response", "status"), [(202, 1), ((202, "checking your browser"), 1), (204, 0)])
def test_a_success_without_the_file_replaces_nothing(response, status):
    site = Site(lambda _: (200, "good") if len(site.requests) == 1 else response)
    for _ in range(2):
        done = ignareo("run", site.url + "/a.csv", "--save", "out/", "--attempts", 1)
    assert (files(), done.returncode) == ({"a.csv": b"good"}, status)
    assert "instead of sending a file" in done.stderr


def test_a_listing_is_saved_and_tabulated_and_a_rejected_page_replaces_nothing():
    pages = {"/a.json": {"data": [{"n": 1}], "next": "/b.json"}, "/b.json": {"data": [{"n": 2}]}}
    site = Site(lambda request: (200, pages[request.path]))
    command = ("run", site.url + "/a.json", "--next", "/next", "--rows", "/data", "--save", "out/", "-o", "out.csv")
    assert ignareo(*command).returncode == 0
    saved = files()
    assert ([row["n"] for row in table("out.csv")], len(saved)) == (["1", "2"], 2)
    pages["/b.json"] = "<html>log in"
    assert (ignareo(*command).returncode, files()) == (1, saved)


def test_a_crawl_decompresses_pages_and_keeps_archives():
    page = b"<title>t</title><a href=a.tar.gz></a><a href=b.html></a>"
    compressed = gzip.compress(page)

    def respond(request):
        kind = "application/x-tar" if request.path.endswith(".gz") else "text/html"
        return 200, compressed, {"Content-Type": kind, "Content-Encoding": "gzip"}

    done = ignareo("crawl", Site(respond).url + "/a.html", "--save", "out/", "--extract", "t=title::text")
    assert files() == {"a.html": page, "a.tar.gz": compressed, "b.html": page}
    assert [result["value"]["t"] for result in results(done.stdout)] == ["t", None, "t"]


@pytest.mark.parametrize("flags", [[], ["--save", "out/"]])
def test_extraction_reads_a_page_of_several_megabytes(flags):
    site = Site(lambda _: (200, f"<!--{'x' * 3_000_000}--><h1>end</h1>", {"Content-Type": "text/html"}))
    assert results(ignareo("run", site.url, "--extract", "t=h1::text", *flags).stdout)[0]["value"]["t"] == "end"
