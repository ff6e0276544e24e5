"""`Transport` and `AsyncTransport` with both libraries: first with a fake gate, and then with real ones."""

import asyncio
import gc
import pickle
import textwrap
import types

import pytest
from conftest import WAIT_S, python, until
from fake_gate import FakeGate
from limited_site import serving_site

from ignareo import AsyncTransport, Transport
from ignareo.gate import holds
from ignareo.gate.client import source
from ignareo.worker import failures

HOST = "127.0.0.1"


@pytest.fixture(params=["httpx", "httpx2"])
def library(request):
    return pytest.importorskip(request.param)


@pytest.fixture
def gate(monkeypatch):
    gate = FakeGate()
    monkeypatch.setattr(source, "node", lambda: gate)
    monkeypatch.setattr(holds, "_reported", {})
    return gate


@pytest.fixture(params=["sync", "async"])
def get(request, library, gate):
    def get(url, *limit, timeout=WAIT_S, **options):
        with library.Client(transport=Transport(*limit, **options)) as client:
            return client.get(url, follow_redirects=True, timeout=timeout)

    async def get_async(url, *limit, timeout=WAIT_S, **options):
        async with library.AsyncClient(transport=AsyncTransport(*limit, **options)) as client:
            return await client.get(url, follow_redirects=True, timeout=timeout)

    return get if request.param == "sync" else lambda *args, **options: asyncio.run(get_async(*args, **options))


def run(directory, text, *arguments, **variables):
    (directory / "job.py").write_text(textwrap.dedent(text))
    return python(directory, "job.py", *arguments, **variables)


def test_each_redirect_has_a_permit_and_reports_its_response(get, gate, site, library):
    response = get(f"{site.url}/302?Location={site.url.replace(HOST, 'localhost')}/429%3FRetry-After=7", "5/s")
    assert type(response) is library.Response and (response.status_code, response.text) == (429, "1")
    assert gate.story == [HOST, 302, "localhost", 429]
    assert (gate.messages[0]["limit"], gate.messages[0]["timeout_s"]) == ({"rate_per_s": 5}, WAIT_S)
    assert gate.messages[3]["response"]["headers"]["retry-after"] == "7"


def test_only_failures_of_the_host_are_reported_as_such(get, gate, site, silent_url, library):
    for url, error in [(silent_url, "ConnectError"), (site.url.replace("http", "https"), "ConnectError")]:
        with pytest.raises(getattr(library, error)):
            get(url)
    with pytest.raises(library.ReadTimeout):
        get(f"{site.url}/hold", timeout=0.2)
    assert gate.story[:4] == [HOST, "connect", HOST, None] and gate.story[5] == "timeout"


def test_proxy_variables_apply_unless_a_keyword_overrides_them(get, site, monkeypatch):
    with serving_site() as proxy:
        monkeypatch.setenv("http_proxy", proxy.url)
        monkeypatch.setenv("no_proxy", "localhost")
        get(f"{site.url}/201")
        get(f"{site.url.replace(HOST, 'localhost')}/202")
        get(f"{site.url}/203", trust_env=False)
        get(f"{site.url}/206", proxy=site.url)
    assert (list(proxy.counts), list(site.counts)) == ([f"{site.url}/201"], ["/202", "/203", f"{site.url}/206"])


def test_a_streamed_response_holds_its_slot_until_it_is_closed_or_dropped(library, gate, site):
    with library.Client(transport=pickle.loads(pickle.dumps(Transport(1, retries=1)))) as client:
        with client.stream("GET", f"{site.url}/200"):
            assert gate.story == [HOST]
        with client.stream("GET", f"{site.url}/503"):
            assert gate.story == [HOST, 200, HOST, 503]
        client.send(client.build_request("GET", f"{site.url}/201"), stream=True)
        gc.collect()
    assert gate.story[4:] == [HOST, 201] and gate.messages[0]["limit"] == {"concurrency": 1}


@pytest.mark.parametrize("limit, is_held", [("auto", False), (None, False), ("auto,20/s", False), ("auto,2", True)])
def test_an_adaptive_limit_counts_open_streams_only_with_a_number(library, gate, site, limit, is_held):
    expected = [HOST] if is_held else [HOST, 200]
    with library.Client(transport=Transport(limit)) as client, client.stream("GET", f"{site.url}/200") as response:
        assert gate.story == expected and response.read() == b"1"

    async def stream():
        client = library.AsyncClient(transport=AsyncTransport(limit))
        async with client, client.stream("GET", f"{site.url}/200") as response:
            assert gate.story[2:] == expected and await response.aread() == b"2"

    asyncio.run(stream())


@pytest.mark.parametrize("alias", ["", "import httpx2; Transport(); httpx2.alias_httpx()"])
def test_transports_have_the_base_classes_of_libraries_that_are_imported_later(tmp_path, alias):
    script = f"""
        from ignareo import AsyncTransport, Transport
        {alias}
        transports = Transport(), AsyncTransport()
        import httpx, httpx2
        for library in (httpx, httpx2):
            for base in (library.BaseTransport, library.AsyncBaseTransport):
                print(*(isinstance(transport, base) for transport in transports))
    """
    assert run(tmp_path, script).stdout == "True False\nFalse True\n" * 2


def test_wrong_arguments_raise_at_once(library):
    with pytest.raises(TypeError, match="verfy"):
        Transport(verfy=False)
    with pytest.raises(ValueError, match="not a valid limit"):
        AsyncTransport("5 per second")


def test_a_notice_warns_once_and_is_no_permit(get, gate, site, caplog, monkeypatch):
    receive = gate.receive

    def hold_first(line):
        if not gate.messages and b'"notice":true' in line:
            gate.take([b'{"permit":1,"held":"quota","remaining_s":55}'])
            gate.replies.append({"expires_ms": 0})
        receive(line)

    monkeypatch.setattr(gate, "_send", hold_first)
    get(f"{site.url}/200")
    get(f"{site.url}/200")
    assert len(caplog.records) == 1 and all(word in caplog.text for word in (HOST, "quota", "55 s"))
    assert gate.story == [HOST, HOST, 200, HOST, 200] and "notice" not in gate.messages[3]


def test_threads_and_coroutines_of_a_script_share_a_limit_without_requests(program, site, tmp_path):
    script = """
        import asyncio, sys, threading
        sys.modules["requests"] = sys.modules["httpx2"] = None
        import httpx, ignareo
        client = httpx.Client(transport=ignareo.Transport("40/s"))
        async def main(url):
            threads = [threading.Thread(target=client.get, args=[url]) for _ in range(10)]
            for thread in threads: thread.start()
            async with httpx.AsyncClient(transport=ignareo.AsyncTransport("40/s")) as other:
                tasks = [asyncio.create_task(other.get(url)) for _ in range(10)]
                await asyncio.sleep(0)
                client.get(url)  # It blocks the loop while coroutines wait.
                await asyncio.gather(*tasks)
            for thread in threads: thread.join()
        for _ in range(2): asyncio.run(main(sys.argv[1]))
    """
    assert run(tmp_path, script, f"{site.url}/200").stderr == ""
    assert (len(site.arrivals), site.span > 0.8) == (42, True)


def test_the_event_loop_runs_while_the_gate_is_frozen_and_a_cancelled_request_is_not_sent(program, site, tmp_path):
    script = """
        import asyncio, os, signal, sys, httpx, ignareo
        from ignareo.gate.client import source
        async def main(url):
            async with httpx.AsyncClient(transport=ignareo.AsyncTransport(1)) as client:
                os.kill(source.get().pid, signal.SIGSTOP)
                # Their lines exceed the pipe's buffer.
                tasks = [asyncio.create_task(client.get(url)) for _ in range(1000)]
                await asyncio.sleep(0.01)
                for task in tasks[1:]: task.cancel()
                await asyncio.wait(tasks[1:])
                os.kill(source.get().pid, signal.SIGCONT)
                print((await tasks[0]).text, (await client.get(url)).text)
        asyncio.run(main(sys.argv[1]))
    """
    done = run(tmp_path, script, f"{site.url}/200")
    assert (done.stdout, done.stderr) == ("1 2\n", "")


def test_the_package_works_without_either_library(tmp_path):
    script = """
        import sys
        sys.modules.update(httpx=None, httpx2=None, requests=None)
        from ignareo import *
        Transport("5/s", verify=False).close()
    """
    assert run(tmp_path, script).stderr == ""


def test_a_limit_and_a_warning_hold_across_the_tasks_of_a_cluster(program, site, tmp_path):
    script = """
        import sys, httpx, ignareo
        client = httpx.Client(transport=ignareo.Transport("40/s"))
        async_client = httpx.AsyncClient(transport=ignareo.AsyncTransport("40/s"))
        def visit(url): return client.get(url).status_code
        async def visit_async(url): return (await async_client.get(url)).status_code
        if __name__ == "__main__":
            urls = [sys.argv[1] + "/200"] * 15
            with ignareo.Cluster.local(processes=2) as cluster:
                print(*{*cluster.map(visit, urls[:4]), *cluster.map(visit_async, urls[:4])})
                cluster.submit(visit, sys.argv[1] + "/429?Retry-After=8").result()
                maps = [cluster.map(one, urls) for one in (visit, visit_async)]
                print(*{status for statuses in maps for status in statuses})
    """
    done = run(tmp_path, script, site.url)
    (warning,) = done.stderr.splitlines()
    assert done.stdout == "200\n200\n" and HOST in warning and "Retry-After" in warning
    assert site.arrivals[-1].time - site.arrivals[8].time > 8.5


def report_hold(host):
    holds.reporter(host)({"held": "quota", "remaining_s": 9})


def test_a_remote_workers_warning_reaches_its_client(shipping, caplog):
    shipping.submit(report_hold, "api.example").result(WAIT_S)
    until(lambda: "requests to api.example have waited" in caplog.text)


class SDKError(Exception):
    def __init__(self, **attributes):
        vars(self).update(attributes)


@pytest.mark.parametrize(
    "attributes",
    [
        {"response": types.SimpleNamespace(status_code=429, headers={"Retry-After": "7"})},
        {"http_status": 429, "headers": {"Retry-After": "7"}},
    ],
)
def test_an_sdks_error_for_a_429_has_the_code_http_status(attributes):
    described = failures.describe(SDKError(**attributes))
    assert (described["code"], described["response"]["headers"]) == ("http_status", {"retry-after": "7"})
    assert failures.describe(SDKError(status_code=400))["code"] is None


@pytest.mark.parametrize("status, code", [(429, "http_status"), (404, None)])
def test_only_a_429_of_httpx2_has_a_code_so_that_other_statuses_are_still_retried(status, code):
    httpx2 = pytest.importorskip("httpx2")
    with pytest.raises(httpx2.HTTPStatusError) as raised:
        httpx2.Response(status, request=httpx2.Request("GET", "http://shop.example/")).raise_for_status()
    assert failures.describe(raised.value)["code"] == code


def order_and_be_refused(path):
    with open(path, "a") as file:
        file.write("x")
    raise SDKError(response=types.SimpleNamespace(status_code=429, headers={}))


@pytest.mark.parametrize("repeatable, calls", [(False, "x"), (True, "xx")])
def test_an_sdks_429_is_retried_only_if_the_task_is_repeatable(shipping, tmp_path, repeatable, calls):
    future = shipping.options(attempts=2, repeatable=repeatable).submit(order_and_be_refused, tmp_path / "calls")
    assert (future.exception(WAIT_S).code, (tmp_path / "calls").read_text()) == ("http_status", calls)
