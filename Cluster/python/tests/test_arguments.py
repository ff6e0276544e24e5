"""Calls become JSON and calls again."""

import functools
import json
import pickle

import pytest
from functions import add, square, wrapped

from ignareo import TaskError, UnknownOutcome, task
from ignareo.futures import error_of
from ignareo.tasks import arguments, call_of, declaration, to_json


@pytest.mark.parametrize(
    ("args", "kwargs"),
    [
        ((1,), {}),
        ((1, 2, 3), {}),
        ((1, 2, 3, 4, 5), {"d": 6, "e": 7}),
        ((1,), {"c": 3}),
        ((1,), {"e": 2, "f": None}),
    ],
)
def test_a_call_survives_json(args, kwargs):
    given = arguments(add, args, kwargs)
    back, named = call_of(add, json.loads(to_json(given)))
    assert add(*back, **named) == add(*args, **kwargs)


def test_a_wrong_call_is_refused_as_python_would():
    with pytest.raises(TypeError, match="missing a required argument: 'x'"):
        arguments(square, (), {})
    with pytest.raises(TypeError, match="unexpected keyword argument 'y'"):
        arguments(square, (1,), {"y": 1})
    with pytest.raises(TypeError, match="two arguments would have the name 'a'"):
        arguments(add, (1,), {"a": 2})


@pytest.mark.parametrize("given", [[3], 3, None, {}, {"x": 1, "y": 2}])
def test_args_that_do_not_fit_are_refused(given):
    with pytest.raises(TypeError):
        call_of(square, given)


def test_task_leaves_a_function_as_it_was():
    assert square(3) == 9
    assert square.__name__ == "square"
    assert declaration(add).name == "math.sum"
    assert declaration(wrapped).name == "wrapped"


def test_names_that_no_worker_could_know():
    with pytest.raises(TypeError, match="lambda"):
        declaration(lambda: 0)
    with pytest.raises(TypeError, match="no name"):
        declaration(functools.partial(square, 1))
    with pytest.raises(ValueError, match="is not a valid task name"):
        task(name="a b")
    with pytest.raises(TypeError, match="did you mean 'timeout_s'"):
        task(timeout=3)


@pytest.mark.parametrize(
    ("value", "told"),
    [
        (object(), "an object"),
        (len, "a builtin_function"),
        ({iter(()): 1}, "a tuple_iterator"),
        ("\ud800", "surrogate"),
    ],
)
def test_json_errors_name_the_type(value, told):
    with pytest.raises((TypeError, ValueError), match=told):
        to_json({"deep": [value]})


def test_json_that_never_ends():
    circle = []
    circle.append(circle)
    with pytest.raises(ValueError, match="Circular"):
        to_json(circle)


def test_errors_can_be_pickled():
    error = error_of({"status": "unknown", "error": {"code": "lost", "message": "gone", "retryable": True}})
    again = pickle.loads(pickle.dumps(error))
    assert isinstance(again, UnknownOutcome)
    assert (str(again), again.code, again.retryable) == ("gone", "lost", True)
    assert issubclass(UnknownOutcome, TaskError)
