import pathlib
import shutil
import socket
import subprocess
import sys

import pytest

PACKAGE = pathlib.Path(__file__).parents[2] / "Cluster/python"


@pytest.fixture(autouse=True)
def directory(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


@pytest.fixture
def package_tests(monkeypatch):
    """The modules of the package's tests, whose `conftest` has the name of this directory's."""
    monkeypatch.syspath_prepend(PACKAGE)
    monkeypatch.syspath_prepend(PACKAGE / "tests")
    monkeypatch.delitem(sys.modules, "conftest")
    return __import__("conftest"), __import__("members")


@pytest.fixture
def nginx(tmp_path):
    """Starts nginx with the given directives, and returns its URL. It logs to `access.log`."""
    processes = []

    def start(server, http=""):
        with socket.create_server(("127.0.0.1", 0), backlog=1024) as listener:
            listener.setblocking(False)
            address = f"127.0.0.1:{listener.getsockname()[1]}"
            (tmp_path / "nginx.conf").write_text(
                "daemon off; user root; pid nginx.pid; events {} http { include /etc/nginx/mime.types; "
                f"access_log access.log; client_body_temp_path body; {http} server {{ listen {address}; {server} }} }}"
            )
            command = [
                shutil.which("nginx") or "/usr/sbin/nginx",
                "-p",
                tmp_path,
                "-c",
                "nginx.conf",
                "-e",
                "error.log",
            ]
            # nginx inherits the sockets in this variable, so no other process can take the port first.
            environment = {"NGINX": f"{listener.fileno()};"}
            processes.append(subprocess.Popen(command, env=environment, pass_fds=[listener.fileno()]))
        return f"http://{address}"

    yield start
    for process in processes:
        process.terminate()
        process.wait()


@pytest.fixture(scope="module")
def application():
    """Starts a script of this directory on a SQLite database, and returns the URL that it prints."""
    processes = []

    def start(script, database):
        command = [sys.executable, pathlib.Path(__file__).with_name(script), database]
        processes.append(subprocess.Popen(command, stdout=subprocess.PIPE, text=True))
        url = processes[-1].stdout.readline().strip()
        assert url, f"{script} did not start"
        return url

    yield start
    for process in processes:
        process.kill()
        process.communicate()
