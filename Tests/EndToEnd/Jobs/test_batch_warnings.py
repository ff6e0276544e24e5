"""A batch shows its warnings, also after a restart of its coordinator."""

import json

import pytest
from harness import Site, ignareo, post, until


@pytest.mark.parametrize("is_open", [False, True])
def test_batch_and_errors_show_warnings(cluster, is_open):
    members, site = cluster(), Site(lambda _: (200, {"ok": False}))
    batch = json.loads(members.call("/batches", {"tasks": [json.loads(post(site.url))] * 3, "open": is_open})[1])["id"]
    until(lambda: json.loads(members.call(f"/batches/{batch}")[1])["ok"] == 3)
    for _ in range(2):
        for command in "batch", "errors":
            assert "error_in_body  3" in ignareo(command, batch, "--coordinator", members.url).stdout
        members.restart_coordinator()
