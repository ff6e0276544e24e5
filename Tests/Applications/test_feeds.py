"""The titles and links of feeds that Django has written equal those that feedparser reads."""

import datetime
import json
import pathlib

import feedparser
import pytest
from django.utils import feedgenerator
from harness import ignareo

TITLES = ["Tea & milk", "Thé à 3 €", "緑茶", "'Quoted' \"twice\"", "1 < 2", "]]> ends CDATA"]
ATOM_LINK = "link[rel=alternate]::url(href), link:not([rel])::url(href)"


@pytest.mark.parametrize(
    ("generator", "name", "item", "link"),
    [
        (feedgenerator.Rss201rev2Feed, "feed.rss", "item", "link"),
        (feedgenerator.Atom1Feed, "feed.atom", "entry", ATOM_LINK),
    ],
)
def test_titles_and_links(nginx, generator, name, item, link):
    feed = generator("Tea", "http://blog.example/", "About tea", feed_url=f"http://blog.example/{name}", language="en")
    for number, title in enumerate(TITLES):
        audio = feedgenerator.Enclosure(f"http://blog.example/{number}.mp3", "9", "audio/mpeg")
        date = datetime.datetime(2026, 1, 1 + number, tzinfo=datetime.UTC)
        url = f"http://blog.example/?p={number}&copy=1"
        feed.add_item(title, url, "<p>One <b>cup</b>.</p>", pubdate=date, enclosures=[audio], author_name="Zoë")
    pathlib.Path(name).write_text(feed.writeString("utf-8"))
    url = f"{nginx(f'root {pathlib.Path.cwd()};')}/{name}"
    done = ignareo("run", url, "--each", item, "--extract", "title=title", "--extract", f"link={link}")
    rows = [(row["title"], row["link"]) for row in map(json.loads, done.stdout.splitlines())]
    assert len(rows) == len(TITLES)
    assert rows == [(entry.title, entry.link) for entry in feedparser.parse(url).entries]
