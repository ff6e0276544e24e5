"""What the download tests assert about results and stores."""

import hashlib
import subprocess

import pytest
from download_servers import DEADLINE_S


def listing(store):
    return sorted(str(path.relative_to(store)) for path in store.rglob("*"))


def saved(result, body):
    """Checks the value of a download, and returns its path."""
    assert result["status"] == "ok", result
    value = result["value"]
    assert (value["status"], value["bytes"], value["sha256"]) == (200, len(body), hashlib.sha256(body).hexdigest())
    assert "body" not in value
    return value["path"]


def check(result, store, body):
    path = saved(result, body)
    assert (store / path).read_bytes() == body
    return path


def error(result):
    assert result["status"] == "error", result
    return result["error"]


def mounted(store, kind, options):
    """A command prefix that gives a node its own file system at `store`."""
    store.mkdir(parents=True)
    script = f'mount -t {kind} -o {options} none "$0" && exec "$@"'
    wrapper = ["unshare", "--map-root-user", "--mount", "sh", "-c", script, store]
    if subprocess.run([*wrapper, "true"], check=False, timeout=DEADLINE_S).returncode:
        pytest.skip("mount namespaces are not permitted here")
    return wrapper


def seen_by(node, store):
    return type(store)(f"/proc/{node.process.pid}", "root", store.relative_to("/"))
