"""`crawl --check-links` before a site is published: at a preview server, or in a directory."""

import json
import os
import pathlib
import signal

import pytest
from harness import Site, finish, ignareo, start, table
from test_check_links import check, html
from test_crawl import moved, page, site_of

ROOT = "http://site.invalid"


def build(files):
    for name, text in files.items():
        path = pathlib.Path("public", name)
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)


def check_directory(*flags, directory="public"):
    done = ignareo("crawl", directory, "--check-links", "--report", "dead.csv", *flags)
    rows = [
        (row["page"].removeprefix(ROOT), row["link"].removeprefix(ROOT), row["verdict"]) for row in table("dead.csv")
    ]
    return done, sorted(rows)


def test_links_under_the_public_url_are_checked_at_the_preview():
    live = Site(lambda request: moved("/docs/gone-too") if request.path == "/old" else 200)
    public = live.url + "/docs"
    site = site_of(
        {
            "/robots.txt": moved(f"{public}/rules"),
            "/rules": (200, f"Sitemap: {public}/map.txt"),
            "/map.txt": (200, f"{public}/listed"),
            "/": page(f"{public}/a#gone", "/moved", f"{public}/private", f"{public}-old", f"{live.url}/old"),
            "/a": html(f"<base href={public}/deep/><img src=gone.png><a href=/docs/a>"),
            "/moved": moved(f"{public}/b"),
            "/b": page("/docs/a", f"{public}/gone"),
            "/listed": page("#gone"),
        }
    )
    done, found = check(site, "--public-url", public, "--sitemap", "--exclude", f"^{site.url}/private")
    dead = [("/", f"{public}/a#gone"), ("/a", f"{public}/deep/gone.png"), ("/b", f"{public}/gone")]
    dead += [("/listed", "/listed#gone"), ("/", f"{live.url}/old")]
    assert (done.returncode, found) == (1, dict.fromkeys(dead, "dead")), done.stderr
    assert sorted(live.paths()) == ["/docs-old", "/old"]
    assert "/private" not in site.paths()


def test_a_preview_that_links_to_unread_public_pages_warns_unless_the_user_omits_them():
    public = "https://docs.example/manual/"
    site = site_of(
        {"/": html(f"<link rel=canonical href={public}><a href={public}a/></a><img src=/logo>"), "/logo": 200}
    )
    done, _ = check(site, "--internal-only")
    assert (done.returncode, done.stderr.count(f"add --public-url {public}\n")) == (0, 1), done.stderr
    for flags in ["--exclude", "/a/$"], ["--exclude", "docs.example"], ["--depth", 0], ["--max-pages", 2]:
        assert "--public-url" not in check(site, "--internal-only", *flags)[0].stderr


def test_a_working_link_to_another_application_under_the_public_url_fails_no_check():
    live = Site()
    home = f"<link rel=canonical href={live.url}/><a href=/faq></a><a href={live.url}/blog/></a>"
    site = site_of({"/": html(home), "/faq": html("FAQ")})
    for flags in [], ["--internal-only"]:
        done, _ = check(site, "--fail-if", "warnings>0", *flags)
        (advice,) = (line for line in done.stderr.splitlines() if "--public-url" in line)
        assert (done.returncode, advice.startswith("warning: ")) == (0, True), done.stderr


@pytest.mark.parametrize(
    ("home", "advice"),
    [
        ("<img src=https://www.docs.example/gone.png>", "pass --public-url https://www.docs.example/,"),
        (
            "<link rel=canonical href=http://localhost:4000/><a href=http://localhost:4000/gone/></a>",
            "build the site for https://docs.example/",
        ),
        ("<img src=http://localhost:4000/gone.png>", "build the site for https://docs.example/"),
    ],
)
def test_a_site_that_was_built_for_another_address_does_not_pass(home, advice):
    build({"index.html": home, "faq.html": "<link rel=canonical href=http://localhost:4000/faq.html>"})
    flags = "--internal-only", "--public-url", "https://docs.example/", "--fail-if", "warnings>0"
    done, _ = check_directory(*flags)
    assert (done.returncode, done.stderr.count(advice)) == (1, 1), done.stderr
    assert check_directory(*flags, "--exclude", "/gone")[0].returncode == 0


def test_a_preview_under_a_path_has_its_sitemap_there():
    public = "https://docs.example/blog/"
    feed = f"<rss><channel><item><link>{public}orphan</link></item></channel></rss>"
    site = site_of(
        {"/blog/": html("home"), "/blog/sitemap.xml": (200, feed), "/blog/orphan": page("//docs.example/blog/x")}
    )
    flags = "--check-links", "--internal-only", "--sitemap", "--public-url", public, "--report", "dead.csv"
    done = ignareo("crawl", f"{site.url}/blog/", *flags)
    assert (done.returncode, [row["link"] for row in table("dead.csv")]) == (1, [f"{public}x"]), done.stderr
    assert "/sitemap.xml" not in site.paths()


def test_a_site_that_is_served_under_another_path_than_expected_gets_advice():
    public = "https://docs.example/manual/"
    home = f"<link rel=canonical href={public}><a href=/manual/></a>"
    site = site_of({"/": moved("/manual/"), "/manual/": html(home)})
    assert f"redirects to {site.url}/manual/, so" in check(site, "--public-url", public)[0].stderr
    build({"index.html": home})
    done, _ = check_directory("--internal-only")
    assert (done.returncode, f"add --public-url {public}" in done.stderr) == (1, True)


def test_a_check_with_a_public_url_starts_over():
    async def script(request):
        if request.path == "/slow":
            await site.gate.wait()
        return page("/slow") if request.path in ("/", "/slow") else 404

    site = Site(script)
    flags = ["--public-url", "https://docs.example/"]
    process = start("crawl", site.url + "/", "--check-links", "--report", "dead.csv", *flags)
    site.wait_for(3)
    process.send_signal(signal.SIGINT)
    assert "starts over" in finish(process).stderr
    site.open_gate()
    assert (check(site, *flags)[0].returncode, site.paths().count("/")) == (0, 2)


def test_each_file_of_a_directory_is_checked_once_whatever_a_crawl_would_skip():
    other = Site()
    deep = "a/" * 25 + "index.html"
    links = [
        "guide",
        "guide/index.html#top-1",
        "guide/?utm_source=x",
        "faq",
        "caf%C3%A9.html",
        "logo.svg?v=2",
        other.url,
    ]
    build(
        {
            "robots.txt": "User-agent: *\nDisallow: /",
            "start.html": "<meta name=robots content=nofollow>" + "".join(f"<a href={link}></a>" for link in links),
            "guide/index.html": "<h1 id=top-1><img src=gone.png>",
            "faq.html": "<a href=guide#gone></a><a href=/a/></a>",
            "café.html": "<p>",
            "logo.svg": "<svg><a href=not-a-page></svg>",
            deep: "<a href=/gone>",
            **{f"many/{number}.html": "<a href=../faq>" for number in range(1_100)},
        }
    )
    done, rows = check_directory("--json", "--limit", "1/s")
    assert rows == [
        ("/" + deep.removesuffix("index.html"), "/gone", "dead"),
        ("/faq.html", "/a/", "dead"),
        ("/faq.html", "/guide#gone", "dead"),
        ("/guide/", "/guide/gone.png", "dead"),
    ]
    assert (done.returncode, other.paths()) == (1, ["/"])
    assert json.loads(done.stdout)["summary"]["links"]["pages"] == 1_105
    assert sorted(os.listdir()) == ["dead.csv", "public"]


def test_a_directory_is_served_under_the_path_of_its_public_url():
    live = Site(lambda request: 200 if request.path == "/blog/" else 404)
    public = live.url + "/docs/"
    links = f"<a href=/docs></a><a href={public}a></a><a href={public}gone></a><a href=../blog/></a><img src=/logo.png>"
    build({"index.html": links, "a.html": "", "sitemap.xml": f"{public}unlisted"})
    gone = ("/docs/", public + "gone", "dead")
    assert check_directory("--public-url", public)[1] == sorted([gone, ("/docs/", live.url + "/logo.png", "dead")])
    assert set(live.paths()) == {"/blog/", "/logo.png"}
    _, rows = check_directory("--public-url", public, "--internal-only", "--exclude", "/blog/", "--sitemap")
    unlisted = ("/docs/sitemap.xml", public + "unlisted", "dead")
    assert rows == sorted([gone, unlisted, ("/docs/", live.url + "/logo.png", "unchecked")])


def test_nothing_outside_the_directory_is_read():
    links = ["latest/#v2", "round-trip", "out.html", "up/secret.html", "up/nothing", "loop", "pipe", "..%2Fsecret.html"]
    build({"index.html": "".join(f"<a href={link}></a>" for link in links), "v2/index.html": "<p id=v2><a href=/gone>"})
    pathlib.Path("secret.html").write_text("<a href=/leaked>")
    targets = {"latest": "v2", "round-trip": os.path.realpath("public/v2"), "up": "..", "loop": "loop"}
    for name, target in {**targets, "out.html": "../secret.html", "unlinked.html": "../secret.html"}.items():
        os.symlink(target, f"public/{name}")
    os.mkfifo("public/pipe")
    os.symlink("public", "current")
    done, rows = check_directory(directory="current")
    dead = [("/", f"/{link}", "dead") for link in links[-3:]] + [("/v2/", "/gone", "dead")]
    assert rows == sorted(dead + [("/", f"/{link}", "unchecked") for link in links[2:5]])
    assert "5 unread paths" in done.stderr


def test_a_directory_needs_a_page_and_one_is_enough():
    build({"logo.svg": ""})
    done = ignareo("crawl", "public", "--check-links")
    assert (done.returncode, "no .html file" in done.stderr) == (1, True)
    build({"a.html": "<p>"})
    assert check_directory("--fail-if", "warnings>0")[0].returncode == 0


@pytest.mark.parametrize(
    ("arguments", "advice"),
    [
        (["public"], "needs --check-links"),
        (["URL", "--public-url", "https://docs.example/"], "needs --check-links"),
        (["URL", "--exclude-fragment", "x"], "needs --check-links"),
        (["URL", "--check-links", "--exclude-fragment", "("], "regular expression"),
        (["URL", "--check-links", "--public-url", "docs.example"], "must be a URL"),
        (["URL", "URL", "--check-links", "--public-url", "https://docs.example/"], "one start URL"),
        (["URL", "--check-links", "--public-url", "https://docs.example/", "--coordinator", "URL"], "this machine"),
        (["public", "--check-links", "--coordinator", "URL"], "this machine"),
        (["public", "--check-links", "--report", "a.csv", "--only-new"], "never resumes"),
        (["public", "--check-links", "--cache", "cache"], "a directory"),
        (["public", "URL", "--check-links"], "only operand"),
    ],
)
def test_a_refusal_names_its_cause(arguments, advice):
    build({"a.html": ""})
    site = Site()
    done = ignareo("crawl", *(site.url if argument == "URL" else argument for argument in arguments))
    assert (done.returncode, advice in done.stderr, site.requests) == (2, True, []), done.stderr
