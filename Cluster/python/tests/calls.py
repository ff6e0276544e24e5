"""Functions that tests ship, or run in a thread pool for comparison. No node has them."""

import asyncio
import collections
import dataclasses
import enum
import logging
import multiprocessing
import os
import socket
import sys
import threading
import time
import urllib.request
from decimal import Decimal
from pathlib import Path
from unittest import mock

import ignareo

Row = collections.namedtuple("Row", "name price")


class Colour(enum.Enum):
    RED = "red"


@dataclasses.dataclass(frozen=True)
class Order:
    item: str
    parts: tuple = ()


@dataclasses.dataclass
class Bill:
    count: int

    def __post_init__(self):
        self.total = Decimal(3) * self.count


class Plain:
    def __init__(self, number):
        self.number = number

    def times(self, factor):
        return self.number * factor


class SoldOut(LookupError):
    """Its constructor does not take its `args`, so `pickle` could not rebuild it."""

    def __init__(self, item, *, left):
        super().__init__(f"{item} is sold out")
        self.item = item
        self.left = left


def identity(value):
    return value


def multiply(a, b=2):
    return a * b


def buy(item):
    raise SoldOut(item, left={"shop": 0})


def complain(item):
    print("looking for", item)
    buy(item)


def login(user, password):
    return len(user + password)


def throw_in_a_cycle():
    error = ValueError("cycle")
    error.causes = error.others = [error, error]
    raise error


def crash(words):
    print(words, file=sys.stderr)
    os._exit(3)


def print_in_a_child(lines):
    child = multiprocessing.get_context("fork").Process(target=print, args=("\n" * lines,))
    child.start()
    child.join()
    return child.exitcode


class HoldingHandler(logging.Handler):
    """Keeps its lock until the file `go` exists."""

    def emit(self, record):
        hold(record.msg, "locked")


LOGGER = logging.Logger("holding")
LOGGER.addHandler(HoldingHandler())


LOCK = threading.Lock()


def lock_and_hold(directory, name):
    Path(directory, name).touch()
    LOCK.acquire()
    try:
        hold(directory, "locked")
    finally:
        LOCK.release()


def log(directory, name):
    Path(directory, name).touch()
    LOGGER.error(directory)


def throw(kind, *args):
    raise kind(*args)


def touch(path):
    Path(path).touch()


def hold(directory, name):
    """Runs until the file `go` exists."""
    Path(directory, name).touch()
    deadline = time.monotonic() + 120
    while not Path(directory, "go").exists() and time.monotonic() < deadline:
        time.sleep(0.005)
    return name


def overlap(directory, name):
    """How many calls are running, this one included."""
    own = Path(directory, str(name))
    own.touch()
    time.sleep(0.01)
    count = len(list(own.parent.iterdir()))
    own.unlink()
    return count


def count_down(n):
    if n:
        ignareo.add(count_down, n - 1)
    return bytes([n])


def with_urllib(url, timeout):
    with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(url, timeout=timeout) as response:
        return response.read()


def with_requests(url, timeout):
    import requests

    with requests.Session() as session:
        session.trust_env = False
        response = session.get(url, timeout=timeout, headers={"Authorization": "Bearer s3cret"})
    response.raise_for_status()
    return response


def with_httpx(url, timeout):
    import httpx

    return httpx.get(url, timeout=timeout, trust_env=False).raise_for_status().content


def with_own_error(url, timeout):
    try:
        return with_requests(url, timeout)
    except OSError as error:
        raise RuntimeError("no price") from error


def with_aiohttp(url, timeout):
    import aiohttp

    async def get():
        connector = aiohttp.TCPConnector(resolver=aiohttp.ThreadedResolver())
        limit = aiohttp.ClientTimeout(total=timeout)
        session = aiohttp.ClientSession(connector=connector, timeout=limit, raise_for_status=True)
        async with session, session.get(url) as response:
            return await response.read()

    return asyncio.run(get())


def without_dns(get, url):
    with mock.patch("socket.getaddrinfo", side_effect=socket.gaierror(socket.EAI_NONAME, "Name or service not known")):
        return get(url, 60)


def fail_while_handling(url):
    try:
        with_urllib(url, 60)
    except OSError:
        return {}["fallback"]
