"""A coordinator whose journal is in the archive, as a directory or as a PostgreSQL dump."""

import json
import pathlib
import re

from archives import COORDINATOR
from database import PASSWORD, url
from harness import Cluster, until

DUMP = pathlib.Path("journal.sql")
KEY = pathlib.Path("journal.key")


class Coordinator(Cluster):
    """Its `--data` is `data`, which with a database is the cache. It has no node until `add_node`."""

    def __init__(self, archive, *flags):
        data = ("--data", "data") if "--journal" in flags else ()
        super().__init__(nodes=0, coordinator_flags=(*data, *flags), **COORDINATOR)
        archive.cluster = self
        until(lambda: self.call("/batches")[0] == 200)

    def add_node(self, *flags):
        return self.member("node", "--join", self.gossip, *flags)[0]

    def get(self, path):
        code, text = self.call(path)
        assert code == 200, text
        return json.loads(text)

    def results(self, batch):
        """Those that are visible now, and therefore durable."""
        code, text = self.call(f"/batches/{batch}/results")
        assert code == 200, text
        return [result for result in map(json.loads, text.splitlines()) if "seq" in result]

    def wait_for_results(self, batch, count):
        until(lambda: len(self.results(batch)) >= count)
        return self.results(batch)

    def final_results(self, batch):
        until(lambda: self.get(f"/batches/{batch}")["state"] != "running")
        return self.results(batch)


class StoredDatabase:
    """An empty database on the server that all tests share."""

    def __init__(self, server):
        self.server = server
        self.clear()
        address = url(server, user=f"ignareo:{PASSWORD}")
        self.flags = "--journal", address, "--journal-key-file", str(KEY)

    def clear(self):
        self.server.sql("DROP DATABASE ignareo WITH (FORCE); CREATE DATABASE ignareo OWNER ignareo", "postgres")

    def create_key(self):
        KEY.write_text("A" * 43 + "=\n")
        KEY.chmod(0o600)

    def dump(self):
        # Comments name this machine's PostgreSQL, and an older psql rejects `\restrict`.
        DUMP.write_text(re.sub(r"(?m)^(--|\\(un)?restrict ).*\n?", "", self.server.dump("ignareo") + "\n"))

    def load(self):
        self.server.sql(DUMP.read_text())

    def schema(self):
        return int(self.server.sql("SELECT max(version) FROM ignareo_schema"))


def directory_format(path="data"):
    return int(pathlib.Path(path, "format").read_text().splitlines()[0].removeprefix("ignareo journal "))
