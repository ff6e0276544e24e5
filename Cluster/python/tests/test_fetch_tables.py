"""`fetch` for a DataFrame: results in the order of its rows, and its records as inputs."""

import asyncio
import json
import random
import threading
import tracemalloc

import numpy
import pandas
import pytest
from conftest import python, recipe, until

import ignareo
from ignareo.jobs.ordering import Ordering


def release_after(shop, count):
    threading.Thread(target=lambda: until(lambda: len(shop.requests) >= count) and shop.released.set()).start()


def test_ordered_results_fill_a_column(shop, place):
    table = pandas.DataFrame({"url": [*shop.pages(), shop.url + "/missing", None, shop.pages()[3]]})
    shop.held = {"/page/0"}
    release_after(shop, 22)
    pages = ignareo.fetch(table["url"], extract={"title": "h1"}, ordered=True, skip_invalid=True, cluster=place)
    table["title"] = [page.fields["title"] if page.ok else "" for page in pages]
    assert list(table["title"]) == [*(f"Tée {number}" for number in range(20)), "", "", "Tée 3"]


def test_the_guides_column(shop, tmp_path):
    pandas.DataFrame({"url": shop.pages()}).to_csv(tmp_path / "rows.csv")
    python(tmp_path, "-c", recipe("column.py"))
    assert list(pandas.read_csv(tmp_path / "titles.csv")["title"]) == [f"Tée {number}" for number in range(20)]


def test_stored_and_new_results_are_ordered_together_also_with_async_for(shop, tmp_path):
    async def inputs(urls):
        return [page.input async for page in ignareo.fetch(iter(urls), resume=tmp_path / "job", ordered=True)]

    urls = shop.pages()
    assert asyncio.run(inputs(urls[5:9])) == urls[5:9]
    random.Random(1).shuffle(urls)
    assert (asyncio.run(inputs(urls)), len(shop.requests)) == (urls, 20)


@pytest.mark.parametrize("has_failed_page", [False, True])
def test_the_pages_of_a_listing_stay_together(shop, has_failed_page):
    shop.held, shop.statuses = {"/list/a?page=2"}, {"/list/a?page=3": 400} if has_failed_page else {}
    release_after(shop, 5)
    results = ignareo.fetch([f"{shop.url}/list/{name}" for name in "ab"], next="/next", rows="/data", ordered=True)
    ids = [f"{name}{page}{number}" for name in "ab" for page in (1, 2, 3) for number in (0, 1)]
    expected = [*ids[:4], *ids[6:], None] if has_failed_page else ids
    assert [row.fields.get("id") for row in results] == expected


def test_early_results_wait_on_disk():
    ordering = Ordering()
    tracemalloc.start()
    try:
        for position in reversed(range(200)):
            assert ordering.pop() is None
            ordering.add(position, {}, {"position": position, "body": "x" * 100_000})
        assert [event["position"] for event in iter(ordering.pop, None)] == list(range(200))
        assert tracemalloc.get_traced_memory()[1] < 2_000_000
    finally:
        tracemalloc.stop()


RECORDS = pandas.DataFrame(
    {"sku": ["tea", "coffee"], "price": [1.5, None], "due": pandas.to_datetime(["2027-01-02 03:04", None])}
).to_dict("records")


def test_in_a_row_nan_is_an_empty_cell_and_a_date_is_iso_8601(shop):
    curl = f"""curl {shop.url}/orders/1?price={{{{price}}}} --json '{{"due":"{{{{due}}}}","price":{{{{price}}}}}}'"""
    results = list(ignareo.fetch(RECORDS, curl=curl, ordered=True))
    assert [result.json() for result in results] == [
        {"due": "2027-01-02T03:04:00", "price": 1.5},
        {"due": "", "price": None},
    ]
    assert sorted(shop.paths) == ["/orders/1?price=", "/orders/1?price=1.5"] and results[1].input is RECORDS[1]


def test_in_a_request_nan_is_null_or_an_empty_field(shop):
    record = {**RECORDS[1], "count": numpy.int64(2), "day": numpy.datetime64("2027-01-02"), "note": pandas.NA}
    requests = [{"url": f"{shop.url}/orders/1", "method": "POST", body: record} for body in ("json", "form")]
    as_json, as_form = (result.text for result in ignareo.fetch(requests, ordered=True))
    assert json.loads(as_json) == {**dict.fromkeys(record), "sku": "coffee", "count": 2, "day": "2027-01-02"}
    assert as_form == "sku=coffee&price=&due=&count=2&day=2027-01-02&note="
    with pytest.raises(ValueError, match="input 1"):
        list(ignareo.fetch({"url": shop.url, "method": "POST", "json": float("inf")}))
