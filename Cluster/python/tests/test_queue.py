"""`Queue` as a producer, and its jobs."""

import concurrent.futures
import contextlib
import itertools
import pickle
import socket
import uuid
from decimal import Decimal
from functools import partial

import pytest
from conftest import WAIT_S, preinstalled, python, until, write_files
from functions import Declined, Price, add, declines, fails, identity, square
from test_connection import Breaker

from ignareo import ClusterError, NoSuchJob, Queue, QueueFull, TaskError, Unreachable, connection, values
from ignareo.addresses import Coordinator
from ignareo.queues.job import JobResult

BATCH = "01a2e4d8-60c5-7a32-a16a-db91e28c9677"


def call(url, method, path, body=b""):
    with contextlib.closing(connection.Line(Coordinator(url))) as line:
        return line.call(method, path, body)


def total(url, jobs):
    return call(url, "GET", f"/queues/{jobs.name}")["total"]


def task_of(url, id):
    return call(url, "GET", "/batches/{}/tasks/{}".format(*id.split(".")))["task"]


@pytest.fixture
def jobs(url):
    jobs = Queue(f"q{uuid.uuid4().hex}", url)
    jobs.create()
    yield jobs
    call(url, "DELETE", f"/queues/{jobs.name}")


@pytest.fixture
def slow_responses(monkeypatch):
    """On a busy machine, a response may take longer than a short timeout allows."""
    monkeypatch.setattr(connection, "SHORTEST_SILENCE_S", WAIT_S)


@pytest.fixture
def breaker(url):
    breaker = Breaker(url)
    yield breaker
    breaker.listener.close()


def test_a_job_outlives_its_producer_and_another_process_has_its_value(url, jobs, tmp_path):
    program = f"""
import threading, ignareo
print(ignareo.Queue({jobs.name!r}, {url!r}).options(delay_s=0.3).put("echo", 7), threading.active_count())
"""
    done = python(tmp_path, "-X", "dev", "-c", program)
    id, threads = done.stdout.split()
    assert (threads, done.stderr) == ("1", "")
    assert (jobs.job(id).result(WAIT_S), jobs.job(id).state) == (7, "ok")


def test_only_a_task_type_by_name_can_request_a_secret(url):
    jobs, text = Queue(f"q{uuid.uuid4().hex}", url), "{{$secret.KEY}}"
    jobs.create(secrets={"KEY": "example-key"})
    ids = [jobs.put(identity, text), jobs.put("identity", value=text)]
    assert [jobs.job(id).result(WAIT_S) for id in ids] == [text, "…"]
    call(url, "DELETE", f"/queues/{jobs.name}")


def test_two_functions_of_one_name_warn_once(url, jobs, tmp_path):
    module = "import ignareo\n@ignareo.task\ndef send(): pass\n"
    write_files(tmp_path, {"mail.py": module, "sms.py": module})
    program = f"import ignareo, mail, sms\njobs = ignareo.Queue({jobs.name!r}, {url!r})\n"
    done = python(tmp_path, "-c", program + "jobs.put(sms.send), jobs.put(mail.send)")
    assert done.stderr.count("sms.py each have a task 'send'") == 1, done.stderr


def test_put_takes_what_submit_takes(jobs):
    price = Price("tea", Decimal("1.50"))
    ids = [jobs.put(identity, price), jobs.put(partial(add, 1), c=3), jobs.put("sleep", seconds=0), jobs.put("echo")]
    assert [jobs.job(id).result(WAIT_S) for id in ids] == [price, [1, 10, 3, [], 1000, {}], {"seconds": 0}, {}]
    with pytest.raises(TypeError, match="missing a required argument"):
        jobs.put(square)
    with pytest.raises(ValueError, match="skip each other's pages"):
        jobs.put("http", url="http://127.0.0.1:1/", crawl={})


def test_an_error_has_its_class_and_traceback(jobs):
    job = jobs.job(jobs.put(fails, "raise"))
    with pytest.raises(ZeroDivisionError) as raised:
        job.result(WAIT_S)
    assert isinstance(raised.value, TaskError)
    assert "functions.py" in str(raised.value.__cause__)
    assert (job.state, job.cancel()) == ("error", False)


def test_options_set_fields_and_a_limit_counts_the_queue(url, jobs):
    task = task_of(url, jobs.options(attempts=3).options(limit="50/s").put(square, 2))
    assert (task["attempts"], task["key"], task["limit"]) == (3, jobs.name, {"rate_per_s": 50})
    assert task_of(url, jobs.put(square, 2)) == {"task": "square", "args": {"x": 2}}


def test_put_many_adds_all_or_nothing(url, jobs, monkeypatch):
    ids = jobs.put_many(square, iter(range(5)))
    assert [jobs.job(id).result(WAIT_S) for id in ids] == [0, 1, 4, 9, 16]
    assert jobs.put_many(square, []) == []
    with pytest.raises(TypeError, match="JSON cannot hold"):
        jobs.put_many(square, [1, object()])
    with pytest.raises(ClusterError, match=r"nothing was stored.*attempts must be"):
        jobs.options(attempts="x").put_many(square, [1, 2])
    monkeypatch.setattr("ignareo.queues.queue.REQUEST_BYTES", 1 << 20)
    with pytest.raises(ValueError, match="put_many takes 1 MiB"):
        jobs.put_many(square, iter(int, 1))
    assert total(url, jobs) == 5


def test_a_key_adds_its_task_once(url, jobs):
    ids = [jobs.options(idempotency_key="заказ 1").options(attempts=2).put(square, 2) for _ in range(2)]
    assert ids[0] == ids[1]
    with pytest.raises(ClusterError, match="different submission") as raised:
        jobs.options(idempotency_key="заказ 1").put(square, 3)
    assert raised.value.code == "key_reused"
    # As WSGI decodes a header.
    jobs.options(idempotency_key="李".encode().decode("latin-1")).put(square, 2)
    keyed = jobs.options(idempotency_key="replaced")
    assert len({keyed.options(idempotency_key=key).put(square, 2) for key in (None, None, "", "")}) == 4
    assert total(url, jobs) == 6
    for key in ("a\r\nCookie: b", "x" * 257, " "):
        with pytest.raises(ValueError, match="no control characters"):
            jobs.options(idempotency_key=key)


def test_create_is_harmless_to_repeat(url, jobs):
    jobs.put(square, 1)
    jobs.create()
    with pytest.raises(ClusterError, match="exists with other options"):
        jobs.create(hold=True)
    assert total(url, jobs) == 1
    with pytest.raises(ClusterError, match=r"no queue 'absent'; call create") as raised:
        Queue("absent", url).put(square, 1)
    assert str(pickle.loads(pickle.dumps(raised.value))) == str(raised.value)
    with pytest.raises(ValueError, match="not a valid queue name"):
        Queue(url)


def test_a_lost_response_adds_no_second_task(url, jobs, breaker):
    breaker.only, breaker.breaks = b"POST", 2
    id = Queue(jobs.name, breaker.url).put(square, 3)
    assert (breaker.breaks < 0, total(url, jobs), jobs.job(id).result(WAIT_S)) == (True, 1, 9)


@pytest.mark.parametrize("statuses", [[500], [524], [502, 404]])
def test_a_proxy_cannot_say_that_a_task_has_not_arrived(url, monkeypatch, statuses):
    responses = itertools.chain(statuses, itertools.repeat(statuses[-1]))

    def respond(*_):
        raise connection.Refusal(next(responses), {})

    with monkeypatch.context() as patch, pytest.raises(Unreachable, match="may have arrived"):
        patch.setattr(connection.Line, "_exchange", respond)
        Queue("q", url, timeout=0.2).put(square, 3)


def test_unreachable_has_the_key_of_a_task_that_may_have_arrived(url, jobs, breaker, slow_responses):
    breaker.breaks = 1_000_000
    with pytest.raises(Unreachable, match="may have arrived") as raised:
        Queue(jobs.name, breaker.url, timeout=0.2).put(square, 3)
    assert raised.value.may_have_arrived
    id = jobs.options(idempotency_key=raised.value.idempotency_key).put(square, 3)
    assert (id.endswith(".0"), total(url, jobs)) == (True, 1)


def test_a_coordinator_that_has_closed_its_connections_has_no_task(slow_responses):
    body = b'{"batch":"%b","first_index":0}' % BATCH.encode()
    with socket.create_server(("127.0.0.1", 0)) as listener, concurrent.futures.ThreadPoolExecutor() as threads:
        jobs = Queue("q", f"127.0.0.1:{listener.getsockname()[1]}", timeout=0.1)
        first = threads.submit(jobs.put, square, 1)
        with listener.accept()[0] as peer:
            received = b""
            while not received.endswith(b"}\n"):
                received += peer.recv(4096)
            peer.sendall(b"HTTP/1.1 202 OK\r\nContent-Length: %d\r\n\r\n%b" % (len(body), body))
            assert first.result(WAIT_S) == f"{BATCH}.0"
    with pytest.raises(Unreachable, match=r"has added no task.*Queue\(NAME, URL\)") as raised:
        jobs.put(square, 2)
    assert not raised.value.may_have_arrived


def test_a_frozen_coordinator_does_not_outlast_the_timeout(url, jobs, monkeypatch):
    monkeypatch.setattr(connection, "SILENCE_S", 3600)
    with socket.create_server(("127.0.0.1", 0)) as frozen:
        address = f"127.0.0.1:{frozen.getsockname()[1]}"
        id = Queue(jobs.name, [address, url], timeout=6).put(square, 3)
        monkeypatch.setattr(connection, "SHORTEST_SILENCE_S", 0.05)
        with pytest.raises(Unreachable, match="may have arrived"):
            Queue(jobs.name, address, timeout=0.1).put(square, 3)
        with pytest.raises(concurrent.futures.TimeoutError, match="is not known"):
            Queue(jobs.name, address, timeout=3600).job(id).result(0.1)
        with pytest.raises(Unreachable):
            Queue(jobs.name, address, timeout=0.1).job(id).result()


@pytest.mark.parametrize("code", [b"full", b"no_space"])
def test_a_full_store_is_not_retried(jobs, breaker, code):
    body = b'{"type":"urn:ignareo:problem:%b"}' % code
    breaker.last_words = b"HTTP/1.1 503 No\r\nContent-Length: %d\r\n\r\n%b" % (len(body), body)
    breaker.breaks = 1
    with pytest.raises(QueueFull):
        Queue(jobs.name, breaker.url).put(square, 1)


def test_a_waiting_job_says_why_and_can_be_cancelled(jobs, caplog, slow_responses):
    job = jobs.job(jobs.put("absent"))
    until(lambda: jobs.put("echo") and caplog.records)
    jobs.put("absent")
    assert ["no node has the task type 'absent'" in message for message in caplog.messages] == [True]
    with pytest.raises(concurrent.futures.TimeoutError, match=r"still queued \(waiting for: task_type\)"):
        job.result(0.02)
    assert (job.state, job.cancel(), jobs.job(job.id).cancel()) == ("queued", True, True)
    assert jobs.job(job.id).state == "cancelled"
    with pytest.raises(concurrent.futures.CancelledError):
        jobs.job(job.id).result()


def test_a_running_job_is_not_cancelled(jobs):
    job = jobs.job(jobs.put("sleep", seconds=3600))
    until(lambda: job.state == "running")
    assert (job.cancel(), job.state) == (False, "running")


def test_a_cancellation_that_no_node_confirms_is_neither_true_nor_false(jobs, breaker, slow_responses):
    id, body = jobs.put("absent"), b'{"state":"running"}'
    breaker.last_words = b"HTTP/1.1 202 OK\r\nConnection: close\r\nContent-Length: %d\r\n\r\n%b" % (len(body), body)
    breaker.only, breaker.breaks = b"DELETE", 1_000_000
    with pytest.raises(ClusterError, match="its node has not responded"):
        Queue(jobs.name, breaker.url, timeout=0.1).job(id).cancel()


@pytest.mark.parametrize(
    "id",
    [
        *("", None, 7, BATCH, "../../nodes", f"{BATCH.upper()}.0"),
        *(f"{BATCH}.{index}" for index in ("0\n", "0/../..", "0?if=x", "-1", "01", "\u0663", "9" * 11)),
    ],
)
def test_a_malformed_id_reaches_no_coordinator(silent_url, id):
    with pytest.raises(NoSuchJob):
        Queue("q", silent_url).job(id)


def test_an_id_names_only_the_jobs_of_its_queue(url, jobs):
    other = Queue(f"{jobs.name}-other", url)
    other.create()
    foreign = other.put("absent")
    for id in (foreign, f"{BATCH}.0", jobs.put("echo").replace(".0", ".9999999999")):
        for use in (lambda job: job.state, lambda job: job.result(), lambda job: job.cancel()):
            with pytest.raises(NoSuchJob):
                use(jobs.job(id))
    assert other.job(foreign).state == "queued"
    call(url, "DELETE", f"/queues/{other.name}")
    with pytest.raises(NoSuchJob):
        other.job(foreign).result()


def test_only_a_workers_values_are_decoded(jobs):
    lookalike = {"$python": "Decimal", "value": "1.5"}
    ids = [jobs.put("echo", lookalike), jobs.put(identity, lookalike), jobs.put(identity, Decimal("1.5"))]
    expected = [lookalike, lookalike, Decimal("1.5")]
    assert [jobs.job(id).result(WAIT_S) for id in ids] == expected
    assert {result.id: result.value for result in jobs.results()} == dict(zip(ids, expected))


def test_a_pickle_stays_json_and_stops_no_consumer(caplog):
    value = values.pickled(pickle.dumps(1))
    result = JobResult.of({"batch": BATCH, "index": 3, "status": "ok", "value": value, "worker": {"source": "1"}})
    assert (result.id, result.ok, result.value) == (f"{BATCH}.3", True, value)
    assert "left as JSON" in caplog.text


def test_a_worker_without_a_fingerprint_has_its_values_decoded(jobs):
    assert jobs.job(jobs.put("decimal", value="1.5")).result(WAIT_S) == Decimal("1.5")


def test_a_frozen_exception_and_a_huge_integer_stop_no_consumer(url, jobs):
    digits = "7" * 5_000
    call(url, "POST", f"/queues/{jobs.name}/tasks", b'{"task":"echo","args":[%b,1]}' % digits.encode())
    jobs.put(declines)
    results = {result.ok: result for result in itertools.islice(jobs.results(follow=True), 2)}
    assert results[True].value == [Decimal(digits), 1]
    assert isinstance(results[False].error, Declined)


def test_threads_share_a_queue(url, jobs):
    with concurrent.futures.ThreadPoolExecutor(20) as threads:
        echoed = list(threads.map(lambda n: jobs.job(jobs.put("echo", n)).result(WAIT_S), range(200)))
    assert (echoed, total(url, jobs)) == (list(range(200)), 200)


def test_a_pickled_queue_works(jobs):
    id = jobs.put("echo", 1)
    assert pickle.loads(pickle.dumps(jobs)).job(id).result(WAIT_S) == 1


def test_forked_children_leave_the_parents_connection_alone(url, jobs, tmp_path):
    program = f"""
import os, socket, ignareo

connections, create = [], socket.create_connection
socket.create_connection = lambda *args: connections.append(os.getpid()) or create(*args)
jobs = ignareo.Queue({jobs.name!r}, {url!r})
jobs.create()
is_parent = all(os.fork() for _ in range(3))
for n in range(10):
    assert jobs.job(jobs.put("echo", [os.getpid(), n])).result(60) == [os.getpid(), n]
assert connections.count(os.getpid()) == 1
if is_parent:
    assert [os.wait()[1] for _ in range(3)] == [0, 0, 0]
    jobs.put("echo")
    assert len(connections) == 1
"""
    python(tmp_path, "-c", program)
    assert total(url, jobs) == 41


def test_greenlets_share_a_queue_and_an_interrupted_call_leaves_no_response_behind(url, jobs, tmp_path):
    program = f"""
from gevent import monkey
monkey.patch_all()
import gevent, ignareo

jobs = ignareo.Queue({jobs.name!r}, {url!r})
with gevent.Timeout(0.2, False):
    next(jobs.results(follow=True))
calls = [gevent.spawn(lambda n: jobs.job(jobs.put("echo", n)).result(60), n) for n in range(100)]
assert [call.get() for call in calls] == list(range(100))
"""
    python(tmp_path, "-c", program)
    assert total(url, jobs) == 100


def test_a_worker_imports_a_service_without_its_credentials(program, tmp_path):
    service = """
    import ignareo
    from flask import request

    jobs = ignareo.Queue("orders", "127.0.0.1:1", secure="cluster")

    @ignareo.task
    def order(row):
        return row
    """
    write_files(tmp_path, {"service.py": service})
    with preinstalled(tmp_path, "service.py", "--nodes", "1") as url:
        jobs = Queue("orders", url)
        jobs.create()
        assert jobs.job(jobs.put("order", row=1)).result(WAIT_S) == 1
    with pytest.raises(FileNotFoundError, match=r"check secure=.*authorities\.pem"):
        Queue("orders", "127.0.0.1:1", secure=str(tmp_path)).create()


def test_a_star_import_keeps_a_scripts_own_names(tmp_path):
    program = "from queue import Queue\nfrom asyncio import QueueFull\nfrom ignareo import *\nprint(Queue, QueueFull)"
    assert python(tmp_path, "-c", program).stdout == "<class 'queue.Queue'> <class 'asyncio.queues.QueueFull'>\n"
