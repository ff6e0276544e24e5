"""No date confirms a body that other secrets or another proxy have received."""

import json
import pathlib

from harness import Site, ignareo, results, table, write

DATE = "Mon, 01 Jun 2026 10:00:00 GMT"
SECRET = ["-H", "Authorization: Bearer {{$secret.TOKEN}}", "--secret", "TOKEN"]


class DatedSite(Site):
    """All its pages have one date, and no ETag. Without a fixed text, a page names the token's account."""

    def __init__(self, text=None):
        self.text, self.downloads = text, 0
        super().__init__(self.respond)

    def respond(self, request):
        if "if-modified-since" in request.headers:
            return 304, "", {}
        self.downloads += 1
        return 200, self.text or request.headers["authorization"].split()[1][:3], {"Last-Modified": DATE}


def fetch(*words, token=None):
    """The body and the change of one URL, and the codes of its warnings."""
    done = ignareo("run", *words, *SECRET * bool(token), "--cache", "cache", env={"TOKEN": token or ""})
    assert done.returncode == 0, done.stderr
    [row] = results(pathlib.Path(words[words.index("-o") + 1]).read_text() if "-o" in words else done.stdout)
    return row["value"]["body"], row["value"]["change"], *(warning["code"] for warning in row.get("warnings", []))


def test_two_accounts_with_one_secret_name_get_their_own_pages_also_offline():
    url = DatedSite().url
    for night in "12":
        for name in ["ann", "bob"]:
            assert fetch(url, "-o", f"{name}.ndjson", token=f"{name}-planted-{night}")[0] == name
    assert fetch(url, "--offline", token="ann-planted-2")[::2] == ("ann",)
    assert fetch(url, "--offline", "-o", "ann.ndjson", token="ann-planted-3")[::2] == ("ann",)
    assert fetch(url, "--offline", token="cy-planted")[::2] == ("bob", "other_source")
    assert not any(b"planted" in path.read_bytes() for path in pathlib.Path("cache").rglob("*") if path.is_file())


def test_a_rotation_keeps_its_source_and_a_dated_output_its_baseline():
    site = DatedSite()
    assert fetch(site.url, "-o", "watch.ndjson", token="ann-token-1") == ("ann", "new")
    assert (fetch(site.url, "-o", "watch.ndjson", token="ann-token-2"), site.downloads) == (("ann", "same"), 1)
    assert (fetch(site.url, "-o", "dated.ndjson", token="ann-token-3"), site.downloads) == (("ann", "same"), 2)
    assert fetch(site.url, "--offline", token="ann-token-4") == ("ann", "same")


def test_a_request_without_the_secret_has_one_source():
    site, other = DatedSite("public"), DatedSite()
    headers = {"Authorization": "Bearer {{$secret.TOKEN}}"}
    tasks = [{"url": site.url}, {"url": other.url, "headers": headers}]
    write("tasks.ndjson", [json.dumps({"task": "http", "args": args}) for args in tasks])
    for token in ["ann-token", "bob-token"]:
        done = ignareo("run", "tasks.ndjson", "--secret", "TOKEN", "--cache", "cache", env={"TOKEN": token})
        assert done.returncode == 0, done.stderr
    assert (site.downloads, other.downloads) == (1, 2)


def test_a_job_does_not_follow_its_source_to_another_jobs_new_proxy():
    shop, germany, states = "http://shop.test/", DatedSite("EUR"), DatedSite("USD")
    for output in ["de.ndjson", "trial.ndjson"]:
        assert fetch(shop, "--proxy", germany.url, "-o", output)[0] == "EUR"
    done = ignareo("run", "http://shop.test/other", "--proxy", states.url, "-o", "trial.ndjson", "--cache", "cache")
    assert "the secrets or the proxy have changed" in done.stderr
    assert fetch("http://shop.test/other", "--proxy", germany.url, "-o", "de.ndjson")[0] == "EUR"


def test_a_proxy_from_a_cell_counts_by_its_value():
    write("rows.csv", ["country,proxy", f"de,{DatedSite('EUR').url}", f"us,{DatedSite('USD').url}"])
    run = ["run", "rows.csv", "--url", "http://shop.test/", "--proxy", "{{proxy}}", "--limit", "1", "--cache", "cache"]
    for _ in range(2):
        done = ignareo(*run, "--columns", "value.body", "-o", "out.csv")
        assert [row["value.body"] for row in table("out.csv")] == ["EUR", "USD"], done.stderr
    rows = results(ignareo(*run, "--offline").stdout)
    assert len(rows) == 2
    assert all(row["value"]["body"] == ["EUR", "USD"][row["index"]] or "warnings" in row for row in rows)


def test_on_a_cluster_each_proxy_is_a_source(cluster):
    words = ["http://shop.test/", "--coordinator", cluster(1, ["--store", "shared=store"]).url, "--store", "shared"]
    germany, states = DatedSite("EUR"), DatedSite("USD")
    assert [fetch(*words, "--proxy", proxy.url)[0] for proxy in (germany, states, states)] == ["EUR", "USD", "USD"]
    assert states.downloads == 1
