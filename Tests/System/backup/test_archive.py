"""The repository decides whether WAL is archived, whatever Postgres' archiver reports."""

import re
from pathlib import Path

import cluster
import lab
import pytest
import servers
from backed_up import (
    backed_up,
    backup,
    check_notes,
    check_restores,
    fails,
    listing,
    note,
    now,
    psql,
    query,
    state,
    switch_wal,
    wait_past_backups,
)
from checks import check
from drill import has_problem, wait_for_problem
from sessions import NAME
from timing import within


def is_stored(site, segment):
    return any(site.repository.glob(f"*/archive/*/*/*/{segment}-*.zst"))


def is_done(zone, segment):
    return (servers.directory(zone) / f"data/pg_wal/archive_status/{segment}.done").exists()


def archive_script(zone):
    """As the zone sees it."""
    return Path(f"/proc/{lab.init_of(zone)}/root" + servers.setting(zone, "archive_command").split()[1])


@pytest.mark.full
@backed_up()
def test_archive_command_overridden(site):
    """With `archive_command = '/bin/true'` a restore brings back every row or fails. Afterwards the archive heals."""
    query("CREATE TABLE notes AS SELECT 1 AS id; GRANT SELECT ON notes TO PUBLIC")
    backup("create")
    query("ALTER SYSTEM SET archive_command = '/bin/true'")
    query("SELECT pg_reload_conf()")
    query("INSERT INTO notes SELECT generate_series(2, 100)")
    segment = switch_wal()
    within(30, "Postgres counts the segment as archived", lambda: is_done("a", segment))
    result = cluster.tercet("backup", "restore", NAME, "--into", "trial", exit_codes=(0, 1))
    if result.returncode == 0:
        rows = psql("trial", "SELECT count(*) FROM notes")
        check(rows == ["100"], f"the restore that succeeded has all 100 rows (found: {rows})")
    else:
        check("lacks the primary's newest commits" in result.stderr, f"the restore says why not ({result.stderr})")
        check(has_problem("archive_command is not Tercet's"), "so does the status")
    query("ALTER SYSTEM RESET archive_command")
    query("SELECT pg_reload_conf()")
    within(60, "the segment is archived after all", lambda: is_stored(site, segment), interval=0.2)
    backup("verify")
    backup("restore", "--into", "healed")
    check(psql("healed", "SELECT count(*) FROM notes") == ["100"], "a restore has all 100 rows")
    within(60, "the archive has no problems", lambda: not state()["hasGap"] and "archiveFailure" not in state())


@pytest.mark.full
@backed_up()
def test_archiver_discards_wal(site):
    """With the right settings and an archiver that stores nothing, the status, a drill and a restore all say so."""
    note("one")
    backup("create")
    script = archive_script("a")
    text = script.read_text()
    script.write_text("exit 0\n")
    note("two")
    segment = switch_wal()
    within(30, "Postgres counts the segment as archived", lambda: is_done("a", segment))
    fails("lacks the primary's newest commits", "verify")
    fails("lacks the primary's newest commits", "restore", "--in-place", "--confirm", NAME)
    wait_for_problem("the repository lacks", 30)
    script.write_text(text)
    backup("cancel")
    backup("create")
    backup("verify")
    check(not cluster.status().get("problems"), "the status has no problems")
    check_restores("one", "two")
    site.check_undisturbed()


def queue_wal(site):
    """20 segments wait for the repository, and the secondary has removed the first. Returns them, and a time within."""
    note("one")
    backup("create")
    wait_past_backups()
    site.repository.chmod(0)
    note("two")
    inside = now()
    note("three")
    segments = [switch_wal() for _ in range(20)]

    def is_removed():
        for zone in "ab":
            servers.query(zone, "CHECKPOINT")
        return not is_done("b", segments[0])

    within(30, "the secondary has removed the first segment", is_removed, interval=0.5)
    return segments, inside


@pytest.mark.full
@pytest.mark.parametrize("how", ["promote", "drain", "crash"])
@backed_up()
def test_former_primary_archives(site, how):
    """WAL that waited for the repository is archived by the former primary: as a standby, stopped, or rewound."""
    segments, inside = queue_wal(site)
    if how == "drain":
        site.stop_inserts()
        cluster.tercet("drain", "a")
    else:
        if how == "promote":
            site.switch_over()
        else:
            site.check_failover(site.crash("a"), 10)
            site.recover()
        # A standby's restartpoint removes WAL, archived or not.
        for zone in "ba":
            servers.query(zone, "CHECKPOINT")
        lab.run("kill", "a")
        lab.run("start", "a")
    site.repository.chmod(0o700)
    within(60, "all 20 segments are archived", lambda: all(is_stored(site, each) for each in segments), interval=0.5)
    within(30, "none waits", lambda: "spooledSegments" not in state(), interval=0.5)
    check(not list(servers.directory("a").glob("unarchived/*/*")), "the former primary keeps no copy")
    check_restores("one", "two", options=("--to", inside))
    backup("create")
    text = backup("ls")
    check(text.count("restorable") == 1 and "gap" not in text, f"the list has one range ({text})")


@pytest.mark.full
@backed_up()
def test_gap_is_listed(site):
    """WAL that is lost with the primary is a problem until a new backup, and stays in the list of backups as a gap."""
    segments, inside = queue_wal(site)
    site.check_failover(site.crash("a"), 10)
    site.repository.chmod(0o700)
    note("four")
    wait_for_problem("the repository lacks", 25)
    within(90, "a backup follows", lambda: state()["lastGoodBackup"]["node"] == "b", interval=0.5)
    message = state()["lastGoodBackup"]["message"]
    check("some times before it cannot be restored" in message and segments[0] in message, message)
    text = backup("ls")
    check(re.search(rf"restorable .*\n +gap .*{segments[0]} is missing\n +restorable", text), f"ls shows it ({text})")
    first, second = listing()
    lost = float(query("SELECT extract(epoch FROM %s::timestamptz) * 1000", inside)[0][0])
    check(first["restorableUntilMilliseconds"] < lost < second["endedMilliseconds"], "the gap has the lost time")
    check(first["missingSegment"] == segments[0] and "missingSegment" not in second, "only the first range breaks off")
    refusal = backup("restore", "--to", inside, exit_code=1)
    check("it can be restored again from" in refusal, f"the error names the end of the gap ({refusal})")
    check("tercet.open" not in refusal, "the error does not blame the archive's last files")
    options = ("--backup", first["label"], "--to", "backup")
    check(f"restorable  with {' '.join(options)}\n" in text, "ls names the options for the state before the gap")
    check_restores("one", options=options)
    check_restores("one", "two", "three", "four")
    site.recover()
    within(60, "the gap closes when a returns", lambda: "missingSegment" not in listing()[0], interval=1)


@pytest.mark.full
@backed_up()
def test_repository_emptied(site):
    """A repository that has lost its content is noticed without a drill, and gets a new backup."""
    note("one")
    backup("create")
    first = listing()[0]["label"]
    for directory in site.repository.glob("*/backup/*/*"):
        directory.rename(site.repository / directory.name)
    for directory in site.repository.glob("*/archive/*/*"):
        directory.rename(site.repository / directory.name)
    # A manager looks for the backup when it starts, and then once an hour.
    lab.run("kill", "a")
    lab.run("start", "a")
    wait_for_problem("the repository has no backup", 60)
    within(90, "a backup follows", lambda: [each for each in listing() if each["label"] != first], interval=1)
    check_restores("one")


@pytest.mark.full
@backed_up(queue_limit="128mb")
def test_requeued_wal_fits_the_queue(site):
    """A new primary queues only as much of its predecessor's WAL again as pgBackRest accepts without dropping any."""
    site.case.parameters = {"wal_keep_size": "512MB"}
    site.deploy()
    note("one")
    backup("create")
    for _ in range(12):
        segment = switch_wal()
        within(30, "the segment is archived", lambda segment=segment: is_stored(site, segment))
    site.repository.chmod(0)
    site.switch_over()
    waiting = sorted(file.stem for file in servers.directory("b").glob("data/pg_wal/archive_status/00000001*.ready"))
    check(4 <= len(waiting) <= 5 and segment in waiting, f"the newest segments wait again ({waiting})")
    site.repository.chmod(0o700)
    note("two")
    check_restores("one", "two")
    check("dropped WAL" not in servers.postgres_log("b"), "no WAL was dropped")
    check_notes(NAME, "one", "two")


@pytest.mark.full
@backed_up(passphrase="tercet-repository-")
def test_archive_error_is_masked(site):
    """The archive command's errors are shown without the keys. Here the passphrase is a part of the quoted path."""
    backup("create")
    site.repository.chmod(0)
    switch_wal()
    within(30, "archiving fails", lambda: "archiveFailure" in state(), interval=0.2)
    failure = state()["archiveFailure"]
    site.repository.chmod(0o700)
    check("(hidden)" in failure and "tercet-repository-" not in failure, f"the passphrase is hidden ({failure})")
