"""Times a restore across a day's WAL of a quiet site, from a bucket that is 20 ms away."""

import argparse
import json
import shutil
import signal
import statistics
import subprocess
import sys
import time
from pathlib import Path

import cluster
import lab
import s3
from checks import Failure, check, say
from sessions import NAME, PASSWORD, PORT, Session

BINARIES = cluster.BINARIES[cluster.DEFAULT_VERSION]
SOURCE = lab.DIRECTORY / "source"
REPOSITORY = SOURCE / "repository"
STANZA = f"{NAME}-quiet"
PGBACKREST = [
    "/usr/bin/pgbackrest",
    f"--repo1-path={REPOSITORY}",
    f"--stanza={STANZA}",
    f"--pg1-path={SOURCE}/data",
    f"--lock-path={SOURCE}",
    "--log-level-file=off",
]
# An archive_timeout of one minute, and Postgres' checkpoint_timeout of five.
SEGMENTS_PER_CHECKPOINT = 5


def as_postgres(*command: str) -> None:
    lab.run("exec", "c", "setpriv", "--reuid=postgres", "--regid=postgres", "--clear-groups", "env", "-iC/", *command)


def superuser(database: str = NAME) -> Session:
    return Session(10, host=str(SOURCE), port=5432, user="postgres", dbname=database)


def back_up_source() -> None:
    """Starts a plain server that stands for a lost cluster's, and backs it up with the options that Tercet uses."""
    SOURCE.mkdir()
    shutil.chown(SOURCE, "postgres")
    as_postgres(f"{BINARIES}/initdb", "--no-sync", "--data-checksums", "--locale=C.UTF-8", f"{SOURCE}/data")
    (SOURCE / "data/postgresql.conf").write_text(
        f"listen_addresses = ''\nunix_socket_directories = '{SOURCE}'\nfsync = off\nmin_wal_size = 256MB\n"
        f"archive_mode = on\narchive_command = '{' '.join(PGBACKREST)} --compress-type=zst archive-push %p'\n"
    )
    as_postgres(f"{BINARIES}/pg_ctl", "start", "--pgdata", f"{SOURCE}/data", "--log", f"{SOURCE}/log")
    with superuser("postgres") as session:
        session.query(f"CREATE ROLE {NAME} LOGIN")
        session.query(f"CREATE DATABASE {NAME} OWNER {NAME}", seconds=60)
    with superuser() as session:
        session.query(f"CREATE TABLE visits (minute int PRIMARY KEY); ALTER TABLE visits OWNER TO {NAME}")
    command = [*PGBACKREST, f"--pg1-socket-path={SOURCE}"]
    as_postgres(*command, "stanza-create")
    as_postgres(*command, "--start-fast", "--repo1-bundle", "--compress-type=zst", "backup")


def write_segments(count: int) -> None:
    """Commits one row in each. zstd stores them as archive-push would, but without the time for their checksums."""
    script = SOURCE / "archive"
    script.write_text(
        f"directory={REPOSITORY}/archive/{STANZA}/{cluster.DEFAULT_VERSION}-1/${{1%????????}}\n"
        '[ -d "$directory" ] || mkdir "$directory"\n'
        f'exec zstd --quiet --single-thread --no-check "pg_wal/$1" -o "$directory/$1-{"0" * 40}.zst"\n'
    )
    queue = SOURCE / "data/pg_wal/archive_status"

    def wait_for_archiver() -> None:
        deadline = time.monotonic() + 60
        while any(queue.glob("*.ready")):
            if time.monotonic() > deadline:
                raise Failure(f"the WAL is not archived:\n{(SOURCE / 'log').read_text()[-2000:]}")
            time.sleep(0.01)

    wait_for_archiver()
    with superuser() as session:
        session.query("ALTER SYSTEM SET archive_command = %s", f"sh {script} %f")
        session.query("SELECT pg_reload_conf()")
        for minute in range(count):
            if minute % SEGMENTS_PER_CHECKPOINT == 0:
                wait_for_archiver()
                session.query("CHECKPOINT", seconds=60)
            session.query("INSERT INTO visits VALUES (%s)", minute, seconds=60)
            session.query("SELECT pg_switch_wal()", seconds=60)
    wait_for_archiver()
    as_postgres(f"{BINARIES}/pg_ctl", "stop", "--pgdata", f"{SOURCE}/data", "--mode", "immediate")
    shutil.rmtree(SOURCE / "data")


def upload(endpoint: str, certificate: Path) -> None:
    transfers = "".join(
        f'upload-file = "{file}"\nurl = "{endpoint}/bucket/backups/{NAME}/{file.relative_to(REPOSITORY)}"\n'
        for file in REPOSITORY.rglob("*")
        if file.is_file()
    )
    curl = ["curl", "--silent", "--show-error", "--fail", "--fail-early", "--noproxy", "*", "--config", "-"]
    login = ["--cacert", str(certificate), "--user", f"{s3.ACCESS_KEY}:{s3.SECRET_KEY}"]
    signature = ["--aws-sigv4", "aws:amz:us-east-1:s3", "--header", "x-amz-content-sha256:UNSIGNED-PAYLOAD"]
    subprocess.run([*curl, *login, *signature], input=transfers, text=True, check=True, timeout=600)


def prepare(segments: int, round_trip_milliseconds: int) -> None:
    """The bucket is in zone c, and an empty database that restores from it in zone a."""
    cluster.create_zones(round_trip_milliseconds)
    back_up_source()
    say(f"writing {segments} WAL segments")
    write_segments(segments)
    say("filling the bucket")
    (lab.DIRECTORY / "s3").mkdir()
    endpoint, certificate = f"https://{lab.address('c')}:8333", s3.start(lab.DIRECTORY / "s3")
    upload(endpoint, certificate)
    cluster.start_managers(cluster.DEFAULT_VERSION, {})
    backup = {
        "repository": "s3://bucket/backups",
        "endpoint": endpoint,
        "path_style": True,
        "ca_file": str(certificate),
        "access_key": s3.ACCESS_KEY,
        "secret_key": s3.SECRET_KEY,
        "unencrypted": True,
    }
    entry = {"zones": ["a"], "port": PORT, "password": PASSWORD, "backup": backup}
    file = lab.DIRECTORY / "stack.yml"
    file.write_text(json.dumps({"x-databases": {NAME: entry}}))
    cluster.tercet("deploy", "--stack", NAME, str(file))


def restore(segments: int) -> float:
    """Returns the seconds from the command's start until the restored database serves."""
    began = time.monotonic()
    lab.tercet("backup", "restore", NAME, "--history", STANZA, "--into", "trial")
    seconds = time.monotonic() - began
    rows = cluster.tercet("db", "psql", "trial", "--", "--no-psqlrc", "-Atc", "SELECT count(*) FROM visits").stdout
    check(int(rows) == segments, f"{int(rows)} of {segments} rows are restored in {seconds:.1f} s")
    lab.tercet("db", "remove", "trial", "--confirm", "trial")
    return seconds


def main() -> None:
    parser = argparse.ArgumentParser(
        prog="deploy/bench/replay", description=f"{__doc__} Needs root and 'deploy/install database s3'."
    )
    parser.add_argument("--segments", type=int, default=1440, help="WAL segments, one a minute (default: 1440)")
    parser.add_argument("--round-trip", type=int, default=20, help="milliseconds to the bucket and back (default: 20)")
    parser.add_argument("--rounds", type=int, default=3, help="restores (default: 3)")
    arguments = parser.parse_args()
    if min(arguments.rounds, arguments.segments) < 1:
        parser.error("--rounds and --segments must be at least 1")
    for program in s3.WEED, "zstd":
        if not shutil.which(program):
            raise Failure(f"{program} is missing; run 'deploy/install database s3'")
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    cluster.check_lab_is_unused()
    try:
        prepare(arguments.segments, arguments.round_trip)
        values = [restore(arguments.segments) for _ in range(arguments.rounds)]
        print(f"median {statistics.median(values):.1f} s, from {min(values):.1f} to {max(values):.1f}")
    finally:
        lab.run("down")


if __name__ == "__main__":
    try:
        main()
    except Failure as failure:
        sys.exit(f"deploy/bench/replay: {failure}")
