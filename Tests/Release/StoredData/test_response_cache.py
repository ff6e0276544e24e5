"""The pages that a release has cached are revalidated, compared and replayed."""

from archives import recorded, since
from test_cache import small_site
from test_cache_sources import DatedSite, fetch

RELEASES = since("8da6f79b")
TOKEN = "hunter2-hunter2"


def cached_crawl(site, *flags):
    """The values of the results, by path."""
    secret = "-H", "Authorization: Bearer {{$secret.TOKEN}}", "--secret", "TOKEN"
    rows = site.job("crawl", "/", *secret, "--extract", "title=h1", *flags, env={"TOKEN": TOKEN})
    return {path: row["value"] for path, row in rows.items()}


def cached_site(archive):
    """The site, and the values that the release has found there."""
    site = small_site()
    if archive.is_recording:
        archive.notes["values"] = cached_crawl(site)
    archive.upgrade()
    return site, archive.notes["values"]


@recorded("cached-crawl", RELEASES)
def test_cached_pages_are_revalidated_and_compared(archive):
    site, stored = cached_site(archive)
    site.pages["/b"] = "<h1>edited</h1>"
    changes = {path: value["change"] for path, value in cached_crawl(site).items()}
    assert changes == dict.fromkeys(stored, "same") | {"/b": "changed"}
    assert ({path for path, code in site.statuses if code == 304}, site.bodies()) == ({"/", "/a"}, ["/b"])
    assert {request.headers["authorization"] for request in site.requests if request.path == "/a"} == {
        f"Bearer {TOKEN}"
    }


@recorded("cached-crawl", RELEASES)
def test_a_cached_crawl_is_replayed_offline(archive):
    site, stored = cached_site(archive)
    replayed = cached_crawl(site, "--offline")
    assert (sorted(replayed), site.requests) == (["/", "/a", "/b", "/dead", "/old"], [])
    for field in "status", "url", "title":
        assert [replayed[path].get(field) for path in stored] == [value.get(field) for value in stored.values()]


@recorded("cached-page-with-date", RELEASES)
def test_a_cached_page_with_only_a_date_is_revalidated(archive):
    """A date confirms a body only for the secret that has received it, which 0.6.0 did not record."""
    site = DatedSite("text")
    if archive.is_recording:
        assert (fetch(site.url, token=TOKEN), site.downloads) == (("text", "new"), 1)
    archive.upgrade()
    assert (fetch(site.url, token=TOKEN), site.downloads) == (("text", "same"), 0)
