"""The flags that `ignareo help run` gives for curl's do what curl's do."""

import pathlib
import re
import shlex

from harness import Site, ignareo, self_signed, write
from test_reruns import column, ok


def advice(option):
    (flags,) = re.findall(rf"^  {option}(?: DATA)?  +(.*)$", ignareo("help", "run").stdout.split("from curl")[1], re.M)
    return shlex.split(flags)


def job(site):
    return "run", write("urls.txt", [f"{site.url}/a.txt", f"{site.url}/b.txt"]), "--attempts", 1, "-o", "out.csv"


def test_the_advice_for_k_fixes_a_job_that_failed_on_a_certificate():
    command = job(Site(tls=self_signed()))
    assert (ignareo(*command).returncode, column("error.code")) == (1, ["tls", "tls"])
    ok(*command, *advice("-k"))
    assert column("value.status") == ["200", "200"]


def test_the_advice_for_json_posts_it():
    site = Site()
    ok(*job(site), *(word.replace("DATA", '{"a": "b&c"}') for word in advice("--json")))
    sent = [(request.method, request.headers["content-type"], request.json) for request in site.requests]
    assert sent == [("POST", "application/json", {"a": "b&c"})] * 2


def test_the_advice_for_o_saves_into_the_working_directory():
    ok(*job(Site(lambda request: (200, request.path))), *advice("-O"))
    assert [pathlib.Path(name).read_text() for name in ("a.txt", "b.txt")] == ["/a.txt", "/b.txt"]
