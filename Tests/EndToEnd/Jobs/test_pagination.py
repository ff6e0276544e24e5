"""`--next` and `--rows`, and jobs that grow by their results."""

import collections
import json
import os
import pathlib
import signal
import urllib.parse

import pytest
from harness import Site, finish, ignareo, post, results, start, table, write

ROWS = "--rows", "/data", "-o", "out.csv"
ONCE = "--attempts", 1


def query(request):
    return dict(urllib.parse.parse_qsl(urllib.parse.urlsplit(request.path).query, keep_blank_values=True))


def linked(request, pages=3):
    """Two rows a page, named after the path."""
    name, number = urllib.parse.urlsplit(request.path).path[1:], int(query(request).get("page", 1))
    links = '<?ids=1,2>; rel="first"' + (f', <?page={number + 1}>; rel="next"' if number < pages else "")
    return 200, {"data": [{"id": f"{name}{number}{row}"} for row in "xy"]}, {"Link": links}


def expected(names, pages=3):
    return [f"{name}{number}{row}" for name in names for number in range(1, pages + 1) for row in "xy"]


def ids():
    return [row["id"] for row in table("out.csv")]


@pytest.mark.parametrize("command", ["run", "submit"])
def test_each_input_row_has_its_pages_together(command, shared_cluster):
    site = Site(linked)
    write("in.csv", ["id,url", *(f"{n},{site.url}/{name}" for n, name in enumerate("aba"))])
    where = ["--coordinator", shared_cluster.url] if command == "submit" else []
    done = ignareo(command, "in.csv", "--keep-columns", "--next", "link", *ROWS, *where)
    assert (done.returncode, len(site.requests)) == (0, 9)
    output = table("out.csv")
    assert [row["result.id"] for row in output] == expected("aba")
    assert "".join(row["id"] for row in output) == "000000111111222222"
    assert "18 rows from 9 pages in out.csv" in done.stderr
    assert ["added", "6"] in map(str.split, done.stdout.splitlines())
    assert not os.path.exists("out.csv.ignareo")


def test_results_makes_rows_of_bodies(shared_cluster):
    site, where = Site(linked), ("--coordinator", shared_cluster.url)
    batch = ignareo("submit", site.url + "/a", "--next", "link", "--detach", *where).stdout.strip()
    done = ignareo("results", batch, "--follow", "--rows", "/data", *where)
    assert [json.loads(line) for line in done.stdout.splitlines()] == [{"id": name} for name in expected("a")]


def test_later_columns_and_large_pages_are_kept():
    pages = {"/1": [{"a": "x" * 1000}] * 1500, "/2": [{"b": {"c": 1}}, 7]}
    site = Site(lambda request: (200, json.dumps(pages[request.path], indent=1)))
    assert ignareo("run", site.url + "/1", site.url + "/2", "--rows", "", "-o", "out.csv").returncode == 0
    output = table("out.csv")
    assert (len(output), output[-1]) == (1502, {"a": "", "b": "", "value": "7"})
    assert json.loads(output[-2]["b"]) == {"c": 1}
    done = ignareo("run", site.url + "/2", "--rows", "/", "--columns", "b.c,d", "--csv")
    assert done.stdout.split() == ["b.c,d", "1,", ","]
    assert "no row has d" in done.stderr


@pytest.mark.parametrize("beyond", ["empty", "404", "repeat"])
def test_a_counter_ends(beyond):
    def script(request):
        number = int(query(request).get("page", 1))
        if number > 2 and beyond != "repeat":
            return (200, {"data": []}) if beyond == "empty" else (404, "<h1>Not found")
        return 200, {"at": request.at, "data": [{"id": min(number, 2)}]}

    site = Site(script)
    done = ignareo("run", site.url + "/?q=1", "--next", "page=+1", *ROWS)
    assert (done.returncode, ids(), site.paths()) == (0, ["1", "2"], ["/?q=1", "/?q=1&page=2", "/?q=1&page=3"])
    assert "had nothing" not in done.stderr


def test_an_error_in_place_of_rows_is_retried_and_does_not_end_the_listing():
    bodies = iter([{"data": [{"id": 1}]}, {"error": "busy"}, {"data": [{"id": 2}]}, {"data": [], "error": None}])
    site = Site(lambda _: (200, next(bodies)))
    done = ignareo("run", site.url, "--next", "page=+1", *ROWS)
    assert (done.returncode, ids(), site.paths()) == (0, ["1", "2"], ["/", "/?page=2", "/?page=2", "/?page=3"])


def test_a_cycle_and_a_cap_are_reported():
    pages = {"": ([1], "a+"), "a+": ([], "b"), "b": ([2], "a+")}
    site = Site(lambda request: (200, dict(zip(["data", "next"], pages[query(request).get("c", "")], strict=True))))
    done = ignareo("run", site.url, "--next", "c=/next", *ROWS)
    assert ([row["value"] for row in table("out.csv")], len(site.requests)) == (["1", "2"], 3)
    assert "1 listing stopped at a next URL or cursor that had been used" in done.stderr
    done = ignareo("run", site.url, "--next", "c=/next", "--max-pages", 2)
    assert [result["value"].get("page_end") for result in results(done.stdout)] == [None, "max_pages"]
    assert "1 listing stopped at the page cap" in done.stderr


def test_wrong_pointers_get_suggestions():
    site = Site(lambda _: (200, {"items": [1], "paging": {"next": "/2"}}))
    done = ignareo("run", site.url, "--next", "/next", *ROWS)
    assert "try --next /paging/next" in done.stderr
    assert "has an array for --rows /items" in done.stderr


@pytest.mark.parametrize("flags", [["--next", "cursor"], ["--max-pages", 3], ["--rows", "data"]])
def test_a_mistake_is_refused_before_anything_is_sent(flags):
    site = Site()
    assert (ignareo("run", site.url, *flags).returncode, site.requests) == (2, [])


def test_credentials_stay_with_the_first_origin():
    other = Site(lambda _: (200, {"data": [], "next": site.url + "/3?x={{$secret.KEY}}"}))
    nexts = {"/": other.url + "/2?key=hunter22", "/3": None}
    site = Site(lambda request: (200, {"data": [], "next": nexts[request.path.split("?")[0]]}))
    headers = "-H", "Authorization: Bearer {{$secret.KEY}}", "-H", "X-Api-Key: literal", "-H", "Accept: a/b"
    write("task.json", [json.dumps({"task": "http", "args": {"url": site.url + "/?key={{$secret.KEY}}"}})])
    done = ignareo("run", "task.json", "--next", "/next", "--secret", "KEY", *headers, env={"KEY": "hunter22"})
    assert done.returncode == 0
    (foreign,) = other.requests
    assert (foreign.path, foreign.headers["accept"]) == ("/2", "a/b")
    assert not {"authorization", "x-api-key"} & set(foreign.headers)
    assert query(site.requests[1]) == {"x": "{{$secret.KEY}}", "key": "hunter22"}
    assert site.requests[1].headers["authorization"] == "Bearer hunter22"


def test_a_post_has_its_cursor_in_the_body_and_is_never_resent():
    def script(request):
        return 500 if request.json.get("c") == 2 else (200, {"data": [{"id": 0}], "next": request.json.get("c", 0) + 1})

    site = Site(script)
    job = "run", write("task.json", [post(site.url, json={"q": "tea"})]), "--next", "c=/next", *ROWS
    for flags in [], [], ["--retry-failed"]:
        assert (ignareo(*job, *flags).returncode, ids()) == (1, ["0", "0"])
    assert [request.json for request in site.requests] == [{"q": "tea"}, {"q": "tea", "c": 1}, {"q": "tea", "c": 2}]


@pytest.mark.parametrize("interrupt", [signal.SIGKILL, signal.SIGINT])
def test_an_interrupted_job_has_each_row_once(interrupt):
    async def script(request):
        if query(request).get("page") == "5":
            await site.gate.wait()
        return linked(request, 8)

    site = Site(script)
    job = "run", site.url + "/a", "--next", "link", *ROWS
    process = start(*job)
    site.wait_for(5)
    process.send_signal(interrupt)
    finish(process)
    site.open_gate()
    done = ignareo(*job)
    assert (done.returncode, ids()) == (0, expected("a", 8))
    assert "resuming" in done.stderr


@pytest.mark.parametrize("is_embedded", [True, False])
def test_failed_pages_are_retried_and_their_listings_continue(is_embedded, cluster):
    broken = [{"/a", "/b", "/c"}, {"/a?page=3", "/b", "/c?page=2"}, {"/b?page=2"}, set()]
    site = Site(lambda request: 500 if request.path in broken[0] else linked(request))
    where = [] if is_embedded else ["--coordinator", cluster().url]
    job = "run", *(f"{site.url}/{name}" for name in "abc"), "--next", "link", *ONCE, "--limit", "none", *ROWS, *where
    assert "3 pages failed" in ignareo(*job).stderr
    for status, rows in (1, 6), (1, 14), (0, 18):
        broken.pop(0)
        done = ignareo(*job, "--retry-failed")
        assert (done.returncode, len(ids())) == (status, rows), done.stderr
    assert ids() == expected("abc")
    assert "now has 9 ok of 9 results" in done.stderr
    resent = {path: count for path, count in collections.Counter(site.paths()).items() if count > 1}
    assert resent == {"/a": 2, "/b": 3, "/c": 2, "/a?page=3": 2, "/c?page=2": 2, "/b?page=2": 2}
    assert not os.path.exists("out.csv.ignareo")


def test_a_refused_page_stops_the_job_until_it_is_repeated():
    refused = {"/a?page=2"}
    site = Site(lambda request: 401 if request.path in refused else linked(request))
    job = "run", site.url + "/a", "--next", "link", "--stop-after", 1, *ROWS
    assert (ignareo(*job).returncode, ids()) == (1, expected("a", 1))
    refused.clear()
    assert (ignareo(*job).returncode, ids()) == (0, expected("a"))


def test_duplicate_tasks_are_dropped_and_counted(shared_cluster):
    write("tasks.ndjson", (json.dumps({"task": "echo", "args": n, "once": str(n % 2)}) for n in range(3)))
    assert "dropped 1 task " in ignareo("run", "tasks.ndjson", "-o", "out.ndjson").stderr
    assert [result["value"] for result in results(pathlib.Path("out.ndjson").read_text())] == [0, 1]
    where = "--coordinator", shared_cluster.url
    batch = ignareo("submit", "tasks.ndjson", "--open", "--detach", *where).stdout.strip()
    assert "dropped 3 tasks" in ignareo("add", batch, "tasks.ndjson", *where).stderr
