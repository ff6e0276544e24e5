"""Values on their way to a function and back."""

import base64
import collections
import dataclasses
import datetime
import json
import os
import pickle
import random
import subprocess
import sys
import uuid
import zoneinfo
from decimal import Decimal
from fractions import Fraction
from pathlib import Path, PurePosixPath
from types import SimpleNamespace

import calls
import functions
import pytest
from conftest import WAIT_S

from ignareo import values
from ignareo.futures import AddedResult, outcome_of
from ignareo.tasks import Kind

ORDINARY = [
    *(b"", b"\x00\xff\n", bytearray(b"a"), "ü\n\U0001f600", None, True, 2**200, -0.0, 1e300, 1.0),
    *(float("inf"), float("nan"), 1 + 2j, Decimal("1.10"), Decimal("NaN"), Fraction(1, 3), range(1, 9, 2)),
    datetime.datetime(2024, 2, 29, 1, 2, 3, 4),
    datetime.datetime(2024, 2, 29, tzinfo=datetime.timezone.utc),
    datetime.datetime(2024, 2, 29, tzinfo=datetime.timezone(datetime.timedelta(hours=-3.5))),
    *(datetime.date(1, 1, 1), datetime.time(23, 59), datetime.timedelta(-1, 2, 3)),
    *(uuid.UUID(int=7), Path("/a/b c"), PurePosixPath("a"), {1}, set(), frozenset([(1, b"a")])),
    *(collections.deque([1]), {"a": [set()]}),
    *({"$python": "bytes", "value": "AA=="}, {"$arguments": 1}, {b"key": {"deep": [Decimal(1)]}}),
]
OWN_CLASSES = [calls.Order("tea", (calls.Order("cup"), b"a")), calls.Row("tea", Decimal(2)), calls.Colour.RED]
EXACT = [(), (1, [2, (3,)]), {1: "a", None: "b", (1, 2): "c"}, collections.Counter("aab"), collections.OrderedDict(b=1)]
"""What a preinstalled worker converts as `json` does, for the programs that rely on it."""


@pytest.fixture(params=["shipped", "preinstalled"])
def round_trip(request):
    cluster, function = ("shipping", calls.identity) if request.param == "shipped" else ("cluster", functions.identity)
    return lambda inputs: list(request.getfixturevalue(cluster).map(function, inputs, timeout=WAIT_S))


def reprs(items):
    """Unlike `==`, they show types and NaN."""
    return [repr(item) for item in items]


def through_json(value):
    return values.decode(json.loads(values.Encoder(is_exact=True).dump(value)))


def as_result(value):
    future = AddedResult("batch", 0)
    outcome_of({"status": "ok", "value": value}, Kind("f", is_function=True), True, None).settle(future)
    return future.result(0)


def test_ordinary_values(round_trip):
    assert reprs(round_trip(ORDINARY)) == reprs(ORDINARY)
    assert reprs(round_trip([ORDINARY])) == reprs([ORDINARY])


def test_own_classes_of_a_preinstalled_worker(cluster):
    prices = [functions.Price("tea", Decimal("1.50"))]
    assert cluster.submit(functions.identity, prices).result(WAIT_S) == prices


def test_own_classes_and_tuples_of_shipped_code(shipping):
    assert reprs(shipping.map(calls.identity, OWN_CLASSES + EXACT, timeout=WAIT_S)) == reprs(OWN_CLASSES + EXACT)


def test_a_preinstalled_worker_leaves_plain_json_as_it_is(cluster):
    assert cluster.submit(functions.identity, {1: (2, 3)}).result(WAIT_S) == {"1": [2, 3]}


def test_a_dataclass_keeps_what_its_post_init_sets(shipping):
    assert shipping.submit(getattr, calls.Bill(2), "total").result(WAIT_S) == Decimal(6)
    assert vars(shipping.submit(calls.Bill, 2).result(WAIT_S)) == {"count": 2, "total": Decimal(6)}


def test_numpy(round_trip):
    numpy = pytest.importorskip("numpy")
    scalars = [numpy.int8(-3), numpy.uint64(2**64 - 1), numpy.float32(0.1), numpy.float32("nan"), numpy.bool_(True)]
    arrays = [numpy.arange(6).reshape(2, 3), numpy.zeros((0, 2)), numpy.array(["a", "bc"]), numpy.array([1j])]
    times = [numpy.datetime64("2024-02-29"), numpy.datetime64(1, "ns"), numpy.timedelta64(3, "s")]
    given = [*scalars, *arrays, *times]
    assert reprs(round_trip(given)) == reprs(given)
    assert round_trip([numpy.float64(0.1)]) == [0.1]


def test_a_response_comes_without_the_credentials_of_its_request(shipping, website):
    requests = pytest.importorskip("requests")
    response = shipping.submit(calls.with_requests, f"{website}/302", WAIT_S).result(WAIT_S)
    assert isinstance(response, requests.Response)
    assert (response.ok, response.url, response.json()) == (True, f"{website}/200", {"item": "tée"})
    assert (response.headers["CONTENT-TYPE"], response.cookies["session"]) == ("application/json", "1")
    assert [earlier.status_code for earlier in response.history] == [302]
    assert b"".join(response.iter_content(4)) == response.content
    assert b"s3cret" not in values.Encoder(is_exact=True).dump(calls.with_requests(f"{website}/302", WAIT_S))


def test_a_response_as_argument_and_value(round_trip, website):
    pytest.importorskip("requests")
    [response] = round_trip([calls.with_requests(f"{website}/200", WAIT_S)])
    assert (response.status_code, response.text) == (200, '{"item": "tée"}')


def test_a_time_zone_keeps_its_rules():
    try:
        zone = zoneinfo.ZoneInfo("Europe/Berlin")
    except zoneinfo.ZoneInfoNotFoundError:
        pytest.skip("needs the time zone database")
    # The first occurs twice, and the second never.
    moments = [datetime.datetime(2024, 10, 27, 2, 30, tzinfo=zone, fold=1), datetime.datetime(2024, 3, 31, 2, 30)]
    moments[1] = moments[1].replace(tzinfo=zone)
    moments.append(datetime.time(9, tzinfo=zone))
    assert reprs(through_json(moments)) == reprs(moments)


@dataclasses.dataclass
class Mail:
    to: str
    copies: list = dataclasses.field(default_factory=list)


def test_a_field_that_a_dataclass_has_gained_gets_its_default():
    stored = {"$python": "dataclass", "class": f"{__name__}:Mail", "value": {"to": "ann"}}
    assert values.decode(stored) == Mail("ann")


def test_an_argument_that_looks_like_a_secret_is_text(cluster, shipping):
    text = "write {{$secret.KEY}}"
    assert cluster.submit(functions.identity, text).result(WAIT_S) == text
    assert shipping.submit(calls.identity, {text: (text,)}).result(WAIT_S) == {text: (text,)}


def test_results_stay_readable(cluster):
    arguments = ["$arguments", {"value": [{"$python": "date", "value": "2024-02-29"}, 1]}]
    assert cluster.submit("identity", arguments).result(WAIT_S) == arguments[1]["value"]


def test_any_object_is_an_argument_of_shipped_code_but_not_a_result(shipping):
    assert shipping.submit(getattr, calls.Plain(3), "number").result(WAIT_S) == 3
    assert "JSON cannot hold a Plain; convert it" in str(shipping.submit(calls.Plain, 3).exception(WAIT_S))


def test_a_result_that_claims_to_be_a_pickle_is_not_unpickled(tmp_path, shipping):
    class Marker:
        def __reduce__(self):
            return calls.touch, (str(tmp_path / "unpickled"),)

    claim = {"$python": "pickle", "value": base64.b64encode(b"\n" + pickle.dumps(Marker())).decode()}
    with pytest.raises(TypeError, match="'pickle' cannot be decoded"):
        as_result([claim])
    assert shipping.submit(calls.identity, claim).result(WAIT_S) == claim
    assert list(tmp_path.iterdir()) == []


def test_a_result_imports_no_module_and_calls_no_constructor():
    for name in ("this:Order", "calls:Plain"):
        assert as_result({"$python": "dataclass", "class": name, "value": {"a": 1}}) == SimpleNamespace(a=1)
        assert as_result({"$python": "enum", "class": name, "value": 1}) == 1
        assert as_result({"$python": "namedtuple", "class": name, "value": {"a": 1}}).a == 1
    assert "this" not in sys.modules


def generated(chance, depth, *, is_key=False):
    def several(**options):
        return [generated(chance, depth - 1, **options) for _ in range(chance.randrange(4))]

    makers = [
        lambda: chance.choice([None, True, "$python", "value", "", calls.Colour.RED]),
        lambda: chance.getrandbits(chance.randrange(1, 200)) - 2**40,
        lambda: chance.uniform(-1, 1) * 10 ** chance.randrange(-300, 300),
        lambda: chance.randbytes(chance.randrange(5)),
        lambda: "".join(chr(chance.randrange(chance.choice([128, 0xD800]))) for _ in range(3)),
        lambda: datetime.datetime.min + datetime.timedelta(microseconds=chance.getrandbits(58)),
        lambda: Decimal(chance.getrandbits(60)).scaleb(chance.randrange(-30, 30)),
        lambda: uuid.UUID(int=chance.getrandbits(128)),
    ]
    nested = [
        lambda: tuple(several(is_key=is_key)),
        lambda: frozenset(several(is_key=True)),
        lambda: calls.Order("tea", tuple(several(is_key=is_key))),
    ]
    if not is_key:
        nested += [several, lambda: set(several(is_key=True)), lambda: dict(zip(several(is_key=True), several()))]
    return chance.choice(nested if depth and chance.random() < 0.7 else makers)()


def typed(value):
    """Equal only for values of the same types throughout."""
    if isinstance(value, calls.Order):
        return calls.Order, typed(value.parts)
    if isinstance(value, (set, frozenset)):
        return type(value), frozenset(map(typed, value))
    if isinstance(value, (list, tuple, dict)):
        return type(value), tuple(map(typed, value.items() if isinstance(value, dict) else value))
    return repr(value)


def test_generated_values(shipping):
    given = [generated(random.Random(seed), 4) for seed in range(1000)]
    for seed, value in enumerate(given):
        assert typed(through_json(value)) == typed(value), seed
    assert typed(list(shipping.map(calls.identity, given[:200], timeout=WAIT_S))) == typed(given[:200])


def test_a_set_has_the_same_json_in_every_process():
    program = """
from ignareo import tasks
print(tasks.to_json([{"ann", "bob", "cy", None, 7, (1, "a"), frozenset("xyz")}, {frozenset("abc"): 1}]))
"""
    environments = [{**os.environ, "PYTHONHASHSEED": seed, "PYTHONPATH": os.pathsep.join(sys.path)} for seed in "123"]
    assert len({subprocess.check_output([sys.executable, "-c", program], env=env) for env in environments}) == 1
