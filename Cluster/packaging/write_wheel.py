"""Writes a wheel of the Python package that also has the program, and prints its name. Cluster/package runs it.

write_wheel.py PROGRAM VERSION DIRECTORY; VERSION is that of the .deb, and SOURCE_DATE_EPOCH dates the files.
"""

import base64
import hashlib
import os
import platform
import stat
import sys
import time
import zipfile
from pathlib import Path

import tomllib

SOURCE = Path(__file__).resolve().parent.parent / "python"
TAG = f"py3-none-linux_{platform.machine()}"
"""Not manylinux, which would promise that the program needs neither the system's libcurl nor its OpenSSL."""


def python_version(version: str) -> str:
    """PEP 440: `0.1.0~202601021530.ab12` becomes `0.1.0.dev202601021530+gab12`, which also sorts before `0.1.0`."""
    release, _, snapshot = version.partition("~")
    if not snapshot:
        return release
    date, _, commit = snapshot.partition(".")
    # With the letter, pip does not strip the leading zeros of a hash that has only digits.
    return f"{release}.dev{date}" + ("" if commit == "unknown" else f"+g{commit}")


def metadata(version: str) -> bytes:
    project = tomllib.loads((SOURCE / "pyproject.toml").read_text())["project"]
    lines = [
        "Metadata-Version: 2.1",
        f"Name: {project['name']}",
        f"Version: {version}",
        f"Summary: {project['description']}",
        f"Requires-Python: {project['requires-python']}",
        "Description-Content-Type: text/markdown",
        *(f"Classifier: {classifier}" for classifier in project["classifiers"]),
        *(f"Requires-Dist: {requirement}" for requirement in project.get("dependencies", ())),
    ]
    for extra, requirements in project["optional-dependencies"].items():
        lines += [f"Provides-Extra: {extra}", *(f'Requires-Dist: {one}; extra == "{extra}"' for one in requirements)]
    return "\n".join([*lines, "", (SOURCE / project["readme"]).read_text("utf-8")]).encode()


def record(name: str, data: bytes) -> str:
    digest = base64.urlsafe_b64encode(hashlib.sha256(data).digest()).decode().rstrip("=")
    return f"{name},sha256={digest},{len(data)}\n"


def write(program: Path, version: str, directory: Path) -> str:
    stem = f"ignareo-{version}"
    script, info = f"{stem}.data/scripts/ignareo", f"{stem}.dist-info"
    sources = sorted([*SOURCE.glob("ignareo/**/*.py"), SOURCE / "ignareo/py.typed"])
    files = {str(path.relative_to(SOURCE)): path.read_bytes() for path in sources}
    files[script] = program.read_bytes()
    files[f"{info}/METADATA"] = metadata(version)
    files[f"{info}/WHEEL"] = f"Wheel-Version: 1.0\nGenerator: ignareo\nRoot-Is-Purelib: false\nTag: {TAG}\n".encode()
    files[f"{info}/RECORD"] = ("".join(record(*file) for file in files.items()) + f"{info}/RECORD,,\n").encode()
    date = time.gmtime(int(os.environ["SOURCE_DATE_EPOCH"]))[:6]
    wheel = directory / f"{stem}-{TAG}.whl"
    with zipfile.ZipFile(wheel, "w") as archive:
        for name, data in files.items():
            entry = zipfile.ZipInfo(name, date)
            entry.external_attr = (stat.S_IFREG | (0o755 if name == script else 0o644)) << 16
            archive.writestr(entry, data, zipfile.ZIP_DEFLATED)
    return wheel.name


if __name__ == "__main__":
    print(write(Path(sys.argv[1]), python_version(sys.argv[2]), Path(sys.argv[3])))
