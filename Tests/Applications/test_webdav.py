"""Uploads to nginx's WebDAV module. It takes 5 GB of disk; UPLOAD_SCALE=0.01 shrinks the files."""

import filecmp
import os
import pathlib
import shutil
import subprocess
import sys

import pytest
from harness import ENVIRONMENT, PROGRAM, write

SCALE = float(os.environ.get("UPLOAD_SCALE", "1"))
# A child's peak includes the process that it was forked from, so that must be smaller than pytest.
MEASURE = (
    "import resource, subprocess, sys; subprocess.run(sys.argv[1:], check=True, timeout=900); "
    "print(resource.getrusage(resource.RUSAGE_CHILDREN).ru_maxrss)"
)


@pytest.fixture
def url(nginx, tmp_path):
    directories = [tmp_path / "sent", tmp_path / "received"]
    for directory in directories:
        directory.mkdir()
    yield nginx("root received; dav_methods PUT; client_max_body_size 0;")
    for directory in directories:
        shutil.rmtree(directory)


def create(name, size):
    """A sparse file, with random marks that reveal a misplaced block."""
    with open(f"sent/{name}", "wb") as file:
        for offset in range(0, size, 250_000):
            file.seek(offset)
            file.write(os.urandom(16))
        file.truncate(size)
    return name


def upload(*words):
    command = [sys.executable, "-c", MEASURE, PROGRAM, "run", *words, "-o", "out.csv"]
    done = subprocess.run(command, env=ENVIRONMENT, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stderr
    peak_mib = int(done.stdout.split()[-1]) / 1024
    print(f"peak memory: {peak_mib:.0f} MiB")
    assert peak_mib < 150


@pytest.mark.parametrize(
    ("count", "size", "limit"), [(1_000, 5_000_000, "auto"), (1_000, 5_000_000, "none"), (1, 3_000_000_000, "auto")]
)
def test_files_arrive_intact_in_little_memory(url, count, size, limit):
    names = [create(f"{number}.bin", int(size * SCALE)) for number in range(count)]
    upload(write("in.csv", ["name", *names]), "--curl", f"curl {url}/", "-T", "sent/{{name}}", "--limit", limit)
    assert filecmp.cmpfiles("sent", "received", names, shallow=False)[0] == names


def test_a_large_multipart_body_is_streamed(url):
    size = int(3_000_000_000 * SCALE)
    upload(f"{url}/form", "-X", "PUT", "-F", f"file=@sent/{create('large.bin', size)}")
    with open("received/form", "rb") as received, pathlib.Path("sent/large.bin").open("rb") as sent:
        boundary, *_ = iter(received.readline, b"\r\n")
        assert all(received.read(len(block)) == block for block in iter(lambda: sent.read(1 << 20), b""))
        assert received.read() == b"\r\n" + boundary.strip() + b"--\r\n"
