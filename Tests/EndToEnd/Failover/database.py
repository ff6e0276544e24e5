"""A throwaway PostgreSQL server, its replica and pgbouncer."""

import contextlib
import os
import pathlib
import random
import shutil
import signal
import socket
import subprocess
import tempfile

from machine import LOOPBACK, wait_until

PASSWORD = "correct-horse"
# Debian keeps the server's programs out of PATH, in a directory per version. POSTGRES_BIN selects another installation.
PROGRAMS = pathlib.Path(
    os.environ.get("POSTGRES_BIN")
    or max(pathlib.Path("/usr/lib/postgresql").glob("*/bin"), key=lambda path: float(path.parent.name))
)
# PostgreSQL refuses to run as root.
AS_OWNER = ["setpriv", "--reuid=postgres", "--regid=postgres", "--clear-groups"] if os.geteuid() == 0 else []
# Not TMPDIR, which `postgres` may be unable to enter. On a disk, deleting a server's many files can take 20 s.
PARENT = "/dev/shm" if shutil.disk_usage("/dev/shm").free > 2 << 30 else "/tmp"


def free_port():
    """Below the ephemeral range, where an outgoing connection could take it while the server is stopped."""
    for port in random.sample(range(20_000, 32_000), 100):
        with socket.socket() as probe:
            try:
                probe.bind(("127.0.0.1", port))
            except OSError:
                continue
            return port
    raise RuntimeError("no free port")


def url(*servers, name="ignareo", user="ignareo"):
    return f"postgres://{user}@{','.join(f'{server.address}:{server.port}' for server in servers)}/{name}"


class Database:
    """After `create()` it has the database `ignareo`, owned by the ordinary role `ignareo`."""

    def __init__(self, machine=LOOPBACK):
        self.machine, self.address, self.port = machine, machine.address, free_port()
        self.directory = pathlib.Path(tempfile.mkdtemp(prefix="ignareo-postgres-", dir=PARENT))
        if AS_OWNER:
            shutil.chown(self.directory, "postgres", "postgres")
        self.pooler = None

    def create(self):
        self.run("initdb", "--no-sync", "--no-locale", "-E", "UTF8", "-U", "postgres", "--wal-segsize=1", "data")
        # Only processes crash here, never the machine, so fsync would prove nothing.
        settings = "fsync = off\nshared_buffers = 16MB\ndynamic_shared_memory_type = mmap\nwal_keep_size = 64MB\n"
        settings += "password_encryption = scram-sha-256\nwal_retrieve_retry_interval = 200ms\n"
        (self.directory / "data/postgresql.conf").write_text(settings)
        rules = "local all all trust\nhost replication all samenet trust\nhost all all samenet scram-sha-256\n"
        (self.directory / "data/pg_hba.conf").write_text(rules)
        self.start()
        self.sql(f"CREATE ROLE ignareo LOGIN PASSWORD '{PASSWORD}'; CREATE DATABASE ignareo OWNER ignareo", "postgres")
        return self

    def replicate(self, primary):
        """Replaces whatever this stopped server holds with a streaming replica."""
        shutil.rmtree(self.directory / "data", ignore_errors=True)
        source = ["-h", primary.address, "-p", primary.port, "-U", "postgres"]
        self.run("pg_basebackup", *source, "--no-sync", "--checkpoint=fast", "--write-recovery-conf", "-D", "data")
        self.start()
        return self

    def start(self):
        options = f"-h {self.address} -p {self.port} -k {self.directory}"
        self.run("pg_ctl", "start", "-D", "data", "-l", "server.log", "-o", options)

    def stop(self, mode="immediate"):
        self.run("pg_ctl", "stop", "-D", "data", "-m", mode)

    def promote(self):
        self.run("pg_ctl", "promote", "-D", "data")

    def sql(self, statements, name="ignareo"):
        """As the superuser. Returns a line per row, with `|` between columns."""
        return self.run("psql", *self.superuser, "-XqAt", "-v", "ON_ERROR_STOP=1", name, stdin=statements)

    @contextlib.contextmanager
    def transaction(self, statement, name):
        """Keeps the statement's locks until the block ends."""
        command = [*AS_OWNER, PROGRAMS / "psql", *map(str, self.superuser), "-XqAt", name]
        pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}
        with subprocess.Popen(command, cwd=self.directory, text=True, **pipes) as session:
            print(f"BEGIN; {statement}; SELECT 'done';", file=session.stdin, flush=True)
            assert session.stdout.readline() == "done\n"
            yield

    @contextlib.contextmanager
    def frozen_postmaster(self):
        """Open sessions keep working, and new connections get no response."""
        process = int((self.directory / "data/postmaster.pid").read_text().split()[0])
        os.kill(process, signal.SIGSTOP)
        try:
            yield
        finally:
            os.kill(process, signal.SIGCONT)

    def dump(self, name):
        return self.run("pg_dump", *self.superuser, name)

    def start_pgbouncer(self, setting=""):
        """In transaction mode. Returns its port."""
        self.stop_pgbouncer()
        port = free_port()
        (self.directory / "users.txt").write_text(f'"ignareo" "{PASSWORD}"\n')
        (self.directory / "pgbouncer.ini").write_text(
            f"[databases]\n* = host={self.address} port={self.port}\n"
            f"[pgbouncer]\nlisten_addr = {self.address}\nlisten_port = {port}\nunix_socket_dir =\n"
            "auth_type = scram-sha-256\nauth_file = users.txt\npool_mode = transaction\nlogfile = pgbouncer.log\n"
            f"{setting}\n"
        )
        program = shutil.which("pgbouncer") or "/usr/sbin/pgbouncer"
        self.pooler = subprocess.Popen([*AS_OWNER, program, "--quiet", "pgbouncer.ini"], cwd=self.directory)
        log = self.directory / "pgbouncer.log"
        wait_until(lambda: log.exists() and "process up" in log.read_text(), "pgbouncer listens")
        return port

    def stop_pgbouncer(self):
        if self.pooler:
            self.pooler.kill()
            self.pooler.wait()
            (self.directory / "pgbouncer.log").unlink(missing_ok=True)

    def close(self):
        self.stop_pgbouncer()
        self.run("pg_ctl", "stop", "-D", "data", "-m", "immediate", check=False)
        shutil.rmtree(self.directory)

    @property
    def superuser(self):
        return ["-h", self.directory, "-p", self.port, "-U", "postgres"]

    def run(self, program, *words, stdin="", check=True):
        command = [*self.machine.prefix, *AS_OWNER, PROGRAMS / program, *map(str, words)]
        done = subprocess.run(
            command, cwd=self.directory, input=stdin, capture_output=True, text=True, timeout=120, check=False
        )
        assert done.returncode == 0 or not check, f"{program}: {done.stdout}{done.stderr}"
        return done.stdout.strip()
