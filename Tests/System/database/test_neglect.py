"""Conditions that grow slowly beside a healthy database: wraparound, replay lag, slots and prepared transactions."""

import signal
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress

import cluster
import lab
import pytest
import servers
from checks import Failure, check
from drill import Postgres, check_seconds, frozen, has_problem, problem, wait_for_code, wait_for_end
from sessions import NAME
from timing import throughout, within

pytestmark = pytest.mark.full


class Neglected(Postgres):
    """These tests age the data, so they share a lab only with each other."""


PARAMETERS = {"max_prepared_transactions": "2", "hot_standby_feedback": "on", "autovacuum_naptime": "1s"}
neglected = pytest.mark.lab(Neglected("1s", PARAMETERS, shared=True), reusable=True)
SEGMENT_PAGES, PAGE_BYTES = 32, 8192


def run_remedy(code):
    servers.query("a", problem(code).split("`")[1])


def advance(drill, option, value, segment):
    """Moves a counter of the stopped primary on. `segment` is the file that holds the new value's state."""
    data = servers.directory("a") / "data"
    cluster.tercet("db", "pause", NAME)
    servers.send(signal.SIGINT, servers.postmaster("a"))
    within(30, "a has stopped", lambda: not (data / "postmaster.pid").exists())
    (data / segment).write_bytes(bytes(SEGMENT_PAGES * PAGE_BYTES))
    subprocess.run(["chown", "postgres:", data / segment], check=True)
    # Only root may enter the zone's mounts, so the user changes after the directory.
    tool = f"{cluster.BINARIES[drill.version]}/pg_resetwal"
    as_postgres = ["setpriv", "--reuid=postgres", "--regid=postgres", "--clear-groups"]
    subprocess.run([*as_postgres, tool, option, value, "."], cwd=data, check=True, capture_output=True)
    cluster.tercet("db", "resume", NAME)
    within(90, "b is copied", lambda: drill.logged("b", "cloned from"))
    cluster.wait_until_replicated()


@neglected
def test_replay_lag(drill):
    """The lag is a problem, and a switchover stops nothing until the replay has caught up."""
    with ThreadPoolExecutor(1) as pool, frozen(servers.auxiliary("b", "startup")):
        servers.query(
            "a", "SELECT pg_logical_emit_message(true, 'x', repeat('x', 1 << 20)) FROM generate_series(1, 116)"
        )
        wait_for_code("database_replay_lag", 10, "on b", "lags by 11")
        check(cluster.database()["replicated"], "the database counts as replicated")
        refusal = cluster.tercet("promote", NAME, "--timeout", "1s", exit_codes=(4,)).stderr
        check("nothing was changed" in refusal, "a switchover with a short timeout is not begun")
        began, switchover = time.monotonic(), pool.submit(cluster.tercet, "promote", NAME)
        throughout(4, "a keeps writing", drill.keeps_writing)
    check("waiting for b: its WAL replay lags" in switchover.result().stderr, "the command says why it waits")
    check_seconds(drill.inserts.longest_gap(began), 5, "writes go on")
    check(cluster.database()["primary"] == "b", "b is the primary")
    wait_for_end("database_replay_lag", 10)


@neglected
def test_replay_stalls_with_switchover(drill):
    """A replay that has only just stalled is found out too, and the command outlasts the abandoned attempt."""
    postmaster = servers.postmaster("a")
    with ThreadPoolExecutor(1) as pool, frozen(servers.auxiliary("b", "startup")) as began:
        throughout(1, "a keeps writing", drill.keeps_writing)
        switchover = pool.submit(cluster.tercet, "promote", NAME)
        throughout(14, "a keeps writing", drill.keeps_writing)
        check(servers.postmaster("a") == postmaster and cluster.database()["writable"], "a was not stopped")
    switchover.result()
    check_seconds(drill.inserts.longest_gap(began), 5, "writes go on")
    check(cluster.database()["primary"] == "b", "b is the primary")


@neglected
def test_slots(drill):
    """A slot on either server is a problem with what it holds back, unless it is disposable."""
    for zone, name in ("a", "barman"), ("b", "tercet_mine"), ("a", "cache_disposable"):
        servers.query(zone, "SELECT pg_create_physical_replication_slot(%s, true)", name)
    servers.query("a", "SELECT pg_logical_emit_message(true, 'x', repeat('x', 20 << 20))")
    wait_for_code("database_foreign_slot", 25, "on a: the inactive replication slot barman", "MiB of WAL", "on b: ")
    check(not has_problem("cache_disposable"), "the disposable slot is accepted")
    drill.switch_over()
    wait_for_code("database_foreign_slot", 25, "on a: the inactive replication slot barman", "slot tercet_mine")
    for line in problem("database_foreign_slot").splitlines():
        servers.query("a" if " on a: " in line else "b", line.split("`")[1])
    servers.query("a", "SELECT pg_drop_replication_slot('cache_disposable')")
    wait_for_end("database_foreign_slot", 15)


@neglected
def test_prepared_transaction_and_multixacts(drill):
    """An old prepared transaction is a problem with its locks, and is named when multixacts run low."""
    servers.query("a", "CREATE TABLE stock AS SELECT 1 AS id")
    with servers.as_superuser("a") as first, servers.as_superuser("a") as second:
        first.query("BEGIN; SELECT * FROM stock FOR SHARE")
        second.query("BEGIN; SELECT * FROM stock FOR SHARE; PREPARE TRANSACTION 'Ann''s order'")
    check(not problem("database_prepared_transaction"), "a young one is no problem")
    segment = 9155
    advance(drill, "--multixact-ids", f"{segment * SEGMENT_PAGES * 2048 + 1},1", f"pg_multixact/offsets/{segment:04X}")
    wait_for_code("database_wraparound", 15, "27.9 % of its multixact IDs")
    wait_for_code("database_prepared_transaction", 80, "'Ann''s order'", "holds back the vacuum of", "on public.stock")
    wait_for_code("database_wraparound", 15, "blocked by the prepared transaction 'Ann''s order'")
    run_remedy("database_prepared_transaction")
    wait_for_end("database_prepared_transaction", 15)
    wait_for_end("database_wraparound", 90)


def use_up_transaction_ids():
    with servers.as_superuser("a") as session, suppress(Failure):
        session.query("SET synchronous_commit = off; SET client_min_messages = error; SET log_min_messages = error")
        session.send("DO 'BEGIN LOOP PERFORM pg_current_xact_id(); COMMIT; END LOOP; END'")
        within(60, "the loop has ended", lambda: session.has_finished(1))
        session.rows()


@neglected
def test_wraparound(drill):
    """The warning names the blocker. When the IDs have run out, nothing restarts, and the remedy brings writes back."""
    own = "SELECT slot_name FROM pg_replication_slots WHERE xmin IS NOT NULL"
    within(10, "b's feedback has reached its slot", lambda: servers.query("a", own))
    servers.query("a", f"SELECT pg_copy_physical_replication_slot(({own}), 'forgotten')")
    segment = 2045
    advance(drill, "--next-transaction-id", str((segment << 20) + 1), f"pg_xact/{segment:04X}")
    wait_for_code(
        "database_wraparound", 15, "99.9 % of its transaction IDs", "blocked by the replication slot forgotten"
    )
    postmasters = servers.postmasters()
    use_up_transaction_ids()
    within(10, "the database is not writable", lambda: not cluster.database()["writable"])
    check(has_problem("has run out of transaction IDs"), "the status says why")
    throughout(25, "no server restarts", lambda: servers.postmasters() == postmasters and not problem("database_hung"))
    check(cluster.database()["primary"] == "a" and servers.answers_as_primary("a"), "a still serves reads")
    lab.cut("b")
    within(15, "a goes on alone", lambda: cluster.database()["mode"] == "solo")
    lab.run("heal")
    within(30, "b follows again", lambda: cluster.database()["replicated"])
    check(not problem("database_step_failed"), "no step needs a transaction")
    run_remedy("database_wraparound")
    drill.inserts.wait_for_writes("a", 90)
    wait_for_end("database_wraparound", 90)
