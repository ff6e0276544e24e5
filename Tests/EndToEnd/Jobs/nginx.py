"""Real nginx on loopback. With TLS, its certificate is in `ca/proxy`."""

import contextlib
import os
import shutil
import socket
import subprocess

from harness import until, write

NGINX = shutil.which("nginx") or "/usr/sbin/nginx"
CONFIGURATION = """
daemon off; master_process off; pid nginx.pid; events {}
http {
  access_log off;
  client_body_temp_path temp; proxy_temp_path temp; fastcgi_temp_path temp; uwsgi_temp_path temp; scgi_temp_path temp;
  server {
    DIRECTIVES
  }
}
"""
CERTIFICATE = "ssl_certificate ca/proxy/certificate.pem; ssl_certificate_key ca/proxy/key.pem;"


class Nginx:
    """Listens inside each `with` block, always on the same port."""

    def __init__(self, directives, hosts=("127.0.0.1",), tls=True):
        with socket.create_server((hosts[-1], 0)) as probe:
            self.host, self.port = probe.getsockname()
        listeners = "".join(f"listen {host}:{self.port} {'ssl' if tls else ''};" for host in hosts)
        listeners += CERTIFICATE if tls else ""
        write("nginx.conf", [CONFIGURATION.replace("DIRECTIVES", listeners + directives)])

    def __enter__(self):
        self.process = subprocess.Popen([NGINX, "-p", os.getcwd(), "-c", "nginx.conf", "-e", "stderr"])
        until(self.is_listening)
        return self

    def __exit__(self, *_):
        self.process.kill()
        self.process.wait()

    def is_listening(self):
        assert self.process.poll() is None
        with contextlib.suppress(ConnectionRefusedError), socket.create_connection((self.host, self.port)):
            return True
        return False
