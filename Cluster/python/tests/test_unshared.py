"""The warning about globals through which a script for threads talks to its tasks."""

import textwrap

import pytest

from ignareo.capture import unshared

ADDITIONS = [
    "rows.append(x)",
    "rows.extend(map(str, x))",
    "rows[x] = x",
    "rows[str(x).lower(), 1] = other[x]",
    "rows[x] += 1",
    "rows[x].append(x)",
    "rows[x]['price'] = x",
    "rows.setdefault(x, []).append(len(x))",
    "rows.setdefault(str(x), x)",
    "rows.update({x: 1})",
    "global rows; rows += [x, x]",
    "[rows.append(one) for one in x]",
    "x.add_done_callback(rows.append)",
    "rows.append(x.rows)",
]
READS = [
    "return rows[x]",
    "other[x] = rows",
    "other[rows[x]] = 1",
    "rows[x] = x; return rows[x]",
    "rows[x] = rows.get(x, 0) + 1",
    "if x not in rows: rows.add(x)",
    "rows.append(x); return len(rows)",
    "rows.append(x); return rows.pop()",
    "rows['token'] = x; print(headers=rows)",
    "rows.append(x); return [one for one in rows]",
    "return rows.setdefault(x, [])",
    "rows.setdefault(x, str(x)).get(x)",
    "return rows < x < other",
    "x += rows",
    "other.append(x)",
]


def is_reported(body, value, module="__main__", nested=()):
    scope = {}
    exec(f"def task(x):\n    {body}", scope)
    return bool(list(unshared.find({(module, "rows"): value}, [scope["task"].__code__], nested)))


@pytest.mark.parametrize("body", ADDITIONS + READS)
def test_only_a_collection_that_is_never_read_is_reported(body):
    assert is_reported(body, {}) == (body in ADDITIONS)


def test_a_collection_that_may_work_is_not_reported():
    class Table(dict):
        """It might write to a database."""

    rows = []
    assert is_reported("store.rows.append(x)", rows, "store")
    assert not is_reported("store.rows.append(x); from store import rows", rows, "store")
    assert not is_reported("rows.append(x)", rows, nested={id(rows)})
    assert not is_reported("rows[x] = x", Table())


def test_each_variable_is_named_once(run_job):
    store = """
    import threading
    prices, cache, stop = {}, {}, threading.Event()

    def record(sku):
        prices[sku] = 1

    def cached(sku):
        return cache.get(sku)
    """
    job = """
    import threading
    from sys import path
    import store
    from ignareo import Cluster
    from store import cache as remembered

    results, called_off, unused = [], threading.Event(), threading.Event()

    def scrape(sku):
        if not called_off.is_set() and not store.stop.is_set():
            store.record(sku)
            results.append(store.cached(sku))
            remembered[sku] = sku
            path.append(sku)

    if __name__ == "__main__":
        with Cluster(ship=True) as cluster:
            for sku in "abc":
                cluster.submit(scrape, sku).result()
                results.append(sku)
    """
    _, errors = run_job(textwrap.dedent(job), store=store)
    named = [line.partition(" copy of ")[2].partition(",")[0] for line in errors.splitlines()]
    assert named == ["the Event called_off", "results", "store.prices", "the Event store.stop"]
    assert all("Cluster.local(processes=0)" in line for line in errors.splitlines())
