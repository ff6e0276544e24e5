"""What the tests' nodes can run."""

import asyncio
import dataclasses
import functools
import os
import sys
import threading
from decimal import Decimal

import ignareo
from ignareo import TaskError, task

meeting = threading.Condition()
begun = {"together": 0, "meet": 0}


@dataclasses.dataclass
class Price:
    item: str
    amount: Decimal


@task
def square(x):
    return x * x


@task
def shared_get(url):
    return ignareo.Session().get(url, share_s=3600).text


@task
def identity(value):
    return value


@task(name="math.sum", repeatable=True)
def add(a, b=10, /, c=100, *rest, d=1000, **more):
    return [a, b, c, list(rest), d, more]


@task
async def together(n):
    """Ends when 10 have begun in this process: so 10 run at a time."""
    begun["together"] += 1
    while begun["together"] < 10:
        await asyncio.sleep(0.001)
    return n


@task
def meet(n):
    """The same for blocking code."""
    with meeting:
        begun["meet"] += 1
        meeting.notify_all()
        assert meeting.wait_for(lambda: begun["meet"] >= 10, timeout=10)
    return n


@task
def loud(text):
    print(text)
    print("no newline", end="")
    os.system("echo from a subprocess; cat")
    os.write(1, b"from C\n")
    return sys.stdin.read()


@task
def fails(how):
    match = {
        "exit": lambda: sys.exit(3),
        "raise": lambda: 1 / 0,
        "refuse": lambda: (_ for _ in ()).throw(TaskError("sold out", code="assertion", retryable=False)),
        "bad text": lambda: (_ for _ in ()).throw(ValueError("\udc80")),
        "timeout": lambda: (_ for _ in ()).throw(TimeoutError("too slow")),
        "object": object,
        "circle": lambda: (circle := []).append(circle) or circle,
        "surrogate": lambda: "\udc80",
        "generator": lambda: (n for n in range(3)),
    }
    return match[how]()


def twice(function):
    """A decorator of a user's, around a task."""

    @functools.wraps(function)
    def both(*args, **kwargs):
        return [function(*args, **kwargs)] * 2

    return both


@twice
@task
def wrapped(x):
    return x


@task
def inner(url, n):
    """A task that submits tasks."""
    from ignareo import Cluster

    with Cluster(url) as cluster:
        return sum(cluster.map(square, range(n)))


@task
def tree(n):
    """Reaches each of 0 to 19, most of them twice. 19 adds a task, and then fails."""
    for following in (n + 1, n + 2):
        if following < 20 or n == 19:
            ignareo.add(tree, following, once=str(following))
    if n == 19:
        raise TaskError("the last one", retryable=False)
    return n


@task
async def fan(n):
    """Adds from the task itself, from a child task and from a thread, while other calls do the same."""

    async def child():
        await asyncio.sleep(0)
        ignareo.add("echo", [n, "child"])

    ignareo.add("echo", [n, "own"])
    await asyncio.gather(child(), asyncio.to_thread(ignareo.add, "echo", [n, "thread"]))
    if n % 2:
        raise TaskError("odd", retryable=False)


@task
def relay(value):
    ignareo.add("echo", value)


class Declined(Exception):
    def __setattr__(self, name, value):
        raise dataclasses.FrozenInstanceError


@task
def declines():
    raise Declined("no funds")


decimal = task(name="decimal")(functools.partial(Decimal))
"""It has no file, and so no fingerprint."""
