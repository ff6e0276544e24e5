"""A listing succeeds only if nothing says that rows are missing."""

import json

import pytest
from harness import Site, ignareo, table

PAGE, CURSOR = "--next page=+1", "--next c=/next"


def page(*rows, **members):
    return 200, {"data": rows, **members}


def ranged(text, *rows):
    return 206, {"data": rows}, {"Content-Range": text}


def run(flags, responses):
    """The last response repeats. A first word with `?` is the URL's query."""
    site = Site(lambda _: responses[min(len(site.requests), len(responses)) - 1])
    words = flags.split()
    query = words.pop(0) if flags.startswith("?") else ""
    done = ignareo("run", f"{site.url}/{query}", *words, "--rows", "/data", "--attempts", 2, "-o", "out.csv")
    return done.returncode, [int(row["value"]) for row in table("out.csv")], done.stderr + done.stdout


INCOMPLETE = {
    "may ignore the parameter 'page'": (PAGE, [page(1, 2, next="/?offset=2")]),
    "may ignore the parameter 'c'": ("--next c=/token", [page(1, 2, token="a")]),
    "/pageInfo/hasNextPage is true": (CURSOR, [page(1, next="a"), page(2, pageInfo={"hasNextPage": True})]),
    "2 of the 9 rows": (CURSOR, [page(1, next="a", meta={"total": 9}), page(2)]),
    "2 of the 50 rows": ("?from=2024 " + PAGE, [page(1, 2, total_count=50)]),
    "2 of the 250 rows": ("--next offset=+1000", [ranged("0-1/250", 1, 2), (416, "", {"Content-Range": "*/250"})]),
    "2 of the 66 rows": (CURSOR, [ranged("items 1-2/66", 1, 2)]),
    "2 of the 3 pages": (PAGE, [page(1, total_pages=3), page(2), page()]),
    "has status 404": (PAGE, [page(1, 2, has_more=True), 404]),
    "responded 400": (PAGE, [page(1, 2, count=2), 400]),
    "use the step +rows": ("--next offset=+5", [page(1), page(2), page()]),
    "try --next /links/next": ("--next /next", [page(1, 2, links={"next": "/2"})]),
    "nothing at /hasmore": (CURSOR + " --next-while /hasmore", [page(1, 2, next="a", has_more=True)]),
    "negates": (PAGE + " --next-while /is_last", [page(1, 2, is_last=False)]),
    "/truncated is true": (CURSOR, [page(1, 2, truncated=True)]),
    "2 of the 7 rows": (PAGE + " --next-total /n", [page(1, 2, n=7), page()]),
    "leads back": (CURSOR, [page(1, next="a"), page(next="b"), page(2, next="a", has_more=True)]),
}


@pytest.mark.parametrize("message", INCOMPLETE)
def test_evidence_of_more_rows_fails_the_job_and_keeps_its_rows(message):
    status, rows, text = run(*INCOMPLETE[message])
    assert (status, rows) == (1, [1, 2]), text
    assert message in text


COMPLETE = {
    "constant cursor": (CURSOR, [page(1, next="a"), page(2, next="a"), page(3, next="a"), page(next="a")]),
    "negated": (PAGE + " --next-while !/done", [page(1, done=False), page(2), page(3, done=True), 500]),
    "wordpress": (PAGE, [(*page(1, 2), {"X-WP-Total": 3}), (*page(3), {"X-WP-Total": 3}), 400]),
    "wordpress from page 2": ("?page=2 " + PAGE, [(*page(1, 2, 3), {"X-WP-Total": 13, "X-WP-TotalPages": 2}), 400]),
    "range": ("--next offset=+rows", [ranged("0-1/3", 1, 2), ranged("2-2/3", 3), 416]),
    "range of bytes": (PAGE, [ranged("bytes 0-18/900", 1, 2, 3), page()]),
    "range without a total": (PAGE, [ranged("0-2/*", 1, 2, 3), page()]),
    "range from the middle": (PAGE, [ranged("posts 6-8/9", 1, 2, 3), page()]),
    "range of the remaining rows": (PAGE, [ranged("0-0/3", 1), ranged("0-0/2", 2), ranged("0-0/1", 3), page()]),
    "estimated range": ("-H Prefer:return=minimal,count=planned " + PAGE, [ranged("0-2/900", 1, 2, 3), page()]),
    "one range": ("-H Range:0-2", [ranged("0-2/900", 1, 2, 3)]),
    "last page repeats": (PAGE, [page(1, 2, total=3), page(3, total=3)]),
    "begun in the middle": ("?offset=6 --next /next", [page(1, 2, 3, total=9, next=None)]),
    "never truncated": (CURSOR, [page(1, next="a", truncated=False), page(2, 3, truncated=False)]),
    "link to the counter's page": (PAGE, [(*page(1, 2, 3), {"Link": '</?page=2>; rel="next"'}), page()]),
    "count of one page": (PAGE, [page(1, 2, count=2), page(3, count=1), page()]),
    "unrelated total": (PAGE, [page(1, 2, 3, user={"total": 9}), page()]),
    "waived total": (PAGE + " --next-total none", [page(1, 2, 3, total=9), page()]),
    "endless next": (PAGE, [page(1, 2, 3, next=2), page(next=3)]),
    "backward": ("--next /prev", [page(1, prev="/b"), page(2, 3, prev=None, has_next=True)]),
    "empty for a moment": (PAGE, [page(1, total=3), page(), page(2, 3), page()]),
    "errors": (CURSOR, [page(1, next="a"), page(errors=["busy"]), page(2, 3, errors=[])]),
    "only a message": (CURSOR, [page(1, next="a"), (200, {"message": "busy"}), page(2, 3)]),
    "rate limited": (PAGE, [page(1), (200, {"message": "API rate limit exceeded"}), page(2, 3), page()]),
    "no success": (PAGE, [page(1), page(success=False), page(2, 3), page()]),
}


@pytest.mark.parametrize("name", COMPLETE)
def test_a_complete_listing_succeeds_without_a_warning(name):
    flags, responses = COMPLETE[name]
    status, rows, text = run(flags + " --fail-if warnings>0", responses)
    assert (status, rows) == (0, [1, 2, 3]), text


@pytest.mark.parametrize("bound", ["--max-pages 2", "--next-while /recent"])
def test_a_bound_of_the_user_succeeds_and_says_so(bound):
    status, rows, text = run(f"{PAGE} {bound}", [page(n, total=9, has_more=True, recent=n < 2) for n in (1, 2, 3)])
    assert (status, rows) == (0, [1, 2])
    assert "1 listing stopped at" in text


def test_a_link_that_the_counter_misses_is_a_warning():
    status, rows, text = run(PAGE + " --fail-if warnings>0", [(*page(1), {"Link": '</?c=a>; rel="next"'}), page()])
    assert (status, rows, "the Link header of page 1" in text) == (1, [1], True), text


def test_a_typo_in_rows_is_named_and_keeps_the_previous_export():
    url = Site(lambda _: page(1, 2, total_count=2, next=None)).url
    assert ignareo("run", url, "--rows", "/data", "-o", "out.csv").returncode == 0
    for _ in range(2):
        ignareo("run", url, "--rows", "/dta", "--columns", "value", "-o", "out.csv")
        assert len(table("out.previous.csv")) == 2
    done = ignareo("run", url, "--rows", "/dta", "--next", "/next", "-o", "other.csv")
    assert (done.returncode, "check --rows" in done.stderr, "--next-total" in done.stderr) == (1, True, False)


def test_a_corrected_total_applies_to_a_rerun():
    site = Site(lambda request: page(n=7) if "page=2" in request.path else page(1, 2, n=7))
    command = "run", site.url, *PAGE.split(), "--rows", "/data", "--only-new", "-o", "out.csv"
    assert ignareo(*command, "--next-total", "/n").returncode == 1
    done = ignareo(*command, "--next-total", "none")
    assert (done.returncode, len(table("out.csv"))) == (0, 2), done.stderr


def test_a_repeated_page_without_evidence_is_a_warning():
    status, rows, text = run(PAGE, [page(1)])
    assert (status, rows) == (0, [1])
    assert "page 2 repeats an earlier page" in text
    assert run(PAGE + " --fail-if warnings>0", [page(1)])[0] == 1


@pytest.mark.parametrize("error", ["<h1>Maintenance", {"errors": ["busy"], "data": None}])
def test_an_error_page_is_retried_without_rows_too(error):
    responses = iter([page(1), (200, error), page(2), page()])
    done = ignareo("run", Site(lambda _: next(responses)).url, *PAGE.split())
    assert [json.loads(json.loads(line)["value"]["body"])["data"] for line in done.stdout.splitlines()] == [
        [1],
        [2],
        [],
    ]


DOUBTFUL = {
    "total changed from 4 to 3": (PAGE, [page(1, 2, total=4), page(3, total=3), page()]),
    "only one page was fetched": ("", [page(1, 2, 3, next="/2")]),
    "1 row came twice": (PAGE, [page({"id": 1, "value": 1}), page({"id": 1, "value": 1}, {"value": 2}), page()]),
}


@pytest.mark.parametrize("message", DOUBTFUL)
def test_a_doubtful_export_succeeds_with_a_warning(message):
    flags, responses = DOUBTFUL[message]
    status, rows, text = run(flags, responses)
    assert (status, len(rows), message in text) == (0, 3, True), text
    assert run(flags + " --fail-if warnings>0", responses)[0] == 1


SUCCESS = PAGE + " --next-while /success"
OVERRULED = [
    ("error_page", SUCCESS, [page(1, 2, success=True), page(success=False, message="No more orders")]),
    ("error_page", SUCCESS, [page(1, 2, success=True), page(success=False)]),
    ("error_page", CURSOR, [page(1, total=2, next="a"), page(2, next="b"), page(error="bad cursor")]),
    ("unmet_total", CURSOR, [page(1, total=4200, next="a"), page(2, total=4200, has_more=False)]),
    ("unmet_total", PAGE, [page(1, 2, total=4200, has_more=False), page()]),
    ("unmet_total", PAGE + " --next-while /has_more", [(*page(1, 2, has_more=False), {"X-Total-Count": 9})]),
]


@pytest.mark.parametrize(("check", "flags", "responses"), OVERRULED)
def test_an_overruled_check_warns(check, flags, responses):
    status, rows, text = run(flags, responses)
    assert (status, rows, check in text) == (0, [1, 2], True), text


CHECKED = [
    ("error_page", SUCCESS, [page(1, 2, success=True), page(success=False, message="No database connection")]),
    ("error_page", SUCCESS + " --next-total /n", [page(1, 2, success=True, n=9), page(success=False)]),
    ("error_page", PAGE, [page(1, total=2), page(2, total=2, has_more=True), page(error="down")]),
    ("error_page", SUCCESS, [page(1, 2, success=True), page(success=False, error="down")]),
    ("error_page", SUCCESS, [page(1, 2, success=True), page(success=False, message="Rate limit exceeded")]),
    ("error_page", PAGE + " --next-while /has_more", [page(1, 2, has_more=True), (200, {"success": False})]),
    ("unmet_total", CURSOR, [(*page(1, 2, has_more=False), {"X-Total-Count": 9})]),
    ("unmet_total", CURSOR + " --next-total /total", [page(1, 2, total=9, has_more=False)]),
    ("unmet_total", CURSOR + " --next-while /next", [page(1, 2, total=9, next=None)]),
    ("more_pages", CURSOR, [page(1, 2, has_more=True)]),
    ("short_page", "--next offset=+5", [page(1), page(2), page(has_more=False)]),
]


@pytest.mark.parametrize(("check", "flags", "responses"), CHECKED)
def test_a_check_fails_a_listing_until_it_is_ignored(check, flags, responses):
    status, rows, text = run(flags, responses)
    assert (status, rows, f"--ignore-check {check}" in text) == (1, [1, 2], True), text
    status, rows, text = run(f"{flags} --ignore-check {check}", responses)
    assert (status, rows, check in text) == (0, [1, 2], True), text


def test_ignoring_one_check_leaves_the_others():
    status, _, text = run("--next offset=+5 --ignore-check short_page", [page(1, total=9), page(2), page()])
    assert (status, "--ignore-check unmet_total" in text) == (1, True), text


def test_a_met_total_settles_a_short_page():
    assert run("--next offset=+5", [page(1, total=2), page(2), page()])[:2] == (0, [1, 2])
