"""The files that a release has downloaded still belong to their requests."""

import os
import pathlib

from archives import recorded, since
from harness import Site
from journals import Coordinator
from test_full_store import post


@recorded("download-store", since("bcc77c34"))
def test_only_its_own_request_replaces_a_stored_file(archive):
    def download(path, name, **arguments):
        return {"task": "http", "args": {"url": site.url + path, "save": {"store": "s", "path": name}, **arguments}}

    def run(*tasks):
        main = Coordinator(archive, "--journal", "memory")
        main.add_node("--store", "s=store")
        results = main.final_results(post(main, "/batches", {"tasks": tasks})[1]["id"])
        return [result.get("error", {}).get("code") for result in sorted(results, key=lambda each: each["index"])]

    site = Site(lambda _: (200, "old" if archive.is_recording else "new"))
    own = [download("/a", "a.txt"), download("/b", "b.txt", method="POST", body="x", headers={"X-Account": "1"})]
    if archive.is_recording:
        os.mkdir("store")
        assert run(*own, download("/c", "c.txt")) == [None] * 3
        assert "user.ignareo.owner" in os.listxattr("store/a.txt")
    archive.upgrade()
    assert run(*own, download("/other", "c.txt")) == [None, None, "assertion"]
    assert [pathlib.Path(f"store/{name}.txt").read_text() for name in "abc"] == ["new", "new", "old"]
