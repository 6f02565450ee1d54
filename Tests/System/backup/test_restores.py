"""Backups, drills and restores that succeed."""

import json

import cluster
import lab
import pytest
import servers
from backed_up import (
    PASSPHRASE,
    BackedUp,
    PostgresWithBackups,
    backed_up,
    backup,
    check_hidden,
    check_notes,
    check_restores,
    check_tidy,
    fails,
    listing,
    metric,
    note,
    now,
    psql,
    query,
    state,
    switch_wal,
    wait_past_backups,
)
from checks import check
from drill import has_problem
from sessions import NAME
from timing import within


@backed_up(passphrase=PASSPHRASE)
def test_restore(site):
    """Back up, switch over, drill, and restore to a time: into a new database and in place."""
    note("one")
    backup("create")
    check([each["type"] for each in listing()] == ["full"], "the repository lists one full backup")
    note("two")
    site.switch_over()
    note("three")
    wait_past_backups()
    before = now()
    note("mistake")
    backup("verify")
    ages = [metric("tercet_backup_age_seconds"), metric("tercet_backup_drill_age_seconds")]
    check(0 <= ages[1] < 30 and ages[0] > 0, f"the metrics have the ages of backup and drill ({ages})")
    check("LAST PROVEN RESTORE" in cluster.tercet("status").stdout.upper(), "so has the status")
    backup("restore")
    check_notes(f"{NAME}-restored", "one", "two", "three", "mistake")
    check(psql(f"{NAME}-restored", "SHOW archive_mode") == ["off"], "the copy archives nothing")
    fails("--confirm", "restore", "--in-place")
    site.stop_inserts()
    backup("restore", "--to", before, "--in-place", "--confirm", NAME)
    check_notes(NAME, "one", "two", "three")
    cluster.wait_until_replicated()
    for zone in lab.DATA_ZONES:
        kept = list(servers.postgres_directory(zone).glob(f".removed-{NAME}-*/data/PG_VERSION"))
        check(len(kept) == 1, f"the old data is set aside in zone {zone}")
    queued = servers.postgres_directory("b").glob(f".removed-{NAME}-*/data/pg_wal/archive_status/*.ready")
    check(not list(queued), "the old primary has archived all of its WAL")
    check_hidden(PASSPHRASE)
    check_tidy()


@pytest.mark.full
@backed_up(retention=1)
def test_histories(site):
    """After restores in place every earlier moment can still be restored, until it expires."""
    site.stop_inserts()
    note("one")
    backup("create")
    wait_past_backups()
    early = now()
    note("two")
    late = now()
    for text in "three", "four":
        backup("restore", "--to", early, "--in-place", "--confirm", NAME)
        cluster.wait_until_replicated()
        note(text)
    fails("the present data has no backup yet", "restore")
    check(servers.query("b", "SELECT count(*) FROM notes WHERE text = 'three'") == [(0,)], "b was copied anew")
    backup("create")
    note("five")
    check_restores("one", "two", options=("--to", late))
    check_restores("one", "four", "five")
    check_restores("one", options=("--backup", listing()[0]["label"], "--to", "backup"))
    fails("has no backup that ended before", "restore", "--to", "2020-01-01 00:00Z")
    fails("has no backup 2020", "verify", "--backup", "20200101-000000F")
    check(len({each["stanza"] for each in listing()}) == 2, "the restored data has a stanza of its own")
    backup("create", "--full")
    check([each["stanza"] for each in listing()] == [state()["stanza"]], "the earlier stanza has expired")


@pytest.mark.full
@backed_up()
def test_unarchived_wal(site):
    """WAL that a lost primary had not archived is archived by its successor, also a segment without a status file."""
    note("one")
    backup("create")
    site.repository.chmod(0)
    for text in "two", "three":
        note(text)
        segment = switch_wal()
    # A standby has no status file for a segment if the primary is lost while it sends the padding after a switch.
    status = servers.directory("b") / f"data/pg_wal/archive_status/{segment}.done"
    within(10, "b has received the segment", status.exists)
    status.unlink()
    site.check_failover(site.crash("a"), 10)
    site.repository.chmod(0o700)
    note("four")
    check_restores("one", "two", "three", "four")
    within(90, "a backup follows the failover", lambda: state()["lastGoodBackup"]["node"] == "b", interval=1)


@pytest.mark.full
@backed_up(schedule="@every 15s", drill="@every 20s")
def test_schedule(site):
    """Backups and drills run by their schedules, also under a new leader."""
    within(90, "the first backup is made by itself", lambda: "lastGoodBackup" in state(), interval=1)
    lab.run("kill", "c")
    lab.run("start", "c")
    within(90, "a drill has passed", lambda: "lastGoodDrill" in state(), interval=1)
    check(state()["lastGoodDrill"]["node"] == "b", "it ran on the secondary")
    within(60, "a differential backup follows", lambda: listing()[-1]["type"] == "differential", interval=1)
    check(not cluster.status().get("problems"), "the status has no problems")


class OwnArchiveCommand(PostgresWithBackups):
    def begin(self, path, resources):
        site = resources.enter_context(BackedUp(self, path))
        site.settings = {}
        site.case.parameters = {"archive_mode": "on", "archive_command": f"cp %p {path}/%f"}
        site.begin()
        return site


@pytest.mark.full
@pytest.mark.lab(OwnArchiveCommand(relax_after="1s"), reusable=False)
def test_added_later(site):
    """An operator's own archive_command works without `backup:`; adding it to a running database takes a restart."""
    settings = {"repository": str(site.repository), "schedule": "@yearly", "drill": "never"}
    query("SELECT pg_switch_wal()")
    within(20, "the operator's command has archived a segment", lambda: list(site.repository.glob("00000001*")))
    fails("has no backups", "create")
    site.settings = settings
    site.deploy(exit_code=1)
    site.settings, site.case.parameters = {}, {}
    site.deploy()
    restart()
    site.settings = settings
    site.deploy()
    fails("tercet db restart", "create")
    restart()
    note("one")
    backup("create")
    check_restores("one")
    site.settings = {}
    site.deploy("--prune")
    within(20, "without `backup:` no WAL is kept", lambda: servers.setting("a", "archive_command") == "/bin/true")


def restart():
    def is_pending():
        (database,) = json.loads(cluster.tercet("db", "status", NAME, "--json").stdout)["databases"]
        return any(each["role"] == "primary" and each["pendingRestart"] for each in database["servers"])

    within(30, "the primary has a pending restart", is_pending, interval=0.2)
    cluster.tercet("db", "restart", NAME, "--pending")
    cluster.wait_until_replicated()


@pytest.mark.full
@backed_up(upgrades=True)
def test_major_upgrade(site):
    """A major upgrade and its rollback each begin a stanza, and the backups from before still restore."""
    site.stop_inserts()
    note("one")
    backup("create")
    first, label = state()["stanza"], listing()[0]["label"]
    # Debian 12's pgBackRest does not know Postgres 18, so the checks pass only without `backup:`.
    settings, site.settings = site.settings, {}
    site.deploy("--prune")
    cluster.tercet("db", "upgrade", NAME, "--to", "18")
    site.deploy(**settings)
    within(30, "archiving needs a restart", lambda: has_problem("pending restart on a"), interval=0.2)
    cluster.tercet("db", "restart", NAME, "--pending")
    cluster.wait_until_replicated()
    check_restores("one", options=("--backup", label, "--to", "backup"))
    result = cluster.tercet("backup", "create", NAME, exit_codes=(0, 1))
    if result.returncode:
        within(10, "the status reports the failed backup", lambda: has_problem("the last backup failed"))
    check(state()["stanza"] != first, "the new version has a stanza of its own")
    cluster.tercet("db", "upgrade", NAME, "--rollback", "--confirm", NAME)
    cluster.wait_until_replicated()
    note("two")
    backup("create")
    check(state()["stanza"] != first, "so has the data that was rolled back")
    check_restores("one", "two")
