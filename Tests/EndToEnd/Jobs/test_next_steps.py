"""Ordinary steps after a job of writes: none repeats a write, loses a response, or reports a stale success."""

import os
import signal

import pytest
from harness import finish, ignareo, results, start, write
from test_reruns import Shop, column, ok, once, refused, where  # noqa: F401


@pytest.mark.parametrize("method", ["PUT", "DELETE"])
def test_only_new_can_be_added_to_repeatable_writes(method):
    shop = Shop()
    ok(*shop.job("ab", "-X", method))
    ok(*shop.job("abc", "-X", method, "--only-new"))
    assert shop.counts() == once("abc")
    ok(*shop.job("a", "-X", method))
    assert shop.counts()["a"] == 2


def test_only_new_warns_of_an_output_without_state():
    command = "run", Shop().url, "-o", "out.csv"
    ok(*command)
    assert ["every row as new" in ok(*command, "--only-new") for _ in range(2)] == [True, False]


def test_ctrl_c_without_an_output_file_prints_the_responses_in_flight(cluster):
    shop = Shop(allowed=2)
    urls = write("in.txt", [f"{shop.url}/{n}" for n in range(40)])
    process = start("run", urls, "-X", "POST", "--limit", 3, "--coordinator", cluster().url)
    shop.wait_for(5)
    process.send_signal(signal.SIGINT)
    assert any("in flight" in line for line in process.stderr)
    shop.release()
    done = finish(process)
    assert sorted(result["id"].removeprefix(shop.url) for result in results(done.stdout)) == sorted(shop.paths())
    assert (done.returncode, len(shop.requests) < 40) == (130, True)
