"""The warning about tasks that wait for a slot of a local cluster."""

import threading

import pytest
from conftest import until

from ignareo import Cluster
from ignareo.batching.saturation import Saturation

FULL = {"running": 100, "waiting": {"capacity": 50}}


@pytest.mark.parametrize(
    ("events", "warned_at"),
    [
        ({0: "delivery", 5: FULL, 10: FULL, 15: FULL}, [10]),
        ({0: "delivery", 5: FULL, 7: "progress", 12: FULL, 17: FULL}, [17]),
        ({0: "delivery", 5: FULL, 9: "delivery", 10: FULL}, [10]),
        ({0: "delivery", 5: {"running": 100}, 59: "delivery", 60: FULL, 65: FULL, 70: FULL}, [70]),
        ({0: "delivery", 5: {**FULL, "running": 0}, 20: {**FULL, "running": 0}, 25: FULL}, []),
        ({0: "delivery", 5: {"running": 1, "waiting": {"limit": 50}}, 60: {"running": 1, "waiting": {"limit": 5}}}, []),
    ],
)
def test_it_comes_once_after_ten_seconds_without_progress(caplog, events, warned_at):
    saturation, times = Saturation(), []
    for now, event in events.items():
        caplog.clear()
        if isinstance(event, str):
            getattr(saturation, f"record_{event}")(now)
        else:
            saturation.check([event], now)
        times += [now] * len(caplog.records)
    assert times == warned_at


def test_only_a_local_cluster_without_max_workers_warns(program, caplog, monkeypatch):
    monkeypatch.setattr("ignareo.batching.sender.WATCH_S", 0.05)
    monkeypatch.setattr("ignareo.batching.saturation.PATIENCE_S", 1)
    sale, started = threading.Event(), []

    def buy():
        started.append(1)
        sale.wait()

    with Cluster.local(2, processes=0) as chosen, Cluster.local(processes=0) as default:
        try:
            for _ in range(3):
                chosen.submit(buy)
            until(lambda: len(started) == 2)
            for _ in range(130):
                default.submit(buy)
            until(lambda: caplog.records)
        finally:
            sale.set()
    (warning,) = caplog.messages
    assert warning.startswith("30 tasks cannot start: 100 run at once") and "max_workers=" in warning
