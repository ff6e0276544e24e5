"""libpq's settings take effect, or the coordinator says that they do not."""

import os
import signal

import pytest
from database import PASSWORD, url
from harness import write
from machine import wait_until
from test_bad_input import ECHO, refusal

IN_JOBS = "?options=-c%20search_path%3Djobs"
SCHEMAS = "SELECT DISTINCT schemaname FROM pg_tables WHERE tablename LIKE 'ignareo%'"


def test_pgoptions_selects_the_schema_and_ignored_variables_are_named(group, server, name):
    assert "create the schema" in refusal(group.journal + IN_JOBS)
    server.sql("CREATE SCHEMA jobs AUTHORIZATION ignareo", name)
    group.environment.update(PGOPTIONS="-c search_path=jobs", PGSSLCERT="client.crt", PGSERVICE="shop")
    active = group.coordinator("a")
    active.submit(ECHO)
    assert server.sql(SCHEMAS, name) == "jobs"
    assert "PGSERVICE, PGSSLCERT" in active.log


def test_the_default_of_sslrootcert_is_read(group):
    os.mkdir(".postgresql")
    write(".postgresql/root.crt", ["no certificate"])
    assert f"{os.getcwd()}/.postgresql/root.crt" in refusal(group.journal + "?sslmode=require", HOME=os.getcwd())


def test_a_journal_in_public_is_not_abandoned(group, server, name):
    old = group.coordinator("a")
    batch = old.submit(ECHO)
    old.stop(signal.SIGTERM)
    server.sql("CREATE SCHEMA jobs AUTHORIZATION ignareo", name)
    assert "exists in the schema public" in refusal(group.journal + IN_JOBS)
    server.sql(f"ALTER DATABASE {name} SET search_path = jobs")
    assert "exists in the schema public" in refusal(group.journal)
    server.sql(
        "SELECT format('ALTER TABLE public.%I SET SCHEMA jobs', tablename) FROM pg_tables "
        "WHERE schemaname = 'public' AND tablename LIKE 'ignareo%' \\gexec",
        name,
    )
    assert group.coordinator("b").call(f"/batches/{batch}").status == 200


@pytest.mark.parametrize("setting", ["", "ignore_startup_parameters = options"])
def test_a_pooler_that_refuses_or_drops_the_options(group, server, name, setting):
    pooled = group.journal.replace(f":{server.port}/", f":{server.start_pgbouncer(setting)}/")
    assert "ALTER ROLE" in refusal(pooled + IN_JOBS)
    assert server.sql(SCHEMAS, name) == ""


def test_a_rotated_password_is_read_from_its_file(group, server, name):
    server.sql(f"CREATE ROLE rotated LOGIN PASSWORD '{PASSWORD}' IN ROLE ignareo")
    group.environment = {"PGPASSFILE": write("pgpass", [f"*:*:*:rotated:{PASSWORD}"])}
    active = group.coordinator("a", journal=url(server, name=name, user="rotated"))
    server.sql("ALTER ROLE rotated PASSWORD 'new:secret'")
    server.sql("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = 'rotated'")
    wait_until(lambda: "password authentication failed" in active.call("/readyz").text, "the old password fails")
    write("pgpass", [f"127.0.0.1:{server.port}:{name}:rotated:new\\:secret"])
    active.wait_until_active()
    active.submit(ECHO)
