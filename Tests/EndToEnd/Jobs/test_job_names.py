"""The names of a job's batches on a cluster."""

import json
import os
import urllib.request

from harness import TIMEOUT_S, Site, ignareo, post, write


def names(cluster):
    return [batch.get("name") for batch in json.loads(cluster.call("/batches")[1])["batches"]]


def test_a_job_is_named_after_its_output_or_input_or_host(cluster):
    main, site = cluster(), Site()
    os.mkdir("jobs")
    write("jobs/urls.txt", [site.url])
    long = "价" * 80 + ".csv"
    for words, name in [
        (["run", "jobs/urls.txt", "-o", "jobs/prices +5%.csv"], "prices +5%.csv"),
        (["run", "jobs/urls.txt", "-o", "/dev/stdout"], "urls.txt"),
        (["run", "jobs/urls.txt", "-o", long], long[:64]),
        (["run", "jobs/urls.txt", "-o", "other.csv", "--name", "chosen"], "chosen"),
        (["run", site.url.replace("//", "//ann:secret@") + "/?token=1"], "127.0.0.1"),
        (["crawl", site.url], "127.0.0.1"),
        (["submit", "jobs/urls.txt"], None),
    ]:
        assert ignareo(*words, "--coordinator", main.url).returncode == 0
        assert names(main)[0] == name


def test_the_name_is_not_part_of_the_idempotency_key(cluster):
    main, site = cluster(), Site()
    write("orders.ndjson", [post(site.url)])
    for output in "a.csv", "b.csv":
        done = ignareo("run", "orders.ndjson", "-o", output, "--idempotency-key", "k", "--coordinator", main.url)
        assert done.returncode == 0, done.stderr
    assert (names(main), len(site.requests)) == (["a.csv"], 1)


def test_a_name_in_the_body_overrides_the_header(cluster):
    main = cluster(nodes=0)
    body = json.dumps({"name": "own", "tasks": [{"task": "echo"}]}).encode()
    headers = {"Content-Type": "application/json", "Ignareo-Default-Name": "fallback"}
    urllib.request.urlopen(urllib.request.Request(f"{main.url}/batches", body, headers), timeout=TIMEOUT_S).close()
    assert names(main) == ["own"]
