import contextlib
import itertools
import pathlib
import shutil
import socket

import pytest
from archives import HOME, RELEASES, Archive, Saved
from database import Database
from harness import Site
from journals import StoredDatabase


def pytest_addoption(parser):
    parser.addoption("--record", choices=RELEASES, help="IGNAREO is this release's program: record its archives")


def pytest_configure():
    if socket.gethostname() != "archive":
        raise pytest.UsageError("these tests need their own machine: start them with Tests/Release/StoredData/run")


def pytest_generate_tests(metafunc):
    _, releases = metafunc.definition.get_closest_marker("recorded").args
    metafunc.parametrize("release", releases)


def pytest_collection_modifyitems(config, items):
    if release := config.getoption("record"):
        items[:] = [item for item in items if item.callspec.params["release"] == release]


@pytest.hookimpl(wrapper=True)
def pytest_pyfunc_call():
    with contextlib.suppress(Saved):
        return (yield)
    return True


@pytest.fixture
def archive(request, release, monkeypatch):
    name = request.node.get_closest_marker("recorded").args[0].format(**request.node.callspec.params)
    monkeypatch.setattr(Site, "ports", itertools.count(8000))
    directory = HOME / "job"
    directory.mkdir()
    monkeypatch.chdir(directory)
    archive = Archive(release, name.lower(), is_recording=bool(request.config.getoption("record")))
    yield archive
    archive.close()
    Site.close_all()
    # pytest shows this only for a failed test.
    if (log := pathlib.Path("log")).exists():
        print(log.read_text()[-4000:])
    shutil.rmtree(directory)


@pytest.fixture(params=["embedded", "cluster"])
def where(request, archive):
    """The flags of a job that runs in its own process, or on a cluster whose journal is in the archive."""
    # The release's node never returns, and its tasks would wait a minute for it.
    return archive.use_cluster(coordinator_flags=("--grace", "1")) if request.param == "cluster" else []


@pytest.fixture(scope="session")
def database_server():
    with contextlib.closing(Database()) as server:
        yield server.create()


@pytest.fixture
def database(database_server):
    return StoredDatabase(database_server)
