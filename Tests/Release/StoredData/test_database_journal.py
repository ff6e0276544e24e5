"""This coordinator opens a release's PostgreSQL journal, and its backup."""

import shutil

from archives import recorded, since
from group import assert_ran_once, posts
from harness import Site, until
from journals import Coordinator
from test_full_store import post
from test_reruns import ok

ECHO = {"tasks": [{"task": "echo", "args": 1}]}
# These releases store the idempotency keys that a database has lost.
KEEP_LOST_KEYS = since("6cf447fa")


def lose_a_key(archive, database):
    """The database goes back to before a submission, which only the coordinator's cache remembers."""
    database.dump()
    assert post(archive.cluster, "/batches", ECHO, "lost")[0] == 202
    archive.close()
    database.clear()
    database.load()
    main = Coordinator(archive, *database.flags)
    until(lambda: database.server.sql("SELECT handled_losses FROM ignareo_journals") == "1")
    assert post(main, "/batches", ECHO, "lost")[0] == 410
    return main


@recorded("database", since("bcc77c34"))
def test_a_dump_and_a_backup_keep_their_batches_and_keys(archive, database):
    site = Site()
    if archive.is_recording:
        database.create_key()
        main = Coordinator(archive, *database.flags)
        main.add_node()
        ended = post(main, "/batches", ECHO, "kept")[1]["id"]
        archive.notes = {"ended": ended, "results": main.final_results(ended)}
        if archive.release in KEEP_LOST_KEYS:
            main = lose_a_key(archive, database)
            main.add_node()
        orders = posts(site, "order", 5)
        for order in orders[3:]:
            order["where"] = {"version": "new"}
        archive.notes["open"] = post(main, "/batches", {"tasks": orders, "open": True})[1]["id"]
        main.wait_for_results(archive.notes["open"], 3)
        ok("backup", "backup.tar", "--coordinator", main.url)
        archive.close()
        database.dump()
        # Without a cache, everything must come from the database.
        shutil.rmtree("data")
    archive.upgrade()

    database.load()
    main, notes = Coordinator(archive, *database.flags), archive.notes
    main.add_node("--tag", "version=new")
    assert (main.results(notes["ended"]), database.schema()) == (notes["results"], 2)
    code, receipt, _ = post(main, "/batches", ECHO, "kept")
    assert (code, receipt["id"]) == (200, notes["ended"])
    if archive.release in KEEP_LOST_KEYS:
        assert post(main, "/batches", ECHO, "lost")[0] == 410
    assert main.call(f"/batches/{notes['open']}/close", method="POST")[0] == 200
    assert_ran_once(site, "order", 5, main.final_results(notes["open"]))

    archive.close()
    shutil.rmtree("data")
    ok("restore", "backup.tar", "--data", "data")
    assert Coordinator(archive).results(notes["ended"]) == notes["results"]
