# mypy: ignore-errors
"""The files and processes of a zone's Postgres and manager, as the machine's administrator sees them."""

import os
import subprocess
import time
from contextlib import suppress
from pathlib import Path

import lab
from checks import Failure
from sessions import NAME, PORT, Session, as_owner
from timing import within


def postgres_directory(zone):
    """Through the zone's own mounts while it runs: it may have a disk there."""
    path = lab.DIRECTORY / zone / "postgres"
    init = lab.init_of(zone)
    return Path(f"/proc/{init}/root{path}") if init else path


def directory(zone):
    return postgres_directory(zone) / NAME


def manager_log(zone):
    return (lab.DIRECTORY / zone / "log/tercetd.log").read_text(errors="replace")


def postgres_log(zone):
    return "".join(file.read_text(errors="replace") for file in sorted(directory(zone).glob("log/postgres-*")))


def as_superuser(zone, database=NAME):
    return Session(5, host=str(directory(zone) / "run"), port=PORT, user="postgres", dbname=database)


def query(zone, statement, *arguments):
    with as_superuser(zone) as session:
        return session.query(statement, *arguments)


def setting(zone, name):
    return query(zone, "SELECT current_setting(%s)", name)[0][0]


def answers_as_primary(zone, session=None):
    """In a session that is given, or else in a new one."""
    question = "SELECT NOT pg_is_in_recovery()"
    try:
        if session:
            return session.value(question, seconds=0.5)
        with as_owner(zone, seconds=0.5) as new:
            return new.value(question, seconds=0.5)
    except Failure:
        return False


def wait_until_idle(zone):
    """Postgres logs its running transactions up to 15 s after the last write."""

    def is_idle():
        before = query(zone, "SELECT pg_current_wal_insert_lsn()")
        time.sleep(16)
        return query(zone, "SELECT pg_current_wal_insert_lsn()") == before

    within(90, f"{zone} writes no WAL", is_idle)


def write_ballast(zone, megabytes):
    """Returns the path of the new table's file in the data directory."""
    with as_superuser(zone) as session:
        session.query("CREATE TABLE ballast AS SELECT repeat('x', 1000) FROM generate_series(1, %s)", megabytes * 900)
        return session.value("SELECT pg_relation_filepath('ballast')")


def processes(zone, *pattern):
    """The ids, as seen from here, of the zone's processes that match pgrep's arguments."""
    init = lab.init_of(zone)
    if not init:
        raise Failure(f"zone {zone} is off")
    command = ["pgrep", "--ns", init, "--nslist", "pid", *pattern]
    return [int(pid) for pid in subprocess.run(command, capture_output=True, text=True, check=False).stdout.split()]


def process(zone, *pattern):
    found = processes(zone, *pattern)
    if len(found) != 1:
        raise Failure(f"zone {zone} has {len(found)} processes that match {pattern[-1]}")
    return found[0]


def manager(zone):
    return process(zone, "--oldest", "--exact", "tercetd")


def guard_with_supervisor(zone, command):
    """The supervisor comes first, and leads the session."""
    guard = process(zone, "--full", command)
    return [os.getsid(guard), guard]


def auxiliary(zone, name):
    """Such as the walreceiver or the checkpointer."""
    return process(zone, "--full", f"^postgres: (.*: )?{name}")


def postmaster(zone):
    """postmaster.pid holds its id inside the zone."""
    with suppress(OSError):
        inner = (directory(zone) / "data/postmaster.pid").read_text().partition("\n")[0]
        for pid in processes(zone, "--exact", "postgres"):
            with suppress(OSError):  # A backend has ended.
                status = Path(f"/proc/{pid}/status").read_text()
                if status.partition("NSpid:")[2].partition("\n")[0].split()[-1] == inner:
                    return pid
    raise Failure(f"no postmaster runs in zone {zone}")


def postmasters():
    return {zone: postmaster(zone) for zone in lab.DATA_ZONES}


def send(number, *pids):
    for pid in pids:
        with suppress(ProcessLookupError):
            os.kill(pid, number)
