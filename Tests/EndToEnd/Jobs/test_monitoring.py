"""What an operator sees from outside: Prometheus with the manual's job, the alert rules, backlog and queue time."""

import datetime
import json
import os
import pathlib
import re
import shutil
import socket
import subprocess
import time

import pytest
from harness import ENVIRONMENT, PROGRAM, TIMEOUT_S, Site, ignareo, results, until

ROOT = pathlib.Path(__file__).resolve().parents[3]
ALERTS = ROOT / "Cluster/monitoring/alerts.yml"
ECHO = {"task": "echo"}


@pytest.fixture
def in_network():
    """Starts commands in a network of their own that has the manual's hosts, and ends them after the test."""
    pathlib.Path("hosts").write_text("".join(f"10.0.0.{number} host-{number}\n" for number in (1, 2, 3)))
    setup = "ip link set lo up; for n in 1 2 3; do ip address add 10.0.0.$n/32 dev lo; done"
    setup += "; echo 55555-55599 > /proc/sys/net/ipv4/ip_local_reserved_ports; mount --bind hosts /etc/hosts"
    is_root = os.geteuid() == 0
    unshare = ["unshare", *([] if is_root else ["--map-root-user"]), "--mount", "--net"]
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "text": True, "env": ENVIRONMENT}
    started = [subprocess.Popen([*unshare, "sh", "-ec", f"{setup}; echo ready; exec cat"], **pipes)]
    assert started[0].stdout.readline() == "ready\n"
    enter = ["nsenter", f"--target={started[0].pid}", "--mount", "--net", "--wd"]
    enter += [] if is_root else ["--user", "--preserve-credentials"]

    def start(*words):
        started.append(subprocess.Popen([*enter, *words], **pipes))
        return started[-1]

    yield start
    for process in started:
        process.kill()
        process.wait()


def test_prometheus_scrapes_a_secured_cluster_with_the_documented_job(in_network):
    ignareo("certs", "init", "cluster")
    ignareo("certs", "issue", "host-1", "node-*")
    job = re.search(r"```yaml\n(.*?)```", (ROOT / "Cluster/docs/guides/operating.md").read_text(), re.DOTALL)[1]
    pathlib.Path("prometheus.yml").write_text("global: {scrape_interval: 1s}\n" + job)
    for file in (ALERTS, "cluster/authorities.pem", "cluster/read.token"):
        shutil.copy(file, ".")
    in_network("prometheus", "--config.file=prometheus.yml", "--storage.tsdb.path=tsdb", "--web.listen-address=:9090")
    in_network(
        PROGRAM, "coordinator", "--secure", "cluster/host-1", "--http", "host-1:55555", "--gossip", "host-1:7946"
    )
    for host in ("host-2", "host-3"):
        addresses = ["--http", f"{host}:55568", "--gossip", f"{host}:7947", "--join", "host-1:7946"]
        in_network(PROGRAM, "node", "--secure", "cluster/node-any", "--name", f"node-{host}", *addresses)

    def query(expression):
        process = in_network("promtool", "query", "instant", "-o", "json", "http://127.0.0.1:9090", expression)
        return json.loads(process.communicate(timeout=TIMEOUT_S)[0] or "[]")

    until(lambda: len(query('up{job="ignareo"} == 1')) == 3)
    for kind, days in (("member", 825), ("ca", 3650)):
        left = query(f'round((ignareo_certificate_expiry_timestamp_seconds{{certificate="{kind}"}} - time()) / 86400)')
        assert [int(sample["value"][1]) for sample in left] == [days] * 3
    # An alert on a misspelled metric never fires.
    panels = re.findall(r"ignareo_(?:queue_\w+|problems)\b", ALERTS.with_name("dashboard.json").read_text())
    for name in {*re.findall(r"ignareo_\w+", ALERTS.read_text()), *panels}:
        assert query(name), name


def test_the_certificate_alerts_fire_in_time():
    def alert(name, day, *severities):
        expression = f'count by (severity) (ALERTS{{alertname="{name}", alertstate="firing"}})'
        samples = [{"labels": f'{{severity="{severity}"}}', "value": 1} for severity in severities]
        return {"expr": expression, "eval_time": f"{day}d", "exp_samples": samples}

    series = 'ignareo_certificate_expiry_timestamp_seconds{job="ignareo", instance="a", certificate="ca"}'
    soon, now = "IgnareoCertificateExpiresSoon", "IgnareoCertificateExpires"
    test = {
        "interval": "1d",
        "input_series": [{"series": series, "values": f"{32 * 86400}+0x33"}],
        "promql_expr_test": [
            *(alert(soon, 1), alert(soon, 3, "warning"), alert(now, 24)),
            *(alert(now, 26, "critical"), alert(now, 33, "critical")),
        ],
    }
    check_alerts(test)


def test_the_alert_for_an_ejected_node_names_it_and_the_cause():
    ejected = 'ignareo_nodes_ejected{job="ignareo", node="c", cause="tls"}'
    firing = 'count by (node, cause) (ALERTS{alertname="IgnareoNodeEjected", alertstate="firing"})'
    samples = [{"labels": '{node="c", cause="tls"}', "value": 1}]
    series = {ejected: "1x5", 'ignareo_nodes_ejected{job="ignareo"}': "0x5"}
    test = {
        "interval": "1m",
        "input_series": [{"series": name, "values": values} for name, values in series.items()],
        "promql_expr_test": [{"expr": firing, "eval_time": "3m", "exp_samples": samples}],
    }
    check_alerts(test)


@pytest.mark.parametrize(("running", "unread", "count"), [(79, 0, 0), (81, 0, 1), (41, 40, 1)])
def test_the_storage_alert_counts_only_running_and_unread_batches(running, unread, count):
    series = {
        'ignareo_storage_limit_bytes{job="ignareo"}': 100,
        'ignareo_stored_bytes{job="ignareo", state="running"}': running,
        'ignareo_stored_bytes{job="ignareo", state="finished"}': 90,
        'ignareo_unread_bytes{job="ignareo"}': unread,
    }
    firing = 'count(ALERTS{alertname="IgnareoStorageFillsUp", alertstate="firing"})'
    test = {
        "interval": "1m",
        "input_series": [{"series": name, "values": f"{value}x5"} for name, value in series.items()],
        "promql_expr_test": [{"expr": firing, "eval_time": "3m", "exp_samples": [{"value": 1}] * count}],
    }
    check_alerts(test)


@pytest.mark.parametrize(
    ("kind", "severity", "count"),
    [("queue_full", "error", 1), ("paused", "error", 1), ("queue_full", "warning", 0), ("task_type", "error", 0)],
)
def test_the_alert_for_stopped_work_covers_only_errors_that_have_no_other_alert(kind, severity, count):
    series = f'ignareo_problems{{job="ignareo", kind="{kind}", severity="{severity}"}}'
    firing = 'count(ALERTS{alertname="IgnareoWorkStopped", alertstate="firing"})'
    test = {
        "interval": "1m",
        "input_series": [{"series": series, "values": "1x5"}],
        "promql_expr_test": [{"expr": firing, "eval_time": "3m", "exp_samples": [{"value": 1}] * count}],
    }
    check_alerts(test)


def test_the_failover_alerts():
    def check(coordinators, *alerts):
        series = []
        for number, (journal, is_active, is_failing, primaries) in enumerate(coordinators):
            labels = f'job="ignareo", instance="{number}"'
            values = {
                f"ignareo_standby{{{labels}}}": 1 - is_active,
                f"ignareo_journal_failing{{{labels}}}": is_failing,
                f'ignareo_group_active{{{labels}, journal="{journal}"}}': is_active,
                f'ignareo_database_other_primaries{{{labels}, history="diverged"}}': primaries,
            }
            series += [{"series": name, "values": f"{value}x5"} for name, value in values.items()]
        samples = [{"labels": f'{{alertname="Ignareo{name}"}}', "value": 1} for name in alerts]
        firing = 'count by (alertname) (ALERTS{alertstate="firing"})'
        query = {"expr": firing, "eval_time": "3m", "exp_samples": samples}
        check_alerts({"interval": "1m", "input_series": series, "promql_expr_test": [query]})

    active, standby = ("a", 1, 0, 0), ("a", 0, 0, 0)
    check([active, standby])
    check([active, ("a", 0, 1, 0)], "StandbyFailing")
    check([("a", 1, 1, 1), standby], "SecondPrimary")
    for coordinators in ([], [standby], [active, ("b", 0, 0, 0)]):
        check(coordinators, "NoActiveCoordinator")


def check_alerts(test):
    suite = {"rule_files": [str(ALERTS)], "evaluation_interval": test["interval"], "tests": [test]}
    pathlib.Path("suite.yml").write_text(json.dumps(suite))
    subprocess.run(["promtool", "check", "rules", ALERTS], check=True, timeout=TIMEOUT_S)
    subprocess.run(["promtool", "test", "rules", "suite.yml"], check=True, timeout=TIMEOUT_S)


def submit(cluster, tasks, **options):
    return "/batches/" + json.loads(cluster.call("/batches", {"tasks": tasks, **options})[1])["id"]


def backlog(cluster):
    pattern = r'ignareo_backlog_tasks{task_type="(.*)",state="(.*)"} (\d+)'
    return {(type, state): int(count) for type, state, count in re.findall(pattern, cluster.call("/metrics")[1])}


def test_backlog_by_task_type(cluster):
    cluster = cluster()
    until(lambda: backlog(cluster).get(("echo", "runnable")) == 0)
    sleep = {"task": "sleep", "args": {"seconds": 600}, "key": "k", "limit": {"concurrency": 2}}
    batch = submit(cluster, [{"task": "resize"}] * 7 + [{**ECHO, "delay_s": 600}] * 3 + [sleep] * 50)

    def busy():
        return {key: count for key, count in backlog(cluster).items() if count}

    until(lambda: ("sleep", "dispatched") in busy() and ("sleep", "runnable") not in busy())
    found = busy()
    assert found.pop(("sleep", "dispatched")) + found.pop(("sleep", "blocked")) == 50
    assert found == {("resize", "runnable"): 7, ("echo", "blocked"): 3}

    many = submit(cluster, [{"task": f"type-{number}"} for number in range(300)])
    found = backlog(cluster)
    assert len(found) == 101 * 3
    assert (found["resize", "runnable"], found["http", "runnable"]) == (7, 0)
    assert sum(count for (_, state), count in found.items() if state == "runnable") == 307

    cluster.call(many, {"paused": True}, "PATCH")
    assert backlog(cluster)["(other)", "runnable"] == 0
    for path in (batch, many):
        cluster.call(path, method="DELETE")
    until(lambda: not busy())


def test_a_node_with_a_closed_advertised_port_is_counted_as_unreachable(cluster):
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        cluster = cluster(node_flags=["--advertise-http", f"127.0.0.1:{closed.getsockname()[1]}"])
        until(lambda: "\nignareo_nodes_unreachable 1\n" in cluster.call("/metrics")[1])


def test_a_rate_limit_caps_the_runnable_backlog_while_no_node_has_the_type(cluster):
    cluster = cluster()
    submit(cluster, [{"task": "resize", "key": "k", "limit": {"rate_per_s": 2}}] * 100)
    until(lambda: backlog(cluster).get(("resize", "blocked")) == 98)
    assert backlog(cluster)["resize", "runnable"] == 2


@pytest.mark.parametrize("limit", [None, {"auto": True}, {"rate_per_s": 10_000}])
def test_a_backlog_for_one_host_is_runnable_only_without_a_limit(cluster, limit):
    cluster = cluster(node_flags=["--connections-per-host", "2"])
    site = Site(lambda _: site.gate.wait())
    task = {"task": "http", "args": {"url": site.url}, **({"key": "@host", "limit": limit} if limit else {})}
    submit(cluster, [task] * 500)
    site.wait_for(1)
    waiting, other = ("blocked", "runnable") if limit else ("runnable", "blocked")
    until(lambda: backlog(cluster)["http", waiting] > 400)
    assert backlog(cluster)["http", other] == 0


def test_queue_time_counts_from_a_tasks_arrival(cluster):
    cluster = cluster()
    steps = [{"sleep_s": 1}, {"add": ECHO}]
    batch = submit(cluster, [{"task": "flow", "args": {"steps": steps}}], open=True)

    def finished(count):
        until(lambda: json.loads(cluster.call(batch)[1])["ok"] == count)
        return time.time()

    # Index 1 is the flow's child, 2 is added by the client, and 3 is queued during a restart.
    finished(2)
    added = time.time()
    cluster.call(f"{batch}/tasks", [ECHO])
    ended = finished(3)
    metric = float(re.search(r"ignareo_batch_queue_duration_seconds_sum (\S+)", cluster.call("/metrics")[1])[1])
    cluster.call(batch, {"paused": True}, "PATCH")
    before = time.time()
    cluster.call(f"{batch}/tasks", [ECHO])
    after = time.time()
    cluster.restart_coordinator()
    resumed = time.time()
    cluster.call(batch, {"paused": False}, "PATCH")
    last = finished(4)

    found = results(cluster.call(f"{batch}/results")[1])
    queued = [result["queued_ms"] / 1000 for result in found]
    starts = [datetime.datetime.fromisoformat(result["started_at"]).timestamp() for result in found]
    slack = 0.05
    assert metric == pytest.approx(sum(queued[:3]), abs=slack)
    assert queued[1] <= starts[1] - starts[0] - 1 + slack
    assert queued[2] <= ended - added + slack
    assert resumed - after - slack <= queued[3] <= last - before + slack
    assert added - slack <= starts[2] <= ended + slack
    assert resumed - slack <= starts[3] <= last + slack
    assert json.loads(cluster.call(f"{batch}/tasks/3")[1])["attempts"][-1]["started_at"] == found[3]["started_at"]
    for query in ("", "?by=node"):
        span = json.loads(cluster.call(f"{batch}/summary{query}")[1])["start_span_ms"]
        assert span / 1000 == pytest.approx(starts[3] - starts[0], abs=slack)


def test_a_rate_limited_batch_has_an_estimate_between_its_tasks(cluster):
    cluster = cluster()
    batch = submit(cluster, [{**ECHO, "key": "slow", "limit": {"rate_per_s": 2}}] * 100)

    def estimate():
        status = json.loads(cluster.call(batch)[1])
        return status["ok"] > 0 and status["running"] == 0 and status["eta_s"]

    until(estimate)
