"""The submit form makes the same tasks of an input as `ignareo submit`."""

import gzip
import io
import json
import pathlib
import urllib.error
import urllib.request
import zipfile

import pytest
from conftest import PATIENCE_S

TASK = '{"task":"echo","args":12345678901234567891}'
SITEMAP = '<urlset xmlns="http://www.sitemaps.org/schemas/sitemap/0.9"><url><loc>http://HOST/a</loc></url></urlset>'


def zipped(text):
    archive = io.BytesIO()
    with zipfile.ZipFile(archive, "w") as writer:
        writer.writestr("rows.csv", text)
    return archive.getvalue()


FILES = {
    "urls.txt": ("Links\r\n# a comment\r\n\r\nHOST/a\r\n http://HOST/b?x=1,2 \r\n", str.encode),
    "excel.csv": ('name;url\n"Caf\xe9; bar";http://HOST/a\nb;HOST/b\n', lambda text: text.encode("cp1252")),
    "unicode.txt": ("http://HOST/\xe4\n", lambda text: text.encode("utf-16")),
    "strings.json": ('["http://HOST/a",\n"HOST/b"]', str.encode),
    "rows.json": ('{"url":"http://HOST/a"}\n{"url":"http://HOST/b"}', str.encode),
    "tasks.txt": (f"{TASK}\n{TASK}\n", str.encode),
    "document.json.gz": (f'{{\n"tasks":[\n{TASK}]}}', lambda text: gzip.compress(text.encode())),
    "array.json": (f"[{TASK},\n{TASK}]", str.encode),
    "one.json": (TASK.replace(",", ",\n"), str.encode),
    "sitemap.xml": (SITEMAP, str.encode),
    "rows.zip": ("id,link\n1,http://HOST/a\n", zipped),
}


@pytest.fixture
def host(harness):
    return harness.Site().url.removeprefix("http://")


def tasks_of(api, batch):
    return [api.ask(f"/batches/{batch}/tasks/{n}")["task"] for n in range(api.ask(f"/batches/{batch}")["total"])]


def open_form(page):
    page.open("/")
    page.click(".end button", "Submit a batch")


def send(page):
    """Returns the id of the new batch."""
    page.click("dialog button", "Submit")
    return page.until(lambda: page.driver.current_url.split("/batches/")[1])


def by_command(harness, api, *words):
    done = harness.ignareo("submit", *words, "--detach", "--coordinator", api.url)
    assert done.returncode == 0, done.stderr
    return tasks_of(api, done.stdout.strip())


def test_files_give_the_same_tasks_as_the_command(solo, harness, host):
    page, api = solo
    for name, (text, encode) in FILES.items():
        file = pathlib.Path(name).absolute()
        file.write_bytes(encode(text.replace("HOST", host)))
        open_form(page)
        page.driver.find_element("css selector", "input[type=file]").send_keys(str(file))
        assert tasks_of(api, send(page)) == by_command(harness, api, name), name
        page.sees("h1", name)


def test_typed_text_and_fields_give_the_same_tasks_as_the_command(solo, harness, host):
    page, api = solo
    lines = ["# shop", f"{host}/a", "", f"http://{host}/b"]
    open_form(page)
    page.write("textarea", "\n".join(lines))
    page.write("input[name=rate]", "5")
    page.write("input[name=attempts]", "3")
    expected = by_command(harness, api, harness.write("urls.txt", lines), "--limit", "5/s", "--attempts", "3")
    assert tasks_of(api, send(page)) == expected


def test_invalid_lines_are_listed_and_nothing_runs(solo, host):
    page, api = solo
    open_form(page)
    page.write("textarea", f"{host}/a\nno url here\nftp://{host}/b")
    page.click("dialog button", "Submit")
    assert "line 3" in page.sees("dialog .problem", "line 2")
    assert api.ask("/batches")["batches"] == []


def test_a_long_list_is_converted_whole_and_only_once(fresh, host):
    """The form retries with the same key. The tasks are delayed, so nothing is fetched."""

    def post(lines):
        headers = {"Content-Type": "application/octet-stream", "Idempotency-Key": str(len(lines))}
        request = urllib.request.Request(f"{fresh.url}/batches?delay_s=3600", "\n".join(lines).encode(), headers)
        with urllib.request.urlopen(request, timeout=PATIENCE_S) as response:
            return json.load(response)

    lines = [f"http://{host}/{'x' * 200}/{number}" for number in range(6_000)]
    batch = post(lines)
    assert (batch["total"], post(lines)["id"]) == (len(lines), batch["id"])
    with pytest.raises(urllib.error.HTTPError) as refusal:
        post([*lines, "no url here"])
    assert "line 6001" in json.load(refusal.value)["detail"]
    assert len(json.loads(fresh.call("/batches")[1])["batches"]) == 1
