"""nginx as the web serves: TLS, connections that are kept or not, and a page that wants a cookie."""

import gzip
import os
import time

from . import workshop
from .authority import Authority

PAGE_BYTES = 2048
# A connection for each request, and a whole handshake for each connection.
FULL = "keepalive_requests 1; ssl_session_cache off; ssl_session_tickets off;"
COOKIE = f'add_header Set-Cookie "visit={"0123456789abcdef" * 2}; Path=/";'
# Who comes without the cookie is given it and sent here again; each answer sets it anew.
PAGE = f"""gzip_static on; open_file_cache max=10;
  location /page {{ default_type text/html; {COOKIE} if ($cookie_visit = "") {{ {COOKIE} return 302 /page; }} }}"""


class SecureNginx(workshop.Nginx):
    """Beside plain HTTP, each on a port of its own:

    kept        connections that stay, and /page: 2 KB of HTML, compressed, for those who have a cookie
    rsa, p256   a connection for each request, with a full handshake and a certificate of that kind
    resumed     a connection for each request, and tickets that spare it most of the handshake
    """

    def servers(self):
        self.authority = Authority(self.folder)
        self.log = os.path.join(self.folder, "resumed.log")
        self.seen = 0
        write_page(os.path.join(self.folder, "page"))
        self.ports = {name: workshop.free_port() for name in ("kept", "rsa", "p256", "resumed")}
        more = {
            "kept": f"root {self.folder}; {PAGE}",
            "rsa": FULL,
            "p256": FULL,
            "resumed": f"keepalive_requests 1; access_log {self.log} resumed buffer=64k flush=50ms;",
        }
        certificates = {kind: self.authority.certify(kind, ["IP:127.0.0.1", "DNS:localhost"]) for kind in ("rsa", "p256")}
        blocks = [
            f"""server {{ listen 127.0.0.1:{port} ssl backlog=4096; {certificates.get(name, certificates["p256"])}
              {more[name]} {workshop.SMALL} }}"""
            for name, port in self.ports.items()
        ]
        # One cipher for all: left to themselves, the clients prefer different ones.
        return f"""ssl_protocols TLSv1.3; ssl_conf_command Ciphersuites TLS_AES_128_GCM_SHA256;
          log_format resumed $ssl_session_reused;
          {super().servers()} {" ".join(blocks)}"""

    def secure_url(self, name, path="/small"):
        return f"https://127.0.0.1:{self.ports[name]}{path}"

    def resumed_share(self):
        """Of the connections to `resumed` since the last call, those that spared themselves the handshake."""
        time.sleep(0.2)
        with open(self.log) as file:
            file.seek(self.seen)
            lines = file.read().split()
            self.seen = file.tell()
        return lines.count("r") / max(1, len(lines))


def write_page(path):
    """A list of articles: as compressible as pages are."""
    row = '<li><a href="/articles/{}">Article {}</a> {}.90</li>\n'
    rows = "".join(row.format(n * 7919 % 100003, n * 104729 % 9973, n * 31 % 97) for n in range(99))
    foot = "</ul></body></html>\n"
    head = "<!doctype html>\n<html><head><title>Articles</title></head><body><ul>\n"
    page = (head + rows)[: PAGE_BYTES - len(foot)] + foot
    with open(path, "w") as file:
        file.write(page)
    with open(f"{path}.gz", "wb") as file:
        file.write(gzip.compress(page.encode()))
