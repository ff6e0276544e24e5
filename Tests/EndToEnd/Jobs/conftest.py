import contextlib

import pytest
from harness import Cluster, Site
from namespaces import Processes


@pytest.fixture(autouse=True)
def directory(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    return tmp_path


@pytest.fixture(autouse=True)
def close_sites():
    yield
    Site.close_all()


@pytest.fixture
def cluster():
    """Starts one, and ends it after the test."""
    started = []

    def start(*arguments, **options):
        started.append(Cluster(*arguments, **options))
        return started[-1]

    yield start
    for cluster in started:
        cluster.close()


@pytest.fixture(scope="session")
def shared_cluster(tmp_path_factory):
    """For a test that uses only its own batches, and whose sites neither fail nor ask for a pause.

    A cluster remembers that about a host, and all sites are on one.
    """
    with contextlib.chdir(tmp_path_factory.mktemp("cluster")):
        cluster = Cluster()
    with contextlib.closing(cluster):
        yield cluster


@pytest.fixture
def processes():
    with contextlib.closing(Processes()) as started:
        yield started
