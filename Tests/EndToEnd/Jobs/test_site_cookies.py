"""A crawl or a listing keeps the cookies that its site sets, and names the page that linked to each request."""

import collections
import itertools
import json

import pytest
from harness import Site, finish, ignareo, results, start, table, write

HTML = {"Content-Type": "text/html"}
ITEMS = [f"/item/{number}" for number in range(60)]
CAPACITY = 4


def links(paths):
    return "".join(f'<a href="{path}">link</a>' for path in paths)


def shop(home="/", paths=ITEMS, sets_cookie=True):
    """Its pages send a visitor without the cookie of `home` back there."""

    def respond(request):
        path = request.path.partition("?")[0]
        if path == "/robots.txt":
            return 404
        if path == "/sitemap.xml":
            return 200, "\n".join(f"http://{request.headers['host']}{item}" for item in paths)
        if path == home:
            return 200, links(paths), HTML | ({"Set-Cookie": "visit=1; Path=/"} if sets_cookie else {})
        if sets_cookie and "visit=1" not in request.headers.get("cookie", ""):
            return 302, "", {"Location": home}
        return 200, "<h1>Tea</h1>", HTML

    return respond


def teas(done):
    assert done.returncode == 0, done.stderr
    return sum(result["value"].get("title") == "Tea" for result in results(done.stdout))


def crawl(*words, **options):
    return ignareo("crawl", *words, "--extract", "title=h1", **options)


def where(cluster, nodes):
    return ("--coordinator", cluster(nodes, ("--capacity", str(CAPACITY))).url) if nodes else ()


@pytest.mark.parametrize("nodes", [0, 3])
@pytest.mark.parametrize("sets_cookie", [True, False])
def test_each_node_requests_the_start_url_once_and_only_if_that_sets_cookies(cluster, nodes, sets_cookie):
    async def respond(request):
        # One node may take the whole crawl, unless more pages are in flight than it has slots.
        if sum(path in ITEMS for path in site.paths()) > CAPACITY:
            site.gate.set()
        if request.path in ITEMS:
            await site.gate.wait()
        return shop(sets_cookie=sets_cookie)(request)

    site = Site(respond)
    done = crawl(site.url, "--limit", "none", *where(cluster, nodes))
    assert teas(done) == len(ITEMS)
    used = {result["node"] for result in results(done.stdout)}
    assert (len(used) > 1, site.paths().count("/")) == (nodes > 0, len(used) if sets_cookie else 1)
    assert "logged" not in done.stderr


@pytest.mark.parametrize("start", ["/", "/en?key={{$secret.KEY}}"])
def test_a_node_finds_the_cookie_after_a_redirect_or_behind_a_secret(cluster, start):
    def respond(request):
        return (302, "", {"Location": "/en"}) if request.path == "/" else shop("/en")(request)

    site, running = Site(respond), cluster(3, ("--capacity", "4"))
    task = {"task": "http", "args": {"url": site.url + start, "crawl": {}, "extract": {"title": "h1"}}}
    flags = "--coordinator", running.url, "--secret", "KEY"
    done = ignareo("run", write("crawl.ndjson", [json.dumps(task)]), *flags, env={"KEY": "s3cret-key"})
    assert teas(done) == len(ITEMS)
    assert {path for path in site.paths() if "/en" in path} == {"/en" if start == "/" else "/en?key=s3cret-key"}
    assert not any("key=" in request.headers.get("referer", "") for request in site.requests)


@pytest.mark.parametrize("nodes", [0, 3])
def test_a_page_of_a_sitemap_that_overtakes_the_cookie_is_requested_again(cluster, nodes):
    async def respond(request):
        if request.path == "/":
            await site.gate.wait()
            return 200, "", HTML | {"Set-Cookie": "visit=1"}
        return shop()(request)

    site = Site(respond)
    process = start("crawl", site.url, "--sitemap", "--extract", "title=h1", "--limit", "none", *where(cluster, nodes))
    site.wait_for(4)
    site.open_gate()
    assert teas(finish(process)) == len(ITEMS)


def test_a_resumed_crawl_gets_its_cookie_again():
    async def respond(request):
        if request.path == ITEMS[9]:
            await site.gate.wait()
        return shop()(request)

    site = Site(respond)
    words = "crawl", site.url, "--extract", "title=h1", "--limit", "1", "-o", "out.csv"
    process = start(*words)
    site.wait_for(12)
    process.kill()
    finish(process)
    site.open_gate()
    assert ignareo(*words).returncode == 0
    assert (sum(row["value.title"] == "Tea" for row in table("out.csv")), site.paths().count("/")) == (len(ITEMS), 2)


@pytest.mark.parametrize("hangs", [False, True])
def test_a_start_url_that_has_broken_warns_and_fails_no_page(cluster, hangs):
    visits = itertools.count()

    async def respond(request):
        if request.path != "/" or next(visits) == 0:
            return shop(sets_cookie=request.path == "/")(request)
        if hangs:
            await site.gate.wait()
        return 500

    site = Site(respond)
    done = crawl(site.url, "--timeout", "2", "--limit", "100", *where(cluster, 3))
    assert (teas(done), "could not get the cookies" in done.stderr) == (len(ITEMS), True)


def test_a_crawl_can_do_without_cookies():
    site = Site(shop(paths=["/a", "/items/7/delete"]))
    assert crawl(site.url, "--arg", "cookies=false").returncode == 0
    assert (len(site.requests), any("cookie" in request.headers for request in site.requests)) == (4, False)


def bilingual(switch, cookie="lang=fr"):
    """Only the page at `switch` links to the articles, so they are requested after it."""

    def respond(request):
        if request.path == "/":
            return 200, links([switch]), HTML
        if request.path == switch:
            return 200, links(ITEMS[:3]), HTML | {"Set-Cookie": f"{cookie}; Path=/", "set-cookie": "visit=1; Path=/"}
        return 200, f"<h1>{request.headers.get('cookie')}</h1>", HTML

    return Site(respond)


def cookies_of_items(site):
    return {request.headers.get("cookie") for request in site.requests if request.path in ITEMS}


@pytest.mark.parametrize(("switch", "cookie"), [("/?lang=fr", "lang=fr"), ("/currency/EUR", "prices=EUR")])
def test_a_page_that_only_a_choice_leads_to_gets_its_cookie(switch, cookie):
    site = bilingual(switch, cookie)
    done = crawl(site.url, "--fail-if", "warnings>0")
    assert (done.returncode, cookies_of_items(site)) == (0, {f"visit=1; {cookie}"})
    assert [result["meta"].get("choice") for result in results(done.stdout)] == [None, None, cookie, cookie, cookie]


@pytest.mark.parametrize("words", ["{} --depth 5", "{} --check-links", "sites.txt"])
def test_a_choice_marks_no_page_in_other_kinds_of_crawl(words):
    site = bilingual("/?lang=fr")
    write("sites.txt", [site.url])
    assert ignareo("crawl", *words.format(site.url).split()).returncode == 0
    assert cookies_of_items(site) == {"visit=1"}


def stores(pages, refusal=None):
    """`/stores/CODE` sets a cookie, which every page repeats. Without it, the items respond with `refusal`."""

    def respond(request):
        cookie = request.headers.get("cookie")
        if request.path.startswith("/stores/"):
            cookie = "store=" + request.path.removeprefix("/stores/")
        if request.path in ITEMS and refusal and not cookie:
            return refusal
        if request.path not in ITEMS and request.path not in pages:
            return 404
        fields = HTML | ({"Set-Cookie": f"{cookie}; Path=/"} if cookie else {})
        return 200, "<h1>Tea</h1>" * (request.path in ITEMS) + links(pages.get(request.path, [])), fields

    return respond


def test_a_plain_link_wins_although_the_choice_responds_first():
    pages = {"/": ["/stores/ca", "/list"], "/stores/ca": ITEMS[:2], "/list": ["/more"], "/more": ITEMS[:1]}
    site = Site(stores(pages))
    assert crawl(site.url, "--limit", "1", "--fail-if", "warnings>0").returncode == 0
    sent = [(request.path, request.headers.get("cookie")) for request in site.requests if request.path in ITEMS]
    assert sent == [(ITEMS[0], None), (ITEMS[1], "store=ca")]


@pytest.mark.parametrize("nodes", [0, 3])
def test_descendants_keep_the_first_choice_on_every_node(cluster, nodes):
    pages = {"/": ["/stores/ca"], "/stores/ca": ["/list"], "/list": ["/stores/us"], "/stores/us": ITEMS}
    site = Site(stores(pages))
    assert teas(crawl(site.url, "--limit", "none", "--fail-if", "warnings>0", *where(cluster, nodes))) == len(ITEMS)
    assert cookies_of_items(site) == {"store=ca"}


def test_a_page_warns_if_several_values_were_offered():
    site = Site(stores({"/": ["/stores/ca", "/stores/us"], "/stores/ca": ITEMS[:3], "/stores/us": []}))
    done = crawl(site.url)
    assert (teas(done), cookies_of_items(site)) == (3, {None})
    assert "without the cookie store=ca" in done.stderr and "start the crawl at" in " ".join(done.stderr.split())


@pytest.mark.parametrize("codes", [["ca"], ["ca", "us"]])
def test_dead_links_do_not_use_up_the_probes_of_the_pages_behind_a_choice(codes):
    choosers, dead = [f"/stores/{code}" for code in codes], [f"/dead/{number}" for number in range(12)]
    site = Site(stores({"/": choosers + dead} | dict.fromkeys(choosers, ITEMS[:3]), refusal=403))
    assert teas(crawl(site.url, "--limit", "1", "--fail-if", "warnings>0")) == 3


def test_a_page_that_gets_its_choice_from_the_jar_does_not_warn():
    respond = stores({"/": ["/stores/ca", "/stores/us"], "/stores/ca": ITEMS[:1], "/stores/us": []})
    home = 200, links(["/stores/ca", "/stores/us"]), HTML | {"Set-Cookie": "store=ca"}
    site = Site(lambda request: home if request.path == "/" else respond(request))
    assert (teas(crawl(site.url, "--fail-if", "warnings>0")), cookies_of_items(site)) == (1, {"store=ca"})


def test_a_choice_stays_in_its_path():
    pages = {"/": ["/?lang=fr"], "/?lang=fr": ["/shop/tea", "/about"], "/shop/tea": ["/terms"]}

    def respond(request):
        cookie = {"Set-Cookie": "lang=fr; Path=/shop"} if "lang" in request.path else {}
        return 200, "<h1>Tea</h1>" + links(pages.get(request.path, [])), HTML | cookie

    site = Site(respond)
    assert crawl(site.url, "--fail-if", "warnings>0").returncode == 0
    sent = {request.path: request.headers.get("cookie") for request in site.requests}
    assert (sent["/shop/tea"], sent["/about"], sent["/terms"]) == ("lang=fr", None, None)


def test_a_choice_stays_on_its_site():
    other = Site(stores({"/": []}))
    url = other.url.replace("127.0.0.1", "localhost")
    site = Site(stores({"/": ["/stores/ca"], "/stores/ca": [url + ITEMS[0], "/list"], "/list": [url + ITEMS[1]]}))
    assert (teas(crawl(site.url, url)), cookies_of_items(other)) == (2, {None})


def test_a_meta_of_the_users_named_choice_stays_theirs():
    site = bilingual("/?lang=fr")
    task = {"task": "http", "meta": {"choice": "A"}, "args": {"url": site.url, "crawl": {}}}
    done = ignareo("run", write("crawl.ndjson", [json.dumps(task)]))
    assert {result["meta"]["choice"] for result in results(done.stdout)} == {"A"}
    assert cookies_of_items(site) == {"visit=1"}


@pytest.mark.parametrize("words", ["{}/?lang=fr", "{}/ --follow a"])
def test_a_language_that_the_user_has_chosen_is_shared(words):
    site = bilingual("/?lang=fr")
    assert crawl(*words.format(site.url).split()).returncode == 0
    assert cookies_of_items(site) == {"lang=fr; visit=1"}


def test_a_page_that_waits_for_its_language_cookie_gets_it():
    def respond(request):
        if request.path != "/fr/tea":
            return 200, links(["/fr/tea"]), HTML | {"Set-Cookie": "lang=en; Path=/"}
        if request.headers.get("cookie") != "lang=fr":
            return 302, "", {"Location": request.path, "Set-Cookie": "lang=fr; Path=/"}
        return 200, "<h1>Tea</h1>", HTML

    assert teas(crawl(Site(respond).url)) == 1


@pytest.mark.parametrize("refusal", [(302, "", {"Location": "/"}), 403, 404])
def test_the_pages_behind_a_choice_of_country_are_read(refusal):
    def respond(request):
        if request.path == "/":
            return 200, links(["/country/us"]), HTML
        if request.path == "/country/us":
            return 302, "", {"Location": "/shop", "Set-Cookie": "country=us; Path=/"}
        if request.headers.get("cookie") != "country=us":
            return 404 if request.path == "/robots.txt" else refusal
        return 200, links(ITEMS) if request.path == "/shop" else "<h1>Tea</h1>", HTML

    site = Site(respond)
    assert teas(crawl(site.url, "--fail-if", "warnings>0")) == len(ITEMS)
    assert site.paths().count(ITEMS[-1]) == 1


def test_dead_links_cost_few_requests_and_do_not_spread_a_language():
    dead = [f"/dead/{number}" for number in range(30)]
    pages = {"/": ["/?lang=fr", *dead, "/last"], "/last": ITEMS[:3]}

    def respond(request):
        cookie = "lang=fr" if "lang" in request.path else request.headers.get("cookie")
        fields = HTML | ({"Set-Cookie": f"{cookie}; Path=/"} if cookie else {})
        return 404 if request.path in dead else 200, links(pages.get(request.path, [])), fields

    site = Site(respond)
    assert crawl(site.url, "--limit", "1").returncode == 0
    assert cookies_of_items(site) == {None}
    assert len(dead) < sum(path in dead for path in site.paths()) < 1.5 * len(dead)


def test_a_cookie_for_each_page_does_not_outgrow_the_header():
    def respond(request):
        if request.path == "/robots.txt" or len(request.headers.get("cookie", "")) > 8_000:
            return 400
        status, body, fields = shop()(request)
        return status, body, {"Set-Cookie": f"seen{len(site.requests)}={'x' * 300}; Path=/"} | fields

    site = Site(respond)
    assert teas(crawl(site.url, "--limit", "1")) == len(ITEMS)


def test_an_action_link_neither_gets_nor_ends_the_session():
    def respond(request):
        if request.path == "/logout":
            return 200, links(ITEMS), HTML | {"Set-Cookie": "visit=; Max-Age=0"}
        return shop(paths=["/logout", "/items/7/delete"])(request)

    site = Site(respond)
    assert teas(crawl(site.url)) == len(ITEMS)
    actions = [request for request in site.requests if request.path in ("/logout", "/items/7/delete")]
    assert [request.headers.get("cookie") for request in actions] == [None, None]


@pytest.mark.parametrize("nodes", [0, 3])
@pytest.mark.parametrize("check", ["/", "/check"])
def test_a_site_may_test_for_cookies_with_a_redirect(cluster, nodes, check):
    def respond(request):
        if "cookie" not in request.headers and request.path != "/robots.txt":
            fields = {"Location": "/", "Set-Cookie": "visit=1"} if request.path == check else {"Location": check}
            return 302, "", fields
        return shop(sets_cookie=False)(request)

    done = crawl(Site(respond).url, *where(cluster, nodes))
    assert teas(done) == len(ITEMS)
    assert max(collections.Counter(result["id"] for result in results(done.stdout)).values()) == 1


def test_a_loop_that_no_cookie_ends_still_fails():
    site = Site(lambda request: 404 if "robots" in request.path else (302, "", {"Location": "/", "Set-Cookie": "a=1"}))
    done = crawl(site.url)
    assert (done.returncode, "in a loop" in done.stdout, site.paths().count("/")) == (1, True, 2)


def test_another_origin_gets_no_cookie_and_only_the_origin_as_referrer():
    other = Site()
    site = Site(shop("/shop", paths=["/a?page=2", other.url + "/b"]))
    assert crawl(site.url + "/shop?lang=en", "--check-external").returncode == 0
    assert [request.headers.get("referer") for request in site.requests] == [None, None, site.url + "/shop?lang=en"]
    assert [(r.headers["referer"], r.headers.get("cookie")) for r in other.requests] == [(site.url + "/", None)]


@pytest.mark.parametrize(("query", "flags", "expected"), [("?api_key=k", (), "/"), ("", ("-H", "Referer: /x"), None)])
def test_the_referrer_has_no_key_and_yields_to_the_users(query, flags, expected):
    site = Site(shop("/shop", paths=["/a"]))
    assert crawl(f"{site.url}/shop{query}", *flags).returncode == 0
    assert site.requests[-1].headers["referer"] == (site.url + expected if expected else "/x")


def listings(request):
    """Each listing's first page starts a session for its user."""
    user, page = request.path.removeprefix("/").split("/")
    fields = {"Link": f"</{user}/{int(page) + 1}>; rel=next"} if int(page) < 6 else {}
    if page == "1":
        assert "cookie" not in request.headers
        fields["Set-Cookie"] = f"user={user}; Path=/"
    elif request.headers.get("cookie") != f"user={user}":
        return 403
    return 200, {"rows": [{"id": f"{user}{page}"}]}, fields


@pytest.mark.parametrize("nodes", [0, 3])
def test_each_listing_has_cookies_of_its_own(cluster, nodes):
    site, users = Site(listings), [f"user{letter}" for letter in "abcdefgh"]
    done = ignareo("run", *(f"{site.url}/{user}/1" for user in users), "--next", "link", *where(cluster, nodes))
    assert (done.returncode, len(results(done.stdout))) == (0, 6 * len(users)), done.stderr
    assert all(1 <= site.paths().count(f"/{user}/1") <= max(1, nodes) for user in users)
    assert [r.headers["referer"] for r in site.requests if r.path == "/usera/3"] == [site.url + "/usera/2"]


@pytest.mark.parametrize("is_write", [True, False])
def test_a_first_page_that_advances_the_server_is_not_sent_again(cluster, is_write):
    """As a POST, or as the one URL of a scroll."""
    counters = collections.defaultdict(itertools.count)

    def respond(request):
        number = next(counters[request.path.partition("?")[0]])
        cursor = None if number == 5 else f"c{number}" if is_write else "same"
        return 200, {"rows": [{"id": number}], "next": cursor}, {"Set-Cookie": "route=1"}

    site = Site(respond)
    urls = [f"{site.url}/{user}?cursor=same" for user in "abcdefgh"]
    done = ignareo("run", *urls, "--next", "cursor=/next", "-X", "POST" if is_write else "GET", *where(cluster, 3))
    assert (done.returncode, len(results(done.stdout)), len(site.requests)) == (0, 48, 48), done.stderr


def test_a_redirect_to_another_origin_shortens_the_referrer():
    other = Site(lambda _: (200, {"rows": []}))
    pages = {"/1": (200, {"rows": [1]}, {"Link": "</2>; rel=next"}), "/2": (302, "", {"Location": other.url})}
    site = Site(lambda request: pages[request.path])
    assert ignareo("run", site.url + "/1", "--next", "link").returncode == 0
    assert other.requests[0].headers["referer"] == site.url + "/"


def test_the_rows_of_run_share_no_cookie():
    site = Site(lambda _: (200, "", {"Set-Cookie": "user=ann"}))
    tasks = [json.dumps({"task": "http", "args": {"url": f"{site.url}/{number}"}}) for number in range(5)]
    assert ignareo("run", write("tasks.ndjson", tasks), "--limit", "1").returncode == 0
    assert not any("cookie" in request.headers or "referer" in request.headers for request in site.requests)
