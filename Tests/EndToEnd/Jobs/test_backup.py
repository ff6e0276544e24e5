"""`backup` of a working coordinator and `restore`, checked by a second coordinator and by Python's tar reader."""

import io
import json
import os
import pathlib
import shutil
import tarfile
import threading
import urllib.request

import pytest
from harness import TIMEOUT_S, Site, finish, ignareo, post, results, start, write


def submit(cluster, tasks, key=None, **fields):
    headers = {"Content-Type": "application/json", **({"Idempotency-Key": key} if key else {})}
    request = urllib.request.Request(f"{cluster.url}/batches", json.dumps({"tasks": tasks, **fields}).encode(), headers)
    with urllib.request.urlopen(request, timeout=TIMEOUT_S) as response:
        return json.load(response)["id"]


def finished(cluster, tasks, key=None):
    batch = submit(cluster, tasks, key)
    cluster.call(f"/batches/{batch}/results?follow=true")
    return batch


def backup(cluster):
    done = ignareo("backup", "backup.tar", "--json", "--coordinator", cluster.url)
    assert done.returncode == 0, done.stderr
    return json.loads(done.stdout)


def restored(cluster, directory="restored"):
    """The URL of a coordinator on the restored backup, outside the cluster."""
    done = ignareo("restore", "backup.tar", "--data", directory)
    assert done.returncode == 0, done.stderr
    return "http://" + cluster.member("coordinator", "--data", directory)[1]["http"]


def test_batches_pools_and_keys_come_back_and_secrets_do_not(cluster):
    cluster = cluster()
    tasks = [{"task": "echo", "args": n} for n in range(100)]
    old = finished(cluster, tasks, key="old")
    # After a restart, only the disk has an ended batch.
    cluster.restart_coordinator()
    new = finished(cluster, tasks)
    waiting = submit(cluster, [{"task": "none", "args": "{{$secret.KEY}}"}], secrets={"KEY": "hunter2-hunter2"})
    ignareo("pool", "p", "add", write("items.ndjson", ["1", "2"]), "--coordinator", cluster.url)
    assert backup(cluster) == {"batches": 3, "pools": 1, "bytes": os.path.getsize("backup.tar")}
    assert os.stat("backup.tar").st_mode & 0o777 == 0o600
    assert b"hunter2" not in pathlib.Path("backup.tar").read_bytes()
    with tarfile.open("backup.tar") as archive:
        top = {name.split("/")[0] for name in archive.getnames()}
        log = f"batches/{old}/results.log"
        assert archive.extractfile(log).read() == pathlib.Path("data", log).read_bytes()
    assert top == {"restored", "format", "identity", "term", "worked", "batches", "pools", "checksum"}
    url = restored(cluster)
    for batch in (old, new):
        assert cluster.call(f"/batches/{batch}/results", base=url) == cluster.call(f"/batches/{batch}/results")
    assert json.loads(cluster.call(f"/batches/{waiting}", base=url)[1])["queued"] == 1
    assert json.loads(cluster.call("/pools/p", base=url)[1])["items"] == 2
    cluster.url = url
    assert submit(cluster, tasks, key="old") == old


def test_a_backup_under_load_has_all_that_was_acknowledged_before(cluster):
    cluster = cluster()
    batch, acknowledged, stop = submit(cluster, [], open=True), [], threading.Event()

    def add():
        while not stop.is_set():
            acknowledged.append(cluster.call(f"/batches/{batch}/tasks", {"tasks": [{"task": "echo"}] * 50})[0])

    adding = threading.Thread(target=add)
    adding.start()
    try:
        for directory in ("first", "second", "third"):
            finished(cluster, [{"task": "echo"}])
            calls, seen = len(acknowledged), cluster.call(f"/batches/{batch}/results")[1]
            backup(cluster)
            url = restored(cluster, directory)
            copy = json.loads(cluster.call(f"/batches/{batch}", base=url)[1])
            assert copy["total"] >= 50 * calls and copy["total"] % 50 == 0 and "damage" not in copy
            assert cluster.call(f"/batches/{batch}/results", base=url)[1].startswith(seen)
    finally:
        stop.set()
        adding.join()


def test_batches_that_are_deleted_meanwhile_are_whole_or_absent(cluster):
    cluster = cluster()
    tasks = [{"task": "echo", "args": "x" * 500_000}] * 8
    batches = [finished(cluster, tasks, key=f"k{n}" if n % 2 else None) for n in range(6)]
    with urllib.request.urlopen(f"{cluster.url}/backup", timeout=TIMEOUT_S) as response:
        head = response.read(100_000)
        for batch in batches:
            assert cluster.call(f"/batches/{batch}?purge=true", method="DELETE")[0] == 204
        pathlib.Path("backup.tar").write_bytes(head + response.read())
    url = restored(cluster)
    kept = json.loads(cluster.call("/batches", base=url)[1])["batches"]
    assert 0 < len(kept) < len(batches)
    for batch in kept:
        assert len(results(cluster.call(f"/batches/{batch['id']}/results", base=url)[1])) == batch["ok"] == 8


def test_a_restored_batch_is_paused_and_sends_no_post_again(cluster):
    cluster, site = cluster(nodes=0), Site()
    batch = submit(cluster, [json.loads(post(site.url))] * 3)
    backup(cluster)
    cluster.member("node", "--join", cluster.gossip)
    cluster.call(f"/batches/{batch}/results?follow=true")
    assert ignareo("restore", "backup.tar", "--data", "restored").returncode == 0
    ready = cluster.member("coordinator", "--data", "restored")[1]
    cluster.member("node", "--join", ready["gossip"])
    env = {"IGNAREO_COORDINATOR": ready["http"]}
    assert json.loads(ignareo("batch", batch, "--json", env=env).stdout)["paused"]
    assert ignareo("resume", batch, env=env).returncode == 0
    ended = results(ignareo("results", batch, "--follow", env=env).stdout)
    assert ([result["status"] for result in ended], len(site.requests)) == (["unknown"] * 3, 3)


def foreign_archive(_):
    with tarfile.open(fileobj=(bytes_ := io.BytesIO()), mode="w") as archive:
        archive.addfile(tarfile.TarInfo("../escaped"))
    return bytes_.getvalue()


@pytest.mark.parametrize(
    ("change", "cause"),
    [
        (lambda data: data[:-2048], "truncated"),
        (lambda data: data.replace(b"payload", b"pAyload"), "checksum does not match"),
        (lambda _: b"", "not a backup"),
        (foreign_archive, "not a backup"),
    ],
)
def test_a_bad_file_restores_nothing(cluster, change, cause):
    cluster = cluster(nodes=0)
    submit(cluster, [{"task": "echo", "args": "payload"}])
    backup(cluster)
    pathlib.Path("bad.tar").write_bytes(change(pathlib.Path("backup.tar").read_bytes()))
    before = set(os.listdir())
    done = ignareo("restore", "bad.tar", "--data", "restored")
    assert (done.returncode, cause in done.stderr, set(os.listdir())) == (1, True, before), done.stderr


def test_a_directory_in_use_is_left_alone(cluster):
    cluster = cluster(nodes=0)
    batch = submit(cluster, [{"task": "echo"}])
    backup(cluster)
    done = ignareo("restore", "backup.tar", "--data", "data")
    assert (done.returncode, "not empty" in done.stderr) == (1, True)
    assert os.path.exists(f"data/batches/{batch}/tasks.log") and not os.path.exists("data/restored")


def test_no_coordinator_opens_a_killed_restore(cluster):
    backup(cluster(nodes=0))
    os.mkfifo("pipe")
    restore = start("restore", "pipe", "--data", "restored")
    with open("pipe", "wb", buffering=0) as pipe, tarfile.open("backup.tar") as archive:
        # A valid header that announces a long member; the write returns once most of it has been read.
        header = bytearray(pathlib.Path("backup.tar").read_bytes()[archive.getmember("worked").offset :][:512])
        header[124:135], header[148:156] = b"00100000000", b" " * 8
        header[148:155] = b"%06o\0" % sum(header)
        pipe.write(header + bytes(1 << 20))
        restore.kill()
        finish(restore)
    done = ignareo("coordinator", "--data", "restored", "--http", "127.0.0.1:0", "--gossip", "127.0.0.1:0")
    assert (done.returncode, "unfinished restore" in done.stderr) == (1, True)


def test_a_failed_backup_keeps_the_earlier_file(cluster):
    backup(cluster(nodes=0))
    whole, before = pathlib.Path("backup.tar").read_bytes(), set(os.listdir())
    cut_off = Site(lambda _: (200, whole[:-1024]))
    done = ignareo("backup", "backup.tar", "--coordinator", cut_off.url)
    assert (done.returncode, len(cut_off.requests), set(os.listdir())) == (3, 3, before)
    assert pathlib.Path("backup.tar").read_bytes() == whole


def test_a_journal_in_memory_has_no_backup(cluster):
    ready = cluster(nodes=0).member("coordinator", "--journal", "memory")[1]
    done = ignareo("backup", "backup.tar", "--coordinator", ready["http"])
    assert (done.returncode, "--journal memory" in done.stderr, os.path.exists("backup.tar")) == (1, True, False)


def test_only_an_operator_gets_a_backup(cluster):
    ignareo("certs", "init", "ca")
    ignareo("certs", "issue", "boss", "--secure", "ca")
    ready = cluster(nodes=0).member("coordinator", "--secure", "ca/boss", "--data", "secured")[1]
    words = ["backup", "backup.tar", "--secure", "ca", "--coordinator", ready["http"]]
    refused = ignareo(*words, env={"IGNAREO_TOKEN": pathlib.Path("ca/submit.token").read_text().strip()})
    assert (refused.returncode, "operate" in refused.stderr) == (1, True)
    assert ignareo(*words).returncode == 0


def test_a_backup_names_the_batches_that_it_cannot_read(cluster):
    cluster = cluster()
    whole, lost = (finished(cluster, [{"task": "echo"}]) for _ in range(2))
    corrupt = submit(cluster, [{"task": "none"}])
    cluster.coordinator.kill()
    cluster.coordinator.wait()
    log = pathlib.Path("data/batches", corrupt, "tasks.log")
    log.write_bytes(b"x" * log.stat().st_size)
    log.with_name("results.log").write_bytes(b"x" * 100)
    cluster.restart_coordinator()
    shutil.rmtree(f"data/batches/{lost}")

    done = ignareo("backup", "backup.tar", "--coordinator", cluster.url)
    assert done.returncode == 1, done.stderr
    assert [batch in done.stderr for batch in (whole, lost, corrupt)] == [False, True, True], done.stderr
    assert "incomplete" in ignareo("restore", "backup.tar", "--data", "restored").stderr
    assert os.listdir("restored/batches") == [whole]

    shutil.rmtree(log.parent)
    cluster.restart_coordinator()
    assert backup(cluster)["batches"] == 1


@pytest.mark.parametrize(("path", "left"), [("new/../empty", {"empty", "new"}), ("new//", {"empty"})])
def test_a_failed_restore_removes_only_a_directory_that_it_created(path, left):
    os.mkdir("empty")
    assert ignareo("restore", write("backup.tar", ["no backup"]), "--data", path).returncode == 1
    assert set(os.listdir()) == {"backup.tar", *left}
