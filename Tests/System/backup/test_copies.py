"""`tercet db copy` into a staging database."""

import json
import re

import cluster
import lab
import pytest
import servers
from backed_up import (
    PASSPHRASE,
    backed_up,
    backup,
    check_notes,
    check_tidy,
    note,
    now,
    psql,
    query,
    state,
    wait_past_backups,
)
from checks import Failure, check
from sessions import NAME, PASSWORD, PORT, Session
from timing import within

pytestmark = pytest.mark.full

STAGING = "staging"
STAGING_PASSWORD = "staging-password"


def deploy(name, port, **keys):
    file = lab.DIRECTORY / f"{name}.yml"
    entry = {"zones": lab.DATA_ZONES, "port": port, "password": STAGING_PASSWORD} | keys
    file.write_text(json.dumps({"x-databases": {name: entry}}))
    cluster.tercet("deploy", "--stack", name, str(file))


def copy(*options, source=NAME, target=STAGING, exit_code=0):
    result = cluster.tercet("db", "copy", source, target, "--confirm", target, *options, exit_codes=(exit_code,))
    return result.stdout + result.stderr


def sql_file(text):
    (file := lab.DIRECTORY / "anonymise.sql").write_text(text)
    return str(file)


def staging():
    return next(each for each in cluster.status()["databases"] if each["name"] == STAGING)


def logs_in(user, password):
    try:
        host = lab.address(staging()["primary"])
        with Session(5, host=host, port=PORT + 1, user=user, password=password, dbname=STAGING) as session:
            return session.value("SELECT true")
    except Failure:
        return False


def production(site):
    """All that a copy could change there. The inserts go on, so the repository gains WAL."""
    files = {
        path: path.read_bytes()
        for path in (site.repository / NAME).rglob("*")
        if path.is_file() and "nodes" not in path.parts and not re.match(r"[0-9A-F]{24}-", path.name)
    }
    roles = query("SELECT rolname, rolpassword, shobj_description(oid, 'pg_authid') FROM pg_authid ORDER BY 1")
    runs = {key: value for key, value in state().items() if key != "confirmedSegment"}
    return files, roles, runs, cluster.database()["epoch"], servers.postmasters()


@backed_up(passphrase=PASSPHRASE)
def test_copy_under_writes(site):
    """Staging gets the newest commit, anonymised, and keeps its password and backups. Production does not change."""
    deploy(STAGING, PORT + 1, backup={"repository": str(site.repository), "schedule": "@yearly", "drill": "never"})
    note("one")
    query(f"ALTER TABLE notes OWNER TO {NAME}")
    for database in NAME, STAGING:
        backup("create", database=database)
    wait_past_backups()
    earlier = now()
    note("ana@example.org")
    before = production(site)
    copy("--sql", sql_file("UPDATE notes SET text = 'hidden' WHERE text LIKE '%@%';"))
    check_notes(STAGING, "one", "hidden")
    check(logs_in(STAGING, STAGING_PASSWORD), "staging has its own owner and password")
    check(not logs_in(STAGING, PASSWORD) and not logs_in(NAME, PASSWORD), "production's password does not open it")
    check("the SQL file failed" in copy("--sql", sql_file("SELECT 1 / 0"), exit_code=1), "bad SQL fails the copy")
    check_notes(STAGING, "one", "hidden")
    copy("--to", earlier)
    check_notes(STAGING, "one")
    within(60, "staging is replicated again", lambda: staging()["replicated"], interval=0.5)
    backup("create", database=STAGING)
    check(production(site) == before, "production's servers, roles, backups and repository are as they were")
    check_notes(NAME, "one", "ana@example.org")
    check_tidy()


@backed_up()
def test_copy_sources(site):
    """From a repository alone, from a database without backups, and only with the right name and role."""
    deploy(STAGING, PORT + 1)
    deploy("trial", PORT + 2)
    note("one")
    backup("create")
    copy("--repository", str(site.repository))
    check_notes(STAGING, "one")
    psql(STAGING, "CREATE TABLE extra AS SELECT 'two' AS text")
    copy(source=STAGING, target="trial")
    check(psql("trial", "SELECT text FROM extra") == ["two"], "a database without backups is read from its server")
    unconfirmed = cluster.tercet("db", "copy", NAME, STAGING, exit_codes=(1,))
    check("--confirm staging" in unconfirmed.stderr, "the target's name must be confirmed")
    home = lab.DIRECTORY / "tester"
    rights = ["--role", "deployer", "--stack", STAGING]
    authority = str(lab.DIRECTORY / "cluster/authority")
    cluster.tercet("operator", "add", "tester", *rights, "--authority", authority, "--output", str(home))
    check("may not read database shop" in copy("--home", str(home), exit_code=1), "the role must reach the source")
    check_tidy()
