"""A table loses no row, and the right column is fetched: ids in the first line, `--url` and `|null`."""

import json
import uuid

import pytest
from harness import Site, ignareo, table, write

IDS = [str(uuid.uuid5(uuid.NAMESPACE_URL, f"record {n}")) for n in range(6)]


def dry_run(*words, env=None):
    done = ignareo(*words, "--dry-run", env=env)
    assert done.returncode == 0, done.stderr
    return done.stdout


def test_a_list_of_uuids_loses_no_line():
    site = Site()
    flags = "--url", site.url + "/{{1}}", "-X", "DELETE", "--fail-if", "warnings>0", "-o", "out.csv"
    done = ignareo("run", write("ids.txt", IDS), *flags)
    assert done.returncode == 0, done.stderr
    assert sorted(site.paths()) == sorted(f"/{each}" for each in IDS)


def test_a_heading_that_resembles_its_cells_stays_one_and_warns():
    site = Site()
    flags = "--url", site.url + "/{{1}}", "--fail-if", "warnings>0", "--json", "-o", "out.csv"
    done = ignareo("run", write("repos.txt", ["owner/repo", "apple/swift", "curl/curl"]), *flags)
    assert (done.returncode, sorted(site.paths())) == (1, ["/apple/swift", "/curl/curl"])
    assert "--no-headings" in json.loads(done.stdout)["summary"]["warnings"]["first_line"]["example"]


@pytest.mark.parametrize("flags", [[], ["--only-new"]])
def test_rows_that_were_stored_under_a_heading_of_ids_are_not_sent_again(flags):
    site, rows = Site(), [f"{each},n{number}" for number, each in enumerate(IDS)]

    def run(lines, column, *more):
        done = ignareo("run", write("in.csv", lines), "--url", site.url, "-d", f"id={column}", "-o", "o.csv", *more)
        assert done.returncode == 0, done.stderr

    # A placeholder with that name makes the first row a heading, as 0.6.0 did for numbered ones.
    for lines in rows[:5], rows[:4]:
        run(lines, "{{" + IDS[0] + "}}")
    for lines in rows[:4], rows, rows[::-1]:
        run(lines, "{{1}}", *flags)
    assert sorted(request.body.decode() for request in site.requests) == sorted(f"id={each}" for each in IDS)
    assert len(table("o.csv")) == len(IDS)


def test_the_advised_flag_sends_only_the_first_row():
    site, rows = Site(), ["curl/curl,a", "apple/swift,b", "nginx/nginx,c"]
    words = "run", write("in.csv", rows), "--url", site.url, "-d", "{{1}}"
    assert "--no-headings" in ignareo(*words, "-o", "out.csv").stderr and len(site.requests) == 2
    assert ignareo(*words, "-o", "out.csv", "--no-headings").returncode == 0
    assert [request.body for request in site.requests[2:]] == [b"curl/curl"]


def test_deletes_under_a_heading_of_ids_are_recognized_after_unused_cells_have_changed():
    site = Site()
    for cell, column, flags in ("01", IDS[0], ["--first", 3]), ("1", "1", []):
        rows, url = write("in.csv", [f"{each},{cell}" for each in IDS]), site.url + "/{{" + column + "}}"
        assert ignareo("run", rows, "--url", url, "-X", "DELETE", "-o", "out.csv", *flags).returncode == 0
    assert sorted(site.paths()) == sorted(f"/{each}" for each in IDS)


def companies(network, sites):
    rows = [f"c{n},{site.url.removeprefix('http://')},{network.url}/c{n}" for n, site in enumerate(sites)]
    return write("in.csv", ["Company,Website,LinkedIn", *rows])


def test_a_crawl_asks_whether_the_websites_are_meant():
    network, sites = Site(), [Site(), Site()]
    done = ignareo("crawl", companies(network, sites), "-o", "out.csv")
    assert done.returncode == 2 and "--url '{{Website}}' or --url '{{LinkedIn}}'" in done.stderr
    assert ignareo("crawl", "in.csv", "--url", "{{Website}}", "-o", "out.csv").returncode == 0
    assert not network.requests and all("/" in site.paths() for site in sites)


def test_a_run_names_its_column_first_and_warns_of_the_websites():
    network = Site()
    done = ignareo("run", companies(network, [Site(), Site()]), "-o", "out.csv")
    note, warning = done.stderr.splitlines()[:2]
    assert (done.returncode, len(network.requests)) == (0, 2)
    assert note.endswith("the URLs are in 'LinkedIn'") and warning.startswith("warning:") and "Website" in warning


@pytest.mark.parametrize("command", ["run", "submit"])
def test_all_spellings_of_the_url_make_the_same_tasks(command):
    words, url = (command, write("in.csv", ["sku", "a", "b"]), "--arg", "method=HEAD"), "http://a.test/{{sku}}"
    rest = "--arg", "verify_tls=false"
    long = dry_run(*words, "--task", "http", "--arg", f"url={url}", *rest, "--timeout", "30")
    assert long.count("http://a.test/b") == 2
    assert dry_run(*words, "--url", url, *rest, "--timeout", "30s", env={"IGNAREO_TASK": "echo"}) == long
    assert dry_run(*words, "--arg", f"url={url}", *rest, "--timeout", "0.5m") == long


def test_one_spelling_resumes_the_job_of_the_other():
    site = Site()
    words = "run", write("in.csv", ["n", "a", "b"]), "-d", "n={{n}}", "-o", "out.csv"
    assert ignareo(*words, "--task", "http", "--arg", f"url={site.url}", "--first", 1).returncode == 0
    assert ignareo(*words, "--url", site.url).returncode == 0
    assert [request.body for request in site.requests] == [b"n=a", b"n=b"]


def test_the_url_is_neither_from_the_environment_nor_a_template_for_tasks():
    assert "a.test" in dry_run("run", write("urls.txt", ["a.test"]), env={"IGNAREO_URL": "http://b.test/"})
    write("tasks.ndjson", ['{"task":"http"}', '{"task":"http","args":{"url":"http://own.test/"}}'])
    tasks = dry_run("run", "tasks.ndjson", "--format", "tasks", "--arg", "url=http://default.test/").splitlines()
    assert [json.loads(task)["args"]["url"] for task in tasks] == ["http://default.test/", "http://own.test/"]
    assert "http://one.test/" in dry_run("run", "--url", "http://one.test/")


@pytest.mark.parametrize(
    ("words", "advice"),
    [
        (["run", "in.csv", "http://a.test/{{n}}"], "pass --url 'http://a.test/{{n}}'"),
        (["run", "in.csv"], "as in --url '{{n}}'"),
        (["run", "in.csv", "--url", "http://a.test/", "--json", '{"n":"{{n}}"}'], "application/json' -d BODY"),
        (["submit", "--url", "http://a.test/", "--json={}"], "application/json' -d BODY"),
        (["run", "in.csv", "-k"], "--task http --arg verify_tls=false"),
        (["crawl", "in.csv", "--insecure"], "pass --arg verify_tls=false"),
        (["run", "in.csv", "--rate", "5/s"], "--limit 5/s"),
        (["run", "in.csv", "--task", "echo", "--url", "x"], "--arg url="),
        (["run", "in.csv", "--template", "{}", "--url", "x"], "--url: cannot be used with --template"),
        (["run", "--url", "http://a.test/{{n}}"], "--url: has a {{placeholder}}"),
        (["crawl", "http://a.test/", "--url", "x"], "--url: needs a FILE"),
        (["run", "in.csv", "--url", "http://a.test/", "-d", "due={{Due|null}}"], "|null needs a whole string"),
    ],
)
def test_a_mistake_gets_its_fix(words, advice):
    write("in.csv", ["n,Due", "a,"])
    done = ignareo(*words)
    assert done.returncode == 2 and advice in done.stderr, done.stderr


@pytest.mark.parametrize("value", ['"{{Due|null}}"', "{{Due|null}}"])
def test_an_empty_cell_becomes_null_and_any_other_stays_text(value):
    site = Site()
    flags = "--url", site.url, "-H", "Content-Type: application/json", "-d", '{"due":' + value + "}", "--limit", 1
    assert ignareo("run", write("in.csv", ["n,Due", "a,", "b,12", "c,null"]), *flags).returncode == 0
    assert [request.json["due"] for request in site.requests] == [None, "12", "null"]
