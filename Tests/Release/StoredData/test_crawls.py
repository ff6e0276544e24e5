"""Interrupted crawls resume, whichever revision of the rules they have stored."""

import collections
import signal

import pytest
from archives import recorded, since
from harness import finish, start, table, write
from test_check_links import check
from test_crawl import page
from test_reruns import Shop, ok

each_signal = pytest.mark.parametrize("sign", ["SIGINT", "SIGKILL"])


def calendar(request):
    """Each month links to the talks, which the first revision takes for one page, and to the month before."""
    if not request.path.startswith("/c/"):
        return page()
    year, month = map(int, request.path.split("/")[2:])
    return page("/talk?session_id=1", "/talk?session_id=2", f"/c/{year - (month == 1)}/{(month - 2) % 12 + 1}")


@each_signal
@recorded("calendar-{sign}", ["bcc77c34", "6bb1acf2", "6cf447fa"])
def test_an_interrupted_crawl_resumes_with_its_own_rules(archive, sign):
    site = Shop(calendar)
    command = "crawl", site.url + "/c/1995/12", "-o", "out.csv"
    if archive.is_recording:
        site.allowed = 20
        site.cut(command, 21, signal.Signals[sign])
    archive.upgrade()
    ok(*command)
    months = [f"/c/{year}/{month}" for year in range(1990, 1996) for month in range(1, 13)]
    talks = [f"/talk?session_id={n}" for n in ((1, 2) if archive.release in since("6cf447fa") else (1,))]
    assert sorted(row["id"] for row in table("out.csv")) == sorted(site.url + path for path in months + talks)
    assert site.paths().count("/c/1995/12") == 1


@each_signal
@recorded("link-check-{sign}", since("8da6f79b"))
def test_an_interrupted_link_check_resumes_with_the_links_of_earlier_pages(archive, sign):
    pages = {
        "/": page("/slow#gone", text="<p id=top-of-page>"),
        "/slow": page("/gone", "/#top-of-page", "/#gone"),
    }
    site = Shop(lambda request: pages.get(request.path, 404))
    if archive.is_recording:
        # These are /robots.txt and the first page.
        site.allowed = 2
        site.cut(("crawl", site.url + "/", "--check-links", "--report", "dead.csv"), 3, signal.Signals[sign])
        assert site.paths()[-1] == "/slow"
    archive.upgrade()
    done, found = check(site)
    assert (done.returncode, site.paths().count("/")) == (1, 1), done.stderr
    assert sorted(found) == [("/", "/slow#gone"), ("/slow", "/#gone"), ("/slow", "/gone")]


@each_signal
@recorded("site-quotas-{sign}", since("8da6f79b"))
def test_an_interrupted_crawl_of_a_file_gives_each_site_exactly_its_quota(archive, sign):
    quota = 6

    def endless(links, responses):
        def respond(request):
            return 404 if request.path == "/robots.txt" else page(*(request.path + link for link in links))

        return Shop(respond, allowed=1 + responses)

    # Each site stalls after so many pages: with none, some or all of its quota taken, or reserved by queued links.
    sites = [endless("a", 0), endless("a", 2), endless("a", quota - 1), endless("ab", 1), endless("abcdefgh", 1)]
    crawl = "crawl", write("sites.txt", [site.url for site in sites]), "--max-pages-per-site", quota
    crawl += "--limit", "none", "-o", "out.csv"
    if archive.is_recording:
        process = start(*crawl)
        try:
            for site in sites:
                site.wait_for(site.allowed + 1)
            process.send_signal(signal.Signals[sign])
        finally:
            finish(process)
    archive.upgrade()
    finished = [site.paths()[1 : site.allowed] for site in sites]
    for site in sites:
        site.release()

    ok(*crawl)
    for site, paths in zip(sites, finished, strict=True):
        requested = collections.Counter(path for path in site.paths() if path != "/robots.txt")
        # Only a request that the interruption has cut off is sent again.
        assert (len(requested), [requested[path] for path in paths]) == (quota, [1] * len(paths)), requested
        ids = [row["id"] for row in table("out.csv") if row["meta.site"] == site.url]
        assert sorted(ids) == sorted(site.url + path for path in requested)
