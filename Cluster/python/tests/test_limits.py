"""The limits of functions, and the `Retry-After` in their errors."""

import functools
import itertools
import json

import calls
import pytest
from conftest import WAIT_S

from ignareo import Cluster, limits, task, tasks


@pytest.mark.parametrize(
    ("given", "expected"),
    [
        ("5/s", {"rate_per_s": 5}),
        ("30/min,2", {"rate_per_s": 0.5, "concurrency": 2}),
        ("auto, 7200/h", {"auto": True, "rate_per_s": 2}),
        (3, {"concurrency": 3}),
        ({"auto": True}, {"auto": True}),
        ("none", None),
    ],
)
def test_a_limit_has_the_syntax_of_the_flag(given, expected):
    assert limits.parse(given) == expected


@pytest.mark.parametrize("given", ["", "5/day", "5/s,6/s", "0/s", "nan/s", "inf/s", "fast", 0, 2.5, True, "auto,"])
def test_a_bad_limit_is_refused_where_it_is_written(given, shipping):
    for use in (functools.partial(Cluster, shipping.url), task, shipping.options):
        with pytest.raises(ValueError, match="is not a valid limit"):
            use(limit=given)


@task(limit="2/s")
def price(sku):
    return sku


def test_a_limit_without_a_key_counts_the_tasks_of_whatever_set_it():
    def key(fn, **fields):
        return json.loads(tasks.prepare(fn, tasks.checked_fields(fields))((1,), {})[0]).get("key")

    assert key(price) == "price"
    assert key(price, limit=2) == key("echo", limit=2) == tasks.program_name()
    assert key("http", limit=2) == "@host"
    assert (key(price, key="ann"), key(price, limit="none")) == ("ann", None)


def test_a_rate_limit_paces_functions(shipping, site):
    list(shipping.options(limit="10/s").map(calls.with_urllib, [f"{site.url}/200"] * 9, itertools.repeat(WAIT_S)))
    # The first task may still have imports to do.
    assert site.arrivals[-1].time - site.arrivals[3].time > 0.25


def test_a_retry_waits_for_the_retry_after_of_any_library(shipping, site):
    functions = [calls.with_urllib, calls.with_requests, calls.with_httpx, calls.with_aiohttp, calls.with_own_error]
    cases = [(one, f"/429/1?Retry-After=2&By={one.__name__}") for one in functions]
    cases += [(calls.with_requests, f"/{status}/1?Retry-After=2") for status in (403, 503)]
    retrying = shipping.options(attempts=2, repeatable=True)
    for future in [retrying.submit(function, site.url + path, WAIT_S) for function, path in cases]:
        future.result(WAIT_S)
    for _, path in cases:
        first, second = (arrival.time for arrival in site.arrivals if arrival.path == path)
        assert second - first >= 2, path


def test_a_403_without_retry_after_is_final(shipping, site):
    future = shipping.options(attempts=2, repeatable=True).submit(calls.with_requests, f"{site.url}/403/1", WAIT_S)
    assert (future.exception(WAIT_S).details["retryable"], len(site.arrivals)) == (False, 1)


def test_retry_after_holds_the_tasks_of_the_key_that_wait_for_a_process(cluster_of_one_slot, site):
    url = f"{site.url}/429/1?Retry-After=1"
    futures = [cluster_of_one_slot.submit(calls.with_urllib, url, WAIT_S) for _ in range(20)]
    assert [future.exception(WAIT_S) is None for future in futures].count(True) == 19
    assert site.arrivals[1].time - site.arrivals[0].time >= 1


@pytest.fixture
def cluster_of_one_slot(program):
    """The client has no `max_workers`, so tasks queue on the node."""
    with Cluster.local(1, processes=1) as local, Cluster(local.url, token=local.token, ship=True, key="api") as cluster:
        yield cluster
