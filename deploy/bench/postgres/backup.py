"""Times a full backup and a restore of one database, by Tercet and by pgBackRest alone."""

import argparse
import json
import shutil
import signal
import statistics
import sys
import time
from collections.abc import Callable

import cluster
import lab
from checks import Failure, say
from sessions import NAME, PASSWORD, PORT, Session
from timing import within

BINARIES = cluster.BINARIES[cluster.DEFAULT_VERSION]
DATABASE = lab.DIRECTORY / "a/postgres" / NAME
REPOSITORY = lab.DIRECTORY / "backups/tercet"
WORK = lab.DIRECTORY / "alone"


def as_postgres(*command: str) -> str:
    return lab.run(
        "exec", "a", "setpriv", "--reuid=postgres", "--regid=postgres", "--clear-groups", "env", "-iC/", *command
    )


def superuser(directory: object, port: int) -> Session:
    return Session(10, host=str(directory), port=port, user="postgres", dbname=NAME)


def prepare(megabytes: int) -> None:
    """One copy of the database, so that no secondary competes for the disk. Its rows compress to about half."""
    cluster.create_zones()
    cluster.start_managers(cluster.DEFAULT_VERSION, {})
    backup = {"repository": str(REPOSITORY), "schedule": "@yearly", "drill": "never", "retention": 2}
    entry = {"zones": ["a"], "port": PORT, "password": PASSWORD, "backup": backup}
    file = lab.DIRECTORY / "stack.yml"
    file.write_text(json.dumps({"x-databases": {NAME: entry}}))
    cluster.tercet("deploy", "--stack", NAME, str(file))
    # It creates the stanza, which both sides then use.
    cluster.tercet("backup", "create", NAME)
    with superuser(DATABASE / "run", PORT) as session:
        session.query(
            "CREATE TABLE rows AS "
            "SELECT (SELECT string_agg(md5((i * 32 + j)::text), '') FROM generate_series(0, 30) j) "
            "FROM generate_series(1, %s) i",
            megabytes * 896,
            seconds=3600,
        )
        session.query("VACUUM FREEZE", seconds=3600)
        session.query("CHECKPOINT", seconds=3600)
        say(f"the database has {session.value('SELECT pg_size_pretty(pg_database_size(current_database()))')}")
    queue = DATABASE / "data/pg_wal/archive_status"
    within(3600, "its WAL is archived", lambda: not list(queue.glob("*.ready")), interval=1)
    WORK.mkdir()
    shutil.chown(WORK, "postgres")


def pgbackrest(*arguments: str) -> None:
    """With the options that Tercet uses."""
    stanza = next((REPOSITORY / NAME / "backup").iterdir()).name
    common = [f"--repo1-path={REPOSITORY / NAME}", f"--stanza={stanza}", f"--lock-path={WORK}", "--process-max=2"]
    as_postgres("/usr/bin/pgbackrest", *common, "--log-level-file=off", *arguments)


def back_up_alone() -> None:
    server = [f"--pg1-path={DATABASE}/data", f"--pg1-socket-path={DATABASE}/run", f"--pg1-port={PORT}"]
    options = ["--type=full", "--start-fast", "--repo1-bundle", "--compress-type=zst", "--repo1-retention-full=2"]
    pgbackrest(*server, *options, "backup")


def restore_alone() -> None:
    """Until the restored server takes writes, as with Tercet."""
    pgbackrest(f"--pg1-path={WORK}/data", "--archive-mode=off", "restore")
    options = f"-c listen_addresses= -c unix_socket_directories={WORK} -c logging_collector=off"
    as_postgres(f"{BINARIES}/pg_ctl", "start", "--pgdata", f"{WORK}/data", "--log", f"{WORK}/log", "--options", options)

    def is_writable() -> bool:
        with superuser(WORK, PORT) as session:
            return not session.value("SELECT pg_is_in_recovery()")

    within(3600, "the restored server takes writes", is_writable)


def timed(title: str, work: Callable[[], object]) -> float:
    lab.run("exec", "a", "sync")
    began = time.monotonic()
    work()
    seconds = time.monotonic() - began
    say(f"{title}: {seconds:.1f} s")
    return seconds


def tercet(*arguments: str) -> Callable[[], object]:
    return lambda: lab.tercet("backup", *arguments)


def discard_restores() -> None:
    as_postgres(f"{BINARIES}/pg_ctl", "stop", "--pgdata", f"{WORK}/data", "--mode", "immediate")
    shutil.rmtree(WORK / "data")
    lab.tercet("db", "remove", f"{NAME}-restored", "--confirm", f"{NAME}-restored")
    for directory in DATABASE.parent.glob(".removed-*"):
        shutil.rmtree(directory)


def measure(rounds: int) -> dict[str, list[float]]:
    """Each restores the backup that it has just made."""
    steps: dict[str, Callable[[], object]] = {
        "backup by pgBackRest alone": back_up_alone,
        "restore by pgBackRest alone": restore_alone,
        "backup by Tercet": tercet("create", NAME, "--full"),
        "restore by Tercet": tercet("restore", NAME),
    }
    seconds: dict[str, list[float]] = {title: [] for title in steps}
    for _ in range(rounds):
        for title, work in steps.items():
            seconds[title].append(timed(title, work))
        discard_restores()
    return seconds


def main() -> None:
    parser = argparse.ArgumentParser(
        prog="deploy/bench/backup",
        description=f"{__doc__} Needs root, 'deploy/install database' and six times the database's size on disk.",
    )
    parser.add_argument("--megabytes", type=int, default=2048, help="the database's size (default: 2048)")
    parser.add_argument("--rounds", type=int, default=5, help="backups and restores by each (default: 5)")
    arguments = parser.parse_args()
    if arguments.rounds < 1:
        parser.error("--rounds must be at least 1")
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    cluster.check_lab_is_unused()
    try:
        prepare(arguments.megabytes)
        for title, values in measure(arguments.rounds).items():
            print(f"{title:<30}median {statistics.median(values):.1f} s, from {min(values):.1f} to {max(values):.1f}")
    finally:
        lab.run("down")


if __name__ == "__main__":
    try:
        main()
    except Failure as failure:
        sys.exit(f"deploy/bench/backup: {failure}")
