"""Fields from feeds and other XML, and from the JSON inside a page."""

import json

import pytest
from harness import Site, finish, ignareo, results, table, write
from test_recipes import start as start_recipe

RSS = """<?xml version="1.0" encoding="ISO-8859-1"?>{doctype}<rss version="2.0"><channel><title>Tea</title>
<item><title><![CDATA[Th\xe9 & milk]]></title><link>http://blog.example/1?a=1&amp;b=2</link><pubDate>Monday</pubDate>
<description><![CDATA[<p>One <b>cup</b>. <img src="/1.png"></p>]]></description></item>
<item><title>Water</title><link>http://blog.example/2</link><description>Boil it.</description></item>
</channel></rss>"""
PRODUCT = {"@type": "Product", "name": "Green tea", "offers": {"price": 3.5}, "image": ["a.png", "b.png"]}
LISTED = [{"name": "Green", "url": "/green", "tags": ["hot", "cold"]}, {"name": "Black", "tags": "hot"}]
SCRIPTS = ["{broken", json.dumps({"@type": "WebSite"}), json.dumps(PRODUCT, indent=2)]
PAGE = "".join(f'<script type="application/ld+json">{script}</script>' for script in SCRIPTS) + (
    f'<script id="__NEXT_DATA__">{json.dumps({"props": {"pageProps": {"products": LISTED}}})}</script>'
)


def feed(doctype="", media_type="application/rss+xml"):
    body = RSS.format(doctype=doctype).encode("latin-1")
    return Site(lambda _: (200, body, {"Content-Type": media_type}))


def shop():
    return Site(lambda _: (200, PAGE, {"Content-Type": "text/html"}))


@pytest.mark.parametrize("media_type", ["application/rss+xml", "text/html", "application/octet-stream"])
def test_the_recipe_for_a_feed(media_type):
    site = feed('<!DOCTYPE rss SYSTEM "rss-0.91.dtd">', media_type)
    done = finish(start_recipe("Read a feed", site.url))
    assert done.returncode == 0 and "warning" not in done.stderr, done.stderr
    assert [(row["title"], row["link"], row["date"], row["text"]) for row in table("posts.csv")] == [
        ("Thé & milk", "http://blog.example/1?a=1&b=2", "Monday", f"One **cup**. ![]({site.url}/1.png)"),
        ("Water", "http://blog.example/2", "", "Boil it."),
    ]


def test_a_feed_that_is_left_to_the_html_parser_warns():
    done = ignareo("run", feed("<unclosed>").url, "--each", "item", "--extract", "date=pubDate")
    assert (done.returncode, [json.loads(line)["date"] for line in done.stdout.splitlines()]) == (0, ["Monday", None])
    assert "was parsed as HTML" in done.stderr and "not valid" in done.stderr


def test_a_flow_reads_a_feed_with_its_base():
    atom = '<feed xml:base="/blog/"><entry xml:base="2026/"><link href="tea"/><id><![CDATA[7]]></id></entry></feed>'
    site = Site(lambda _: (200, atom, {"Content-Type": "text/html"}))
    steps = [
        {"get": site.url, "as": "feed"},
        {"extract": {"link": {"from": "feed.body", "css": "link::url(href)"}}},
        {"extract": {"id": {"from": "feed.body", "css": "id"}}},
    ]
    task = {"task": "flow", "args": {"steps": steps, "return": ["{{link}}", "{{id}}"]}}
    done = ignareo("run", write("flow.ndjson", [json.dumps(task)]))
    assert [result["value"] for result in results(done.stdout)] == [[site.url + "/blog/2026/tea", "7"]]


def test_the_recipes_for_json():
    site = shop()
    write("urls.txt", [site.url])
    for heading in ["Fields from JSON-LD", "Rows from a page's JSON"]:
        done = finish(start_recipe(heading, site.url))
        assert done.returncode == 0 and "warning" not in done.stderr, done.stderr
    assert [(row["value.name"], row["value.price"]) for row in table("prices.csv")] == [("Green tea", "3.5")]
    assert [row["name"] for row in table("listed.csv")] == ["Green", "Black"]


def test_json_values_keep_their_types():
    fields = ["offers=script::json(/offers)", "types[]=script::json(/@type)", "none=script::json(/none)"]
    done = ignareo("run", shop().url, *(f"--extract={field}" for field in fields))
    [value] = (result["value"] for result in results(done.stdout))
    assert (value["offers"], value["types"], value["none"]) == ({"price": 3.5}, ["WebSite", "Product"], None)
    assert "--extract none matched nothing" in done.stderr


def test_items_from_json():
    def rows(pointer, *fields):
        done = ignareo("run", url, "--each", f"script::json({pointer})", *(f"--extract={field}" for field in fields))
        assert done.returncode == 0, done.stderr
        return [json.loads(line) for line in done.stdout.splitlines()]

    url = shop().url + "/"
    assert rows("/props/pageProps/products", "url=/url", "tags[]=/tags") == [
        {"url": "/green", "tags": ["hot", "cold"], "page_url": url},
        {"url": None, "tags": ["hot"], "page_url": url},
    ]
    assert rows("/offers", "price=/price") == [{"price": 3.5, "url": url}]
    assert rows("/image") == [{"value": image, "url": url} for image in PRODUCT["image"]]
    assert rows("/none") == []


@pytest.mark.parametrize(
    ("flags", "fix"),
    [
        (["--extract", "name=/name"], "script::json(/name)"),
        (["--each", "script::json(/list)", "--extract", "name=h3"], "must be a JSON pointer"),
        (["--each", "script::json(/list), li"], "either elements or JSON"),
        (["--follow", "script::json(/next)"], "selects links"),
    ],
)
def test_a_misplaced_pointer_is_refused_before_anything_is_sent(flags, fix):
    site = shop()
    done = ignareo("crawl", site.url, *flags)
    assert (done.returncode, site.requests) == (2, []) and fix in done.stderr, done.stderr


def test_a_flow_reads_feeds_and_json():
    fields = {
        "link": {"from": "feed.body", "css": "link"},
        "price": {"from": "page.body", "css": "script::json(/offers/price)"},
        "images": {"from": "page.body", "css": "script::json(/image)", "all": True},
    }
    steps = [{"get": feed().url, "as": "feed"}, {"get": shop().url, "as": "page"}, {"extract": fields}]
    flow = {"task": "flow", "args": {"steps": steps, "return": [f"{{{{{name}}}}}" for name in fields]}}
    write("flow.ndjson", [json.dumps(flow)])
    [result] = results(ignareo("run", "flow.ndjson").stdout)
    assert result["value"] == ["http://blog.example/1?a=1&b=2", 3.5, [PRODUCT["image"]]]
