"""POSTs that change nothing: `--repeatable`, and the warning of old results without it."""

import collections
import json

import pytest
from harness import Site, ignareo, post, table, write
from test_reruns import Shop, column, ok, once, refused, where  # noqa: F401

FLAG, STRICT = "--repeatable", ("--fail-if", "warnings>0")


class Search(Site):
    def __init__(self):
        self.names, self.broken = ["ann", "bob", "eve"], set()
        super().__init__(self.respond)

    def respond(self, request):
        start = request.json["offset"]
        return 500 if start in self.broken else (200, {"data": [{"name": name} for name in self.names[start:][:2]]})

    def job(self, *flags):
        command = f"""curl {self.url} --json '{{"offset":0}}'"""
        return "run", "--curl", command, "--next", "offset=+rows", "--rows", "/data", "-o", "out.csv", *flags


def test_a_repeated_listing_warns_until_it_is_repeatable(where):  # noqa: F811
    search = Search()
    ok(*search.job(*STRICT, *where))
    search.names.append("new")
    done = ignareo(*search.job(*STRICT, *where))
    assert (done.returncode, " s ago" in done.stderr, "--repeatable, with which" in done.stderr) == (1, True, True)
    ok(*search.job(*STRICT, "--only-new", *where))
    assert len(search.requests) == 3
    for _ in range(2):
        ok(*search.job(*STRICT, FLAG, *where))
        assert column("name") == search.names
        search.names.append("newer")


@pytest.mark.parametrize("flags", [[], ["--retry-failed"], ["--resend", "unknown"]])
@pytest.mark.parametrize("paging", [[], ["--next", "offset=+rows"]])
def test_a_choice_to_resend_does_not_silence_the_warning(paging, flags):
    search = Search()
    command = *search.job()[:3], *paging, "--rows", "/data", "-o", "out.csv"
    ok(*command)
    said = ok(*command, *flags)
    assert ("not requested again" in said, "(without --retry-failed" in said) == (True, bool(flags))


def test_the_flag_continues_a_failed_listing(where):  # noqa: F811
    search = Search()
    search.broken.add(2)
    assert ignareo(*search.job(*where)).returncode == 1
    search.broken.clear()
    ok(*search.job(FLAG, *where))
    assert ([request.json["offset"] for request in search.requests], column("name")) == ([0, 2, 2, 3], search.names)
    ok(*search.job(FLAG, *where))
    assert len(search.requests) == 7


def test_a_latency_condition_warns_if_no_request_has_tested_it():
    shop, latency = Shop(), ("--fail-if", "p99>1min")
    for rows, flags, warns in [
        ("a", latency, False),
        ("a", latency, True),
        ("a", (), False),
        ("a", (*latency, "--only-new"), False),
        ("ab", latency, False),
        ("ab", (*latency, FLAG), False),
    ]:
        assert ("no new request has tested" in ok(*shop.job(rows, *flags))) == warns
    assert shop.counts() == {"a": 2, "b": 2}


@pytest.mark.parametrize("command", ["run", "submit"])
def test_posts_are_retried_unless_a_task_forbids_it(command, cluster):
    shop = Shop(lambda request: 500 if shop.counts()[request.body.decode()] == 1 else 200)
    tasks = [post(shop.url, body="a"), json.dumps(json.loads(post(shop.url, body="b")) | {"repeatable": False})]
    flags = ["--coordinator", cluster().url] if command == "submit" else []
    done = ignareo(command, write("t.ndjson", tasks), FLAG, "--attempts", 3, *flags)
    assert (done.returncode, shop.counts()) == (1, {"a": 2, "b": 1}), done.stderr


@pytest.mark.parametrize("only_new", [[], ["--only-new"]])
def test_adding_the_flag_keeps_successes_and_sends_the_rest(only_new, where):  # noqa: F811
    statuses = {"b": 503, "c": 500, "d": 422}
    shop = Shop(lambda request: statuses.pop(request.body.decode(), 200))
    assert ignareo(*shop.job("abcd", "--attempts", 1, *where)).returncode == 1
    assert "a later one starts over" in ok(*shop.job("abcde", FLAG, *only_new, *where))
    assert shop.counts() == {"a": 1, "b": 2, "c": 2, "d": 2, "e": 1}
    ok(*shop.job("abcde", FLAG, *only_new, *where))
    assert len(shop.requests) == (8 if only_new else 13)


def test_adding_the_flag_sends_unknown_rows():
    shop = Shop(allowed=1)
    shop.cut(shop.job("abc", "--limit", 1), 2)
    ok(*shop.job("abc", FLAG))
    assert sorted(shop.counts().values()) == [1, 1, 2]


def test_adding_the_flag_keeps_the_refusals():
    shop = Shop()
    ok(*shop.job("ab"))
    assert "request has changed" in refused(*shop.job("ab", FLAG, body="other {{n}}"))
    assert "may be an edit" in refused(*shop.job("ax", FLAG))
    assert "idempotency-header" in refused(*shop.job("ab", FLAG, "--idempotency-header", "Key"))
    ok(*shop.job("abc", FLAG))
    assert shop.counts() == once("abc")


def test_a_new_token_is_the_same_request():
    shop = Shop()
    ok(*shop.job("ab", "-H", "Authorization: old"))
    ok(*shop.job("ba", "-H", "Authorization: new", FLAG))
    assert shop.counts() == collections.Counter("abab")


def test_paid_responses_outlive_other_columns_and_forgotten_flags():
    shop = Shop()
    ok(*shop.job("ab", FLAG, "--only-new", "--columns", "status"))
    for flags in (FLAG, "--only-new"), (), ():
        ok(*shop.job("ab", "--columns", "value.json.echo", *flags))
        assert [row["value.json.echo"] for row in table("out.csv")] == ["a", "b"]
    assert shop.counts() == once("ab")
