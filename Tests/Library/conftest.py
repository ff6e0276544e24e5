"""Builds the programs of a package outside the checkout, which depends on the last commit by a git URL."""

import pathlib
import shutil
import subprocess

import harness
import pytest
from harness import Site

HERE = pathlib.Path(__file__).resolve().parent
BUILD_TIMEOUT_S = 3600


@pytest.fixture(scope="session")
def programs(tmp_path_factory):
    """The directory of the built programs. They are static, because the linker then drops what it thinks unused."""
    work = tmp_path_factory.mktemp("library")
    subprocess.run(["git", "init", "-q", "--bare", work / "ignareo.git"], check=True)
    subprocess.run(["git", "-C", HERE, "push", "-q", work / "ignareo.git", "HEAD:refs/heads/main"], check=True)
    package = shutil.copytree(HERE, work / "shop")
    build = ["swift", "build", "-c", "release", "--static-swift-stdlib", "-debug-info-format", "none"]
    environment = {**harness.ENVIRONMENT, "LIBRARY_URL": (work / "ignareo.git").as_uri()}
    subprocess.run(build, cwd=package, env=environment, check=True, timeout=BUILD_TIMEOUT_S)
    return package / ".build/release"


@pytest.fixture(autouse=True)
def directory(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    yield
    Site.close_all()
