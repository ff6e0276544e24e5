"""The journal goes to no server whose certificate libpq finds revoked."""

import os
import pathlib
import shutil
import subprocess

import pytest
from database import PASSWORD, PROGRAMS, Database, url
from machine import wait_until
from test_bad_input import ECHO, refusal

# A root CA, an intermediate CA and the server's certificate. root.crl has the lists of both CAs.
AUTHORITIES = """
new() { openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=$1 -keyout $1.key -out $1.crt \
  "${@:2}"; }
new root
new issuer -CA root.crt -CAkey root.key
new server -CA issuer.crt -CAkey issuer.key -addext basicConstraints=CA:FALSE
cat server.crt issuer.crt server.key > server.pem
mkdir .postgresql
cat issuer.crt root.crt > .postgresql/root.crt
"""
REVOCATION_LISTS = """
for name in root issuer; do
  : > index
  printf '[ca]\\ndefault_ca = a\\n[a]\\ndatabase = index\\ndefault_md = sha256\\n' > ca.cnf
  ca="openssl ca -config ca.cnf -cert $name.crt -keyfile $name.key"
  if [ $name = issuer ] && [ -n "$1" ]; then $ca -revoke "$1"; fi
  $ca -gencrl -crldays 1
done > lists
mv lists .postgresql/root.crl
"""


def shell(script, *arguments):
    subprocess.run(["bash", "-ec", script, "bash", *arguments], check=True, capture_output=True)


@pytest.fixture
def server():
    server = Database()
    try:
        yield server.create()
    finally:
        server.close()


def test_a_revoked_server_is_refused_without_a_restart(group, server, name):
    shell(AUTHORITIES)
    identity = pathlib.Path(shutil.copy("server.pem", server.directory / "data"))
    identity.chmod(0o600)
    shutil.chown(identity, server.directory.owner())
    server.sql("ALTER SYSTEM SET ssl = on; ALTER SYSTEM SET ssl_cert_file = 'server.pem'")
    server.sql("ALTER SYSTEM SET ssl_key_file = 'server.pem'")
    server.stop("fast")
    server.start()
    journal = url(server, name=name) + "?sslmode=require"
    group.environment["HOME"] = os.getcwd()

    def psql_connects():
        command = [PROGRAMS / "psql", "-c", "SELECT 1", journal]
        return subprocess.run(command, env=group.environment, capture_output=True, check=False).returncode == 0

    active = group.coordinator("a", journal=journal)
    active.submit(ECHO)
    assert psql_connects()

    shell(REVOCATION_LISTS, "server.crt")
    assert not psql_connects()
    server.sql("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = 'ignareo'")
    wait_until(lambda: "revoked" in active.call("/readyz").text, "the certificate is refused")
    shell(REVOCATION_LISTS)
    assert psql_connects()
    active.wait_until_active()

    pathlib.Path(".postgresql/root.crl").write_text("no list")
    assert ".postgresql/root.crl cannot be used" in refusal(journal, PASSWORD, HOME=os.getcwd())
