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
    paths = [each for each in (site.repository / NAME).rglob("*") if each.is_file() and "nodes" not in each.parts]
    segments = {each for each in paths if re.match(r"[0-9A-F]{24}-", each.name)}
    files = {each: each.read_bytes() for each in paths if each not in segments}
    # The copy is on a later timeline.
    timelines = {each.name[:8] for each in segments}
    roles = query("SELECT rolname, rolpassword, shobj_description(oid, 'pg_authid') FROM pg_authid ORDER BY 1")
    runs = {key: value for key, value in state().items() if key != "confirmedSegment"}
    return (files, timelines, roles, runs, cluster.database()["epoch"], servers.postmasters())


@backed_up(passphrase=PASSPHRASE)
def test_copy_under_writes(site):
    """Staging gets the newest commit, anonymised, and keeps its password and backups. Production does not change."""
    deploy(STAGING, PORT + 1, backup={"repository": str(site.repository), "schedule": "@yearly", "drill": "never"})
    note("one")
    query(f"ALTER TABLE notes OWNER TO {NAME}; CREATE ROLE reader LOGIN PASSWORD %s", PASSWORD)
    for database in NAME, STAGING:
        backup("create", database=database)
    wait_past_backups()
    earlier = now()
    note("ana@example.org")
    before = production(site)
    copy("--sql", sql_file("UPDATE notes SET text = 'hidden' WHERE text LIKE '%@%';"))
    check_notes(STAGING, "one", "hidden")
    check(logs_in(STAGING, STAGING_PASSWORD), "staging has its own owner and password")
    check(not logs_in(STAGING, PASSWORD) and not logs_in("reader", PASSWORD), "production's passwords do not open it")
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


def removed(zone):
    return sorted(each.name for each in servers.postgres_directory(zone).glob(f".removed-{STAGING}-*"))


@backed_up()
def test_repeated_copies(site):
    """A copy brings no way into other data and no other role's rights, and earlier copies do not pile up."""
    deploy(STAGING, PORT + 1)
    note("ana@example.org")
    query("CREATE DATABASE archive")
    query(f"""
        ALTER TABLE notes OWNER TO {NAME}, ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY;
        CREATE ROLE {STAGING} IN ROLE pg_read_server_files;
        CREATE FOREIGN DATA WRAPPER remote; CREATE SERVER billing FOREIGN DATA WRAPPER remote;
        CREATE USER MAPPING FOR {NAME} SERVER billing OPTIONS (password 'secret')
    """)
    backup("create")
    hide = "UPDATE notes SET text = 'hidden'"
    check("row-level security" in copy("--sql", sql_file(hide), exit_code=1), "rows that are not reached are an error")
    unforce = "ALTER TABLE notes NO FORCE ROW LEVEL SECURITY;"
    output = copy("--sql", sql_file(f"{unforce} SELECT text::int FROM notes"), exit_code=1)
    check("22P02" in output and "ana@" not in output, f"an error quotes no value:\n{output}")
    for _ in range(3):
        copy("--sql", sql_file(unforce + hide))
        within(60, "staging is replicated again", lambda: staging()["replicated"], interval=0.5)
    check_notes(STAGING, "hidden")
    check(psql(STAGING, "SELECT datname FROM pg_database WHERE oid > 16383") == [STAGING], "it has one database")
    check(psql(STAGING, "SELECT srvname FROM pg_user_mappings") == [], "it has no user mapping")
    is_member = f"SELECT pg_has_role('{STAGING}', 'pg_read_server_files', 'MEMBER')"
    check(psql(STAGING, is_member) == ["f"], "its owner has not become the source's role of that name")
    for zone in lab.DATA_ZONES:
        check(len(removed(zone)) == 2, f"{zone} keeps staging's own data and the last copy: {removed(zone)}")
