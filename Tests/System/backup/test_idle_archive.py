"""A backed-up database in which nobody writes."""

import time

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
    query,
    wait_past_backups,
)
from checks import check
from drill import frozen, has_problem, wait_for_code, wait_for_end
from sessions import NAME
from test_copies import STAGING, copy, deploy
from timing import throughout, within

pytestmark = pytest.mark.full

# Five seconds stand for the default's minute.
PARAMETERS = {"archive_timeout": "5s"}
idle = backed_up(parameters=PARAMETERS, passphrase="idle")
IN_PLACE = ("restore", "--in-place", "--confirm", NAME)


def fall_idle(site):
    """Returns a time after the last commit, which is the note 'one'."""
    site.stop_inserts()
    note("zero")
    # Autovacuum would commit later.
    query("ANALYZE")
    backup("create")
    wait_past_backups()
    note("one")
    return now()


def is_restorable(moment):
    ((milliseconds,),) = query("SELECT (extract(epoch FROM %s::timestamptz) * 1000)::bigint", moment)
    return listing()[-1]["restorableUntilMilliseconds"] >= milliseconds


def later_restorable_time():
    """A time after the last segment was archived, so that no WAL follows it."""
    ((segment,),) = query("SELECT pg_walfile_name(pg_current_wal_lsn())")
    within(
        30,
        "the last commit is archived",
        lambda: query("SELECT last_archived_wal FROM pg_stat_archiver")[0][0] >= segment,
    )
    moment = now()
    within(30, "the list has the time as restorable", lambda: is_restorable(moment), interval=1)
    return moment


@idle
def test_idle_traffic(site):
    """No WAL crosses the zones, the repository gains no file, and its failure is still reported."""
    fall_idle(site)

    def is_quiet():
        ((start,),) = query("SELECT pg_current_wal_lsn()::text")
        files = set(site.repository.rglob("archive/**/*.zst"))
        time.sleep(15)
        ((size,),) = query("SELECT pg_current_wal_lsn() - %s::pg_lsn", start)
        return size < 10_000 and set(site.repository.rglob("archive/**/*.zst")) == files

    # Autovacuum visits the new server's databases in its first minute.
    within(120, "three timeouts pass with under 10 kB of WAL and no new segment", is_quiet)
    site.repository.chmod(0)
    wait_for_code("backup_archive_failed", 20)
    site.repository.chmod(0o700)
    wait_for_end("backup_archive_failed", 20)
    check(is_quiet(), "the database has written nothing for that")
    backup("verify")


@backed_up(parameters=PARAMETERS)
def test_idle_copies(site):
    """A time without a later commit is copied, from a server's WAL or from the repository alone, and restored."""
    deploy(STAGING, 5500)
    fall_idle(site)
    moment = later_restorable_time()
    ((transaction,),) = query("SELECT pg_current_snapshot()::text")
    copy("--to", moment, "--repository", str(site.repository))
    check_notes(STAGING, "zero", "one")
    check(query("SELECT pg_current_snapshot()::text") == [(transaction,)], "the source has made no commit")
    # From here on, only the source's servers have the commits.
    (script,) = [word for word in servers.setting("a", "archive_command").split() if word.endswith("-archive")]
    lab.run("exec", "a", "sh", "-c", f"cp {script} {script}.kept && echo 'exit 1' >{script}")
    for notes in ("two",), ("two", "three"):
        note(notes[-1])
        copy("--to", now())
        check_notes(STAGING, "zero", "one", *notes)
        # The second copy reads the source's standby.
        if len(notes) == 1:
            within(
                60, "staging is replicated", lambda: all(each["replicated"] for each in cluster.status()["databases"])
            )
            cluster.tercet("promote", STAGING)
    refusal = copy("--to", now(), "--repository", str(site.repository), exit_code=1)
    check("the archived WAL ends before that time" in refusal, "unarchived commits are not taken for idleness")
    lab.run("exec", "a", "mv", f"{script}.kept", script)
    check_restores("zero", "one", options=("--to", moment))


@idle
def test_idle_without_primary(site):
    """Without the primary, an idle time is restored. A time whose WAL is missing or was never archived is not."""
    fall_idle(site)
    lab.crash("b")
    within(30, "a goes on alone", lambda: cluster.database()["mode"] == "solo", interval=0.2)
    note("two")
    ((segment,),) = query("SELECT pg_walfile_name(pg_current_wal_lsn())")
    moment = later_restorable_time()
    # The checkpointer ends segments. So the next commit stays unarchived, although the repository works.
    with frozen(servers.auxiliary("a", "checkpointer")):
        note("three")
        unarchived = now()
        throughout(
            12, "the list does not reach past the open commit", lambda: not is_restorable(unarchived), interval=1
        )
        lab.crash("a")
    lab.run("start", "b")
    within(30, "a counts as lost", lambda: has_problem("node a in zone a is lost"), interval=0.2)
    within(30, "b is back", lambda: not has_problem("node b in zone b is lost"), interval=0.2)
    fails("the archived WAL ends before that time", *IN_PLACE, "--on", "b", "--to", unarchived)
    (file,) = site.repository.glob(f"*/archive/*/*/*/{segment}-*")
    hidden = file.rename(file.with_name("hidden"))
    fails("the archived WAL ends before that time", *IN_PLACE, "--on", "b", "--to", moment)
    hidden.rename(file)
    backup(*IN_PLACE, "--on", "b", "--to", moment)
    check_notes(NAME, "zero", "one", "two")


@backed_up(parameters=PARAMETERS)
def test_busy_times_are_listed(site):
    """The list follows a database that never idles, but not past the commits that wait behind a slow upload."""
    backup("create")
    wait_past_backups()
    note("one")
    moment = now()
    within(120, "the list has a busy time as restorable", lambda: is_restorable(moment), interval=2)
    (script,) = [word for word in servers.setting("a", "archive_command").split() if word.endswith("-archive")]
    # A segment is closed every 5 s, so the backlog grows.
    lab.run("exec", "a", "sh", "-c", f"cp {script} {script}.kept && sed -i '1i sleep 20' {script}")
    ((last,),) = query("SELECT pg_walfile_name(pg_current_wal_lsn() + 5 * 16777216)")
    within(60, "a backlog waits", lambda: query("SELECT pg_walfile_name(pg_current_wal_lsn())")[0][0] > last)
    waiting = now()
    throughout(60, "the list does not name the backlog's times", lambda: not is_restorable(waiting), interval=2)
    lab.run("exec", "a", "mv", f"{script}.kept", script)
    within(120, "the list catches up", lambda: is_restorable(waiting), interval=2)
    check_restores("one", options=("--to", waiting))
