"""Dead letters, a queue's settings, delayed tasks, schedules and an unfinished batch open whole, in every form."""

import collections
import json
import os
import pathlib
import shutil

from archives import recorded, since
from harness import TIMEOUT_S, Site, ignareo, until
from journals import Coordinator, directory_format
from test_dead_letters import command, rotate_away, run
from test_full_store import post
from test_held_queue import StoredQueue, read
from test_queues import FLAGS, Queue
from test_reruns import ok, once

RELEASES = since("d9d96bcc")
on_files = recorded("coordinator-files", RELEASES)

SECRETS = {name: {"TOKEN": f"hunter2-{name}"} for name in ("queue", "schedule", "batch")}
AUTHORIZED = {"headers": {"Authorization": "{{$secret.TOKEN}}"}}
QUEUE_OPTIONS = {"hold": True, "secrets": SECRETS["queue"], "defaults": {"attempts": 1}}
QUEUE_SETTINGS = {"producers": ["shop"], "consumers": ["billing"], "defaults": {"attempts": 2, "timeout_s": 77}}
STORE, TAG = ("--store", "files=store"), ("--tag", "zone=eu")
# These depend on the nodes or on the present time.
UNSTORED = {"missing_task_types", "waiting", "waiting_for", "blocked_by", "problems"}
UNSTORED |= {"next_at", "oldest_task_s", "rate_per_s", "eta_s"}
# Before 0.8.0, a restart forgot acknowledgements.
UNSTORED |= {"unacknowledged_bytes"}


class Shop(Site):
    """The paths `/dead…` fail while the release runs."""

    def __init__(self, archive):
        def respond(request):
            is_broken = archive.is_recording and request.path.startswith("/dead")
            return 400 if is_broken else 200, f"<h1>{request.path[1:]}</h1>", {"Content-Type": "text/html"}

        super().__init__(respond)

    def task(self, name, arguments=AUTHORIZED, **fields):
        request = {"url": f"{self.url}/{name}", "method": "POST", **arguments}
        return {"task": "http", "id": name, "args": request, **fields}

    def schedules(self):
        """The tick of `changed` lies between the recording and the test."""

        def definition(name, cron):
            batch = {"tasks": [self.task(name)], "secrets": SECRETS["schedule"]}
            return {"cron": cron, "catch_up_s": 86_400, "batch": batch}

        return {"changed": definition("tick", "50 10 * * *"), "rare": definition("never", "0 3 29 2 *")}

    def queued_tasks(self):
        def save(name):
            return {"save": {"store": "files", "path": f"{name}.html"}}

        extract, where = {"extract": {"title": "h1"}}, {"zone": "eu"}
        return [
            self.task("secret"),
            self.task("extract", extract),
            self.task("download", save("download")),
            self.task("tagged", {}, where=where),
            self.task("all", AUTHORIZED | extract | save("all"), where=where),
        ]


def record(archive, shop, *flags):
    main = Coordinator(archive, *FLAGS, *flags)
    node = main.add_node()
    queue = Queue(main, **QUEUE_OPTIONS)
    # One dead letter outlives its segment, so that it exists only as a copy.
    rotate_away(queue, run(queue, shop.task("dead-copied")))
    queue.change(**QUEUE_SETTINGS)
    run(queue, shop.task("dead-in-segment"))
    queue.add(shop.task("due", delay_s=600), shop.task("not-due", delay_s=86_400))

    schedules = shop.schedules()
    first = schedules["changed"] | {"batch": {"tasks": [shop.task("replaced")], "secrets": {"TOKEN": "hunter2-old"}}}
    assert main.call("/schedules/changed", first, "PUT")[0] == 201
    put_back = keep_definition() if not flags else lambda: None
    assert [main.call(f"/schedules/{name}", body, "PUT")[0] for name, body in schedules.items()] == [200, 201]

    batch = post(main, "/batches", {"tasks": [shop.task("early")], "secrets": SECRETS["batch"], "open": True})[1]["id"]
    results = main.wait_for_results(batch, 1)
    node.terminate()
    node.wait(TIMEOUT_S)
    assert post(main, f"/batches/{batch}/tasks", shop.queued_tasks())[0] == 202
    assert main.call(f"/batches/{batch}/close", method="POST")[0] == 200
    archive.notes = {"batch": batch, "results": results, "cursor": queue.cursor, "documents": documents(main, batch)}
    command(main, "backup", "backup.tar")
    archive.close()
    put_back()


def replaced_definitions():
    return [log.parent for log in pathlib.Path("data/batches").glob("*/tasks.log") if b"/replaced" in log.read_bytes()]


def keep_definition():
    """A change closes the old definition and deletes it at once. Hard links keep what a crash in between leaves."""
    (directory,) = replaced_definitions()
    size = (directory / "tasks.log").stat().st_size
    shutil.copytree(directory, "closed", copy_function=os.link)

    def put_back():
        os.rename("closed", directory)
        assert (directory / "tasks.log").stat().st_size > size, "the release has not closed it"

    return put_back


def documents(main, batch):
    paths = "/queues/q", "/queues/q/errors", "/queues/q/retryable", "/schedules", f"/batches/{batch}"
    return {path: main.get(path) for path in paths}


def stored_part(document):
    if isinstance(document, dict):
        return {name: stored_part(value) for name, value in document.items() if name not in UNSTORED}
    return list(map(stored_part, document)) if isinstance(document, list) else document


def assert_documents_are_unchanged(main, notes):
    found, stored = stored_part(documents(main, notes["batch"])), stored_part(notes["documents"])
    if "cursors" not in (queue := stored["/queues/q"]):
        # Before 0.8.0, a queue stored no cursors, and each segment counted as 12 KiB less.
        queue["cursors"] = []
        for segment in queue["segments"]:
            segment["bytes"] += 12 << 10
            queue["bytes"] += 12 << 10
    assert found == stored
    assert main.results(notes["batch"]) == notes["results"]


def assert_all_goes_on(main, shop, notes):
    assert_documents_are_unchanged(main, notes)
    assert_schedules_go_on(main, shop, notes)
    assert_the_queue_goes_on(main, notes)
    assert_the_batch_goes_on(main, notes)
    # Each path was requested once, or twice for a dead letter, and with the secret of its owner.
    owners = dict.fromkeys(["dead-copied", "dead-in-segment", "due"], "queue") | {"tick": "schedule"}
    owners |= dict.fromkeys(["early", "secret", "all"], "batch")
    sent = once([*owners, "extract", "download", "tagged"]) | {"dead-copied": 2, "dead-in-segment": 2}
    assert collections.Counter(path[1:] for path in shop.paths()) == sent
    for request in shop.requests:
        owner = owners.get(request.path[1:])
        assert request.headers.get("authorization") == (owner and SECRETS[owner]["TOKEN"]), request.path


def assert_schedules_go_on(main, shop, notes):
    """Starts the first node, which has neither the store nor the tag."""
    defined_at = {each["name"]: each["defined_at"] for each in notes["documents"]["/schedules"]["schedules"]}
    for name, body in shop.schedules().items():
        code, text = main.call(f"/schedules/{name}", body, "PUT")
        assert (code, json.loads(text)["defined_at"]) == (200, defined_at[name])
    main.add_node()
    until(lambda: main.get("/schedules/changed")["runs"])
    (tick,) = main.get("/schedules/changed")["runs"]
    assert tick["tick"] == "2026-07-01T10:50:00.000Z"
    assert [result["status"] for result in main.final_results(tick["batch"])] == ["ok"]


def assert_the_queue_goes_on(main, notes):
    queue = StoredQueue(main, notes["cursor"])
    assert main.call(queue.path, QUEUE_OPTIONS, "PUT")[0] == 200
    assert read(queue, 1) == [("due", "ok")]
    assert post(main, f"{queue.path}/retry", {})[1]["retried"] == 2
    assert read(queue, 2) == [("dead-copied", "ok"), ("dead-in-segment", "ok")]
    document = main.get(queue.path)
    assert (queue.page(), document["dead_letters"], document["queued"]) == ([], 0, 1)
    assert {name: document[name] for name in QUEUE_SETTINGS} == QUEUE_SETTINGS


def assert_the_batch_goes_on(main, notes):
    batch, ended = notes["batch"], {"early"}
    for flags, names in ((), {"secret", "extract"}), (STORE, {"download"}), (TAG, {"tagged"}), (STORE + TAG, {"all"}):
        if flags:
            main.add_node(*flags)
        ended |= names
        results = main.wait_for_results(batch, len(ended))
        assert sorted((result["id"], result["status"]) for result in results) == [(n, "ok") for n in sorted(ended)]
        assert main.get(f"/batches/{batch}")["queued"] == 6 - len(ended)
    values = {result["id"]: result["value"] for result in main.final_results(batch)}
    assert (values["extract"]["title"], values["all"]["title"]) == ("extract", "all")
    for name in "download", "all":
        assert pathlib.Path(f"store/{name}.html").read_text() == f"<h1>{name}</h1>"


def stored_files(archive):
    shop = Shop(archive)
    if archive.is_recording:
        record(archive, shop)
    archive.upgrade()
    assert directory_format() == (1 if archive.release == "d9d96bcc" else 2)
    return shop


def contents(directory):
    paths = pathlib.Path(directory).rglob("*")
    return {path: (path.stat().st_mtime_ns, path.is_file() and path.read_bytes()) for path in paths}


@on_files
def test_a_directory_goes_on(archive):
    shop = stored_files(archive)
    (closed,) = replaced_definitions()
    assert_all_goes_on(Coordinator(archive, *FLAGS), shop, archive.notes)
    assert (directory_format(), closed.exists()) == (2, False)


@recorded("coordinator-database", RELEASES)
def test_a_database_goes_on(archive, database):
    shop = Shop(archive)
    if archive.is_recording:
        database.create_key()
        record(archive, shop, *database.flags)
        database.dump()
    archive.upgrade()
    database.load()
    assert database.schema() == (1 if archive.release == "d9d96bcc" else 2)
    assert_all_goes_on(Coordinator(archive, *FLAGS, *database.flags), shop, archive.notes)
    assert (database.schema(), directory_format("data/cache")) == (2, 2)


@on_files
def test_reading_a_directory_changes_no_file(archive):
    stored_files(archive)
    before = contents("data")
    done = ignareo("results", archive.notes["batch"], "--data", "data")
    assert done.returncode == 0, done.stderr
    assert list(map(json.loads, done.stdout.splitlines())) == archive.notes["results"]
    assert contents("data") == before


def import_directory(archive, shop, database):
    database.create_key()
    ok("import", "data", *database.flags)
    shutil.rmtree("data")
    assert_all_goes_on(Coordinator(archive, *FLAGS, *database.flags), shop, archive.notes)


@on_files
def test_a_directory_is_imported(archive, database):
    import_directory(archive, stored_files(archive), database)


@on_files
def test_a_directory_is_imported_after_its_upgrade(archive, database):
    shop = stored_files(archive)
    Coordinator(archive, *FLAGS)
    archive.close()
    assert directory_format() == 2
    import_directory(archive, shop, database)


@on_files
def test_a_backup_is_restored(archive):
    stored_files(archive)
    stored_format, notes = directory_format(), archive.notes
    shutil.rmtree("data")
    ok("restore", "backup.tar", "--data", "data")
    assert directory_format() == stored_format
    main = Coordinator(archive, *FLAGS)
    assert (main.results(notes["batch"]), directory_format()) == (notes["results"], 2)

    # A restored copy is paused in doubt and has no secrets, so only the rest of its documents can be the same.
    def kept(found):
        queue, batch = found["/queues/q"], found[f"/batches/{notes['batch']}"]
        return (
            [queue[name] for name in ("dead_letters", "queued", *QUEUE_SETTINGS)],
            [segment["batch"] for segment in queue["segments"]],
            [(each["name"], each["cron"], each["defined_at"]) for each in found["/schedules"]["schedules"]],
            [batch[name] for name in ("ok", "queued")],
        )

    assert kept(documents(main, notes["batch"])) == kept(notes["documents"])
