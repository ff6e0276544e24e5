"""The `http` argument `save`, through a real node: IGNAREO=PROGRAM pytest Tests/EndToEnd/Jobs"""

import gzip
import os
import random
import threading
import time
import urllib.error
import uuid

import pytest
from download_checks import check, error, listing, mounted, saved, seen_by
from download_servers import DEADLINE_S, FaultyS3, File, Node, Site, s3_error, task
from harness import until

MIB = 1 << 20
LARGE = random.Random(1).randbytes(20 * MIB + 17)
OTHER = LARGE[::-1]
SECRET = "planted-secret"


@pytest.fixture
def site():
    site = Site()
    yield site
    site.close()


@pytest.fixture
def start():
    nodes = []

    def start(*arguments, **options):
        nodes.append(Node(*arguments, **options))
        return nodes[-1]

    yield start
    for node in nodes:
        node.kill()


@pytest.fixture
def store(tmp_path):
    return tmp_path / "new" / "store"


@pytest.fixture
def node(start, store):
    return start(store)


# Files


@pytest.mark.parametrize("body", [b"", b"\x00\xff small", LARGE], ids=["empty", "small", "large"])
def test_a_file_has_the_exact_bytes(node, site, store, body):
    assert check(node.save(site.add("/f", body), "a/b/c.bin"), store, body) == "a/b/c.bin"
    assert listing(store) == ["a", "a/b", "a/b/c.bin"]


def test_a_compressed_response_is_not_decoded(node, site, store):
    body = gzip.compress(b"text" * 1000)
    url = site.add("/f.gz", File(body, {"Content-Encoding": "gzip"}, is_chunked=True))
    result = node.save(url, headers={"Accept-Encoding": "gzip"}, want=["headers", "body"])
    check(result, store, body)
    assert result["value"]["headers"]["content-encoding"] == "gzip"


def test_an_error_page_is_not_saved(node, site, store):
    assert error(node.save(site.url + "/gone"))["code"] == "http_status"
    value = node.save(site.url + "/gone", expect_status=404)["value"]
    assert (value["status"], value["path"], listing(store)) == (404, None, [])


@pytest.mark.parametrize("is_chunked", [False, True])
def test_max_body_bytes_counts_the_whole_file(node, site, store, is_chunked):
    url = site.add("/f", File(LARGE, is_chunked=is_chunked, cuts=[8 * MIB]))
    assert error(node.save(url, max_body_bytes=15 * MIB))["code"] == "too_large"
    assert listing(store) == []
    check(node.save(url, max_body_bytes=1 << 40), store, LARGE)


def test_concurrent_downloads_share_a_memory_budget(node, site, store):
    body = LARGE[: 2 * MIB]
    results = node.save_all([site.add(f"/{number}.bin", body) for number in range(200)])
    assert sorted(check(result, store, body) for result in results) == listing(store)
    assert node.peak_mib() < 150


def test_downloads_beyond_the_limit_wait_and_resume(start, site, store):
    # This allows 50 downloads to receive at once.
    node = start(store, wrapper=["prlimit", "--nofile=400"])
    files = [File(LARGE[: 2 * MIB], cuts=[MIB]) for _ in range(120)]
    for result in node.save_all([site.add(f"/{number}", file) for number, file in enumerate(files)]):
        saved(result, files[0].body)


def test_bad_arguments_are_named(node, site):
    result = node.post({"task": "http", "args": {"url": site.url, "save": {"store": "other"}}})
    assert "--store other=DIR" in error(result)["message"]
    flow = {"task": "flow", "args": {"steps": [{"head": site.url, "save": {"store": "files"}}]}}
    for refused in [task(site.url, method="HEAD"), task(site.url, save={"path": "a"}), flow]:
        with pytest.raises(urllib.error.HTTPError) as raised:
            node.post(refused)
        assert b"save" in raised.value.read()


# Names


def test_no_path_leaves_the_store(node, site, store, tmp_path):
    outside = tmp_path / "outside"
    outside.mkdir()
    (outside / "mine").write_bytes(b"mine")
    (store / "link").symlink_to(outside)
    (store / "file").symlink_to(outside / "mine")
    (store / "dangling").symlink_to(outside / "new")
    os.mkfifo(store / "fifo")
    url = site.add("/f", b"body")
    paths = ["../x", "a/../../x", "../\u0301x", f"{outside}/x", "link/x", "link/", "file", "dangling", "fifo", "a\0b"]
    paths += [".ignareo-partial/x", "x" * 256]
    *bad, good = node.post([task(url, path) for path in [*paths, "good"]])
    assert [result["status"] for result in bad] == ["error"] * len(paths)
    check(good, store, b"body")
    assert listing(outside) == ["mine"]
    assert (outside / "mine").read_bytes() == b"mine"
    assert sorted(os.listdir(store)) == ["dangling", "fifo", "file", "good", "link"]


def test_derived_names_are_distinct_and_stable(node, site, store):
    paths = [
        "/a/cat.jpg",
        "/b/cat.jpg",
        "/a/cat.jpg?w=1",
        "/",
        "/a/",
        "/a",
        "/..%2F..%2Fx",
        "/%00",
        "/" + "%C3%A4" * 200,
    ]
    urls = [site.add(path, path.encode()) for path in paths]
    assert saved(node.save(urls[0]), b"/a/cat.jpg") == "cat.jpg"
    names = [check(result, store, path.encode()) for result, path in zip(node.save_all(urls), paths, strict=True)]
    assert sorted(names) == listing(store)
    (store / "cat.jpg").unlink()
    assert [node.save(url)["value"]["path"] for url in reversed(urls)] == names[::-1]


@pytest.mark.parametrize("has_xattrs", [True, False])
def test_only_the_same_url_replaces_a_file(start, site, store, has_xattrs):
    node = start(store, wrapper=[] if has_xattrs else mounted(store, "ramfs", "mode=755"))
    store = seen_by(node, store)
    check(node.save(site.add("/one", b"first"), "f"), store, b"first")
    assert "not saved from this URL" in error(node.save(site.add("/two", b"other"), "f"))["message"]
    check(node.save(site.add("/two", b"first"), "f"), store, b"first")
    check(node.save(site.add("/one", b"second"), "f"), store, b"second")
    (store / "f").unlink()
    (store / "f").write_bytes(b"the user's")
    error(node.save(site.url + "/one", "f"))
    assert (store / "f").read_bytes() == b"the user's"
    assert sorted(os.listdir(store)) == (["f"] if has_xattrs else [".ignareo-owners", "f"])


def test_copies_of_a_task_do_not_mix(node, site, store):
    for result in node.save_all([site.add("/f", LARGE)] * 4):
        check(result, store, LARGE)
    assert listing(store) == ["f"]


# Resuming

DATED = {"Last-Modified": "Mon, 01 Jan 2024 00:00:00 GMT"}


@pytest.mark.parametrize("options", [{}, {"is_chunked": True}, {"has_etag": False, "headers": DATED}])
def test_a_broken_connection_resumes(node, site, store, options):
    file = File(LARGE, cuts=[3 * MIB, 0, 5], **options)
    check(node.save(site.add("/f", file)), store, LARGE)
    assert file.ranges == [None, f"bytes={3 * MIB}-", f"bytes={3 * MIB}-", f"bytes={3 * MIB + 5}-"]
    assert listing(store) == ["f"]


@pytest.mark.parametrize("honors_if_range", [True, False])
@pytest.mark.parametrize("body", [OTHER, b"short"], ids=["same size", "shorter"])
def test_a_changed_file_starts_over(node, site, store, honors_if_range, body):
    file = File(LARGE, cuts=[3 * MIB], successor=File(body, honors_if_range=honors_if_range))
    check(node.save(site.add("/f", file)), store, body)
    assert listing(store) == ["f"]


def test_a_wrong_range_starts_over(node, site, store):
    check(node.save(site.add("/f", File(LARGE, cuts=[3 * MIB], skew=-1))), store, LARGE)


@pytest.mark.parametrize("headers", [{}, {"ETag": 'W/"1"'}])
def test_nothing_resumes_without_a_strong_validator(node, site, store, headers):
    file = File(LARGE, headers, has_etag=False, cuts=[3 * MIB])
    assert error(node.save(site.add("/f", file)))["code"] == "lost"
    assert (file.ranges, listing(store)) == ([None], [])


def test_a_later_attempt_resumes(node, site, store):
    file = File(LARGE, cuts=[3 * MIB, 0, 0, 0, 0])
    result = node.save(site.add("/f", file), attempts=2)
    check(result, store, LARGE)
    assert (result["attempts"], file.ranges.count(None), listing(store)) == (2, 1, ["f"])


def interrupt(node, site, store):
    """Kills the node in the middle of a download, which has then left a partial file."""
    file = File(LARGE, cuts=[12 * MIB], hangs=True)
    node.post(task(site.add("/f", file)), wait=0)
    assert site.was_cut.wait(DEADLINE_S)
    deadline = time.monotonic() + DEADLINE_S
    while not any(path.stat().st_size > MIB for path in store.glob("*/*.part")):
        assert time.monotonic() < deadline
        os.sched_yield()
    node.kill()
    assert os.listdir(store) == [".ignareo-partial"]
    return file


def test_a_killed_node_resumes(start, node, site, store):
    file = interrupt(node, site, store)
    check(start(store).save(site.url + "/f"), store, LARGE)
    assert int(file.ranges[1][6:-1]) > MIB
    assert listing(store) == ["f"]


def test_stale_partial_files_are_removed(start, node, site, store):
    interrupt(node, site, store)
    for path in store.glob("*/*"):
        os.utime(path, (0, 0))
    (store / ".ignareo-partial" / "left.tmp").touch()
    start(store)
    assert listing(store) == []


# Faults of the disk


def test_a_full_disk_names_the_fix_and_keeps_the_progress(start, site, store):
    node = start(store, wrapper=mounted(store, "tmpfs", "size=24m"))
    store = seen_by(node, store)
    (store / "ballast").write_bytes(bytes(16 * MIB))
    file = File(LARGE)
    assert "free some disk space" in error(node.save(site.add("/f", file)))["message"]
    assert not (store / "f").exists()
    (store / "ballast").unlink()
    check(node.save(site.url + "/f"), store, LARGE)
    assert int(file.ranges[1][6:-1]) > 7 * MIB


def test_a_read_only_directory_names_the_fix(start, site, store):
    node = start(store, wrapper=mounted(store, "tmpfs", "ro"))
    assert "make it a writable directory" in error(node.save(site.add("/f", b"body")))["message"]


# S3


@pytest.fixture(scope="session")
def moto():
    from moto.server import DomainDispatcherApplication, create_backend_app
    from werkzeug.serving import make_server

    application, lock = DomainDispatcherApplication(create_backend_app), threading.Lock()

    def atomically(environ, start_response):
        # S3's operations are atomic. Those of moto share dictionaries without a lock, and fail when they overlap.
        with lock:
            return application(environ, start_response)

    server = make_server("127.0.0.1", 0, atomically, threaded=True)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    yield f"http://127.0.0.1:{server.port}"
    server.shutdown()


class Bucket:
    def __init__(self, endpoint):
        import boto3

        self.name = uuid.uuid4().hex
        self.client = boto3.client(
            "s3", "us-east-1", endpoint_url=endpoint, aws_access_key_id="key", aws_secret_access_key=SECRET
        )
        self.client.create_bucket(Bucket=self.name)

    def check(self, result, body):
        path = saved(result, body)
        assert self.client.get_object(Bucket=self.name, Key=f"pre/fix/{path}")["Body"].read() == body
        return path

    def uploads(self):
        return self.client.list_multipart_uploads(Bucket=self.name).get("Uploads", [])


@pytest.fixture
def bucket(moto):
    return Bucket(moto)


@pytest.fixture
def s3(moto):
    server = FaultyS3(moto)
    yield server
    server.close()


@pytest.fixture
def aws(s3, tmp_path):
    """The environment of a node, with its credentials in a file."""
    (tmp_path / ".aws").mkdir()
    text = f"[other]\naws_access_key_id=no\n[default]\naws_access_key_id = key\r\naws_secret_access_key = {SECRET}\n"
    (tmp_path / ".aws" / "credentials").write_text(text)
    return {"HOME": str(tmp_path), "AWS_ENDPOINT_URL": s3.url}


@pytest.fixture
def s3_node(start, bucket, aws):
    return start(f"s3://{bucket.name}/pre/fix/", aws)


SIZES = pytest.mark.parametrize("body", [b"small", LARGE], ids=["single", "multipart"])


@pytest.mark.parametrize("size", [0, 5, MIB, 8 * MIB, 16 * MIB, len(LARGE)])
@pytest.mark.parametrize("is_chunked", [False, True])
def test_s3_has_the_exact_bytes(s3_node, site, bucket, size, is_chunked):
    file = File(LARGE[:size], is_chunked=is_chunked and size > 0, cuts=[size // 2] if size else [])
    assert bucket.check(s3_node.save(site.add("/f", file), "ä x+y=z/%20&.bin"), file.body) == "ä x+y=z/%20&.bin"
    assert bucket.uploads() == []


@SIZES
def test_s3_lets_only_the_same_url_replace_an_object(s3_node, site, bucket, body):
    bucket.check(s3_node.save(site.add("/one", body), "f"), body)
    assert "not saved from this URL" in error(s3_node.save(site.add("/two", body[::-1]), "f"))["message"]
    bucket.check(s3_node.save(site.add("/two", body), "f"), body)
    bucket.check(s3_node.save(site.add("/one", body[::-1]), "f"), body[::-1])
    assert bucket.uploads() == []


@SIZES
def test_s3_keeps_urls_with_the_same_name_apart(s3_node, site, bucket, body):
    bodies = [body + bytes([number]) for number in range(4)]
    urls = [site.add(f"/{number}/cat.jpg", body) for number, body in enumerate(bodies)]
    names = [bucket.check(*pair) for pair in zip(s3_node.save_all(urls), bodies, strict=True)]
    assert "cat.jpg" in names
    assert [result["value"]["path"] for result in s3_node.save_all(urls)] == names


@SIZES
def test_s3_writes_conditionally(s3_node, site, bucket, s3, body):
    bucket.client.put_object(Bucket=bucket.name, Key="pre/fix/f", Body=b"the user's")
    s3.faults["head"] = [(404, b"")]
    assert bucket.check(s3_node.save(site.add("/f", body)), body) != "f"
    assert bucket.client.get_object(Bucket=bucket.name, Key="pre/fix/f")["Body"].read() == b"the user's"
    assert bucket.uploads() == []


@SIZES
def test_s3_errors_are_retried_without_fetching_again(s3_node, site, bucket, s3, body):
    s3.faults = {
        "put": [s3_error(503, "SlowDown"), "drop"],
        "part": [s3_error(500, "InternalError"), "drop"],
        "complete": [s3_error(200, "InternalError"), (200, b"  "), "drop"],
    }
    file = File(body)
    bucket.check(s3_node.save(site.add("/f", file)), body)
    assert (file.ranges, bucket.uploads()) == ([None], [])


def test_s3_starts_over_when_the_file_changes(s3_node, site, bucket):
    bucket.check(s3_node.save(site.add("/f", File(LARGE, cuts=[18 * MIB], successor=File(OTHER)))), OTHER)
    assert bucket.uploads() == []


def test_s3_aborts_a_failed_upload(s3_node, site, bucket, s3):
    error(s3_node.save(site.add("/f", File(LARGE, has_etag=False, cuts=[18 * MIB]))))
    file = File(LARGE, cuts=[18 * MIB], hangs=True)
    assert error(s3_node.post(task(site.add("/g", file)) | {"timeout_s": 3}))["code"] == "timeout"
    assert (s3.operations.count("abort"), bucket.uploads()) == (s3.operations.count("create"), [])


@pytest.mark.parametrize("is_cancelled", [False, True], ids=["failed", "cancelled"])
def test_s3_gives_the_current_part_two_seconds_before_it_aborts(s3_node, site, s3, is_cancelled):
    s3.faults["part"] = ["hang"]
    file = File(LARGE) if is_cancelled else File(LARGE, has_etag=False, cuts=[10 * MIB])
    start = time.monotonic()
    accepted = s3_node.post(task(site.add("/f", file)), wait=0)
    until(lambda: "part" in s3.operations)
    if is_cancelled:
        start = time.monotonic()
        s3_node.cancel(accepted["id"])
    until(lambda: "abort" in s3.operations)
    assert time.monotonic() - start > 1.9
    assert s3.operations[-3:] == ["create", "part", "abort"]


def test_s3_retries_an_abort(s3_node, site, bucket, s3):
    s3.faults["abort"] = [s3_error(500, "InternalError"), s3_error(503, "SlowDown")]
    error(s3_node.save(site.add("/f", File(LARGE, has_etag=False, cuts=[18 * MIB]))))
    assert (s3.operations.count("abort"), bucket.uploads()) == (3, [])


def test_s3_gives_up_an_abort_and_reports_the_download_error(s3_node, site, s3):
    s3.faults["abort"] = [s3_error(503, "SlowDown")] * 100
    assert error(s3_node.save(site.add("/f", File(LARGE, has_etag=False, cuts=[18 * MIB]))))["code"] == "lost"


def test_s3_faults_name_the_fix_and_no_credentials(start, s3_node, site, s3, aws):
    s3.faults["put"] = [s3_error(403, "SignatureDoesNotMatch", SECRET)] * 2
    message = error(s3_node.save(site.add("/f", b"body")))["message"]
    assert "check the node's AWS credentials" in message
    assert SECRET not in message
    assert "create the bucket" in error(start("s3://missing", aws).save(site.url + "/f"))["message"]
