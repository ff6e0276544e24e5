import itertools

import pytest
from database import Database, url
from group import Group

NUMBERS = itertools.count()


@pytest.fixture(scope="session")
def server():
    server = Database()
    try:
        yield server.create()
    finally:
        server.close()


@pytest.fixture
def name(server):
    """The name of a new, empty database."""
    name = f"test{next(NUMBERS)}"
    server.sql(f"CREATE DATABASE {name} OWNER ignareo")
    return name


@pytest.fixture
def group(server, name, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    group = Group(url(server, name=name))
    yield group
    group.close()
    # pytest shows this only for a failed test.
    for member in group.members:
        print(f"== {member.name}\n{member.log[-4000:]}")
