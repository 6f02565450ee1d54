"""`tercet db logs`, and the manual's ways to find a lock and a slow query."""

import json
import os
import re
import subprocess

import cluster
import lab
import pytest
import servers
from checks import check
from drill import case
from sessions import NAME
from timing import within

pytestmark = pytest.mark.full

MANUAL = lab.ROOT / "deploy/docs"
shared = case(tolerance=lab.DEFAULT_TOLERANCE, shared=True)


def section(title, page="troubleshooting.md"):
    return (MANUAL / page).read_text().split(f"\n## {title}\n")[1].split("\n## ")[0]


def commands(text):
    """The arguments of the section's commands, for the lab's database."""
    return [line.replace("shop", NAME).split() for line in re.findall(r"^    (?:\$ )?tercet (.*)", text, re.MULTILINE)]


def logs(*arguments, exit_code=0):
    result = cluster.tercet("db", "logs", NAME, *arguments, exit_codes=(exit_code,))
    return result.stdout + result.stderr


def write_to_log(session, text):
    session.query(f"DO $$ BEGIN RAISE LOG '%', {text}; END $$")


@shared
def test_manual_finds_lock(drill):
    """The section's commands name the blocker, end it, and show the wait afterwards."""
    listing, ending, reading = commands(section("A query waits for a lock"))
    report, migration = drill.session("a"), drill.session("a")
    report.query("DROP TABLE IF EXISTS orders; CREATE TABLE orders AS SELECT 1 AS id")
    report.query("BEGIN; SELECT sum(id) FROM orders")
    migration.send("ALTER TABLE orders ADD note text")
    within(20, "a session waits", lambda: "waits for a lock" in cluster.tercet(*listing).stdout)
    first = cluster.tercet(*listing).stdout.splitlines()[2]
    check("SELECT sum(id)" in first, f"the blocker comes first: {first}")
    within(20, "the wait is logged", lambda: "still waiting" in cluster.tercet(*reading).stdout)
    cluster.tercet(*ending[:-1], first.split()[0])
    migration.finish(10)
    text = cluster.tercet(*reading).stdout
    check(f"Process holding the lock: {first.split('-')[0]}." in text, "the log names the holder")
    check("STATEMENT:  ALTER TABLE orders ADD note text" in text, "and the waiting statement")
    check(servers.setting("b", "log_lock_waits") == "on", "the secondary has the default too")


@shared
def test_manual_finds_slow_query(drill):
    """The manual's parameters and command show a slow query of either server, without its bind parameters."""
    text = section("A query is slow")
    (reading,) = commands(text)
    check("(guide/databases.md#log-slow-queries)" in text, "the section links to the parameters")
    parameters = section("Log slow queries", page="guide/databases.md")
    drill.deploy(**dict(re.findall(r"^      (\w+): (\S+)", parameters, re.MULTILINE)))
    within(20, "b has the threshold", lambda: servers.setting("b", "log_min_duration_statement") != "-1")
    with cluster.following(*reading) as output:
        for zone in "ab":
            # Only the extended protocol has bind parameters, and the lab's sessions do not use it.
            client = ["pgbench", "-n", "-t1", "-Mextended", "-Dcard=4711999", "-f-", "-Upostgres", NAME]
            socket = {"PGHOST": str(servers.directory(zone) / "run"), "PGPORT": str(servers.PORT)}
            script = "SELECT pg_sleep(0.7), :card::text AS slow"
            subprocess.run(client, input=script, text=True, env=os.environ | socket, check=True, capture_output=True)
            entry = rf"  {zone}  .*duration: [\d.]+ ms  execute .*\$1::text AS slow"
            within(20, f"the query on {zone} is shown", lambda entry=entry: re.search(entry, output()))
    check("4711999" not in logs(), "its parameter is not logged")
    drill.deploy()


@shared
def test_readers(drill):
    """A viewer learns no query, a deployer none of a superuser, and no query controls the terminal."""
    cluster.tercet("authority", "import", str(lab.DIRECTORY / "cluster/authority"))
    write_to_log(drill.session("a"), "'of the owner \x1b[2J'")
    write_to_log(drill.enter_context(servers.as_superuser("a")), "'for admins'")
    within(20, "an admin sees both", lambda: "for admins" in logs() and "of the owner \\x1b[2J" in logs())
    check("\x1b" not in logs() + logs("--json"), "the text cannot steer a terminal")
    text = logs(*cluster.operator("dora", "deployer", "--stack", NAME))
    check("of the owner" in text and "for admins" not in text, "a deployer sees only the stack's sessions")
    check("database system is ready" in text, "and the routine messages")
    for reader, reason in (
        (cluster.operator("vera", "viewer"), "needs a deployer"),
        (cluster.operator("nina", "deployer", "--stack", "blog"), "may not use stack"),
    ):
        for options in (), ("--follow",), ("--json", "--node", "a"):
            text = logs(*options, *reader, exit_code=1)
            check(reason in text and "of the owner" not in text and "LOG" not in text, f"refused: {text}")


@shared
def test_rotation_and_lost_node(drill):
    """A followed log has each line once across new files, and a node that does not answer is named."""
    session = drill.enter_context(servers.as_superuser("a"))

    def files():
        return set(servers.directory("a").glob("log/postgres-*"))

    def has_rotated(before):
        session.query("SELECT pg_rotate_logfile()")
        return files() - before

    def numbers(text):
        return re.findall(r"LOG:  number (\d+)", text)

    write_to_log(session, "'number ' || 0")
    with cluster.following("db", "logs", NAME, "--follow", "--node", "a") as output:
        within(20, "the command follows", lambda: numbers(output()))
        for number in 1, 2, 3:
            before = files()
            within(20, "a new file has begun", lambda before=before: has_rotated(before))
            write_to_log(session, f"'number ' || {number}")
        within(20, "each line has come once", lambda: numbers(output()) == list("0123"))
    lines = [json.loads(line) for line in logs("--json", "--since", "1h").splitlines()]
    check({line["node"] for line in lines} == {"a", "b"}, "both servers' lines are merged")
    check("no server on c" in logs("--node", "c", exit_code=1), "the witness has no log")
    lab.run("kill", "b")
    text = logs(exit_code=1)
    check("lines of b are missing" in text and numbers(text) == list("0123"), "b is named, and a's lines are shown")
    lab.run("start", "b")
    within(30, "all nodes are ready", cluster.are_nodes_ready)
    cluster.wait_until_replicated()
