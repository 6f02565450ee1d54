"""`tercet db upgrade` from Postgres 15 to 18."""

import re
import subprocess

import cluster
import content
import lab
import pytest
import servers
from checks import check
from drill import case
from sessions import NAME, PORT
from stack_files import stack_file
from timing import within

CONFIRM = ("--confirm", NAME)
OLD = cluster.OLD_VERSION


def upgrade(*arguments, exit_code=0):
    result = cluster.tercet("db", "upgrade", NAME, *arguments, exit_codes=(exit_code,))
    return result.stdout + result.stderr


def check_version(version):
    cluster.wait_until_replicated()
    found = [int(servers.setting(zone, "server_version_num")) // 10_000 for zone in "ab"]
    check(found == [version] * 2, f"both servers run Postgres {version} (found: {found})")


def directories():
    """The names of an upgrade's directories in both zones, without system identifiers."""
    names = [entry.name for zone in "ab" for entry in servers.directory(zone).iterdir()]
    return [re.sub(r"-\d{10,}$", "", name) for name in names if name.startswith(("version-", "upg", "chk"))]


def check_both(expected):
    for zone in "ab":
        content.check_content(expected, zone)


def wait_for_pg_upgrade():
    within(60, "pg_upgrade converts", lambda: servers.processes("a", "--full", "pg_upgrade .*--copy"))


@pytest.mark.full
@case(upgrades=True)
def test_upgrade(drill):
    """An upgrade to 18 keeps every row and large object, although its manager and the leader are killed."""
    expected = content.fill(drill.session("a"))
    servers.query("a", "ALTER SYSTEM SET work_mem = '11MB'")
    check("lacks the programs of Postgres 19" in upgrade("--to", "19", exit_code=1), "a missing version is refused")
    check("have passed" in upgrade("--to", "18", "--check"), "the checks pass")
    drill.check_undisturbed()

    upgrade("--to", "18", "--detach")
    wait_for_pg_upgrade()
    within(30, "it has started the old server", lambda: servers.processes("a", "--full", r"postgres .* -b "))
    for zone in "ac":
        lab.run("kill", zone)
        lab.run("start", zone)
    within(120, "the upgrade is in force", lambda: cluster.database()["upgrade"]["phase"] == "upgraded", interval=0.5)
    check_version(18)
    check_both(expected)
    drill.check_no_failover()
    check(servers.setting("a", "work_mem") == "11MB", "ALTER SYSTEM's settings are carried over")
    check(directories() == [f"version-{OLD}"] * 2, f"both nodes keep the old data (found: {directories()})")
    check("already" in upgrade("--to", "18"), "a second request changes nothing")

    drill.check_failover(lab.cut("a"), 5)
    drill.recover()
    upgrade("--finish", exit_code=1)
    upgrade("--finish", *CONFIRM)
    check(not directories(), f"the old data is deleted (found: {directories()})")
    upgrade("--rollback", *CONFIRM, exit_code=1)
    check_both(expected)


@pytest.mark.full
@case(upgrades=True, timings=cluster.NO_FLAP_DAMPING | {"databaseGraceSeconds": 5})
def test_upgrade_fails(drill):
    """A failed check, a killed pg_upgrade, a cancellation and a lost zone each leave the old version serving."""
    session = drill.session("a")
    expected = content.fill(session)
    session.query("CREATE TABLE unfit (function regproc)")
    message = upgrade("--to", "18", exit_code=1)
    check("reg* data types" in message, f"pg_upgrade's reason is shown: {message.splitlines()[-1]}")
    drill.check_undisturbed()
    session.query("DROP TABLE unfit")

    def kill():
        servers.send(9, *servers.processes("a", "--exact", "pg_upgrade"))

    for fault in kill, lambda: upgrade("--cancel"), lambda: drill.crash("a"):
        upgrade("--to", "18", "--detach")
        wait_for_pg_upgrade()
        fault()
        within(30, "the upgrade has failed", lambda: cluster.database()["upgrade"]["phase"] == "failed", interval=0.2)
        drill.inserts.wait_for_writes()
        drill.recover()
        check_version(OLD)
        within(10, "the conversion's files are gone", lambda: not directories())
    check(cluster.database()["primary"] == "b", "the secondary has taken over from the lost zone")
    check_both(expected)


@pytest.mark.full
@case(upgrades=True)
def test_upgrade_names_unknown_option(drill):
    """An option that only the old version knows, as pg_attver of 15.20, is named with its remedy."""
    drill.session("a").query("CREATE TABLE marked (marked_column int)")
    servers.query("a", "UPDATE pg_attribute SET attoptions = '{later_option=1}' WHERE attname = 'marked_column'")
    message = upgrade("--to", "18", exit_code=1)
    for words in 'unrecognized parameter "later_option"', "install its newest minor release":
        check(words in message, f"it says '{words}': {message.splitlines()[-1]}")
    check_version(OLD)


@pytest.mark.full
@case(upgrades=True)
def test_upgrade_with_backups():
    """An upgrade is refused if pgBackRest cannot back up the new version, as Debian 12's, and otherwise allowed."""
    cluster.tercet("deploy", "--stack", NAME, stack_file(NAME, PORT, backup={"repository": str(lab.DIRECTORY)}))
    version = subprocess.run(["pgbackrest", "version"], capture_output=True, text=True, check=True).stdout
    if [int(part) for part in re.findall(r"\d+", version)] >= [2, 55]:
        check("have passed" in upgrade("--to", "18", "--check"), f"the checks pass with {version.strip()}")
    else:
        message = upgrade("--to", "18", exit_code=1)
        check("cannot back up Postgres 18" in message, f"it says why: {message.splitlines()[-1]}")
    check_version(OLD)


@pytest.mark.full
@case(upgrades=True)
def test_upgrade_rollback(drill):
    """A rollback returns to every row from before the upgrade, on the primary or, if that is lost, the secondary."""
    expected = content.fill(drill.session("a"))
    # Rows that the new version acknowledges are lost on purpose.
    drill.inserts.stop()
    for loses_primary in False, True:
        check("--finish" in upgrade("--to", "18"), "the command names the next step")
        check_version(18)
        servers.query("a", "SELECT lo_unlink(chunk) FROM blob_chunk")
        if loses_primary:
            drill.crash("a")
            within(30, "its node is lost", lambda: cluster.status()["nodes"][0]["health"] == "lost")
        upgrade("--rollback", *CONFIRM)
        if loses_primary:
            lab.run("start", "a")
        check_version(OLD)
        check_both(expected)
        check(directories() == ["version-18"] * 2, f"the new version's data is kept (found: {directories()})")
        upgrade("--finish", *CONFIRM)
        check(not directories(), "it is deleted")
