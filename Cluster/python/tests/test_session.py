"""What a session says to its gate, which is a fake here, and what it shares."""

import copy
import json
import pickle
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import pytest
import requests
import urllib3
from conftest import WAIT_S, until
from fake_gate import FakeGate

from ignareo import ClusterError, Session
from ignareo.gate import feedback, sharing
from ignareo.gate.client import source


@pytest.fixture(autouse=True)
def gate(monkeypatch):
    gate = FakeGate()
    monkeypatch.setattr(source, "node", lambda: gate)
    sharing.responses.clear()
    return gate


HOST = "127.0.0.1"


def test_each_redirect_has_a_permit_for_its_own_host(gate, site):
    target = site.url.replace(HOST, "localhost")
    with Session("5/s") as session:
        assert isinstance(session, requests.Session)
        assert session.get(f"{site.url}/302?Location={target}/200").status_code == 200
    assert gate.story == [HOST, 302, "localhost", 200]
    assert gate.messages[0]["limit"] == {"rate_per_s": 5}


def test_the_default_limit_adapts_and_learns_only_from_the_headers_about_limits(gate, site):
    Session().get(f"{site.url}/429?Retry-After=7&X-RateLimit-Remaining=0&Set-Cookie=secret", timeout=(1, 9))
    request, outcome = gate.messages
    assert (request["limit"], request["timeout_s"]) == ({"auto": True}, 9)
    assert outcome["response"]["headers"].keys() == {"retry-after", "x-ratelimit-remaining", "date"}


@pytest.mark.parametrize("character", ["x", "é", '"', "\\", "\x01"])
def test_an_outcome_fits_one_write_to_a_pipe(character):
    headers = [("Date", character * 9_000), *((f"Limit-{number}", character * 100) for number in range(100))]
    assert len(json.dumps(feedback.of_response(200, headers))) < 4_000


def test_failures_are_outcomes(gate, site, silent_url):
    session = Session()
    with pytest.raises(requests.ConnectionError):
        session.get(silent_url)
    with pytest.raises(requests.Timeout):
        session.get(f"{site.url}/hold", timeout=(WAIT_S, 0.01))
    assert gate.story == [HOST, "connect", HOST, "timeout"]


def test_a_mounted_adapter_and_its_retries_are_gated(gate, site, silent_url):
    session, adapter = Session(), requests.adapters.HTTPAdapter()
    session.mount("http://", adapter)
    retries = session.get_adapter(site.url).max_retries = urllib3.Retry(2, status_forcelist=[503])
    assert session.get(f"{site.url}/503/2").status_code == 200
    with pytest.raises(requests.ConnectionError):
        session.get(silent_url)
    assert gate.story == [HOST, 503, HOST, 503, HOST, 200, *[HOST, "connect"] * 3]
    assert adapter.max_retries is retries


class Signing(requests.adapters.HTTPAdapter):
    def __init__(self, user):
        super().__init__(max_retries=2)
        self.user, self.sent = user, 0

    def send(self, request, **options):
        request.headers["Authorization"], self.sent = self.user, self.sent + 1
        return super().send(request, **options)


def test_an_adapter_keeps_its_state_and_may_be_mounted_again(gate, site):
    session, adapter = Session(), Signing("ann")
    session.mount("http://", adapter)
    assert isinstance(session.get_adapter(site.url), Signing)
    session.mount(site.url, session.get_adapter(site.url))
    session.limit = 3
    session.get(f"{site.url}/200")
    assert (adapter.sent, gate.story, gate.messages[0]["limit"]) == (1, [HOST, 200], {"concurrency": 3})


def test_sessions_share_through_an_adapter_only_if_it_is_the_same_one(site):
    ann, bob = Signing("ann"), Signing("bob")
    for adapter in (ann, bob, ann):
        session = Session()
        session.mount("http://", adapter)
        assert session.get(f"{site.url}/200", share_s=WAIT_S).request.headers["Authorization"] == adapter.user
    assert len(site.arrivals) == 2


def test_both_requests_of_digest_authentication_are_gated(gate, site):
    url = f'{site.url}/401/1?WWW-Authenticate=Digest realm="r", nonce="n"'
    assert Session().get(url, auth=requests.auth.HTTPDigestAuth("ann", "pw")).status_code == 200
    assert gate.story == [HOST, 401, HOST, 200]


def test_an_expired_permit_is_asked_for_again(gate, site):
    gate.replies = [{"expires_ms": 0}, {"expires_ms": (time.time() + WAIT_S) * 1e3}]
    Session().get(f"{site.url}/200")
    assert gate.story == [HOST, HOST, 200]
    assert gate.messages[0] == gate.messages[1]


def test_nothing_is_sent_without_a_permit(gate, site):
    gate.replies = [{"error": "too many"}]
    with pytest.raises(ClusterError, match="too many"):
        Session().get(f"{site.url}/200")
    assert (gate.story, site.arrivals) == ([HOST, None], [])


def test_a_refused_redirect_does_not_deny_the_request_before_it(gate, site):
    gate.replies = [{}, {"error": "too many"}]
    with pytest.raises(ClusterError, match="no permit for its next request"):
        Session().get(f"{site.url}/303?Location=/200")
    assert len(site.arrivals) == 1


def test_a_copy_keeps_limit_and_cookies(gate, site):
    session = Session("7/s")
    session.get(f"{site.url}/200?Set-Cookie=user=ann")
    for duplicate in (pickle.loads(pickle.dumps(session)), copy.deepcopy(session)):
        duplicate.get(f"{site.url}/200")
        assert (gate.messages[-2]["limit"], site.arrivals[-1].headers["Cookie"]) == ({"rate_per_s": 7}, "user=ann")


def test_a_change_of_the_proxy_settings_applies_to_the_next_request(site, silent_url, monkeypatch):
    session = Session()
    monkeypatch.setenv("no_proxy", "")
    assert session.get(f"{site.url}/200").ok
    monkeypatch.setenv("http_proxy", silent_url)
    with pytest.raises(requests.exceptions.ProxyError):
        session.get(f"{site.url}/200")
    assert session.get(f"{site.url}/200", proxies={"no_proxy": HOST}).ok
    session.trust_env = False
    assert session.get(f"{site.url}/200").ok


def logged_in(user):
    session = Session()
    session.auth, session.params = (user, "pw"), {"api_key": user, "key": "eu"}
    session.cookies["user"] = user
    session.headers.update({"X-Api-Key": user, "X-CSRFToken": user, "Accept-Language": "de"})
    return session


def test_a_shared_request_has_no_credentials_and_gives_no_cookies(site, tmp_path, monkeypatch):
    (tmp_path / "netrc").write_text(f"machine {HOST} login ann password pw")
    monkeypatch.setenv("NETRC", str(tmp_path / "netrc"))
    sessions = [logged_in(user) for user in ("ann", "bob")]
    url = f"{site.url}/302?Location=/200?Set-Cookie=user=nobody"
    first, second = (session.get(url, share_s=WAIT_S) for session in sessions)
    assert (first.text, second.text, first is second, len(second.history)) == ("1", "1", False, 1)
    assert site.arrivals[0].path.endswith("nobody&key=eu")
    for arrival in site.arrivals:
        assert {"Authorization", "Cookie", "X-Api-Key", "X-CSRFToken"}.isdisjoint(arrival.headers.keys())
        assert arrival.headers["Accept-Language"] == "de"
    assert [session.cookies.get_dict() for session in sessions] == [{"user": "ann"}, {"user": "bob"}]
    assert (len(site.arrivals), first.cookies.get_dict(), first.headers.get("Set-Cookie")) == (2, {}, None)


def test_only_equal_requests_are_shared(site):
    variants = [{}, {"params": {"page": 2}}, {"headers": {"Authorization": "ann"}}, {"allow_redirects": False}]
    for options in variants * 2:
        Session().get(f"{site.url}/200", share_s=WAIT_S, **options)
    assert len(site.arrivals) == len(variants)


def test_each_session_runs_its_hooks_on_a_shared_response(site):
    strict = Session()
    strict.hooks["response"].append(lambda response, **_: response.raise_for_status())
    with pytest.raises(requests.HTTPError):
        strict.get(f"{site.url}/404", share_s=WAIT_S)
    assert Session().get(f"{site.url}/404", share_s=WAIT_S).text == "1"


@pytest.mark.parametrize(
    "options",
    [{"method": "POST"}, {"stream": True}, {"auth": ("a", "b")}, {"cookies": {"a": "b"}}, {"share_s": -1}],
)
def test_what_cannot_be_shared_is_refused(site, options):
    with pytest.raises(ValueError, match="share_s"):
        Session().request(**{"method": "GET", "url": site.url, "share_s": 1, **options})


def test_threads_wait_for_the_request_that_is_under_way(site):
    with ThreadPoolExecutor(20) as pool:
        futures = [pool.submit(Session().get, f"{site.url}/hold", share_s=WAIT_S) for _ in range(20)]
        until(lambda: site.arrivals)
        site.released.set()
        assert {future.result().text for future in futures} == {"1"}


class Origin:
    """A clock, and a server that counts."""

    def __init__(self, **options):
        self.now, self.requests, self.error = 0, 0, None
        self.shared = sharing.SharedResponses(lambda: self.now, **options)

    def fetch(self):
        self.requests += 1
        if self.error:
            raise self.error
        response = requests.Response()
        response._content = b"%d" % self.requests
        return response

    def get(self, share_s, key="item"):
        return int(self.shared.get(key, share_s, self.fetch).content)


def test_each_caller_chooses_the_age_that_it_accepts():
    origin = Origin()
    assert origin.get(10) == 1
    origin.now = 5
    assert [origin.get(10), origin.get(5), origin.get(10), origin.get(0)] == [1, 2, 2, 3]


def test_a_network_error_is_shared_too():
    origin = Origin()
    origin.error = requests.ConnectTimeout("down")
    for origin.now, expected in ((0, 1), (1, 1), (2, 2)):
        with pytest.raises(requests.ConnectTimeout, match="down"):
            origin.get(2)
        assert origin.requests == expected


def test_the_oldest_responses_leave_a_full_cache():
    origin = Origin(byte_limit=2 * sharing.ENTRY_BYTES + 10)
    assert [origin.get(10, key) for key in "abcbca"] == [1, 2, 3, 2, 3, 4]


def test_another_caller_sends_the_request_of_one_that_was_interrupted():
    origin, sending, interrupt = Origin(), threading.Event(), threading.Event()

    def interrupted():
        sending.set()
        interrupt.wait(WAIT_S)
        raise KeyboardInterrupt

    with ThreadPoolExecutor(6) as pool:
        first = pool.submit(origin.shared.get, "item", 10, interrupted)
        sending.wait(WAIT_S)
        others = [pool.submit(origin.get, 10) for _ in range(5)]
        until(lambda: all(future.running() for future in others))
        interrupt.set()
        assert [future.result(WAIT_S) for future in others] == [1] * 5
        assert isinstance(first.exception(), KeyboardInterrupt)
