"""A paginated HTML table, rendered once by Datasette and then served by nginx."""

import contextlib
import itertools
import sqlite3
import sys
import unicodedata
import urllib.request
from collections.abc import Iterator
from pathlib import Path

from . import workshop

TABLE = "/unicode/characters"
ROW_COUNT, ROWS_PER_PAGE = 50_000, 100


def characters() -> Iterator[tuple[int, str, str, str | None]]:
    """Unicode's named letters. Unlike `=` or `+`, a letter gets no formula guard in a CSV cell."""
    for character in map(chr, range(sys.maxunicode + 1)):
        if character.isalpha() and (name := unicodedata.name(character, "")):
            yield ord(character), character, name, unicodedata.decomposition(character) or None


class DatasettePages(workshop.Nginx):
    """Serves the pages at Datasette's own URLs, where `_next` is the last key of the previous page."""

    def servers(self) -> str:
        self.save_pages()
        return f"""server {{ listen 127.0.0.1:{self.port} backlog=4096; root {self.folder}; sendfile on;
          location = {TABLE} {{ default_type text/html; charset utf-8; try_files /after-$arg__next =404; }} }}"""

    def save_pages(self) -> None:
        path, rows = f"{self.folder}/unicode.db", list(itertools.islice(characters(), ROW_COUNT))
        with contextlib.closing(sqlite3.connect(path)) as database, database:
            database.execute("create table characters (code integer primary key, character, name, decomposition)")
            database.executemany("insert into characters values (?, ?, ?, ?)", rows)
        port = workshop.free_port()
        command = [workshop.PYTHON, "-m", "datasette", "--immutable", path, "--port", str(port)]
        # Datasette writes absolute links, which must lead to nginx.
        headers = {"Host": f"127.0.0.1:{self.port}"}
        with workshop.Process([*command, "--setting", "suggest_facets", "off"], ready=port):
            for key in ["", *(str(row[0]) for row in rows[ROWS_PER_PAGE - 1 : -1 : ROWS_PER_PAGE])]:
                url = f"http://127.0.0.1:{port}{TABLE}" + (key and f"?_next={key}")
                with urllib.request.urlopen(urllib.request.Request(url, headers=headers), timeout=60) as response:
                    Path(self.folder, f"after-{key}").write_bytes(response.read())
