"""Files as the body of a submission, which is how the dashboard's form sends them."""

import io
import json
import urllib.error
import urllib.request
import zipfile

import pytest
from harness import TIMEOUT_S

TASKS = [{"task": "echo"}] * 3


def zipped(name, content):
    archive = io.BytesIO()
    with zipfile.ZipFile(archive, "w", zipfile.ZIP_DEFLATED, compresslevel=1) as file:
        file.writestr(name, content)
    return archive.getvalue()


def upload(cluster, body):
    headers = {"Content-Type": "application/octet-stream", "Idempotency-Key": str(hash(body))}
    request = urllib.request.Request(f"{cluster.url}/batches", body, headers)
    with urllib.request.urlopen(request, timeout=TIMEOUT_S) as response:
        return json.load(response)


def test_json_is_read_in_every_container_and_encoding(cluster):
    cluster = cluster()
    for text in json.dumps({"tasks": TASKS}, indent=1), json.dumps(TASKS), "\n".join(map(json.dumps, TASKS)):
        for body in text.encode(), text.encode("utf-16"), zipped("tasks.json", text):
            batch = upload(cluster, body)
            assert (batch["total"], upload(cluster, body)["id"]) == (3, batch["id"]), body


def test_an_archive_is_refused_before_it_expands_beyond_the_limit(cluster):
    with pytest.raises(urllib.error.HTTPError) as refusal:
        upload(cluster(), zipped("urls.txt", b"\n" * (65 << 20)))
    assert "when decompressed; the limit is 64 MiB" in json.load(refusal.value)["detail"]
