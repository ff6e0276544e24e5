"""What a release has stored, recorded once, so that no test needs that release's program.

A test has two halves:

    @recorded("finished-job", since("bcc77c34"))
    def test_a_finished_job_takes_more_rows(archive):
        shop = Shop()
        if archive.is_recording:
            ok(*shop.job("ab"))
        archive.upgrade()
        ok(*shop.job("abc"))

`Tests/Release/record` runs it with the release's program, up to `upgrade`, which saves the archive. Every other run
has this checkout's program, and there `upgrade` unpacks the archive. Sites get their ports in the order of their
creation, so create them before the first half.
"""

import json
import lzma
import os
import pathlib
import subprocess
import sys

import harness
import pytest
from harness import Cluster, Request, Site

# From the oldest. 6cf447fa is 0.5.0, 8da6f79b is 0.6.0 and d9d96bcc is 0.7.0.
RELEASES = ["65810a9", "8998117", "bcc77c34", "6bb1acf2", "6cf447fa", "8da6f79b", "d9d96bcc"]
ROOT = pathlib.Path(__file__).parents[3]
# `run` mounts a new directory here.
HOME = pathlib.Path("/tmp/ignareo-archive")
COORDINATOR = {"http": "127.0.0.1:7000", "gossip": "127.0.0.1:7001"}
MANIFEST = pathlib.Path("archive.json")


def since(release):
    return RELEASES[RELEASES.index(release) :]


def recorded(name, releases):
    """Runs the test on each release's archive of that name, in which `{parameter}` stands for the test's parameter.

    Tests with the same first half can share a name.
    """
    return pytest.mark.recorded(name, releases)


class Saved(Exception):
    """Ends a test whose first half has been recorded."""


class Archive:
    """The working directory, the requests that each site has seen, and `notes`, which takes any JSON."""

    def __init__(self, release, name, is_recording):
        self.release, self.is_recording = release, is_recording
        self.path = ROOT / "Tests/Release/Archives" / release / f"{name}.tar.xz"
        self.notes = {}
        self.cluster = self.cluster_options = None

    def use_cluster(self, **options):
        """Returns the flags of its client. `cluster` is the release's, and after `upgrade` this checkout's."""
        self.cluster_options = options | COORDINATOR
        if self.is_recording:
            self.cluster = Cluster(**self.cluster_options)
        return ["--coordinator", f"http://{COORDINATOR['http']}"]

    def upgrade(self):
        if self.is_recording:
            self.close()
            self.save()
            raise Saved
        self.unpack()
        if self.cluster_options:
            self.cluster = Cluster(**self.cluster_options)

    def close(self):
        """Kills the members, so that a journal is as a crash leaves it."""
        if self.cluster:
            self.cluster.close()
            self.cluster = None

    def save(self):
        sites = [
            [vars(each) | {"body": each.body.decode("latin-1")} for each in site.requests] for site in Site.running
        ]
        MANIFEST.write_text(json.dumps({"notes": self.notes, "sites": sites}))
        # With its stamp, an extracted journal would count as a copy.
        unwanted = "./log", "./*.log", "__pycache__", "stamp"
        omitted = "--no-wildcards-match-slash", *(f"--exclude={name}" for name in unwanted)
        owner = "--owner=0", "--group=0", "--numeric-owner"
        packed = tar("--create", "--sort=name", *owner, *omitted, ".")
        for path in ROOT, pathlib.Path(harness.PROGRAM).parent, sys.prefix, os.environ.get("RELEASED_PACKAGE", ROOT):
            assert os.fsencode(path) not in packed, f"the archive would contain {path}"
        self.path.parent.mkdir(parents=True, exist_ok=True)
        self.path.write_bytes(lzma.compress(packed))

    def unpack(self):
        assert self.path.exists(), f"record it: Tests/Release/record {self.release} PROGRAM"
        # The kernel stamps files with the real time, which is ahead of this machine's.
        options = "--no-same-owner", "--same-permissions", "--warning=no-timestamp"
        tar("--extract", *options, packed=lzma.decompress(self.path.read_bytes()))
        manifest = json.loads(MANIFEST.read_text())
        MANIFEST.unlink()
        self.notes = manifest["notes"]
        for site, requests in zip(Site.running, manifest["sites"], strict=True):
            site.requests[:] = [Request(**each | {"body": each["body"].encode("latin-1")}) for each in requests]


def tar(*words, packed=None):
    """A download's owner is in an extended attribute."""
    return subprocess.check_output(["tar", "--file=-", "--xattrs", "--xattrs-include=user.*", *words], input=packed)
