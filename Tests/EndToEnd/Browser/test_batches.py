"""The list of all batches."""

import re

NAMES = "td.name a"


def test_all_batches_are_listed_and_searched(solo):
    page, api = solo
    ids = [api.submit({"task": "echo"}, name=f"Night-{number:02}") for number in range(60)]
    api.submit({"task": "echo"}, name="still open", open=True)
    page.open("/")
    page.click("a", "All batches")
    page.sees(".note", "50 of 61")
    assert page.column(NAMES)[:2] == ["still open", "Night-59"]
    assert re.search(r"\d\d:\d\d:\d\d", page.column("td.created")[0])
    page.click("button", "Next")
    page.until(lambda: page.column(NAMES)[-1] == "Night-00")
    page.write("input[type=search]", "night-0")
    page.until(lambda: page.column(NAMES) == [f"Night-0{number}" for number in range(9, -1, -1)])
    page.write("input[type=search]", ids[3])
    page.until(lambda: page.column(NAMES) == ["Night-03"])
    page.write("input[type=search]", "night")
    page.sees(".note", "50 found")
    page.click("button", "Next")
    page.sees(".note", "Page 2 · 10 found")
    page.write("input[type=search]", " ")
    page.click("option", "running")
    page.until(lambda: page.column(NAMES) == ["still open"])


def test_the_url_keeps_the_search(solo):
    page, api = solo
    for name in "prices", "stock":
        api.submit({"task": "echo"}, name=name)
    page.open("/batches?find=stock")
    page.until(lambda: page.column(NAMES) == ["stock"])
