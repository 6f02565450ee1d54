"""`tercet db import` and `dump`, and the keys `memory` and `profile`."""

import json
import os
import subprocess
from unittest.mock import patch

import cluster
import content
import lab
import pytest
import servers
from checks import check
from drill import case
from sessions import NAME, PORT, Session, connect_from, owner_parameters
from stack_files import stack_file
from timing import within

SITE, SITE_PORT = "site", PORT + 1
SOURCE_PORT, SOURCE_PASSWORD = 5999, "source-password"
SOURCE = f"postgresql://legacy@127.0.0.1:{SOURCE_PORT}/old"


def site(zone):
    return connect_from(zone, owner_parameters(zone) | {"port": SITE_PORT, "dbname": SITE, "user": SITE}, 10)


def start_source():
    """A server that Tercet does not manage, in zone c, with another owner and a password. It ends with the lab."""
    directory, programs = lab.DIRECTORY / "source", cluster.BINARIES[cluster.DEFAULT_VERSION]
    subprocess.run(["install", "-d", "-o", "postgres", directory], check=True)
    as_postgres = ["exec", "c", "setpriv", "--reuid=postgres", "--regid=postgres", "--clear-groups", "env", "-C", "/"]
    authentication = ["--auth-local=trust", "--auth-host=scram-sha-256", "--username=postgres"]
    lab.run(*as_postgres, f"{programs}/initdb", "--no-sync", *authentication, f"{directory}/data")
    options = ["-l", f"{directory}/log", "-o", f"-p {SOURCE_PORT} -k {directory} -h 127.0.0.1"]
    lab.run(*as_postgres, f"{programs}/pg_ctl", "start", "-D", f"{directory}/data", *options)
    local = {"host": str(directory), "port": SOURCE_PORT}
    with Session(10, **local, user="postgres", dbname="postgres") as session:
        session.query("CREATE ROLE legacy LOGIN PASSWORD %s", SOURCE_PASSWORD)
        session.query("CREATE DATABASE old OWNER legacy")
    with Session(10, **local, user="legacy", dbname="old") as session:
        return content.fill(session)


def db(*arguments, exit_code=0):
    """With the source's password in the environment."""
    with patch.dict(os.environ, SHOP_PASSWORD=SOURCE_PASSWORD):
        command = [lab.SCRIPT, "exec", "c", "timeout", "120", "tercet", "db", *map(str, arguments)]
        result = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False)
    text = result.stdout + result.stderr
    shown = " ".join(map(str, arguments))
    check(result.returncode == exit_code, f"'db {shown}' ends with {exit_code}: {text.strip().splitlines()[-3:]}")
    return text


def deploy_site():
    cluster.tercet("deploy", "--stack", SITE, stack_file(SITE, SITE_PORT))
    wait_until_replicated()


def wait_until_replicated():
    def are_replicated():
        return all(each["replicated"] for each in cluster.status()["databases"])

    within(60, "both databases are replicated", are_replicated, interval=0.3)


def check_site(expected):
    content.check_content(expected, "a", site("a"))
    within(10, "the secondary has the same", lambda: content.check_content(expected, "b", site("b")) or True)


@case(shared=True)
def test_import_and_dump():
    """Rows and large objects come from a plain server into both copies, and return from a dump."""
    deploy_site()
    expected = start_source()
    db("import", SITE, "--from", SOURCE)
    check_site(expected)
    dump = lab.DIRECTORY / "site.dump"
    db("dump", SITE, dump)
    with site("a") as session:
        session.query("DELETE FROM blob_chunk")
    db("import", SITE, dump, "--replace", "--confirm", SITE)
    check_site(expected)
    db("remove", SITE, "--confirm", SITE)


@case(upgrades=True)
def test_upgrade_keeps_content():
    """Both copies have their rows and large objects after a major upgrade."""
    deploy_site()
    with site("a") as session:
        expected = content.fill(session)
    db("upgrade", SITE, "--to", "18")
    wait_until_replicated()
    for zone in lab.DATA_ZONES:
        with site(zone) as session:
            check(session.value("SHOW server_version_num").startswith("18"), f"{zone} runs Postgres 18")
    check_site(expected)
    db("upgrade", SITE, "--finish", "--confirm", SITE)
    db("remove", SITE, "--confirm", SITE)


@pytest.mark.full
@case()
def test_import():
    """An import from a plain server, a dump, and imports of that dump keep every row and large object."""
    deploy_site()
    expected = start_source()
    check("PGPASSWORD" in db("import", SITE, "--from", SOURCE.replace("@", ":x@"), exit_code=64), "it names the remedy")
    db("import", SITE, "--from", f"{SOURCE}-missing", exit_code=1)
    summary = json.loads(db("import", SITE, "--from", SOURCE, "--json"))
    check(summary == {"database": SITE, "tables": 2, "largeObjects": content.LARGE_OBJECTS}, f"it says {summary}")
    check_site(expected)
    check("not empty" in db("import", SITE, "--from", SOURCE, exit_code=1), "a second import is refused")

    replace = ["--replace", "--confirm", SITE]
    for kind in "custom", "plain":
        dump, half = lab.DIRECTORY / f"{kind}.dump", lab.DIRECTORY / f"{kind}.half"
        db("dump", SITE, dump, "--format", kind)
        check(dump.stat().st_mode & 0o077 == 0, "only its owner can read the dump")
        db("dump", SITE, dump, exit_code=1)
        half.write_bytes(dump.read_bytes()[: dump.stat().st_size * 9 // 10])
        check("nothing was imported" in db("import", SITE, half, *replace, exit_code=1), "a cut-off dump is refused")
        check_site(expected)
        with site("a") as session:
            session.query("SELECT lo_unlink(chunk) FROM blob_chunk WHERE zoid < 9")
            check("has clients" in db("import", SITE, dump, *replace, exit_code=1), "so is --replace under a client")
        db("import", SITE, dump, "--replace", exit_code=1)
        db("import", SITE, dump, *replace)
        check_site(expected)

    broken = lab.DIRECTORY / "broken.dump"
    end = "-- PostgreSQL database dump complete"
    broken.write_text(dump.read_text().replace(end, f"SELECT 1 / 0;\n{end}").replace("ADD CONSTRAINT", "ADD NOTHING"))
    check("nothing was imported" in db("import", SITE, broken, *replace, exit_code=1), "a late error commits nothing")
    check_site(expected)

    lab.run("exec", "c", "sh", "-c", f"tercet db dump {SITE} - | tercet db import {SITE} - {' '.join(replace)}")
    check_site(expected)


@pytest.mark.full
@case()
def test_relstorage_profile(drill):
    """`memory` sets parameters; the profile tunes later tables and vacuums large objects, also after a switchover."""
    keys = {"memory": "1GB", "parameters": {"work_mem": "7MB"}, "profile": "relstorage"}
    file = stack_file(NAME, PORT, **keys, vacuum_schedule="@every 5s")
    plan = cluster.tercet("plan", "--stack", NAME, file, exit_codes=(2,)).stdout
    check(all(word in plan for word in ("shared_buffers", "256MB", "7MB", "relstorage")), "the plan shows them")
    cluster.tercet("deploy", "--stack", NAME, file)
    within(30, "b has the derived value", lambda: servers.setting("b", "shared_buffers") == "256MB")
    within(10, "a has the explicit one", lambda: servers.setting("a", "work_mem") == "7MB")
    cluster.wait_until_replicated()

    def vacuums(zone):
        return servers.query(zone, "SELECT pg_stat_get_vacuum_count('pg_largeobject'::regclass)")[0][0]

    within(20, "a has vacuumed pg_largeobject twice", lambda: vacuums("a") >= 2, interval=0.5)
    within(10, "the status says so", lambda: "last vacuumed" in cluster.tercet("db", "status").stdout)
    session = drill.session("a")
    session.query('CREATE SCHEMA "odd""; name"')
    session.query('CREATE TABLE "odd""; name".object_state (zoid bigint)')
    session.query("CREATE TABLE blob_chunk (zoid bigint) WITH (autovacuum_vacuum_scale_factor = 0.5)")

    def options(table):
        return set(session.value("SELECT reloptions FROM pg_class WHERE relname = %s", table) or [])

    within(40, "both tables have 3 options", lambda: len(options("object_state")) == len(options("blob_chunk")) == 3)
    check("autovacuum_vacuum_scale_factor=0.02" in options("object_state"), "the profile's value is set")
    check("autovacuum_vacuum_scale_factor=0.5" in options("blob_chunk"), "a table's own value stays")
    check(not options("inserts"), "other tables are left alone")
    drill.switch_over()
    within(20, "b has vacuumed pg_largeobject", lambda: vacuums("b") >= 1, interval=0.5)
