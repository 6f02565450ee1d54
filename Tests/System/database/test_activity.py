"""Locks, crashes and slow syncs are named in the status, and `tercet db activity` shows and ends sessions."""

import json
import signal
import subprocess
from contextlib import contextmanager

import cluster
import lab
import pytest
import servers
from checks import Failure, check
from drill import case, problem, wait_for_code, wait_for_end
from sessions import NAME
from timing import throughout, within

pytestmark = pytest.mark.full

SECRET = "card-4711"
busy = case(tolerance=lab.DEFAULT_TOLERANCE, shared=True, also_on_18=True)


def activity(*arguments, exit_code=0):
    result = cluster.tercet("db", "activity", NAME, *arguments, exit_codes=(exit_code,))
    return result.stdout + result.stderr


def sessions(*arguments):
    """Those of both servers, by node and pid."""
    document = json.loads(activity("--json", *arguments))
    return {(server["node"], each["pid"]): each for server in document["servers"] for each in server["sessions"]}


def pid_of(session):
    return session.connection.get_backend_pid()


def error_of(session, seconds=10):
    """The error of the statement that was sent; empty if it succeeds."""
    try:
        session.finish(seconds)
    except Failure as failure:
        return str(failure)
    return ""


def count_waiters():
    return servers.query("a", "SELECT count(*) FROM pg_locks WHERE NOT granted")[0][0]


def queue_behind_report(drill):
    """Returns the sessions of a report, of a migration that waits for it, and of a visitor who waits for that."""
    report, migration, visitor = (drill.session("a") for _ in range(3))
    report.query("DROP TABLE IF EXISTS orders; CREATE TABLE orders AS SELECT 1 AS id")
    report.query("SET application_name = tercetd")
    report.query("BEGIN; SELECT FROM orders")
    report.send(f"SELECT pg_sleep(200), '{SECRET} \x1b[2J\n\ufff9'")
    drill.callback(servers.query, "a", "SELECT pg_terminate_backend(%s)", pid_of(report))
    migration.send("ALTER TABLE orders ADD note text")
    within(10, "the migration waits", lambda: count_waiters() == 1)
    visitor.send("SELECT count(*) FROM orders")
    within(10, "the visitor waits", lambda: count_waiters() == 2)
    return report, migration, visitor


@busy
def test_migration_behind_report(drill):
    """The problem names the report without its text, and its remedy frees the table."""
    report, migration, visitor = queue_behind_report(drill)
    wait_for_code("database_overloaded", 30, "2 sessions wait for locks", f"session {pid_of(report)}-")
    listed = sessions()
    first, second, third = (listed["a", pid_of(each)] for each in (report, migration, visitor))
    check(second["blockedBy"] == [first["id"]] and third["blockedBy"] == [second["id"]], "the chain is listed")
    check(first["kind"] == "client" and first["query"].endswith("\x1b[2J\n'"), "JSON keeps the control characters")
    text = activity()
    check(text.splitlines()[2].startswith(first["id"]), "the blocker comes first")
    check(f"{SECRET} \\x1b[2J" in text and "\x1b" not in text, "the query cannot steer a terminal")
    others = [cluster.tercet(*each).stdout for each in (["status", "--json"], ["log"], ["alert", "ls"])]

    check("give the whole ID" in activity("--end", str(first["pid"]), exit_code=1), "a bare pid is refused")
    earlier = first["id"][:-1] + ("1" if first["id"].endswith("0") else "0")
    check("has no session" in activity("--end", earlier, exit_code=1), "so is another session with that pid")
    activity(*problem("database_overloaded").split("`")[3].split())
    check(not error_of(migration) and not error_of(visitor), "the migration and the visitor go on")
    wait_for_end("database_overloaded", 15)
    others += [servers.manager_log(zone) for zone in "abc"]
    check(not any(SECRET in each for each in others), "no status, history, alert or log has the query")


@busy
def test_stopped_migration(drill):
    """A migration whose client is gone leaves the queue, although the report goes on."""
    _, migration, visitor = queue_behind_report(drill)
    migration.close()
    check(visitor.has_finished(10), "the table is readable again")


@busy
def test_roles(drill):
    cluster.tercet("authority", "import", str(lab.DIRECTORY / "cluster/authority"))
    viewer = cluster.operator("vera", "viewer")
    deployer = cluster.operator("dora", "deployer", "--stack", NAME)
    neighbour = cluster.operator("nina", "deployer", "--stack", "blog")
    reader, idle, administrator = drill.session("b"), drill.session("a"), drill.enter_context(servers.as_superuser("a"))
    administrator.query("SELECT 'for admins'")
    reader.send(f"SELECT pg_sleep(100), '{SECRET}'")
    within(10, "the secondary's query is listed for the deployer", lambda: SECRET in activity(*deployer))
    listed = sessions()
    reading, idling, privileged = (
        listed[node, pid_of(each)]["id"] for node, each in (("b", reader), ("a", idle), ("a", administrator))
    )

    seen = sessions(*viewer)
    check(("b", pid_of(reader)) in seen and not any("query" in each for each in seen.values()), "a viewer sees no text")
    check("needs a deployer" in activity("--end", reading, *viewer, exit_code=1), "a viewer ends nothing")
    for arguments in (), ("--end", reading):
        check("may not use stack" in activity(*arguments, *neighbour, exit_code=1), "another stack is refused")
    check("for admins" in activity() and "for admins" not in activity(*deployer), "a superuser's text is for admins")
    check("ask an admin" in activity("--end", privileged, *deployer, exit_code=1), "so is the end of its session")
    own = next(each for each in listed.values() if each["type"] == "walsender")
    check("Tercet's own" in activity("--end", own["id"], exit_code=1), "nobody ends the replication")
    check("runs no query" in activity("--cancel", idling, *deployer, exit_code=1), "an idle session has no query")

    activity("--cancel", reading, *deployer)
    check("canceling statement" in error_of(reader) and reader.value("SELECT 1") == 1, "only the query is cancelled")
    for session, arguments in (reading, deployer), (privileged, ()):
        activity("--end", session, *arguments)
    check(not {reading, privileged} & {each["id"] for each in sessions().values()}, "both sessions have ended")
    drill.check_undisturbed()


@contextmanager
def slow_syncs(pid):
    """Each fsync of the process takes 400 ms."""
    calls = "fsync,fdatasync"
    options = ["--quiet=all", "--output=/dev/null", f"--trace={calls}", f"--inject={calls}:delay_exit=400ms"]
    with subprocess.Popen(["strace", *options, f"--attach={pid}"]) as tracer:
        try:
            yield
        finally:
            tracer.terminate()


@busy
@pytest.mark.parametrize("zone", "ba")
def test_slow_syncs(drill, zone):
    """Only Postgres syncs slowly, so the manager's own test of the disk finds nothing."""
    writer = drill.session("a")
    writer.query("CREATE TABLE IF NOT EXISTS visits ()")
    if zone == "a":
        # Another session would often sync the writer's WAL with its own.
        drill.inserts.stop()
        (pid,) = servers.processes("a", "--full", rf"^postgres: {NAME} .*\({client_port(writer)}\)")
    else:
        pid = servers.auxiliary("b", "walreceiver")

    def slow_nodes():
        for _ in range(5):
            writer.query("INSERT INTO visits DEFAULT VALUES")
        details = cluster.status()["problemDetails"]
        return [each["node"] for each in details if each["code"] == "disk_slow" and each["subject"] == NAME]

    with slow_syncs(pid):
        within(60, f"{zone} is named, and no other node", lambda: slow_nodes() == [zone])
        check(not any("slow" in each for each in cluster.status()["problems"]), "it only advises")
    within(60, "the problem ends", lambda: not slow_nodes())
    if zone == "a":
        drill.inserts.start("a")


def client_port(session):
    return session.value("SELECT inet_client_port()")


@case(tolerance=lab.DEFAULT_TOLERANCE, also_on_18=True)
def test_killed_backend(drill):
    """Postgres restarts by itself. A switchover and a restart are not taken for that."""
    drill.switch_over()
    cluster.tercet("db", "restart", NAME)
    cluster.wait_until_replicated()
    throughout(3, "no crash is reported", lambda: not problem("database_crashed"))
    zone = cluster.database()["primary"]
    session = drill.session(zone)
    pid = servers.process(zone, "--full", rf"^postgres: {NAME} .*\({client_port(session)}\)")
    session.send(f"SELECT pg_sleep(100), '{SECRET}'")
    servers.send(signal.SIGKILL, pid)
    wait_for_code("database_crashed", 30, f"on {zone}", "crashed once", "signal 9")
    check(SECRET not in cluster.tercet("status", "--json").stdout, "the problem has no query text")
    alerts = "alert", "ls", "--json"
    within(60, "it is an alert", lambda: "database_crashed" in cluster.tercet(*alerts).stdout, interval=1)
    within(30, "it only advises", lambda: not cluster.status()["problems"], interval=0.5)


def run_report(drill, conflict):
    """Returns the error of a report of 6 s on the secondary, while the primary runs the statements of `conflict`."""
    primary, report = drill.session("a"), drill.session("b")
    primary.query("DROP TABLE IF EXISTS sales; CREATE TABLE sales AS SELECT generate_series(1, 1000) AS id")
    position = primary.value("SELECT pg_current_wal_lsn()")
    within(30, "b has the table", lambda: report.value("SELECT pg_last_wal_replay_lsn() >= %s", position))
    report.send("SELECT count(*), pg_sleep(6) FROM sales")
    sleepers = "SELECT 1 FROM pg_stat_activity WHERE wait_event = 'PgSleep'"
    within(5, "the report runs", lambda: servers.query("b", sleepers))
    for statement in conflict:
        primary.query(statement)
    return error_of(report, 20)


@busy
def test_report_on_secondary(drill):
    """The default delay cancels a report, and each of the manual's remedies lets it finish."""
    vacuum = "UPDATE sales SET id = id + 1", "VACUUM (TRUNCATE false) sales"
    migration = ("ALTER TABLE sales ADD note text",)
    check(servers.setting("b", "max_standby_streaming_delay") == "1s", "the default is a second")
    check("conflict with recovery" in run_report(drill, vacuum), "a vacuum cancels the report")

    drill.deploy(hot_standby_feedback="on")
    held = "SELECT 1 FROM pg_replication_slots WHERE xmin IS NOT NULL"
    within(30, "the primary gets feedback", lambda: servers.query("a", held))
    check(not run_report(drill, vacuum), "with feedback, a vacuum spares the report")
    check("conflict with recovery" in run_report(drill, migration), "a migration still cancels it")

    drill.deploy(max_standby_streaming_delay="30s")
    within(30, "b has the delay", lambda: servers.setting("b", "max_standby_streaming_delay") == "30s")
    for conflict in vacuum, migration:
        check(not run_report(drill, conflict), "with a longer delay, the report finishes")
