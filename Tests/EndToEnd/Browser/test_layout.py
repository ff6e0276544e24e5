"""Chart axes, and every page on a desktop and on a phone."""

import re

import pytest

LONG = "a-name-without-any-whitespace-" * 5


def test_charts_have_axes(solo):
    page, api = solo
    batch = api.submit(*[{"task": "echo"}] * 300)
    page.open("/")
    page.until(lambda: page.column(".throughput .axis.y li")[0] not in ("1/s", "2/s"))
    top, middle, zero = (float(label.removesuffix("/s")) for label in page.column(".throughput .axis.y li"))
    assert (middle, zero) == (top / 2, 0)
    assert page.column(".throughput .axis.x li")[::5] == ["\N{MINUS SIGN}5 min", "now"]
    page.open(f"/batches/{batch}")
    page.sees(".activity .axis.y", "0/s")
    times = page.column(".activity .axis.x li")
    assert len(set(times)) == 5
    assert all(re.fullmatch(r"\d\d:\d\d:\d\d", time) for time in times)


@pytest.mark.parametrize("width", [1400, 390])
def test_no_page_scrolls_sideways(solo, width):
    page, api = solo
    fail = {"task": "fail", "id": LONG, "args": {"code": "assertion", "message": LONG}}
    slow = {"task": "sleep", "id": LONG, "args": {"seconds": 50}, "key": LONG}
    batch = api.submit(fail, {"task": "echo", "args": LONG}, slow, name=LONG)
    pages = {"/": "td.name", "/batches": "td.name", "/nodes": "td.name", "/hosts": "td.key"}
    pages |= {f"/batches/{batch}": ".results td", f"/batches/{batch}/tasks/0": "pre"}
    metrics = {"width": width, "height": 900, "deviceScaleFactor": 1, "mobile": False}
    page.driver.execute_cdp_cmd("Emulation.setDeviceMetricsOverride", metrics)
    wider = """return [document.documentElement, ...document.querySelectorAll(".scroll")]
        .filter(node => node.scrollWidth > node.clientWidth).map(node => node.innerText.slice(0, 40))"""
    try:
        for path, content in pages.items():
            page.open(path)
            page.sees(content, "")
            assert page.driver.execute_script(wider) == [], path
    finally:
        page.driver.execute_cdp_cmd("Emulation.clearDeviceMetricsOverride", {})
