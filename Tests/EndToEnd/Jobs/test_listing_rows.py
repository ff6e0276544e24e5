"""Listings whose requests all succeed, although rows are missing."""

import json

import pytest
from harness import Site, ignareo

STRICT, EMPTY = ("--fail-if", "warnings>0"), {"data": []}


def listing(pages, total, *flags, end=()):
    """`end` is the body after the last page."""

    def script(request):
        number = int(request.path.partition("=")[2] or 1)
        if number > len(pages):
            return 200, json.dumps(end)
        return 200, json.dumps({"data": pages[number - 1]}), {"X-Total-Count": total}

    return ignareo("run", Site(script).url, "--next", "page=+1", "--rows", "/data", "--attempts", 1, *flags)


def rows(*ids, **members):
    return [{"id": number, **members} for number in ids]


def test_repeated_rows_do_not_meet_a_total():
    pages = [rows(1, 2), rows(3, 4), rows(5, 1)]
    done = listing(pages, 6)
    assert (done.returncode, len(done.stdout.splitlines())) == (1, 6)
    assert "5 of the 6 rows" in done.stderr
    assert listing(pages, 6, end={"error": "no such page"}).returncode == 1
    assert listing(pages, 6, "--ignore-check", "unmet_total").returncode == 0


def test_different_rows_with_one_id_meet_a_total_with_a_warning():
    pages = [rows(1, 2, year=2024), rows(3, 1, year=2025), rows(2, 3, year=2026)]
    done = listing(pages, 6)
    assert (done.returncode, len(done.stdout.splitlines())) == (0, 6)
    assert "6 rows have only 3 different ids" in done.stderr
    assert listing(pages, 6, *STRICT, end=EMPTY).returncode == 1
    assert listing(pages, 6, *STRICT, "--next-total", "none", end=EMPTY).returncode == 0
    assert "6 of the 8 rows" in listing([*pages, pages[1]], 8).stderr


def test_ids_that_repeat_within_a_page_are_no_key_and_cause_no_warning():
    pages = [rows(1, line=1) + rows(1, line=2), rows(1, 2, line=3)]
    assert listing(pages, 4, *STRICT, end=EMPTY).returncode == 0


def test_a_late_repetition_in_a_long_listing_is_found():
    pages = [rows(*range(start, start + 500)) for start in [*range(0, 4500, 500), 4499]]
    assert "4999 of the 5000 rows" in listing(pages, 5000).stderr


@pytest.mark.parametrize(
    "pages",
    [
        [rows(1, 2), rows(2, 3), rows(4)],
        [rows(1, 2, type="post"), rows(1, 2, type="user")],
        [rows(None, None, a=1), rows(None, None, a=2)],
        [rows(1, line=1) + rows(1, line=2), rows(1, 2, line=3)],
    ],
)
def test_a_listing_with_all_rows_succeeds(pages):
    assert listing(pages, 4).returncode == 0


@pytest.mark.parametrize("redirects", [False, True])
@pytest.mark.parametrize(("flags", "status"), [(["-u", "ann:secret"], 1), ([], 0)])
def test_only_a_page_with_the_credentials_lowers_the_total(redirects, flags, status):
    other = Site(lambda _: (200, {"data": rows(2), "total_count": 2, "has_more": False}))
    first = {"data": rows(1), "total_count": 5, "next": "/2" if redirects else other.url}
    site = Site(lambda request: (200, first) if request.path == "/" else (302, "", {"Location": other.url}))
    done = ignareo("run", site.url, "--next", "/next", "--rows", "/data", *flags)
    assert (done.returncode, len(done.stdout.splitlines())) == (status, 2)
    assert ("headers_withheld" in done.stderr) == bool(flags)
    assert "authorization" not in other.requests[0].headers


@pytest.mark.parametrize("flags", [[], ["-o", "out.csv"], ["-d", "q=1", "-o", "out.csv"]])
@pytest.mark.parametrize(("paths", "warns"), [(["/a"], True), (["/a", "/b"], True), (["/a", "/a?page=2"], False)])
def test_a_link_header_shows_that_next_is_missing(flags, paths, warns):
    site = Site(lambda request: (200, "[1]", {} if "?" in request.path else {"Link": '<?page=2>; rel="next"'}))
    done = ignareo("run", *(site.url + path for path in paths), "--rows", "/", "--fail-if", "warnings>0", *flags)
    assert (done.returncode, "the Link header" in done.stderr) == (warns, warns)
