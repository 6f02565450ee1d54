"""The subcommands of `tercet db`."""

import json
import signal

import cluster
import lab
import pytest
import servers
from checks import check
from drill import case
from sessions import NAME
from timing import throughout, within


def db(*arguments, exit_codes=(0,)):
    return cluster.tercet("db", *arguments, exit_codes=exit_codes).stdout


def state():
    (database,) = json.loads(db("status", NAME, "--json"))["databases"]
    return database


def pending_restarts():
    return {each["node"]: each["pendingRestart"] for each in state()["servers"] if each.get("pendingRestart")}


@pytest.mark.full
@case(shared=True)
def test_db_status():
    """`db status` shows roles, health and pending restarts."""
    for arguments in [], [NAME]:
        (database,) = json.loads(db("status", *arguments, "--json"))["databases"]
        general = cluster.database()
        check(all(database[key] == general[key] for key in general if key != "servers"), "it agrees with the status")
        check(database["paused"] is False, "the database is not paused")
        found = [(each["node"], each["role"], each["health"], each["pendingRestart"]) for each in database["servers"]]
        check(found == [("a", "primary", "healthy", []), ("b", "standby", "healthy", [])], f"the servers are {found}")
    check(all(word in db("status") for word in (NAME, "primary")), "the text names the database and its primary")
    db("status", "unknown", exit_codes=(1,))


@pytest.mark.full
@case()
def test_db_history(drill):
    """`db history` lists switchovers and failovers, with their reasons."""
    drill.switch_over()
    drill.inserts.seconds_to_first_write("a", lab.cut("b"))
    drill.recover()
    entries = [json.loads(line) for line in db("history", NAME, "--json").splitlines()]
    keys = {"index", "wallClockMilliseconds", "epoch", "mode", "summary"}
    check(all(keys <= set(entry) for entry in entries), f"each of {len(entries)} entries has {sorted(keys)}")
    for key in "index", "epoch":
        values = [entry[key] for entry in entries]
        check(values == sorted(values), f"{key} rises")
    modes = iter(entry["mode"] for entry in entries)
    expected = ["sync", "switching", "promoting", "sync", "promoting", "sync"]
    check(all(mode in modes for mode in expected), f"the modes include {expected}, in this order")
    failover = [entry for entry in entries if entry["mode"] == "promoting"][-1]
    check(failover.get("reason"), f"the failover has a reason: {failover.get('reason')}")
    check(entries[-1]["epoch"] == cluster.database()["epoch"], "the last entry is the present epoch")
    check(failover["summary"] in db("history", NAME), "the text shows the failover")
    db("history", "unknown", exit_codes=(1,))


@pytest.mark.full
@case(shared=True)
def test_db_psql(drill):
    """`db psql` connects as the owner to the primary or the secondary."""
    question = "SELECT current_user, current_database(), pg_is_in_recovery()"
    for _ in range(2):
        for options, recovering in ([], "f"), (["--replica"], "t"):
            answer = db("psql", NAME, *options, "--", "-XAtc", question).strip()
            check(answer == f"{NAME}|{NAME}|{recovering}", f"{' '.join(['db psql', *options])} answers {answer}")
        drill.switch_over()
    db("psql", NAME, "--", "-Xc", "SELECT 1 / 0", exit_codes=(1,))
    db("psql", "unknown", "--", "-Xc", "SELECT 1", exit_codes=(1,))


def restarted_by(drill, *options):
    before = servers.postmasters()
    db("restart", NAME, *options)
    drill.recover()
    return {zone for zone, pid in servers.postmasters().items() if pid != before[zone]}


@pytest.mark.full
@case()
def test_db_restart(drill):
    """`db restart` restarts all servers, one, or those with a pending restart."""
    drill.deploy(shared_buffers="64MB")
    within(15, "a restart of a is pending", lambda: pending_restarts().get("a") == ["shared_buffers"])
    check("shared_buffers" in db("status"), "the text shows the parameter")
    cluster.wait_until_replicated()
    check("a" in restarted_by(drill, "--pending"), "--pending restarts a")
    check(all(servers.setting(zone, "shared_buffers") == "64MB" for zone in "ab"), "both servers have the new value")
    within(5, "no restart is pending", lambda: not pending_restarts())
    check(not restarted_by(drill, "--pending"), "--pending now restarts nothing")
    for role in "secondary", "primary":
        zone = cluster.database()[role]
        check(restarted_by(drill, "--node", zone) == {zone}, f"--node restarts only the {role}")
    check(restarted_by(drill) == {"a", "b"}, "without options both are restarted")
    db("restart", NAME, "--node", "c", exit_codes=(1,))
    drill.check_copies()


@pytest.mark.full
@case(shared=True)
def test_db_reinit(drill):
    """`db reinit` copies the secondary anew, and refuses the primary and the witness."""
    for zone in "ac":
        db("reinit", NAME, zone, exit_codes=(1,))
    db("reinit", NAME, "b")
    within(60, "b is copied", lambda: drill.logged("b", "cloned from"))
    drill.recover()
    drill.check_undisturbed()
    drill.check_copies(cloned="b")


@pytest.mark.full
@case(shared=True)
def test_db_pause(drill):
    """A paused database is neither failed over nor started until `db resume`."""
    db("pause", NAME)
    check(state()["paused"] is True, "the status shows the pause")
    lab.cut("a")
    throughout(3, "there is no failover", drill.has_not_failed_over)
    drill.recover()
    drill.check_no_failover()
    servers.send(signal.SIGKILL, servers.postmaster("a"))
    within(5, "a is down", lambda: not servers.answers_as_primary("a"))
    throughout(5, "no server is primary", lambda: drill.has_not_failed_over() and not servers.answers_as_primary("a"))
    db("resume", NAME)
    check(state()["paused"] is False, "the status shows no pause")
    drill.inserts.wait_for_writes(seconds=10)


def is_set_aside(zone):
    kept = list(servers.postgres_directory(zone).glob(f".removed-{NAME}-*/**/global/pg_control"))
    running = servers.processes(zone, "--exact", "postgres|tercet-guard")
    return kept and not running and not (servers.directory(zone) / "data").exists()


@pytest.mark.full
@case()
def test_db_remove(drill):
    """`db remove` needs the name typed and sets the data aside; the name can be used again."""
    for options in [], ["--confirm", "other"]:
        db("remove", NAME, *options, exit_codes=(1, 64))
    drill.check_undisturbed()
    drill.check_invariants()
    db("remove", NAME, "--confirm", NAME)
    within(20, "the servers have ended and their data is set aside", lambda: all(map(is_set_aside, "ab")))
    within(5, "the status has no database", lambda: not cluster.status()["databases"])
    drill.deploy()
    cluster.wait_until_replicated()
    check(servers.query("a", "SELECT to_regclass('inserts')") == [(None,)], "the new database is empty")
    drill.inserts.start("a")
