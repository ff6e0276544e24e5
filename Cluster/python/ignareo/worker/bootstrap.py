"""The `__main__.py` of a shipped archive, which a node runs as `python ARCHIVE ENGINE FUNCTION`.

It imports nothing of the package at first, because gevent has to patch the standard library before.
"""

import importlib
import os
import sys


def extract(archive: str) -> str:
    """Files give tracebacks their lines and Python a cache. Processes may race here, so the directory appears whole."""
    directory = f"{archive}.d"
    if not os.path.isdir(directory):
        staging = f"{directory}.{os.getpid()}"
        with importlib.import_module("zipfile").ZipFile(archive) as files:
            files.extractall(staging)
        try:
            os.rename(staging, directory)
        except OSError:
            importlib.import_module("shutil").rmtree(staging)
    return directory


def main() -> None:
    archive, engine, function = sys.argv
    failure = None
    if engine == "gevent":
        try:
            importlib.import_module("gevent.monkey").patch_all()
        except ImportError as error:
            failure = error
    directory = extract(archive)
    sys.path[0] = os.path.join(directory, "code")
    importlib.import_module("ignareo.worker.shipped").run(archive, directory, function, failure)


if __name__ == "__main__":
    main()
