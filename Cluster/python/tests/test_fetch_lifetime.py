"""How a job of `fetch` or `crawl` stops, resumes, and keeps its memory bounded."""

import asyncio
import itertools
import json
import os
import signal
import subprocess
import sys
import threading
from pathlib import Path

import pytest
from conftest import PROGRAM, environment, is_alive, job_processes, python, until
from shop import PAGES

from ignareo import Cluster, JobError, JobWarning, UnknownOutcome, crawl, fetch
from ignareo.jobs import inputs

pytestmark = pytest.mark.filterwarnings("error::ignareo.JobWarning")


def test_leaving_the_loop_stops_the_job(shop, place):
    results = fetch(shop.pages(), limit="1/min", cluster=place, name="left")
    for _ in results:
        assert job_processes()
        break
    assert not job_processes() and len(shop.requests) == 1
    with pytest.raises(JobError, match="loop was left"):
        list(results)
    if place:
        listing = subprocess.check_output([PROGRAM, "batches", "--json"], env=place.command_environment())
        assert [batch["state"] for batch in json.loads(listing)["batches"] if batch.get("name") == "left"] == [
            "cancelled"
        ]


def test_a_job_can_be_read_in_parts(shop):
    results = iter(fetch(shop.pages()))
    assert len([*itertools.islice(results, 3), *results]) == PAGES


@pytest.mark.parametrize("is_cancelled", [False, True])
def test_leaving_an_async_loop_stops_the_job(shop, is_cancelled):
    results = fetch(shop.pages(), limit="1/min")

    async def read():
        async for _ in results:
            if not is_cancelled:
                break
            asyncio.current_task().cancel()

    async def main():
        await asyncio.gather(read(), return_exceptions=True)
        until(lambda: not job_processes())

    asyncio.run(main())
    assert len(shop.requests) == 1


def test_another_thread_can_close_it(shop):
    shop.held.add("/page/0")
    results = fetch(shop.pages(1))
    closing = threading.Thread(target=lambda: until(lambda: shop.requests) and results.close())
    closing.start()
    assert list(results) == []
    closing.join()


@pytest.mark.parametrize("job", ["fetch", "crawl", "orders"])
def test_a_killed_script_stops_its_job_and_repeats_no_request(shop, tmp_path, job, place):
    function, given = {"fetch": (fetch, shop.pages()), "crawl": (crawl, shop.pages(1))}.get(
        job, (fetch, shop.orders(PAGES))
    )
    script = f"""
import os, sys, ignareo
for number, result in enumerate(ignareo.{function.__name__}({given}, limit="10/s", resume="job")):
    if number == 3:
        if os.fork():  # The child outlives the script, and must not keep the job alive.
            print(flush=True)
        sys.stdin.read()
        os._exit(0)
"""
    variables, pipe = environment(**place.command_environment() if place else {}), subprocess.PIPE
    with subprocess.Popen([sys.executable, "-c", script], cwd=tmp_path, env=variables, stdin=pipe, stdout=pipe) as run:
        run.stdout.readline()
        (program,) = job_processes(run.pid)
        run.kill()
        until(lambda: not is_alive(program))
    assert len(shop.requests) < PAGES
    for _ in range(2):
        results = list(function(given, resume=tmp_path / "job", cluster=place))
        assert len({result.url for result in results if result.ok and result.text}) == len(results) == PAGES
        assert len(set(shop.paths)) == len(shop.paths)


def test_stored_results_come_first_and_failed_reads_run_again(shop, tmp_path, place):
    shop.statuses["/page/0"] = 404
    assert sum(page.ok for page in fetch(shop.pages(3), resume=tmp_path, cluster=place)) == 2
    shop.statuses, shop.requests = {}, []
    results = list(fetch(reversed(shop.pages(4)), resume=tmp_path, cluster=place))
    assert [page.url[-1] for page in results[:2]] == ["2", "1"]
    assert len(results) == 4 and all(page.ok and page.input == page.url for page in results)
    assert sorted(shop.paths) == ["/page/0", "/page/3"]


def test_a_resumed_crawl_continues_below_a_page_that_had_failed(shop, tmp_path):
    shop.statuses["/page/1"] = 400
    assert len(list(crawl(shop.pages(1), resume=tmp_path))) < PAGES
    shop.statuses = {}
    assert sorted(page.url for page in crawl(shop.pages(1), resume=tmp_path)) == sorted(shop.pages())


@pytest.mark.parametrize("flags", [{"headers": {"Accept": "a/b"}}, {"arg": {"headers": {"Accept": "a/b"}}}])
def test_a_changed_keyword_repeats_no_write(shop, tmp_path, flags):
    (tmp_path / "results-mine").touch()
    list(fetch(shop.orders(2), resume=tmp_path))
    with pytest.warns(JobWarning, match="old results of 2 rows"):
        assert len(list(fetch(shop.orders(3), resume=tmp_path, **flags))) == 3
    assert shop.requests[-1].headers["Accept"] == "a/b"
    assert len(shop.requests) == 3 and (tmp_path / "results-mine").exists()


def test_a_killed_program_raises_and_its_write_is_not_repeated(shop, tmp_path):
    shop.held.add("/orders/1")
    results = fetch(shop.orders(3), resume=tmp_path, limit=1)
    next(results)
    until(lambda: "/orders/1" in shop.paths)
    os.kill(*job_processes(), signal.SIGKILL)
    with pytest.raises(JobError, match="signal 9"):
        list(results)
    errors = [(order.input["json"]["n"], type(order.error)) for order in fetch(shop.orders(3), resume=tmp_path)]
    assert errors == [(0, type(None)), (1, UnknownOutcome), (2, type(None))] and len(shop.requests) == 3


def test_an_endless_input_goes_in_chunks_under_one_rate_limit(shop, tmp_path, monkeypatch):
    monkeypatch.setattr(inputs, "CHUNK", 1)
    monkeypatch.setattr(inputs, "WHOLE", 100)
    urls = (f"{shop.url}/page/{n}" for n in itertools.count())
    with pytest.warns(JobWarning) as caught:
        pages = list(itertools.islice(fetch(urls, limit="2/s", extract={"price": ".price"}), 3))
    assert [page.input for page in pages] == shop.pages(3) and len(caught) == 1
    assert shop.requests[2].time - shop.requests[0].time >= 1
    assert len(list(fetch(urls, first=2))) == 2
    with pytest.raises(ValueError, match="resume= needs all inputs"):
        next(fetch(urls, resume=tmp_path))


def test_unread_results_take_no_memory(shop):
    def resident(pid):
        return int(Path(f"/proc/{pid}/statm").read_text().split()[1]) * os.sysconf("SC_PAGE_SIZE")

    count, size = 400, 256_000
    results = fetch([f"{shop.url}/binary/{size // 256}"] * count, limit=2)
    next(results)
    processes = [os.getpid(), *job_processes()]
    before = sum(map(resident, processes))
    until(lambda: len(shop.requests) == count)
    assert sum(map(resident, processes)) - before < count * size / 2
    assert [len(result.content) for result in results] == [size] * (count - 1)


@pytest.mark.parametrize("id_column", [None, "id"])
def test_integers_that_became_floats_repeat_no_write(shop, tmp_path, id_column):
    def orders(number):
        return [{"id": number(n), "url": f"{shop.url}/orders", "json": {"n": number(n)}} for n in (1, 2)]

    list(fetch(orders(int), method="POST", resume=tmp_path, id_column=id_column))
    with pytest.warns(JobWarning, match="only in spelling"):
        results = list(fetch(orders(float), method="POST", resume=tmp_path, id_column=id_column))
    assert len(results) == len(shop.requests) == 2


def test_resume_does_not_ignore_the_state_of_an_output(shop, tmp_path):
    list(fetch(shop.orders(1), output=tmp_path / "out.csv"))
    with pytest.raises(ValueError, match="only_new="):
        list(fetch(shop.orders(1), output=tmp_path / "out.csv", resume=tmp_path))
    assert len(list(fetch(shop.orders(2), output=tmp_path / "out.csv", only_new=True))) == len(shop.requests) == 2


def test_a_remembered_job_outlives_a_local_cluster(shop, tmp_path):
    with Cluster.local() as cluster:
        next(fetch(shop.orders(3), limit="1/s", resume=tmp_path, cluster=cluster))
    with Cluster.local() as cluster:
        assert [order.ok for order in fetch(shop.orders(3), resume=tmp_path, cluster=cluster)] == [True] * 3
    assert len(shop.requests) == 3


def test_a_widened_crawl_warns_of_the_links_that_it_had_skipped(shop, tmp_path):
    list(crawl(shop.pages(1), resume=tmp_path, depth=1))
    with pytest.warns(JobWarning, match="fresh="):
        list(crawl(shop.pages(1), resume=tmp_path))
    assert len(list(crawl(shop.pages(1), resume=tmp_path, fresh=True))) == PAGES


def test_a_later_chunk_knows_what_the_earlier_ones_did(shop, monkeypatch):
    monkeypatch.setattr(inputs, "CHUNK", 2)
    with pytest.raises(ValueError, match=r"(?s)up to number 2 were sent.*input 3"):
        list(fetch(iter([*shop.orders(2), None])))
    shop.statuses, shop.requests = {f"/page/{n}": 401 for n in range(PAGES)}, []
    with pytest.raises(JobError, match="credentials"):
        list(fetch(iter(shop.pages()), stop_after=5))
    assert len(shop.requests) == 6


def test_an_async_input_may_wait_for_results_and_reuse_its_dictionary(shop, monkeypatch):
    monkeypatch.setattr(inputs, "CHUNK_S", 0.05)

    async def main():
        has_result, results = asyncio.Event(), []

        async def requests():
            request = {}
            for number, request["url"] in enumerate(shop.pages(4)):
                if number == 2:
                    await has_result.wait()
                yield request

        async for result in fetch(requests()):
            has_result.set()
            results.append((result.input["url"], result.url))
        return results

    assert sorted(asyncio.run(asyncio.wait_for(main(), 60))) == [(url, url) for url in shop.pages(4)]


def test_a_second_reader_gets_an_error(shop):
    results = fetch(shop.pages())

    async def read():
        return [result async for result in results]

    async def main():
        return await asyncio.gather(read(), read(), return_exceptions=True)

    first, second = asyncio.run(main())
    assert isinstance(second, RuntimeError) and (isinstance(first, JobError) or len(first) == PAGES)


def test_a_comprehension_that_fails_in_a_notebook_stops_its_job(shop, tmp_path):
    script = f"""
from IPython import InteractiveShell
from conftest import job_processes
cell = "import ignareo; [1 / 0 for _ in enumerate(ignareo.fetch({shop.pages(2)}, limit='1/min'))]"
result = InteractiveShell.instance().run_cell(cell)
assert isinstance(result.error_in_exec, ZeroDivisionError) and not job_processes()
"""
    python(Path(__file__).parent, "-c", script, IPYTHONDIR=str(tmp_path))


def test_a_cancelled_input_is_not_taken_for_its_end(shop):
    async def urls():
        yield shop.pages(1)[0]
        raise asyncio.CancelledError

    async def read():
        return [result async for result in fetch(urls())]

    with pytest.raises(asyncio.CancelledError):
        asyncio.run(read())
