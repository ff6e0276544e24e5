"""Stopping a node without losing tasks."""

import json
import signal

import pytest
from harness import TIMEOUT_S


@pytest.mark.parametrize("number", [signal.SIGTERM, signal.SIGINT])
def test_a_node_with_a_store_drains_on_a_signal(cluster, number):
    main = cluster(nodes=0)
    node, _ = main.member("node", "--join", main.gossip, "--name", "n", "--store", "files=store")
    node.send_signal(number)
    assert node.wait(TIMEOUT_S) == 0
    assert json.loads(main.call("/nodes/n")[1])["state"] == "left"
