"""What may replace a saved file: checksums, login pages, compression and rotated credentials."""

import gzip
import hashlib
import json
import os
import pathlib

import download_servers
import pytest
from harness import Site, ignareo, results, write
from test_downloads import SECRET, Bucket, moto  # noqa: F401

HTML = {"Content-Type": "text/html"}
LOGIN = b"<!-- sso -->\n<!DOCTYPE html><form>"
IMAGE = b"\x89PNG\r\n\x1a\n\0\0"


class Directory:
    location, env = "out/", {}

    def run(self, *words, **env):
        return ignareo(*words, "--save", self.location, env=self.env | env)

    def files(self):
        return {path.name: path.read_bytes() for path in pathlib.Path("out").glob("[!.]*")}


class S3(Directory):
    def __init__(self, endpoint):
        self.bucket = Bucket(endpoint)
        self.location = f"s3://{self.bucket.name}/"
        self.env = {"AWS_ENDPOINT_URL": endpoint, "AWS_ACCESS_KEY_ID": "key", "AWS_SECRET_ACCESS_KEY": SECRET}

    def files(self):
        client, name = self.bucket.client, self.bucket.name
        assert self.bucket.uploads() == []
        keys = [entry["Key"] for entry in client.list_objects_v2(Bucket=name).get("Contents", [])]
        return {key: client.get_object(Bucket=name, Key=key)["Body"].read() for key in keys}


OUT = Directory()


@pytest.fixture(params=["directory", "s3"])
def store(request):
    return OUT if request.param == "directory" else S3(request.getfixturevalue("moto"))


def warnings(done):
    return [[warning["code"] for warning in result.get("warnings", [])] for result in results(done.stdout)]


@pytest.mark.parametrize(
    "login", [(200, LOGIN), (200, gzip.compress(LOGIN), HTML | {"Content-Encoding": "gzip"})], ids=["untyped", "gzip"]
)
def test_a_login_page_replaces_only_a_page(store, login):
    bodies = {"/a.png": IMAGE, "/a.tar.gz": gzip.compress(b"a"), "/dl?id=1": b"PK\3\4", "/a.csv": b"a", "/p": b"<p>"}
    site = Site(lambda request: (200, bodies[request.path]))
    urls = [site.url + path for path in bodies]
    assert store.run("run", *urls).returncode == 0
    saved = store.files()
    site.script = lambda _: login
    done = store.run("run", *urls)
    assert (done.returncode, done.stdout.count("login page"), store.files()) == (1, 4, saved | {"p": LOGIN})


def test_a_first_download_of_a_page_fails_after_a_redirect_and_warns_without():
    pages = {"/a.png": (302, "", {"Location": "/login?next=a.png"}), "/mislabelled.png": (200, IMAGE, HTML)}
    site = Site(lambda request: pages.get(request.path, (200, LOGIN, HTML)))
    done = OUT.run("run", *(site.url + path for path in [*pages, "/wiki.png"]))
    assert (done.returncode, warnings(done)) == (1, [[], [], ["saved_substitute"]])
    assert OUT.files() == {"mislabelled.png": IMAGE, "wiki.png": LOGIN}


@pytest.mark.parametrize("size", [5, 9 << 20])
def test_a_file_with_another_checksum_is_not_published(store, size):
    site = Site(lambda _: (200, b"a" * size if len(site.requests) == 1 else b"b" * size))
    write("in.csv", ["url,sum", f"{site.url}/f,{hashlib.sha256(b'a' * size).hexdigest().upper()}"])
    assert [store.run("run", "in.csv", "--sha256", "{{sum}}").returncode for _ in range(2)] == [0, 1]
    assert store.files() == {"f": b"a" * size}


def test_an_invalid_checksum_sends_nothing():
    site = Site()
    done = OUT.run("run", write("in.csv", ["url,sum", f"{site.url}/a,abc", f"{site.url}/b,"]), "--sha256", "{{sum}}")
    assert (done.returncode, site.requests) == (1, [])


def test_an_empty_receipt_replaces_nothing_and_another_warns():
    responses = [b"200 OK\r\n\r\ngood", b"202 A\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n", b"202 A\r\n\r\nwait"]

    class Handler(download_servers.Handler):
        def do_POST(self):
            self.wfile.write(b"HTTP/1.1 " + responses.pop(0))
            self.close_connection = True

    url = download_servers.Server(Handler).url + "/f"
    for codes, body in ([], b"good"), (["nothing_saved"], b"good"), (["saved_substitute"], b"wait"):
        assert (warnings(OUT.run("run", url, "-X", "POST")), OUT.files()) == ([codes], {"f": body})


def test_an_empty_body_does_not_silently_replace_a_file(store):
    responses = [(200, "a,b"), (200, "", HTML), (200, ""), (200, "")]
    url = Site(lambda _: responses.pop(0)).url + "/r.csv"
    for codes, body in ([], b"a,b"), (["nothing_saved"], b"a,b"), (["saved_substitute"], b""), ([], b""):
        assert (warnings(store.run("run", url)), store.files()) == ([codes], {"r.csv": body})


def test_a_rotated_cookie_replaces_the_files_of_its_own_job(store):
    site = Site(lambda request: (200, request.headers["cookie"]))

    def run(cookie, output):
        done = store.run("run", site.url + "/a", site.url + "/b?q", "-H", f"Cookie: {cookie}", "-o", output)
        assert done.returncode == 0, done.stderr
        return b"".join(sorted(store.files().values()))

    assert [run(1, "ann.csv"), run(2, "ann.csv"), run(3, "bob.csv")] == [b"11", b"22", b"2233"]
    assert [run(4, "bob.csv"), run(2, "renamed.csv")] == [b"2244", b"2244"]


def test_a_job_adopts_the_files_of_the_same_requests(store):
    site = Site()
    command = ("run", site.url + "/a", site.url + "/b?q", "-H", "Cookie: s=1")
    store.run(*command)
    names = list(store.files())
    site.script = lambda _: (200, "new")
    store.run(*command, "-o", "out.csv")
    assert (len(names), store.files()) == (2, dict.fromkeys(names, b"new"))


def test_an_owner_is_that_of_the_last_release():
    url = Site().url + "/a"
    OUT.run("run", url, "-H", "Cookie: s=1")
    text = f"GET\0{url}\0Accept-Encoding: identity\nCookie: s=1\n\n\0"
    assert os.getxattr("out/a", "user.ignareo.owner").decode() == hashlib.sha256(text.encode()).hexdigest()[:32]


def test_a_user_name_keeps_its_file_through_new_passwords_and_secrets():
    site = Site(lambda _: (200, str(len(site.requests))))
    for user, word in ("ann", "first"), ("ann", "second"), ("bob", "second"):
        task = {"task": "http", "args": {"url": "{{url}}?k={{$secret.K}}", "auth": {"basic": [user, word]}}}
        OUT.run("run", site.url + "/a", "--template", json.dumps(task), "--secret=K", "-o", "o.csv", K=word + "-key")
    assert sorted(OUT.files().values()) == [b"2", b"3"]


def test_tokens_from_cells_share_no_file():
    site = Site(lambda request: (200, request.headers["x-api-key"]))
    write("in.csv", ["url,key", f"{site.url}/a,1", f"{site.url}/a,2"])
    OUT.run("run", "in.csv", "-H", "X-Api-Key: {{key}}", "-H", "Cookie: s=1", "-o", "o.csv")
    assert sorted(OUT.files().values()) == [b"1", b"2"]


@pytest.mark.parametrize("command", ["run", "crawl"])
def test_only_the_compression_of_the_transfer_is_removed(command):
    compressed = gzip.compress(b"text")
    types = {"/a.html": "text/html", "/dl?id=1": "application/gzip", "/D.GZ": "text/plain", "/e.tgz?v=1": ""}
    site = Site(lambda r: (200, compressed, {"Content-Type": types.get(r.path), "Content-Encoding": "gzip"}))
    OUT.run(command, *(site.url + path for path in types))
    saved = OUT.files()
    assert (saved.pop("a.html"), list(saved.values())) == (b"text", [compressed] * 3)


def test_a_compressed_body_of_unknown_type_is_kept_with_a_warning():
    body = gzip.compress(b"text")
    done = OUT.run("run", Site(lambda _: (200, body, {"Content-Encoding": "gzip"})).url + "/a")
    assert (OUT.files(), warnings(done)) == ({"a": body}, [["saved_compressed"]])


@pytest.mark.parametrize("is_proxied", [False, True])
def test_decompression_is_bounded(is_proxied):
    size = 65 << 20
    body = gzip.compress(bytes(size))
    site = Site(lambda _: (200, body, {"Content-Type": "text/plain", "Content-Encoding": "gzip"}))
    # A proxy makes libcurl carry the request.
    arguments = {"url": site.url + "/a"} | ({"proxy": site.url} if is_proxied else {})

    def run(**more):
        task = json.dumps({"task": "http", "args": arguments | more})
        return results(OUT.run("run", write("in.ndjson", [task])).stdout)[0]

    assert (run()["error"]["code"], OUT.files()) == ("too_large", {})
    assert run(max_body_bytes=size)["value"]["bytes"] == size


@pytest.mark.parametrize("headers", [HTML, {}])
def test_a_crawl_resumes_a_page_and_follows_all_its_links(headers):
    site = download_servers.Site()
    page = download_servers.File(b"<a href=a.txt></a>" + b" " * 9000 + b"<a href=b.txt></a>", headers, cuts=[3000] * 2)
    site.add("/a.txt", b"a")
    site.add("/b.txt", b"b")
    OUT.run("crawl", site.add("/p.html", page))
    assert OUT.files() == {"p.html": page.body, "a.txt": b"a", "b.txt": b"b"}
    assert page.ranges == [None, "bytes=3000-", "bytes=6000-"]


def test_saving_keeps_extracted_fields_or_warns():
    pages = {"/a": (200, "text/plain"), "/b": (404, "text/html"), "/c": (200, "application/octet-stream")}
    site = Site(lambda r: (pages[r.path][0], "<h1>T</h1>", {"Content-Type": pages[r.path][1]}))
    tasks = [json.dumps({"task": "http", "args": {"url": site.url + p, "expect_status": [200, 404]}}) for p in pages]
    done = OUT.run("run", write("in.ndjson", tasks), "--extract", "t=h1::text")
    assert [result["value"]["t"] for result in results(done.stdout)] == ["T", "T", None]
    assert warnings(done) == [[], [], ["not_extracted"]]


@pytest.mark.parametrize("path", ["", "a.csv"])
@pytest.mark.parametrize("is_embedded", [True, False])
def test_a_secret_in_the_url_keeps_its_file_through_a_rotation(path, is_embedded, cluster):
    site = Site(lambda request: (200, request.path[-6:]))
    where = ["--save", f"out/{path}"]
    if not is_embedded:
        members = cluster(node_flags=["--store", "s=out"])
        where = [
            "--coordinator",
            members.url,
            "-o",
            "o.csv",
            "--arg",
            "save=" + json.dumps({"store": "s", "path": path}),
        ]

    def run(name, key):
        url = f"url={site.url}/a.csv?k={{{{$secret.{name}}}}}"
        return ignareo("run", "--task", "http", "--arg", url, "--secret", name, *where, env={name: key}).returncode

    assert [run("A", "key-a1"), run("A", "key-a2"), run("B", "key-b1")] == [0, 0, 1 if path else 0]
    assert sorted(OUT.files().values()) == ([b"key-a2"] if path else [b"key-a2", b"key-b1"])


def test_a_rotated_api_key_replaces_the_files_of_its_own_job():
    site = Site(lambda request: (200, request.path[-1]))
    for keys, output in ("1", "ann.csv"), ("2", "ann.csv"), ("34", "two.csv"):
        OUT.run("run", *(f"{site.url}/a?api_key={key}" for key in keys), "-o", output)
    assert sorted(OUT.files().values()) == [b"2", b"3", b"4"]
