"""Input files as users bring them, through the real program."""

import gzip
import http.server
import io
import json
import os
import signal
import subprocess
import threading
import urllib.parse
import zipfile

import pytest

PROGRAM = os.environ.get("IGNAREO", "ignareo")
ENVIRONMENT = {name: value for name, value in os.environ.items() if not name.startswith("IGNAREO")}
TIMEOUT_S = 60


class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.server.paths.append(self.path)
        self.send_response(204)
        self.end_headers()

    def log_message(self, *_):
        pass


@pytest.fixture
def site():
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        server.paths, server.url = [], f"http://127.0.0.1:{server.server_port}"
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        yield server
        server.shutdown()


@pytest.fixture(scope="module")
def submit(tmp_path_factory):
    """Submits bytes through standard input, so that only their content can say what they are."""
    directory = tmp_path_factory.mktemp("cluster")
    command = [PROGRAM, "up", "--nodes", "1", "--http-port", "0"]
    environment = {**ENVIRONMENT, "IGNAREO_JOURNAL": "memory"}
    with subprocess.Popen(command, cwd=directory, env=environment, stdout=subprocess.PIPE) as up:
        try:
            url = json.loads(up.stdout.readline())["coordinator"]

            def run(data, *flags):
                command = [PROGRAM, "submit", "-", "--coordinator", url, "--output", "-", *flags]
                data = data.encode() if isinstance(data, str) else data
                done = subprocess.run(
                    command, input=data, env=ENVIRONMENT, capture_output=True, timeout=TIMEOUT_S, check=False
                )
                results = sorted(map(json.loads, done.stdout.splitlines()), key=lambda result: result["index"])
                return done.returncode, results, done.stderr.decode()

            yield run
        finally:
            up.send_signal(signal.SIGTERM)


class Pipe(io.BytesIO):
    """Cannot seek, so zipfile writes data descriptors."""

    def seek(self, *_):
        raise OSError


def zipped(files, method=zipfile.ZIP_DEFLATED, stream=io.BytesIO):
    out = stream()
    with zipfile.ZipFile(out, "w", method) as archive:
        for name, data in files.items():
            archive.writestr(name, data)
    return out.getvalue()


def test_the_server_reads_what_a_cell_says(submit, site):
    terms = ["C++", "ann+shop@mail.example", "R&B #1", "100% 41", "a=b;c", "Zoë"]
    table = "n,term\n" + "".join(f"1,{term}\n" for term in terms)
    status, _, said = submit(table, "--task", "http", "--arg", "url=" + site.url + "/?a={{term}}&b=<{{term}}>")
    assert status == 0, said
    read = [dict(urllib.parse.parse_qsl(urllib.parse.urlsplit(path).query)) for path in site.paths]
    assert sorted(read, key=lambda query: query["a"]) == [{"a": term, "b": f"<{term}>"} for term in sorted(terms)]


def test_invalid_lines_are_reported_together_and_nothing_runs(submit, site):
    # The first tasks are on their way before the first invalid line is read.
    lines = [f"{site.url}/{n}" for n in range(3000)] + ["not known"] * 25
    status, results, said = submit("\n".join(lines))
    assert (status, results, site.paths) == (1, [], [])
    for part in ["25 invalid lines", "line 3001:", "line 3020:", "and 5 more", "--skip-invalid"]:
        assert part in said


@pytest.mark.parametrize("form", ["list", "tasks", "document"])
def test_a_skipped_line_is_an_error_result_in_its_position(submit, site, form):
    urls = [site.url + "/1", "not known", site.url + "/3"]
    tasks = [{"task": "http", "id": url, "args": {"url": url}} for url in urls]
    data = {"list": "\n".join(urls), "tasks": "\n".join(map(json.dumps, tasks)), "document": json.dumps(tasks)}[form]
    status, results, said = submit(data, "--skip-invalid", "--limit", "100/s")
    assert status == 1, said
    assert [(result["id"], result["status"]) for result in results] == list(
        zip(urls, ["ok", "error", "ok"], strict=True)
    )
    assert results[1]["error"]["code"] == "bad_arguments"
    assert "is not a valid URL" in results[1]["error"]["message"]


@pytest.mark.parametrize("method", [zipfile.ZIP_STORED, zipfile.ZIP_DEFLATED])
@pytest.mark.parametrize("layout", ["plain", "descriptors", "zip64"])
def test_a_zipped_table(submit, site, monkeypatch, method, layout):
    if layout == "zip64":
        monkeypatch.setattr(zipfile, "ZIP64_LIMIT", 1)
        monkeypatch.setattr(zipfile, "ZIP_FILECOUNT_LIMIT", 0)
    files = {"logo.png": "x", "export/rows.csv": f"name,link\n{'x' * 200_000},{site.url}/a\n"}
    status, _, said = submit(zipped(files, method, Pipe if layout == "descriptors" else io.BytesIO))
    assert (status, site.paths) == (0, ["/a"]), said
    assert "'export/rows.csv' in the zip archive" in said


def test_zipped_tasks_and_a_zipped_table_in_another_encoding(submit):
    assert submit(zipped({"t.ndjson": '{"task":"echo","args":7}\n'}))[1][0]["value"] == 7
    archive = zipped({"t.csv": "name,n\nMichał,1\n".encode("cp1250")})
    _, results, said = submit(archive, "--encoding", "windows-1250", "--task", "echo", "--arg", "n={{name}}")
    assert [result["value"] for result in results] == [{"n": "Michał"}], said


def test_nothing_runs_from_a_corrupt_archive(submit, site):
    archive = zipped({"urls.txt": f"{site.url}/a\n" * 50_000}, zipfile.ZIP_STORED)
    status, _, said = submit(archive.replace(b"/a\n", b"/b\n", 1))
    assert (status, site.paths) == (1, [])
    assert "fails its CRC check" in said


def test_a_workbook(submit, site):
    def row(*cells):
        return "<row>" + "".join(f"<c t='inlineStr'><is><t>{cell}</t></is></c>" for cell in cells) + "</row>"

    rows = row("name", "URL") + row("Ann", site.url + "/a")
    workbook = {
        "xl/workbook.xml": "<workbook><sheet name='Shops' r:id='a'/><sheet name='Old' r:id='a'/></workbook>",
        "xl/_rels/workbook.xml.rels": "<r><Relationship Id='a' Type='x/worksheet' Target='s.xml'/></r>",
        "xl/s.xml": f"<worksheet><sheetData>{rows}</sheetData></worksheet>",
    }
    status, _, said = submit(zipped(workbook))
    assert (status, site.paths) == (0, ["/a"]), said
    assert "sheet 'Shops', the first of 2" in said


@pytest.mark.parametrize("wrap", [bytes, gzip.compress, lambda xml: zipped({"sitemap.xml": xml})])
def test_a_sitemap(submit, site, wrap):
    entries = "".join(f"<url><loc>{site.url}/?a&amp;n={n}</loc><x>{'x' * 200_000}</x></url>\n" for n in range(3))
    status, _, said = submit(wrap(f'<?xml version="1.0"?>\n<urlset>{entries}</urlset>'.encode()))
    assert (status, sorted(site.paths)) == (0, [f"/?a&n={n}" for n in range(3)]), said


def test_a_sitemap_index_is_refused(submit, site):
    status, _, said = submit(f"<sitemapindex><sitemap><loc>{site.url}/1.xml</loc></sitemap></sitemapindex>")
    assert (status, site.paths) == (1, [])
    assert "download its sitemaps and pass those" in said
