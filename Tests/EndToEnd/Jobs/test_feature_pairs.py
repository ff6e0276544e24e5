"""Every pair of fetch features works together, or is refused before any request because it has no meaning."""

import gzip
import itertools
import json
import pathlib
import shutil
import urllib.parse

import pytest
from harness import Site, ignareo, results, write

FLAGS = {
    "save": ["--save", "out/"],
    "extract": ["--extract", "title=h1::text"],
    "each": ["--each", "h1"],
    "markdown": ["--markdown"],
    "follow": ["--follow", "a"],
    "next": ["--next", "link"],
    "header": ["-H", "X-Team: blue"],
    "secret": ["-H", "X-Api-Key: {{$secret.KEY}}", "--secret", "KEY"],
    "post": ["-X", "POST"],
    "cache": ["--cache", "cache"],
    "check": ["--check-links", "-o", "-"],
    "quota": ["--max-pages-per-site", "2"],
}
FEATURES = [*FLAGS, "crawl", "sites", "flow", "proxy", "oauth", "login", "gzip", "redirect", "charset"]
CRAWLS = {"crawl", "follow", "check", "quota", "sites"}
MEANINGLESS = [{crawl, other} for crawl in CRAWLS for other in ("next", "post", "flow")]
MEANINGLESS += [{"flow", other} for other in ("extract", "each", "markdown", "next", "post")]
MEANINGLESS += [{"each", "markdown"}, {"cache", "next"}, {"cache", "flow"}, {"sites", "login"}, {"sites", "check"}]


def path_of(request):
    return urllib.parse.urlsplit(request.path).path


def page(number, features):
    text = f"<h1>café {number}</h1><a href=/2.html>next</a>"
    return text.encode("latin-1" if "charset" in features else "utf-8")


def respond(request, features):
    match path_of(request):
        case "/robots.txt":
            return 404
        case "/token":
            return 200, {"access_token": "issued-token"}
        case "/session":
            return 204, "", {"Set-Cookie": "session=issued-cookie"}
        case "/moved.html":
            return 307, "", {"Location": "/1.html"}
    number = int(path_of(request)[1])
    headers = {"Content-Type": "text/html; charset=" + ("iso-8859-1" if "charset" in features else "utf-8")}
    if number == 1:
        headers["Link"] = '</2.html>; rel="next"'
    if "gzip" in features:
        return 200, gzip.compress(page(number, features)), {**headers, "Content-Encoding": "gzip"}
    return 200, page(number, features), headers


def command(features, site):
    url = site.url + ("/moved.html" if "redirect" in features else "/1.html")
    client = {"token_url": site.url + "/token", "client_id": "me", "client_secret": "client-secret"}
    arguments = {"auth": {"oauth2": client}} if "oauth" in features else {}
    task = {"task": "http", "args": {"url": url, **arguments}}
    if "flow" in features:
        steps = [{"get": url, "as": "page", **arguments}]
        task = {"task": "flow", "args": {"steps": steps, "return": {"body": "{{page.body}}"}}}
    if not features & CRAWLS:
        return ["run", write("tasks.ndjson", [json.dumps(task)])]
    start = write("sites.txt", [url]) if "sites" in features else url
    words = ["crawl", start, *(f"--arg={name}={json.dumps(value)}" for name, value in arguments.items())]
    return words + (["--template", json.dumps(task)] if "flow" in features else [])


@pytest.mark.parametrize("pair", list(itertools.combinations(FEATURES, 2)), ids="+".join)
def test_pair(pair):
    features = set(pair)
    site, proxy = (Site(lambda request: respond(request, features)) for _ in range(2))
    login = write("login.json", [json.dumps({"task": "flow", "args": {"steps": [{"post": site.url + "/session"}]}})])
    flags = {**FLAGS, "proxy": ["--proxy", proxy.url], "login": ["--login", login]}
    words = [word for name in pair for word in flags.get(name, [])]
    done = ignareo(*command(features, site), *words, env={"KEY": "planted-key"})
    if features in MEANINGLESS:
        assert (done.returncode, site.requests) == (2, []), done.stderr
        return
    assert done.returncode == 0, done.stderr
    used, unused = (proxy, site) if "proxy" in features else (site, proxy)
    numbers = [1, 2] if features & {"next", *CRAWLS} else [1]
    requests = [request for request in used.requests if path_of(request)[1].isdigit()]
    assert ([path_of(request) for request in requests], unused.requests) == ([f"/{n}.html" for n in numbers], [])
    for request in requests:
        assert request.method == ("POST" if "post" in features else "GET")
        assert request.headers.get("x-team") == ("blue" if "header" in features else None)
        assert request.headers.get("x-api-key") == ("planted-key" if "secret" in features else None)
        assert request.headers.get("authorization") == ("Bearer issued-token" if "oauth" in features else None)
        assert request.headers.get("cookie") == ("session=issued-cookie" if "login" in features else None)
    if "cache" in features and "post" not in features:
        # The rest checks what a replay makes of the same responses.
        shutil.rmtree("out", ignore_errors=True)
        count = len(used.requests)
        done = ignareo(*command(features, site), *words, "--offline", env={"KEY": "planted-key"})
        assert (done.returncode, len(used.requests)) == (0, count), done.stderr
    texts = {number: f"# café {number}\n\n[next]({site.url}/2.html)" for number in numbers}
    pattern = ("out/*/" if "sites" in features else "out/") + ("*.md" if "markdown" in features else "*.html")
    files = [path.read_bytes() for path in pathlib.Path().glob(pattern)]
    saved = [f"{texts[n]}\n".encode() if "markdown" in features else page(n, features) for n in numbers]
    assert sorted(files) == (saved if "save" in features else [])
    if "each" in features:
        field = "title" if "extract" in features else "text"
        rows = [json.loads(line) for line in done.stdout.splitlines()]
        shared = {"change": "same"} if "cache" in features else {}
        shared |= {"meta.site": f"{site.url}/1.html"} if "sites" in features else {}
        assert rows == [{field: f"café {n}", "url": f"{site.url}/{n}.html", **shared} for n in numbers]
        return
    values = [result["value"] for result in results(done.stdout) if result["value"].get("status") != 307]
    for number, value in zip(numbers, values, strict=True):
        assert value.get("markdown") == (texts[number] if "markdown" in features else None)
        if "extract" in features:
            assert value["title"] == f"café {number}"
        elif "flow" in features or not features & {"save", "markdown", *CRAWLS}:
            assert f"café {number}" in value["body"]
