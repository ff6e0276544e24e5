"""What `fetch` and `crawl` take and yield."""

import asyncio
import csv
import pickle
import warnings

import pandas
import pytest
from conftest import job_processes, python
from shop import BINARY, PAGES

from ignareo import Cluster, JobError, JobWarning, TaskError, Unreachable, crawl, fetch
from ignareo.batching import batches

pytestmark = pytest.mark.filterwarnings("error::ignareo.JobWarning")


def test_each_input_gets_its_response_or_its_error(shop, silent_url, place):
    inputs = [*shop.pages(1), *shop.orders(1), f"{shop.url}/binary/1", f"{shop.url}/gone", silent_url]
    results = sorted(fetch(inputs, attempts=1, cluster=place), key=lambda result: inputs.index(result.input))
    page, order, binary, gone, dead = results
    assert (page.ok, page.error, page.url, page.status_code, page.fields) == (True, None, inputs[0], 200, {})
    assert page.text.startswith("<h1>Tée 0") and page.headers["Content-Type"] == "text/html; charset=utf-8"
    assert order.input is inputs[1] and (order.status_code, order.json()) == (201, {"n": 0})
    assert binary.content == BINARY
    assert (gone.ok, gone.status_code, gone.text, gone.error.code) == (False, 404, "no such page", "http_status")
    assert (dead.ok, dead.status_code, dead.url, dead.error.code) == (False, None, silent_url, "connect")
    with pytest.raises(TaskError, match="404"):
        gone.json()
    assert pickle.loads(pickle.dumps(results)) == results


def test_results_are_the_rows_of_a_data_frame(shop):
    table = pandas.DataFrame(fetch([*shop.pages(2), f"{shop.url}/x"], extract={"title": "h1"})).sort_values("input")
    assert list(table) == ["input", "url", "ok", "status_code", "error", "title"]
    assert list(table.title.fillna("")) == ["Tée 0", "Tée 1", ""]
    assert list(table.status_code) == [200, 200, 404] and "404" in table.error.iloc[2]


def test_one_input_no_input_and_the_lines_of_a_file(shop):
    first, second = shop.pages(2)
    assert [page.url for page in fetch(first)] == [first]
    assert list(fetch([])) == []
    assert sorted(page.url for page in fetch(iter([f"{first}\n", "\n", f"{second}\r\n"]))) == [first, second]


def test_a_second_crawl_yields_each_page_too(shop, place):
    titles = [(page.input, page.fields) for page in crawl(shop.pages(1), extract={"title": "h1"}, cluster=place)]
    assert len(titles) == PAGES and dict(titles) == {url: {"title": f"Tée {n}"} for n, url in enumerate(shop.pages())}
    assert sorted(page.text[4:9] for page in crawl(shop.pages(1)[0], depth=1, cluster=place)) == [
        f"Tée {n}" for n in range(3)
    ]


def test_a_crawl_takes_a_file_of_sites(shop, tmp_path):
    [url], path = shop.pages(1), tmp_path / "sites.txt"
    path.write_text(f"{url}\n")
    assert [page.details["meta"]["site"] for page in crawl(path, max_pages_per_site=2)] == [url, url]


def test_pages_as_markdown(shop, place):
    pages = list(crawl(shop.pages(1), markdown=True, cluster=place))
    assert {page.url: page.markdown.splitlines()[0] for page in pages} == {
        url: f"# Tée {n}" for n, url in enumerate(shop.pages())
    }
    page, gone = sorted(
        fetch([*shop.pages(1), f"{shop.url}/gone"], markdown=True, cluster=place), key=lambda r: not r.ok
    )
    assert page["markdown"] == pages[0].markdown and (gone.markdown, gone.fields) == (None, {"markdown": None})


def test_a_cache_reports_changes_and_works_offline(shop, tmp_path):
    urls, cache = [*shop.pages(1), f"{shop.url}/gone"], tmp_path / "cache"
    page, gone = fetch(urls, cache=cache, ordered=True)
    assert (page.change, gone.change, page.text[:9]) == ("new", None, "<h1>Tée 0")
    assert list(page) == list(gone) == ["input", "url", "ok", "status_code", "error", "change", "text"]
    assert sorted(page.change for page in crawl(urls[0], cache=cache)) == ["new"] * (PAGES - 1) + ["same"]
    first, *_ = crawl(urls[0], cache=cache, offline=True, extract={"title": "h1"})
    assert first.fields == {"title": "Tée 0", "change": "same"}
    assert next(fetch(urls[0], extract={"change": "h1"})).change is None


def test_each_item_is_a_result(shop, place):
    first, second, third = shop.pages(3)
    links = list(fetch(first, each="a", extract={"to": "::url(href)"}, cluster=place))
    assert [(link.url, link.fields) for link in links] == [(first, {"to": second}), (first, {"to": third})]
    titles = list(crawl(first, follow="a:first-of-type", each="h1", depth=1, cluster=place))
    assert [(title.url, title["text"]) for title in titles] == [(first, "Tée 0"), (second, "Tée 1")]
    with pytest.warns(JobWarning, match="matched no link"):
        assert [page.fields for page in crawl(first, follow=["a.nope"], cluster=place)] == [{}]


def test_json_in_a_page_gives_python_values(shop, place):
    url = f"{shop.url}/data/1"
    [page] = fetch(url, extract={"offers": "script::json(/offers)"}, cluster=place)
    assert page.fields == {"offers": [{"price": 3.5}, {"price": 4}]}
    offers = fetch(url, each="script::json(/offers)", extract={"price": "/price"}, cluster=place)
    assert [offer["price"] for offer in offers] == [3.5, 4]


def test_a_crawl_downloads_only_pages(shop):
    assert [(page.ok, page.text[:2]) for page in crawl(f"{shop.url}/link?/binary/70000")] == [(True, "<a"), (True, "")]


def test_a_link_check_writes_its_report_and_warns(shop, place, tmp_path):
    url, report = f"{shop.url}/link?/gone", tmp_path / "dead.csv"
    with pytest.warns(JobWarning, match="1 dead link") as warned:
        pages = list(crawl(url, check_links=True, report=report, cluster=place))
    assert [warning.message.code for warning in warned] == ["dead_links"]
    assert [(page.status_code, page.fields) for page in pages] == [(200, {}), (404, {})]
    assert report.read_text().splitlines()[1:] == [f"{url},{shop.url}/gone,dead,status 404"]
    with pytest.warns(JobWarning), pytest.raises(JobError):
        list(crawl(url, check_links=True, fail_if="warnings>0", cluster=place))


def test_a_link_check_of_a_directory(tmp_path):
    site, report, output = tmp_path / "public", tmp_path / "dead.csv", tmp_path / "pages.csv"
    site.mkdir()
    (site / "a.html").write_text("<a href=https://docs.example/b#1-2></a><a href=#L3></a><a href=#gone></a>")
    (site / "b.html").write_text("<p>tea")
    flags = {"check_links": True, "public_url": "https://docs.example/", "exclude_fragment": ["^1-2$", "^L3$"]}
    with pytest.warns(JobWarning, match="1 dead link"):
        pages = list(crawl(site, report=report, **flags))
    assert {page.text for page in pages if page.url == "http://site.invalid/b.html"} == {"<p>tea"}
    assert "a.html#gone,dead" in report.read_text()
    with pytest.warns(JobWarning):
        assert len(list(crawl(site, output=output, **flags))) == len(output.read_text().splitlines()) - 1 == 3


def test_each_submitted_crawl_has_its_own_visited_set(shop, local, monkeypatch):
    monkeypatch.setattr(batches, "CRAWLS", 2)
    added = []
    with Cluster(local.url, token=local.token, on_added=added.append) as cluster:
        for name in "abc":
            cluster.submit("http", url=shop.pages(1)[0], crawl={}, extract={name: "h1"})
        cluster.map("http", [{"url": shop.pages(2)[1], "crawl": {"depth": 1}, "extract": {"d": "h1"}}])
        assert cluster.submit("echo", 1).result() == 1
    assert [sum(name in page.result() for page in added) for name in "abcd"] == [PAGES, PAGES, PAGES, 3]


def test_rows_of_all_pages_know_their_input(shop):
    rows = list(fetch([f"{shop.url}/list/{name}" for name in "ab"], next="/next", rows="/data"))
    assert sorted(row["id"] for row in rows) == [f"{name}{page}{n}" for name in "ab" for page in "123" for n in "01"]
    assert all(row.input == f"{shop.url}/list/{row['id'][0]}" and row["fields.url"] == "own" for row in rows)


def test_a_template_takes_rows(shop):
    template = {"task": "http", "args": {"url": shop.url + "/orders/{{n}}", "method": "POST", "json": {"n": "{{n}}"}}}
    results = list(fetch([{"n": "a"}, {"n": "b"}], template=template))
    assert len(results) == 2 and all(result.json() == result.input for result in results)


def test_files_are_written_as_by_the_command(shop, tmp_path):
    (saved,) = fetch(f"{shop.url}/binary/2", save=tmp_path / "files", output=tmp_path / "out.csv")
    assert (tmp_path / "files" / saved.fields["path"]).read_bytes() == 2 * BINARY
    assert [row["status"] for row in csv.DictReader((tmp_path / "out.csv").read_text().splitlines())] == ["ok"]


@pytest.mark.parametrize("job", [fetch, crawl])
def test_no_secret_is_on_the_command_line(shop, job, place):
    warnings.filterwarnings("ignore", "this crawl has credentials")
    shop.held.add("/page/1")
    headers = {"X-Key": "{{$secret.KEY}}", "Authorization": "Bearer hidden-1"}
    urls = [f"{shop.url}/page/0?hidden-2", f"{shop.url}/page/1"]
    with job(urls, headers=headers, cookies={"id": "hidden-3"}, secret={"KEY": "hidden-4"}, cluster=place) as results:
        next(results)
        (line,) = job_processes().values()
    assert "hidden" not in line and (place is None or place.command_environment()["IGNAREO_TOKEN"] not in line)
    sent = next(request.headers for request in shop.requests if request.path.startswith("/page/0"))
    assert [sent["Authorization"], sent["Cookie"], sent["X-Key"]] == ["Bearer hidden-1", "id=hidden-3", "hidden-4"]


@pytest.mark.parametrize("job", [fetch, crawl])
def test_a_wrong_keyword_is_named_at_the_call(shop, job):
    with pytest.raises(TypeError, match="'max_pagse'; did you mean max_pages="):
        job(shop.url, max_pagse=None)


@pytest.mark.parametrize(
    "flags", [{"limit": "fast"}, {"fresh": "yes"}, {"timeout": (3, 5)}, {"data": {"a": 1}}, {"detach": True}]
)
def test_a_wrong_value_names_its_keyword(shop, flags):
    with pytest.raises(ValueError, match=f"^{min(flags)}=: "):
        list(fetch(shop.url, **flags))
    assert not shop.requests


def test_an_invalid_input_is_refused_unless_it_may_be_skipped(shop):
    with pytest.raises(ValueError, match=r"(?s)input 2.*skip_invalid="):
        list(fetch([*shop.pages(1), "no url"]))
    assert not shop.requests
    results = fetch([*shop.pages(1), "no url"], skip_invalid=True)
    assert {result.input: result.ok for result in results} == {shop.pages(1)[0]: True, "no url": False}


def test_a_warning_points_at_the_loop(shop):
    with pytest.warns(JobWarning, match="price matched nothing") as caught:
        pages = list(fetch(shop.pages(), extract={"price": ".price"}))
    assert [(warning.filename, warning.message.code) for warning in caught] == [(__file__, "no_match")]
    with pytest.warns(JobWarning, match='columns="value.body"'):
        assert pages[0].text == ""
    (page,) = fetch(shop.pages(1), extract={"title": "h1"}, columns="value.body")
    assert page.fields["title"] in page.text
    with pytest.warns(JobWarning, match="nothing was sent"):
        fetch(shop.pages())


def test_a_stopped_job_raises_after_its_results(shop):
    shop.statuses = {f"/page/{n}": 401 for n in range(5, 500)}
    results = []
    with pytest.raises(JobError, match="401"):
        results.extend(fetch(shop.pages(500), stop_after=3, limit=1))
    # Each shard has its own connection, so results that finish close together can overtake each other.
    assert sorted(page.url for page in results if page.ok) == shop.pages(5)
    # A denial that overtakes the last success is not part of the streak, and is reported.
    assert sum(not page.ok for page in results) < 3


def test_a_condition_and_a_missing_cluster_raise(shop, silent_url):
    with pytest.raises(JobError, match="error>0"):
        list(fetch(f"{shop.url}/gone", fail_if="error>0"))
    with pytest.raises(Unreachable):
        list(fetch(shop.url, cluster=silent_url))


def test_async_for_leaves_the_event_loop_free(shop):
    async def urls():
        for url in shop.pages():
            yield url

    async def release():
        while "/page/0" not in shop.paths:
            await asyncio.sleep(0.005)
        shop.released.set()

    async def main():
        shop.held.add("/page/0")
        releasing = asyncio.create_task(release())
        pages = [page async for page in fetch(urls(), timeout=20, attempts=1)]
        await releasing
        # As in a notebook, whose cells run inside an event loop.
        return pages + list(crawl(shop.pages(1)))

    assert sorted(page.url for page in asyncio.run(main()) if page.ok) == sorted(2 * shop.pages())


@pytest.mark.parametrize("head", ["", "from gevent import monkey; monkey.patch_all()"])
def test_a_script_needs_no_guard_and_none_of_the_client(shop, tmp_path, head):
    script = f"{head}\nimport sys, ignareo\nprint(len(list(ignareo.fetch({shop.pages()}))), *sys.modules)"
    done = python(tmp_path, "-W", "always::ResourceWarning", "-c", script)
    count, *modules = done.stdout.split()
    assert (int(count), done.stderr) == (PAGES, "")
    assert not {"ignareo.cluster", "ignareo.futures", "ignareo.local", "cloudpickle", "asyncio"} & set(modules)
