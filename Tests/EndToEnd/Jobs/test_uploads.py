"""Request bodies that are streamed from files, and redirects that would drop a body."""

import json
import os
import pathlib
import socket

import pytest
from harness import TIMEOUT_S, Site, finish, ignareo, post, results, start, until, write

CONTENT = os.urandom(1_500_000)
UNREADABLE = ["missing", "../private", "link", "up/private", "pipe", "deep", ""]


@pytest.fixture(autouse=True)
def files(directory):
    os.makedirs("files/deep")
    pathlib.Path("files/deep/a").write_bytes(CONTENT)
    write("private", ["private"])
    os.symlink("../private", "files/link")
    os.symlink("..", "files/up")
    os.mkfifo("files/pipe")


def rows(site, *names):
    return write("in.csv", ["url,name", *(f"{site.url}/,{name}" for name in names)])


def bodies(site):
    return [request.body == CONTENT for request in site.requests]


@pytest.mark.parametrize("flags", [(), ("--dry-run",)])
@pytest.mark.parametrize("name", UNREADABLE)
def test_an_unreadable_file_is_found_before_anything_is_sent(name, flags):
    site = Site()
    done = ignareo("run", rows(site, "deep/a", name), "-T", "files/{{name}}", *flags)
    assert (done.returncode, f"cannot upload 'files/{name}'" in done.stderr, bodies(site)) == (1, True, []), done.stderr


def test_only_what_the_command_names_is_readable():
    site = Site()
    absolute = rows(site, os.path.realpath("files/deep/a"))
    assert "must be relative" in ignareo("run", absolute, "-T", "{{name}}").stderr
    assert ignareo("run", absolute, "-T", "/{{name}}").returncode == 0
    task = write("in.ndjson", [post(site.url, body_file={"store": "command", "path": "private"})])
    assert ("cannot upload" in ignareo("run", task).stderr, bodies(site)) == (True, [True])
    assert ignareo("run", site.url, "-T", "files/link").returncode == 0


def test_skip_invalid_fails_only_the_row_of_a_missing_file():
    site = Site()
    done = ignareo("run", rows(site, "missing", "deep/a"), "-T", "files/{{name}}", "--skip-invalid")
    assert ([result["status"] for result in results(done.stdout)], bodies(site)) == (["error", "ok"], [True])


def test_a_node_reads_only_inside_a_readable_store(cluster):
    site, members = Site(), cluster(node_flags=("--store", "in=files"))
    task = {"url": site.url, "method": "PUT", "body_file": {"store": "in", "path": "deep/a"}}
    _, refusal = members.call("/tasks?wait=60", {"task": "http", "args": task}, base=f"http://{members.nodes[0]}")
    assert "--read-store in=DIR" in refusal
    # Each has its own URL, because files of one name must not replace each other.
    paths = ["deep/a", os.path.abspath("private"), *UNREADABLE]
    names = write("in.csv", ["url,name", *(f"{site.url}/{n}/,{path}" for n, path in enumerate(paths))])
    process = start("run", names, "-T", "{{name}}", "--coordinator", members.url, "--read-store", "in")
    until(lambda: json.loads(members.call("/batches")[1])["batches"])
    members.member("node", "--join", members.gossip, "--read-store", "in=files")
    first, *others = results(finish(process).stdout)
    assert (first["status"], bodies(site)) == ("ok", [True])
    assert [result["error"]["code"] for result in others] == ["bad_arguments"] * (len(UNREADABLE) + 1)


@pytest.mark.parametrize("engine", ["", "-H 'Accept-Encoding: br'"], ids=["own", "libcurl"])
@pytest.mark.parametrize(
    "first", [(307, "", {"Location": "/b"}), (401, "", {"WWW-Authenticate": 'Digest realm="r", nonce="n"'}), 500]
)
def test_the_file_is_sent_again_from_its_start(first, engine):
    site = Site(lambda _: first if len(site.requests) == 1 else 201)
    done = ignareo("run", "--curl", f"curl {site.url} -T files/deep/a --digest -u a:b {engine}")
    assert (done.returncode, bodies(site)) == (0, [True, True]), done.stdout


def test_a_flow_uploads():
    site = Site()
    steps = [{"put": site.url, "body_file": {"store": "in", "path": "deep/{{name}}"}}]
    task = json.dumps({"task": "flow", "args": {"vars": {"name": "a"}, "steps": steps}})
    done = ignareo("run", write("in.ndjson", [task]), "--read-store", "in=files")
    assert (done.returncode, bodies(site)) == (0, [True]), done.stderr


def test_the_response_to_each_file_is_saved():
    site = Site()
    write("files/b", ["b"])
    done = ignareo("run", rows(site, "deep/a", "b"), "--data-binary", "@files/{{name}}", "--save", "out/")
    assert len({result["value"]["path"] for result in results(done.stdout)}) == 2


def test_a_file_that_changes_never_arrives_complete():
    size = 200 << 20
    os.truncate("private", size)
    with socket.create_server(("127.0.0.1", 0)) as listener:
        listener.settimeout(TIMEOUT_S)
        process = start("run", f"http://127.0.0.1:{listener.getsockname()[1]}/", "-F", "f=@private")
        with listener.accept()[0] as connection:
            connection.settimeout(TIMEOUT_S)
            connection.recv(1)
            os.truncate("private", size + 1)
            assert sum(map(len, iter(lambda: connection.recv(1 << 20), b""))) < size
    assert "'private' changed during its upload" in finish(process).stdout


def moved(status):
    return Site(lambda request: (status, "", {"Location": "/items/"}) if request.path != "/items/" else 200)


@pytest.mark.parametrize("body", [("-d", "a=1"), ("-F", "a=@private"), ("-X", "POST")])
def test_a_moved_post_fails_and_counts_as_sent(body):
    site = moved(301)
    command = ("run", site.url + "/items", *body, "-o", "out.ndjson")
    assert ignareo(*command).returncode == 1
    assert f"use {site.url}/items/ as" in pathlib.Path("out.ndjson").read_text()
    ignareo(*command, "--retry-failed")
    assert site.paths() == ["/items"]


@pytest.mark.parametrize(("status", "body"), [(302, "a=1"), (303, "a=1"), (301, "")])
def test_a_redirect_to_a_result_is_followed(status, body):
    site = moved(status)
    assert ignareo("run", site.url + "/new", "-d", body).returncode == 0
    assert [request.method for request in site.requests] == ["POST", "GET"]


FLOW = {"task": "flow", "args": {"steps": [{"put": "URL", "body_file": {"store": "s", "path": "{{1}}"}}]}}


@pytest.mark.parametrize("names", [["files/lease.pdf", "files/deed.pdf"], ["README", "deed.pdf"], ["files/only"]])
@pytest.mark.parametrize(
    "flags", ["-T {{1}}", "-F f=@{{1}} -F logo=@private", "--data-binary @{{1}}", "--read-store s=. --template flow"]
)
def test_the_first_file_of_a_list_is_no_heading(names, flags):
    site = Site()
    for name in names:
        write(name, [f"<{name}>"])
    write("flow", [json.dumps(FLOW).replace("URL", site.url)])
    target = [] if "flow" in flags else ["--task", "http", "--arg", f"url={site.url}/"]
    done = ignareo("run", write("list", names), *target, *flags.split(), "--fail-if", "warnings>0")
    assert (done.returncode, len(site.requests)) == (0, len(names)), done.stderr
    assert all(any(f"<{name}>".encode() in request.body for request in site.requests) for name in names)


@pytest.mark.parametrize(
    ("heading", "flags", "status"),
    [
        ("path", "-T {{1}}", 0),
        ("files", "-T {{1}}", 0),
        ("file/path", "-T {{1}}", 0),
        ("private", "-T {{private}}", 0),
        ("path", "-F name={{1}} -F logo=@private", 0),
        ("files/missing", "-T {{1}}", 1),
    ],
)
def test_a_heading_stays_one_and_a_missing_first_file_warns(heading, flags, status):
    site = Site()
    target = "--task", "http", "--arg", f"url={site.url}/"
    done = ignareo("run", write("list", [heading, "files/deep/a"]), *target, *flags.split(), "--fail-if", "warnings>0")
    assert (done.returncode, len(site.requests), "is not uploaded" in done.stderr) == (status, 1, bool(status))
