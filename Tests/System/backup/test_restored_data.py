"""Databases that a DBA, an application or a disk has changed: their backups restore, or Tercet says why not."""

import os
import shutil
import socket
import struct
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, suppress

import cluster
import lab
import pytest
import servers
from backed_up import (
    backed_up,
    backup,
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
    wait_past_backups,
)
from checks import check
from drill import frozen, has_problem
from sessions import NAME, PORT, Session
from timing import within

pytestmark = pytest.mark.full

IN_PLACE = ("restore", "--in-place", "--confirm", NAME)


def administer(*statements, zone="a", database="postgres"):
    host = str(servers.directory(zone) / "run")
    with Session(20, host=host, port=PORT, user="postgres", dbname=database) as session:
        for statement in statements:
            session.query(statement)


def drop_database():
    """Returns a time after another commit, at which the database was invalid."""
    host = str(servers.directory("a") / "run")
    invalid = "SELECT datconnlimit = -2 FROM pg_database WHERE datname = %s"
    with ThreadPoolExecutor() as pool, Session(20, host=host, port=PORT, user="postgres", dbname="postgres") as session:
        # The drop waits for a checkpoint before it commits.
        with frozen(servers.process("a", "--full", "^postgres: .*checkpointer")):
            drop = pool.submit(administer, f"DROP DATABASE {NAME} WITH (FORCE)")
            within(10, "the drop has begun", lambda: session.value(invalid, NAME))
            session.query("SELECT pg_current_xact_id()")
            # A restore cuts its time to milliseconds.
            session.query("SELECT pg_sleep(0.002)")
            inside = session.value("SELECT clock_timestamp()::text")
        drop.result()
    return inside


@backed_up(retention=1)
def test_bad_pages(site):
    """A backup with bad pages is a problem at once, and does not expire the sound one before it."""
    query("CREATE TABLE pages AS SELECT repeat('x', 500) FROM generate_series(1, 200)")
    query("VACUUM FREEZE pages")
    backup("create")
    sound = listing()[0]["label"]
    ((path,),) = query("SELECT pg_relation_filepath('pages')")
    with (servers.directory("a") / "data" / path).open("r+b") as file:
        file.seek(8192 * 3 + 4000)
        file.write(b"damage")
    backup("create", "--full")
    check(has_problem("found pages with wrong checksums"), "the status has the problem")
    check(metric("tercet_backup_bad_pages") == 1, "so have the metrics")
    check(listing()[0]["label"] == sound, "the sound backup is kept")
    site.switch_over()
    backup("create", "--full")
    check(not has_problem("wrong checksums") and len(listing()) == 1, "a backup of the intact copy ends the problem")


@backed_up()
def test_restore_into_a_drop(site):
    """A restore that ends inside DROP DATABASE replaces nothing, and names a time that works."""
    site.stop_inserts()
    note("one")
    backup("create")
    wait_past_backups()
    note("two")
    earlier = now()
    note("three")
    ((owner,),) = query("SELECT datdba::regrole::text FROM pg_database WHERE datname = current_database()")
    inside = drop_database()
    administer(f"CREATE DATABASE {NAME} OWNER {owner}")
    fails("ends inside a DROP DATABASE", *IN_PLACE, "--to", inside)
    check(not list(servers.postgres_directory("a").glob(".removed-*")), "nothing was replaced")
    backup(*IN_PLACE, "--to", earlier)
    check_notes(NAME, "one", "two")


@backed_up(retention=2)
def test_tablespaces(site):
    """Backups from before and after a tablespace restore, and no restore touches its directory."""
    site.stop_inserts()
    # The lab's zones would share the tablespace's directory.
    lab.crash("b")
    within(30, "a goes on alone", lambda: cluster.database()["mode"] == "solo", interval=0.2)
    note("one")
    backup("create")
    first = listing()[0]["label"]
    wait_past_backups()
    note("two")
    before = now()
    location = site.repository / "tablespace"
    location.mkdir()
    shutil.chown(location, "postgres")
    query(f"CREATE TABLESPACE extra LOCATION '{location}'")
    query("ALTER TABLE notes SET TABLESPACE extra; CREATE INDEX ON notes (id) TABLESPACE extra")
    query("CREATE DATABASE other TABLESPACE extra")
    administer("CREATE TABLE mixed TABLESPACE pg_default AS SELECT 1", database="other")
    note("three")
    within(90, "a backup follows", lambda: len(listing()) == 2 and "running" not in state(), interval=0.5)
    note("four")
    query("VACUUM FREEZE notes")
    query("CHECKPOINT")
    ((path,),) = query("SELECT pg_relation_filepath('notes')")
    table = servers.directory("a") / "data" / path
    files = sorted(location.rglob("*")), table.stat().st_mtime_ns
    check_restores("one", "two", options=("--to", before))
    fails("creates a tablespace", "restore", "--backup", first)
    backup("verify")
    check("merged into pg_default" in backup("restore", "--into", "trial"), "the restore names the merge")
    check_notes("trial", "one", "two", "three", "four")
    check(psql("trial", "SELECT count(*) FROM pg_tablespace") == ["2"], "the copy has only Postgres' own tablespaces")
    check((sorted(location.rglob("*")), table.stat().st_mtime_ns) == files, "the live tablespace is untouched")
    query("DROP DATABASE other")
    query("ALTER TABLE notes SET TABLESPACE pg_default; DROP INDEX notes_id_idx")
    query("DROP TABLESPACE extra")
    cluster.tercet("db", "remove", "trial", "--confirm", "trial")
    check_restores("one", "two", "three", "four")


@backed_up()
def test_settings_of_a_dba(site):
    """Timeouts, read-only defaults, styles and a DDL guard break no backup, drill or restore."""
    site.stop_inserts()
    note("one")
    query(
        "CREATE FUNCTION refuse() RETURNS event_trigger LANGUAGE plpgsql AS $$BEGIN RAISE 'no DDL'; END$$;"
        "CREATE EVENT TRIGGER guard ON ddl_command_start WHEN TAG IN ('CREATE EXTENSION') EXECUTE FUNCTION refuse()"
    )
    settings = {
        "idle_session_timeout": "'200ms'",
        "idle_in_transaction_session_timeout": "'200ms'",
        "statement_timeout": "'20ms'",
        "lock_timeout": "'1ms'",
        "default_transaction_read_only": "on",
        "datestyle": "German",
        "timezone": "'Asia/Tokyo'",
        "client_encoding": "LATIN1",
    }
    administer(
        *[
            f"ALTER ROLE postgres IN DATABASE {database} SET {name} = {value}"
            for database in ("template1", "postgres")
            for name, value in settings.items()
        ],
        f"ALTER DATABASE {NAME} SET default_transaction_read_only = on",
        f"REVOKE ALL ON DATABASE postgres, {NAME} FROM PUBLIC",
    )
    backup("create")
    check("last commit at 20" in backup("verify"), "the drill's time can be given to --to")
    check_restores("one")
    check_tidy()


@contextmanager
def publisher(directory):
    """Accepts connections on a Postgres socket and never answers. Yields the working directories of its clients."""
    listener, clients, directories = socket.socket(socket.AF_UNIX), [], set()
    listener.bind(str(directory / ".s.PGSQL.5432"))
    (directory / ".s.PGSQL.5432").chmod(0o777)
    listener.listen()

    def accept():
        with suppress(OSError):  # The listener was shut down.
            while True:
                clients.append(listener.accept()[0])
                pid, _, _ = struct.unpack("3i", clients[-1].getsockopt(socket.SOL_SOCKET, socket.SO_PEERCRED, 12))
                with suppress(FileNotFoundError):
                    directories.add(os.readlink(f"/proc/{pid}/cwd"))

    thread = threading.Thread(target=accept)
    thread.start()
    try:
        yield directories
    finally:
        listener.shutdown(socket.SHUT_RDWR)
        thread.join()
        for each in listener, *clients:
            each.close()


@backed_up(parameters={"shared_preload_libraries": "pg_prewarm"})
def test_copy_runs_no_workers(site):
    """Neither a drill nor a restored copy starts a subscription or a background worker."""

    def workers(pattern):
        return {os.readlink(f"/proc/{pid}/cwd") for pid in servers.processes("a", "--full", f"^postgres: .*{pattern}")}

    with publisher(site.repository) as subscribers:
        query(f"CREATE SUBSCRIPTION feed CONNECTION 'host={site.repository}' PUBLICATION news WITH (connect = false)")
        query("ALTER SUBSCRIPTION feed ENABLE")
        query("ALTER SYSTEM SET max_worker_processes = 8")
        within(30, "the live database subscribes", lambda: subscribers)
        live = set(subscribers)
        backup("create")
        backup("verify")
        check(subscribers == live, f"the drill did not subscribe ({subscribers})")
        backup("restore", "--into", "trial")
        found = psql("trial", "SELECT subenabled, subslotname FROM pg_subscription")
        check(found == ["f|"], f"the copy's subscription is disabled and has no slot ({found})")
        check(workers("autoprewarm") == live, f"only the live database has workers ({workers('autoprewarm')})")
        check(subscribers == live, f"the copy did not subscribe ({subscribers})")
        check(query("SELECT subenabled FROM pg_subscription") == [(True,)], "the live subscription is unchanged")
        query("ALTER SUBSCRIPTION feed DISABLE")
