"""Scrapes Datasette's paginated table with Scrapy: items_scrapy.py URL FILE. Writes its rows, in Ignareo's columns."""

import sys
from collections.abc import Iterator
from typing import Any

import scrapy  # type: ignore[import-not-found]
from scrapy_runner import run  # type: ignore[import-not-found]

START, OUTPUT = sys.argv[1:]


class Characters(scrapy.Spider):  # type: ignore[misc]
    name = "characters"
    start_urls = (START,)

    def parse(self, response: Any) -> Iterator[object]:
        for row in response.css("table.rows-and-columns tbody tr"):
            yield {
                "character": row.css("td.col-character::text").get(),
                "name": row.css("td.col-name::text").get(),
                "decomposition": row.css("td.col-decomposition::text").get(),
                "link": response.urljoin(row.css("td.col-code a::attr(href)").get()),
                "url": response.url,
            }
        yield from response.follow_all(css='a:contains("Next page")')


run(Characters, OUTPUT)
