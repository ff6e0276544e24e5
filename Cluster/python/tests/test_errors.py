"""What a client learns about a failed task, beyond what a thread pool would show."""

import builtins
import pickle
import traceback

import calls
import functions
import pytest
from conftest import WAIT_S

from ignareo import TaskError


@pytest.fixture(params=["urllib", "requests", "aiohttp"])
def get(request):
    pytest.importorskip(request.param)
    return getattr(calls, f"with_{request.param}")


def test_network_errors_have_their_codes(shipping, get, website, silent_url):
    def details(*call):
        error = shipping.submit(*call).exception(WAIT_S)
        assert isinstance(error, TaskError)
        return error.details

    assert details(get, silent_url, WAIT_S)["code"] == "connect"
    assert details(calls.without_dns, get, silent_url.replace("127.0.0.1", "localhost"))["code"] == "dns"
    assert details(get, website.replace("http:", "https:"), WAIT_S)["code"] == "tls"
    assert details(get, f"{website}/silent", 0.05)["code"] == "timeout"
    assert details(get, f"{website}/closed", WAIT_S)["code"] == "lost"
    statuses = [details(get, f"{website}/{status}", WAIT_S) for status in (404, 429, 503)]
    assert {one["code"] for one in statuses} == {"http_status"}
    assert [one["retryable"] for one in statuses] == [False, True, True]


def test_an_error_in_a_handler_does_not_take_the_code_of_what_it_handles(shipping, silent_url):
    error = shipping.submit(calls.fail_while_handling, silent_url).exception(WAIT_S)
    assert (isinstance(error, KeyError), error.code) == (True, "internal")


def test_an_exception_is_a_task_error_too_and_can_be_pickled(shipping):
    error = shipping.submit(calls.buy, "tea").exception(WAIT_S)
    for one in (error, pickle.loads(pickle.dumps(error))):
        assert isinstance(one, calls.SoldOut)
        assert isinstance(one, TaskError)
        assert (str(one), one.code, one.item, bool(one.node)) == ("tea is sold out", "internal", "tea", True)


def test_a_preinstalled_function_raises_its_class_and_shows_its_frames(cluster):
    with pytest.raises(ZeroDivisionError) as caught:
        cluster.submit(functions.fails, "raise").result(WAIT_S)
    error = caught.value
    shown = "".join(traceback.format_exception(type(error), error, error.__traceback__))
    assert f"on node {error.node}\n" in shown
    assert '"raise": lambda: 1 / 0' in shown
    assert "worker/call.py" not in shown


@pytest.mark.parametrize("kind", [SystemExit, KeyboardInterrupt, StopIteration])
def test_an_exception_that_controls_flow_does_not_control_the_client(shipping, kind):
    error = shipping.submit(calls.throw, kind, 3).exception(WAIT_S)
    assert (isinstance(error, TaskError), isinstance(error, kind)) == (True, False)
    assert f"{kind.__name__}: 3" in str(error)


def test_a_huge_exception_keeps_its_class(shipping):
    for text in ("x" * 200_000, "\U0001f600\x00" * 50_000):
        error = shipping.submit(calls.throw, ValueError, text).exception(WAIT_S)
        assert isinstance(error, ValueError)
        assert str(error).startswith(text[:100])
        assert "in throw" in str(error.__cause__)


def test_exceptions_that_refer_to_themselves_or_are_groups(shipping):
    assert str(shipping.submit(calls.throw_in_a_cycle).exception(WAIT_S)) == "cycle"
    if group := getattr(builtins, "ExceptionGroup", None):
        error = shipping.submit(calls.throw, group, "both", [KeyError("a"), ValueError("b")]).exception(WAIT_S)
        assert [type(member).__name__ for member in error.exceptions] == ["KeyError", "ValueError"]
