"""Which tasks share an object, as the server that receives their requests sees it."""

import http.server
import threading

import pytest
from conftest import python, write_files

JOB = """
import functools, http.client
import ignareo

class Buyer:
    def __init__(self, ballast=0):
        self.cart, self.ballast = [], bytes(ballast)

    def buy(self, item):
        self.cart.append(item)
        connection = http.client.HTTPConnection("127.0.0.1", PORT)
        connection.request("POST", "/" + "".join(self.cart))
        connection.getresponse().close()

    __call__ = buy

    async def buy_async(self, item):
        self.buy(item)

class Agent:
    def buy(self, item):
        current.buy(item)

def closure():
    buyer = Buyer()
    return lambda item: buyer.buy(item)

def buy_for_current(item):
    current.buy(item)

def add(item):
    ignareo.add(Buyer().buy, item)

if __name__ == "__main__":
    with ignareo.Cluster(ship=True) as pool:
        current = Buyer()
        for item in "abc":
            CALLS
"""
NEW_OBJECTS = [
    "pool.submit(Buyer().buy, item).result()",
    "pool.spawn(Buyer(), item).get()",
    "pool.submit(Buyer(300_000).buy, item).result()",
    "pool.submit(functools.partial(Buyer().buy, item)).result()",
    "pool.submit(closure(), item).result()",
    "pool.submit(lambda item, buyer=Buyer(): buyer.buy(item), item).result()",
    "list(pool.map(Buyer().buy, [item]))",
    "pool.submit(add, item).result()",
    "current.cart.clear(); pool.submit(current.buy, item).result()",
    "current = Buyer(); pool.submit(buy_for_current, item).result()",
    "current = Buyer(); pool.submit(lambda item: current.buy(item), item).result()",
]


class Shop(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        self.server.orders.append(self.path[1:])
        self.send_response_only(204)
        self.end_headers()


@pytest.fixture
def orders(tmp_path, local_variables):
    pytest.importorskip("cloudpickle")

    def run(calls, head=""):
        write_files(tmp_path, {"job.py": head + JOB.replace("PORT", str(shop.server_port)).replace("CALLS", calls)})
        python(tmp_path, "job.py", **local_variables)
        return sorted(shop.orders)

    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Shop) as shop:
        shop.orders = []
        threading.Thread(target=shop.serve_forever, args=(0.01,), daemon=True).start()
        yield run
        shop.shutdown()


@pytest.mark.parametrize("calls", [*NEW_OBJECTS, "pool.submit(Buyer().buy_async, item).result()"])
def test_equal_objects_share_no_state(orders, calls):
    assert orders(calls) == ["a", "b", "c"]


def test_equal_objects_share_no_state_in_greenlets(orders):
    pytest.importorskip("gevent")
    received = orders("; ".join(NEW_OBJECTS), head="from gevent import monkey; monkey.patch_all()")
    assert received == sorted("abc" * len(NEW_OBJECTS))


def test_a_task_gets_the_state_at_its_submission(orders):
    assert orders("current.cart.append('x'); pool.submit(current.buy, item)") == ["xa", "xxb", "xxxc"]


@pytest.mark.parametrize("function", ["buy_for_current", "lambda item: current.buy(item)", "Agent().buy"])
def test_a_global_stays_shared_in_its_process(orders, function):
    assert orders(f"pool.submit({function}, item).result()") == ["a", "ab", "abc"]
