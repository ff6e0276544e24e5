"""With `processes=0`, a script does the same as on a `ThreadPoolExecutor` or with gevent: output, files, requests."""

import sys

import pytest
from conftest import WAIT_S, environment
from jupyter_client.manager import start_new_kernel
from scripts_with_shared_state import GEVENT, THREADS
from test_process_pool import observe

THREAD_POOL = "from concurrent.futures import ThreadPoolExecutor as Pool\n"
CLUSTER = "import functools, ignareo\nPool = functools.partial(ignareo.Cluster.local, processes=0)\n"
PATCH = "from gevent import monkey\nmonkey.patch_all()\n"
PLAIN_GEVENT = PATCH + "from gevent import spawn, joinall\nfinish = int\n"
GEVENT_CLUSTER = (
    PATCH + CLUSTER + "from ignareo import joinall\npool = Pool()\nspawn, finish = pool.spawn, pool.shutdown\n"
)


@pytest.mark.parametrize("name", THREADS)
def test_a_script_does_what_it_does_on_a_thread_pool(program, tmp_path, name):
    expected = observe(tmp_path / "threads", THREADS[name], THREAD_POOL)
    assert expected["stdout"] and expected["requests"]
    assert observe(tmp_path / "cluster", THREADS[name], CLUSTER) == expected


@pytest.mark.parametrize("name", GEVENT)
def test_a_script_does_what_it_does_with_plain_gevent(program, tmp_path, name):
    expected = observe(tmp_path / "gevent", GEVENT[name], PLAIN_GEVENT)
    assert expected["stdout"] and expected["requests"]
    assert observe(tmp_path / "cluster", GEVENT[name], GEVENT_CLUSTER) == expected


@pytest.mark.parametrize("patch", [PATCH, PATCH.replace("()", "(thread=False)")])
def test_an_initializer_runs_once_in_each_thread_under_gevent(program, tmp_path, patch):
    script = THREADS["each thread has its own login and database"]
    script = {"job.py": script["job.py"].replace("threading.current_thread().name[:6]", "n")}
    assert observe(tmp_path / "cluster", script, patch + CLUSTER) == observe(tmp_path / "threads", script, THREAD_POOL)


NOTEBOOK = """
import httpx
client, async_client, prices = httpx.Client(base_url=URL, cookies={"user": "ann"}), httpx.AsyncClient(), {}
# cell
def price(sku):
    prices[sku] = client.get(f"/page/{sku}").text[:14]
    print(f"got {sku}\\n", end="")
with Pool(4) as pool:
    list(pool.map(price, range(6)))
# cell
def price(sku):
    return client.get(f"/page/{sku}")
with Pool(4) as pool:
    print(pool.submit(price, 7).result(), sorted(prices.items()))
"""
COROUTINE = """
with Pool() as pool:
    print(pool.submit(async_client.get, URL + "/page/8").result())
"""


def test_a_notebook_with_a_global_client_does_what_it_does_on_a_thread_pool(program, tmp_path, shop):
    variables = environment(IPYTHONDIR=str(tmp_path), JUPYTER_RUNTIME_DIR=str(tmp_path))
    manager, kernel = start_new_kernel(startup_timeout=WAIT_S, cwd=tmp_path, env=variables)

    def run(*cells):
        """Returns the lines that each cell has printed, and the requests."""
        shop.requests.clear()
        printed = []
        for cell in cells:
            messages = []
            reply = kernel.execute_interactive(cell, output_hook=messages.append, timeout=WAIT_S)
            assert reply["content"]["status"] == "ok", reply["content"]
            printed.append(sorted("".join(one["content"].get("text", "") for one in messages).splitlines()))
        return printed, sorted((one.path, one.headers["Cookie"]) for one in shop.requests)

    try:
        run(f"import sys; assert sys.executable == {sys.executable!r}; URL = {shop.url!r}")
        expected = run(THREAD_POOL, *NOTEBOOK.split("# cell"))
        assert (len(expected[0][2]), len(expected[1])) == (6, 7)
        assert run(CLUSTER, *NOTEBOOK.split("# cell")) == expected
        # The second cluster uses the connection of the first, which is bound to its event loop.
        assert run(COROUTINE, COROUTINE)[0] == [["<Response [200 OK]>"]] * 2
    finally:
        kernel.stop_channels()
        manager.shutdown_kernel(now=True)
