"""One row for each module in the index of Debian's Python manual, compared with parsel."""

import items
import pytest

MANUAL = "/usr/share/doc/python3-doc/html"
# The other rows are the headings of the letters, and spacers.
EACH = "table.modindextable tr:not(.cap):not(.pcap)"
TEXTS = {"name": "code", "synopsis": "td:nth-child(3) em", "platform": "td:nth-child(2) em", "deprecated": "strong"}


@pytest.mark.parametrize("nodes", [0, 3])
def test_the_module_index_has_the_rows_of_parsel(nginx, nodes):
    url = nginx(f"root {MANUAL}; gzip on;") + "/py-modindex.html"
    expected = [
        {name: items.text(row, selector) for name, selector in TEXTS.items()}
        | {"link": items.link(row, "a", url), "url": url}
        for row in items.parse(url).css(EACH)
    ]
    assert len(expected) > 300
    for optional in ("platform", "deprecated", "link"):
        assert {row[optional] is None for row in expected} == {True, False}
    rows = items.crawl(url, nodes, EACH, {**TEXTS, "link": "a::url(href)"}, "--depth", 0)
    assert rows == items.cells(expected)
    assert list(rows[0]) == [*TEXTS, "link", "url"]
