"""`--limit auto` against nginx, as its access log counts."""

import pathlib

import pytest
from harness import ignareo, results, write


@pytest.mark.parametrize("status", [503, 429])
def test_limit_req_without_burst_is_used(nginx, status):
    write("page", ["ok"])
    url = nginx(
        f"root .; limit_req zone=all; limit_req_status {status}; access_log timed.log timed;",
        http="limit_req_zone $server_port zone=all:1m rate=10r/s; log_format timed '$msec $status';",
    )
    done = ignareo("run", write("urls.txt", (f"{url}/page?{n}" for n in range(200))))
    assert done.returncode == 0, done.stderr
    log = [line.split() for line in pathlib.Path("timed.log").read_text().splitlines()]
    accepted = [float(time) for time, code in log if code == "200"]
    share = (len(accepted) - 1) / (accepted[-1] - accepted[0]) / 10
    print(f"{share:.0%} of the limit, {len(log) - len(accepted)} refusals")
    assert len(accepted) >= 200 and share >= 0.8


def test_pages_of_a_dead_upstream_fail_without_an_outage(nginx):
    url = nginx("location / { return 200; } location /dead { proxy_pass http://unix:missing.sock; }")
    done = ignareo("run", write("urls.txt", (f"{url}/{'page' if n < 50 else 'dead'}/{n}" for n in range(56))))
    assert [row["status"] for row in results(done.stdout)] == ["ok"] * 50 + ["error"] * 6
