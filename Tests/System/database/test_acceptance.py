"""The acceptance cases A1 to A15: crashes, cuts, freezes and switchovers, each with its bound."""

import json
import signal
import statistics
import time

import cluster
import lab
import pytest
import servers
from checks import Failure, check, say
from drill import case, check_seconds, frozen, wait_for_problem
from psycopg2.extensions import parse_dsn
from sessions import NAME, PASSWORD, connect_from
from timing import throughout, within

DEFAULT_GRACE_SECONDS = 30
SWITCHOVERS = {cluster.DEFAULT_VERSION: 100, 18: 20}


def kill_postmaster(zone):
    """Returns when that was done."""
    servers.send(signal.SIGKILL, servers.postmaster(zone))
    return time.monotonic()


def check_postmaster_is_replaced(drill):
    killed = kill_postmaster("a")
    within(5, "the sessions with a have ended", lambda: drill.inserts.errors("a", killed))
    check_seconds(drill.inserts.longest_gap(killed), 3, "writes go on")


@case(shared=True)
def test_a1_postmaster_killed(drill):
    """kill -9 of the primary's postmaster: writes go on within 3 s."""
    check_postmaster_is_replaced(drill)


@pytest.mark.full
@case(also_on_18=True, shared=True)
def test_a2_primary_zone_off(drill):
    """The primary's zone is powered off: the secondary is writable within 2 s."""
    drill.check_failover(drill.crash("a"), 2)


@pytest.mark.full
@case(shared=True)
def test_a3_primary_zone_cut(drill):
    """The primary's zone is cut off: it acknowledges nothing and drops its clients."""
    session = drill.session("a")
    cut = lab.cut("a")
    drill.check_failover(cut, 3)
    drill.check_fenced(session, since=cut)
    drill.recover()
    drill.check_no_writes("a", cut)


@pytest.mark.full
@case(relax_after="2s", shared=True)
def test_a4_data_zones_parted(drill):
    """Only the link between the data zones is cut: the primary goes on alone."""
    lab.run("cut", "a", "b")
    check_seconds(drill.inserts.seconds_to_first_write("a", time.monotonic()), 3, "writes go on")
    check(not cluster.database()["replicated"], "the status says that the database is not replicated")
    cluster.tercet("promote", NAME, exit_codes=(1,))
    drill.check_undisturbed()


@pytest.mark.full
@case(shared=True)
def test_a5_manager_frozen(drill):
    """The primary's manager is frozen: a failover after the default grace period."""
    session = drill.session("a")
    with frozen(servers.manager("a")) as since:
        throughout(DEFAULT_GRACE_SECONDS - 2, "a keeps writing", drill.keeps_writing)
        replaced = drill.check_failover(since, DEFAULT_GRACE_SECONDS + 3)
        drill.check_fenced(session, since=replaced)
    drill.recover()
    drill.check_no_writes("a", replaced)


@pytest.mark.full
@case(shared=True)
def test_a5_zone_frozen(drill):
    """The primary's whole zone is frozen: a failover, and it acknowledges nothing on resuming."""
    session = drill.session("a")
    # The parents first, so that none starts a child that the list misses.
    with frozen(servers.manager("a"), servers.postmaster("a")):
        with frozen(*servers.processes("a", "--exact", "postgres|tercet-guard")) as since:
            drill.check_failover(since, 3)
            drill.inserts.wait_for_writes("b")
    drill.check_fenced(session, since=time.monotonic())
    drill.recover()
    drill.check_no_writes("a", since)


def fail_over_with_tail(drill):
    """Leaves zone a powered off, with a table that b never got."""
    with drill.session("a") as session:
        session.query("SET synchronous_commit = local")
        cut = lab.cut("a")
        session.query("CREATE TABLE tail AS SELECT 1")
    drill.crash("a")
    # Heal only after the promotion: the kernel outlives the zone's processes, and would still deliver their last WAL.
    drill.inserts.seconds_to_first_write("b", cut)
    lab.run("heal")
    check(servers.query("b", "SELECT to_regclass('tail')") == [(None,)], "the table never reached b")


@pytest.mark.full
@case(also_on_18=True, shared=True)
def test_a6_returns_with_tail(drill):
    """The old primary returns with unreplicated WAL: it is rewound and never primary."""
    fail_over_with_tail(drill)
    returned = time.monotonic()
    drill.start("a")
    cluster.wait_until_replicated(60, since=returned)
    check(not drill.inserts.was_primary("a", returned), "a never answered as primary")
    check(servers.query("a", "SELECT to_regclass('tail')") == [(None,)], "the unreplicated table is gone")
    drill.check_copies(rewound="a")


@pytest.mark.full
@case(relax_after="2s", shared=True)
def test_a7_stale_secondary(drill):
    """A secondary that missed commits is not promoted when the primary dies."""
    drill.lose_secondary(drill.crash)
    drill.crash("a")
    drill.start("b")
    within(15, "b and c have a quorum", lambda: cluster.status("b")["isCurrent"])
    throughout(8, "b is not promoted", drill.has_not_failed_over)
    cluster.tercet("promote", NAME, exit_codes=(1,))
    drill.recover()
    drill.check_no_failover()


def cancel_commit(drill):
    """Call it while the secondary confirms nothing."""
    session = drill.session("a")
    pid = session.value("SELECT pg_backend_pid()")
    session.send("CREATE TABLE cancelled AS SELECT 1")
    waiting = "SELECT 1 FROM pg_stat_activity WHERE pid = %s AND wait_event = 'SyncRep'"
    within(5, "a commit waits for the secondary", lambda: servers.query("a", waiting, pid))
    servers.query("a", "SELECT pg_cancel_backend(%s)", pid)
    session.finish(5)
    warnings = "".join(session.connection.notices)
    check("synchronous replication" in warnings, "Postgres reports success, with a warning")


@pytest.mark.full
@case(relax_after="never")
def test_a8_commit_cancelled(drill):
    """A commit is cancelled while the WAL receiver is frozen: the status flags it."""
    with frozen(servers.auxiliary("b", "walreceiver")) as since:
        cancel_commit(drill)
        wait_for_problem("cancelled", 10)
        drill.check_no_writes("a", since)


def restart_with_unreplicated_commit(drill):
    cancel_commit(drill)
    old = servers.postmaster("a")
    kill_postmaster("a")
    within(10, "a has restarted", lambda: servers.postmaster("a") != old and cluster.ask("a", "/health")[0] == 200)


@pytest.mark.full
@case(relax_after="never")
def test_a9_restart_until_caught_up(drill):
    """The primary restarts with unreplicated commits: /primary is 503 until the secondary has them."""
    with frozen(servers.auxiliary("b", "walreceiver")):
        restart_with_unreplicated_commit(drill)
        throughout(4, "/primary is 503", lambda: cluster.ask("a", "/primary")[0] == 503, interval=0.05)
    within(10, "/primary is 200", lambda: cluster.ask("a", "/primary")[0] == 200)
    within(2, "b has the commit", lambda: servers.query("b", "TABLE cancelled"))


@pytest.mark.full
@case(relax_after="6s")
def test_a9_restart_until_solo(drill):
    """The primary restarts with unreplicated commits: /primary is 503 until it goes on alone."""
    with frozen(servers.auxiliary("b", "walreceiver")):
        restart_with_unreplicated_commit(drill)
        answers = []

        def is_primary():
            answers.append(cluster.ask("a", "/primary"))
            return answers[-1][0] == 200

        within(15, "/primary is 200", is_primary)
        mode = json.loads(answers[-1][1])["mode"]
        check(len(answers) > 1 and mode in ("solo", "syncing"), f"it was 503 until a went on alone (mode: {mode})")


@pytest.mark.full
@case(relax_after="2s", shared=True)
def test_a10_checkpoint_during_join(drill):
    """The secondary joins during a long checkpoint, and the primary dies as soon as it is in sync."""
    drill.lose_secondary()
    # Like one in a long immediate checkpoint, a frozen checkpointer reads no reload, so commits do not begin to wait.
    with frozen(servers.auxiliary("a", "checkpointer")):
        lab.run("heal")
        streaming = "SELECT 1 FROM pg_stat_replication WHERE state = 'streaming'"
        within(20, "b streams", lambda: servers.query("a", streaming))
        throughout(3, "the database does not count as replicated", lambda: not cluster.database()["replicated"])
    drill.inserts.stop("a")
    within(20, "b is in sync", lambda: json.loads(cluster.ask("a", "/primary")[1])["mode"] == "sync", interval=0.005)
    drill.check_failover(drill.crash("a"), 3)


@pytest.mark.full
@case()
def test_a11_rewind_without_wal(drill):
    """The WAL that a rewind needs is gone: the old primary is copied anew."""
    fail_over_with_tail(drill)
    segments = list(servers.directory("a").glob("data/pg_wal/" + "[0-9A-F]" * 24))
    for segment in segments:
        segment.unlink()
    check(segments, f"a has lost {len(segments)} WAL segments")
    drill.recover()
    drill.check_copies(cloned="a")


@pytest.mark.full
@case()
def test_a11_rewind_killed(drill):
    """The zone is powered off in the middle of a rewind: the old primary is copied anew."""
    fail_over_with_tail(drill)
    table = servers.write_ballast("b", 60)
    drill.start("a")
    directory = servers.directory("a")
    within(60, "pg_rewind has changed the data", lambda: list(directory.glob(f"*/{table}")), interval=0.002)
    with frozen(servers.process("a", "--exact", "pg_rewind")):
        drill.crash("a")
    drill.recover()
    drill.check_copies(cloned="a")


@pytest.mark.full
@case(shared=True)
def test_a12_managers_replaced(drill):
    """Managers are killed, stopped and started: each takes its running server over."""
    before = servers.postmasters()
    for zone in lab.DATA_ZONES:
        for ending in "kill", "stop":
            lab.run(ending, zone)
            drill.inserts.wait_for_writes("a")
            drill.start(zone)
            within(10, f"{zone} is ready again", lambda zone=zone: cluster.ask(zone, "/readiness")[0] == 200)
    check(servers.postmasters() == before, "no server was restarted")
    within(3, "the primary has one guard", lambda: servers.process("a", "--exact", "tercet-guard"))
    cluster.wait_until_replicated()
    drill.check_undisturbed()
    check_postmaster_is_replaced(drill)


def reboot(drill, first):
    """Returns the first write after it. The other zone stays off until the first has a quorum with the witness."""
    for zone in "ba":
        drill.crash(zone)
    off = time.monotonic()
    within(10, "the witness has no quorum", lambda: cluster.ask("c", "/healthz")[0] == 503)
    drill.start(first)
    within(15, f"{first} and c have a quorum", lambda: cluster.ask(first, "/healthz")[0] == 200)
    quorum = time.monotonic()
    drill.start(lab.other(first))
    drill.inserts.wait_for_writes()
    write = drill.inserts.writes(since=off)[0]
    check_seconds(write.ended - quorum, 10, "writes go on")
    return write


@pytest.mark.full
@case()
def test_a13_reboot_primary_first(drill):
    """Both data zones reboot, the primary's first: it resumes on its timeline."""
    write = reboot(drill, "a")
    check((write.server, write.timeline) == ("a", 1), "a resumes on timeline 1")
    drill.recover()
    drill.check_no_failover()
    drill.check_copies()


@pytest.mark.full
@case()
def test_a13_reboot_secondary_first(drill):
    """Both data zones reboot, the secondary's first: only the recorded primary resumes."""
    write = reboot(drill, "b")
    # With a quorum and without a, the managers may record a failover: b has every commit.
    check((write.server, write.timeline) in [("a", 1), ("b", 2)], f"{write.server} writes on timeline {write.timeline}")
    drill.recover()
    check(cluster.database()["primary"] == write.server, "that is the recorded primary")


@pytest.mark.full
@case(also_on_18=True, shared=True)
def test_a14_switchovers(drill):
    """100 switchovers (20 on Postgres 18): no rewind, and at most 2 s without writes."""
    gaps = [drill.switch_over() for _ in range(SWITCHOVERS[drill.version])]
    say(f"{len(gaps)} switchovers, median {statistics.median(gaps):.2f} s without writes")
    check_seconds(max(gaps), 2, "writes always go on")
    cluster.tercet("db", "reinit", NAME, cluster.database()["primary"], exit_codes=(1,))
    drill.check_copies()


def may_replicate(parameters):
    """Whether the primary accepts this replication connection from its own zone."""
    try:
        with connect_from("a", parameters | {"replication": "true"}, seconds=5) as session:
            return bool(session.query("IDENTIFY_SYSTEM"))
    except Failure as failure:
        say(f"refused: {failure}")
        return False


def check_impostors_are_refused(secondary):
    """They use the secondary's connection string, with its name, but not its certificate."""
    witness = lab.DIRECTORY / "cluster/c"
    anonymous = {key: value for key, value in secondary.items() if key not in ("sslcert", "sslkey")}
    impostors = {
        "no certificate": anonymous,
        "the owner's password": anonymous | {"user": NAME, "password": PASSWORD},
        "a manager's certificate": anonymous | {"sslcert": witness / "manager.pem", "sslkey": witness / "manager.key"},
    }
    for credentials, parameters in impostors.items():
        check(not may_replicate(parameters), f"a standby with {credentials} is refused")


@pytest.mark.full
@case(relax_after="2s", shared=True)
def test_a15_witness_then_secondary_lost(drill):
    """The witness is lost, then the secondary: writes stop, and an impostor does not count."""
    secondary = parse_dsn(servers.setting("b", "primary_conninfo"))
    check(may_replicate(secondary | {"application_name": "control"}), "the secondary's own certificate is accepted")
    check_impostors_are_refused(secondary)
    session = drill.session("a")
    lab.cut("c")
    throughout(5, "a keeps writing", drill.keeps_writing)
    check(servers.answers_as_primary("a", session), "a keeps its sessions")
    cut = lab.cut("b")
    within(6, "a rejects clients", lambda: not servers.answers_as_primary("a"))
    check_impostors_are_refused(secondary)
    throughout(4, "no write is acknowledged", lambda: not drill.inserts.writes(since=cut))
