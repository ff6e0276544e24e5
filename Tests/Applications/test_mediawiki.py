"""One command crawls a Chinese wiki on Debian's MediaWiki, without its special pages, and lists what it skipped."""

import contextlib
import functools
import html
import json
import os
import pathlib
import re
import signal
import subprocess
import urllib.parse
import urllib.request

import pytest
import watching
from harness import TIMEOUT_S, Cluster, ignareo, table, until

MEDIAWIKI = pathlib.Path("/usr/share/mediawiki")
EXTERNAL = "http://external.invalid/source"
AWKWARD = ["谁是谁?", "问答?第=1", "研究&开发", "历史/近代", "C++语言", "北京 大学", "百分之100%"]
DATES = ["1949-10-01", "19050312"]
VOLUMES = [f"史记卷{number}" for number in range(1, 26)]
# Like an endless calendar, each day is linked only from a later one. Unlike it, each has an article of its own.
DAYS = [f"{year}-05-04" for year in range(1930, 1918, -1)]

SETTINGS = """
$wgServer = WebRequest::detectServer();
$wgArticlePath = '/wiki/$1';
$wgCacheDirectory = $wgTmpDirectory = $wgUploadDirectory = __DIR__;
$wgLocalisationCacheConf['store'] = 'array';
$wgDBerrorLog = false;
$wgDebugLogGroups = [];
$wgJobRunRate = 0;
// The import would cache red links to the articles that come later in the dump.
$wgParserCacheType = CACHE_NONE;
$wgPingback = $wgUseInstantCommons = false;
"""
ROUTER = """<?php
file_put_contents(__DIR__ . '/access.log', $_SERVER['REQUEST_URI'] . "\\n", FILE_APPEND | LOCK_EX);
if (!str_starts_with($_SERVER['REQUEST_URI'], '/wiki/')) return false;
$_SERVER['SCRIPT_NAME'] = '/index.php';
require $_SERVER['DOCUMENT_ROOT'] . '/index.php';
"""


def links(*titles):
    return " ".join(f"[[{title}]]" for title in titles)


def articles():
    pages = dict.fromkeys([*AWKWARD, *DATES, *VOLUMES, "北京", *(f"纪事{day[:4]}" for day in DAYS)], "正文")
    for index, day in enumerate(DAYS):
        pages[day] = links(f"纪事{day[:4]}", *DAYS[index + 1 : index + 2])
    pages["北平"] = "#REDIRECT [[北京]]"
    pages["首页"] = f"{links(*AWKWARD, *DATES, *VOLUMES, DAYS[0], '北平', '北京', '尚未撰写')} [{EXTERNAL} 来源]"
    return pages


def environment_of(home):
    return {**os.environ, "MW_CONFIG_FILE": str(home / "LocalSettings.php"), "TMPDIR": str(home)}


def run_script(home, script, *words, text=""):
    command = ["php", MEDIAWIKI / "maintenance" / script, *words]
    subprocess.run(command, cwd=home, env=environment_of(home), input=text.encode(), check=True, timeout=TIMEOUT_S)


@pytest.fixture(scope="module")
def wiki(tmp_path_factory):
    """Returns the wiki's URL, and the file that lists the requests to it."""
    home = tmp_path_factory.mktemp("wiki")
    environment, maintain = environment_of(home), functools.partial(run_script, home)
    # With `zh`, special pages keep their English prefix.
    site = ["--lang=zh-hans", "--server=http://127.0.0.1", "--scriptpath=", "--skins=Vector", f"--confpath={home}"]
    maintain("install.php", *site, "--dbtype=sqlite", f"--dbpath={home}", "--pass=only-for-this-test", "百科", "Admin")
    with open(home / "LocalSettings.php", "a") as settings:
        settings.write(SETTINGS)
    dump = "".join(
        f"<page><title>{html.escape(title)}</title><revision><text>{html.escape(text)}</text></revision></page>"
        for title, text in articles().items()
    )
    (home / "dump.xml").write_text(f"<mediawiki>{dump}</mediawiki>", encoding="utf-8")
    maintain("importDump.php", home / "dump.xml")
    (home / "router.php").write_text(ROUTER)
    command = ["php", "-d", "opcache.enable_cli=1", "-S", "127.0.0.1:0", "-t", MEDIAWIKI, home / "router.php"]
    with open(home / "server.log", "w") as log:
        environment["PHP_CLI_SERVER_WORKERS"] = "4"
        server = subprocess.Popen(command, cwd=home, env=environment, stderr=log, start_new_session=True)
    try:
        until(lambda: ") started" in (home / "server.log").read_text())
        yield re.search(r"http://[\d.:]+", (home / "server.log").read_text())[0], home / "access.log"
    finally:
        # The workers outlive their parent.
        os.killpg(server.pid, signal.SIGKILL)
        server.wait()


@pytest.mark.parametrize("nodes", [0, 3])
def test_crawl_finds_every_article_and_no_special_page(wiki, nodes):
    url, log = wiki
    log.write_text("")
    flags = ["--exclude", "特殊:", "--exclude", "action=|oldid=|printable=|redirect=", "--extract", "title=h1"]
    with contextlib.ExitStack() as stack:
        if nodes:
            cluster = stack.enter_context(contextlib.closing(Cluster(nodes)))
            flags += ["--coordinator", cluster.url, "--limit", "none"]
        done = ignareo("crawl", url, *flags, "--skipped", "skipped.csv", "-o", "pages.csv")
    assert done.returncode == 0, done.stderr
    requested = urllib.parse.unquote(log.read_text()).splitlines()
    assert "/wiki/首页" in requested
    assert not [path for path in requested if "特殊:" in path]

    with urllib.request.urlopen(f"{url}/api.php?action=query&list=allpages&aplimit=max&format=json") as response:
        listed = sorted(page["title"] for page in json.load(response)["query"]["allpages"])
    assert listed == sorted(articles())
    pages = {row["id"]: row for row in table("pages.csv") if row["value.status"] == "200"}
    crawled = [
        (urllib.parse.unquote(page.removeprefix(f"{url}/wiki/")).replace("_", " "), row["value.title"])
        for page, row in pages.items()
    ]
    # MediaWiki serves a redirect's target in place, with status 200.
    assert sorted(crawled) == [(title, "北京" if title == "北平" else title) for title in listed]

    skipped = table("skipped.csv")
    assert list(skipped[0]) == ["url", "reason", "referrer"]
    reasons = {row["url"]: row["reason"] for row in skipped}
    assert len(reasons) == len(skipped)
    assert not reasons.keys() & {row["id"] for row in table("pages.csv")}
    decoded = {urllib.parse.unquote(link): reason for link, reason in reasons.items()}
    # The links to related changes are also `nofollow`.
    special = {reason for link, reason in decoded.items() if "特殊:" in link and "最近链出更改" not in link}
    assert special == {"excluded"}
    assert reasons[EXTERNAL] == "scope"
    assert {row["referrer"] for row in skipped} <= pages.keys()


@pytest.mark.parametrize("is_killed", [False, True])
def test_an_edit_and_a_deletion_are_the_only_changes(wiki, is_killed):
    url, home = wiki[0], wiki[1].parent
    flags = ["--exclude", "特殊:", "--exclude", "action=|oldid=|printable=|redirect="]
    try:
        assert set(watching.changes(url, *flags).values()) == {"new"}
        assert watching.changes(url, *flags) == {}
        run_script(home, "edit.php", VOLUMES[0], text="修订后的正文")
        # The main page keeps its text, but its link turns red, and so leads elsewhere.
        run_script(home, "deleteBatch.php", text=VOLUMES[1])
        if is_killed:
            watching.kill_after_storing("修订后的正文", url, *flags)
        assert watching.changes(url, *flags) == {f"/wiki/{VOLUMES[0]}": "changed", f"/wiki/{VOLUMES[1]}": "removed"}
        assert watching.changes(url, *flags) == {}
    finally:
        for title in VOLUMES[:2]:
            run_script(home, "edit.php", title, text=articles()[title])
