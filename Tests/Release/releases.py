"""Runs released programs in place of this checkout's. `.ci/full upgrades` builds them and sets the variables."""

import contextlib
import os

import harness
import pytest

VARIABLES = {
    "bcc77c34": "RELEASED_IGNAREO",
    "6bb1acf2": "ROW_STATE_IGNAREO",
    "6cf447fa": "VERSION_0_5_IGNAREO",
    "8da6f79b": "VERSION_0_6_IGNAREO",
}


def release(commit):
    """Returns a context manager within which the harness starts that commit's program."""

    @contextlib.contextmanager
    def released():
        with pytest.MonkeyPatch.context() as patch:
            patch.setattr(harness, "PROGRAM", os.environ[VARIABLES[commit]])
            yield

    return released
