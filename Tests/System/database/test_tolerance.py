"""Faults within the tolerance leave the primary alone. After longer ones it is replaced and fenced on time."""

import json
import time
from concurrent.futures import ThreadPoolExecutor

import cluster
import lab
import pytest
import servers
from checks import Failure, check
from drill import case, check_seconds
from sessions import PORT, connect_from, owner_parameters
from timing import throughout, within

# A replaced primary serves no read later than this after the tolerance.
STALE_SECONDS = 2.5
# From this tolerance on, it serves none after the new primary's first write.
SHORTEST_FOR_HOLDS = 3
FENCED = "was fenced"
PEER_PORT = 7444

at_default = case(tolerance=lab.DEFAULT_TOLERANCE, shared=True)


def settings():
    return json.loads(cluster.tercet("cluster", "settings", "--json").stdout)


def check_tolerance(tolerance):
    found = settings()
    check(found["tolerance"] == found["toleranceInForce"] == tolerance, f"{tolerance} is in force ({found})")


def set_tolerance(tolerance):
    cluster.tercet("cluster", "settings", f"tolerance={tolerance}")


def check_only_delays(drill, *fault):
    """Returns the longest time without a write. Unlike those of the inserts, its sessions have no short timeout."""
    patient = owner_parameters("a") | {"tcp_user_timeout": 0}
    sessions = [drill.enter_context(connect_from(zone, patient, seconds=10)) for zone in "abc"]
    epoch, began = cluster.database()["epoch"], time.monotonic()
    lab.run(*fault)
    gap = drill.inserts.longest_gap(began)
    throughout(1, "b is not promoted", drill.has_not_failed_over)
    check(all(each.value("SELECT true") for each in sessions), "the sessions from all zones are open")
    check(cluster.database()["epoch"] == epoch, "the database has kept its primary and its secondary")
    check(not drill.logged("a", FENCED), "no fence is logged")
    return gap


@case(shared=True)
def test_raised_tolerance(drill):
    """A running cluster takes a longer tolerance, and then outlasts a pause that would have fenced its primary."""
    set_tolerance("5s")
    check_tolerance("5s")
    check_only_delays(drill, "pause", "a", "--for", "2")
    set_tolerance("600ms")
    check_tolerance("600ms")


@pytest.mark.full
@at_default
def test_paused_primary(drill):
    """A pause of 1 s delays writes until TCP's next retransmission."""
    check_seconds(check_only_delays(drill, "pause", "a", "--for", "1"), 2, "writes go on")
    drill.check_undisturbed()


@pytest.mark.full
@at_default
def test_all_links_cut(drill):
    check_only_delays(drill, "cut", "all", "--for", "4")


@pytest.mark.full
@at_default
@pytest.mark.parametrize("fault", ["pause", "cut"])
def test_held_sessions_go_on(drill, fault):
    """The guard holds the clients before a fault of 4 s ends."""
    check_only_delays(drill, fault, "a", "--for", "4")


@pytest.mark.full
@at_default
def test_invalid_settings(drill):
    """Each is refused with its reason, and a new cluster's tolerance stays."""
    refusals = {
        "tolerance=599ms": "600ms",
        "tolerance=11s": "10s",
        "tolerance=-1s": "tolerance",
        "tolerance=soon": "soon",
        "tolerance=99999999999999999999h": "tolerance",
        "tolerance=": "tolerance",
        "tolerance": "=",
        "patience=5s": "patience",
        "tolerance=1s patience=5s": "patience",
    }
    for words, text in refusals.items():
        message = cluster.tercet("cluster", "settings", *words.split(), exit_codes=(1, 64)).stderr.partition("\n")[0]
        check(text in message, f"'{words}' is refused: {message}")
    check_tolerance("5s")


def last_read(session):
    """Reads in an open session and in new ones until a has been silent for 2 s. Returns when the last read began."""
    began = last = time.monotonic()
    while (now := time.monotonic()) - last < 2:
        if now - began > 20:
            raise Failure("a is not fenced")
        if servers.answers_as_primary("a", session) or servers.answers_as_primary("a"):
            last = now
        time.sleep(0.05)
    return last


def check_replaced(drill, seconds, new_tolerance=None):
    """Cuts the primary off, and then changes the tolerance. Returns the seconds until b's first write."""
    session = drill.session("a")
    with ThreadPoolExecutor() as pool:
        cut = lab.cut("a")
        change = pool.submit(set_tolerance, new_tolerance) if new_tolerance else None
        try:
            read = last_read(session)
            written = drill.check_failover(cut, seconds + 2)
        finally:
            lab.run("heal")
        if change:
            change.result()
    check_seconds(read - cut, seconds + STALE_SECONDS, "a's reads end after the cut")
    if seconds >= SHORTEST_FOR_HOLDS and not new_tolerance:
        check(read < written, f"a's last read precedes b's first write by {written - read:.2f} s")
    check_seconds(read - written, STALE_SECONDS, "a's reads end after b's first write")
    within(10, "the fence is logged", lambda: drill.logged("a", FENCED))
    drill.check_no_writes("a", cut)
    return written - cut


def drop_connections(source, target):
    """Each manager sends on a connection of its own, so the target's messages still arrive."""
    rules = "add table ip one_way; add chain ip one_way output { type filter hook output priority 0; }; "
    rules += f"add rule ip one_way output ip daddr {lab.address(target)} tcp dport {{ {PEER_PORT}, {PORT} }} drop"
    lab.run("exec", source, "nft", rules)
    return time.monotonic()


@pytest.mark.full
@case(tolerance=lab.DEFAULT_TOLERANCE)
def test_unheard_primary(drill):
    """A primary that still hears the leader is fenced on time once the leader no longer hears it."""
    session = drill.session("a")
    drop_connections("b", "a")
    time.sleep(1.2)
    cut = drop_connections("a", "c")
    read = last_read(session)
    for zone in "ab":
        lab.run("exec", zone, "nft", "delete table ip one_way")
    check_seconds(read - cut, 5 + STALE_SECONDS, "a's reads end after the cut")


@pytest.mark.full
@at_default
def test_lost_primary(drill):
    """It is replaced after the tolerance, its fence is logged, and its rewind is not reported as a failure."""
    check(check_replaced(drill, 5) > 4, "the failover has waited")
    codes = set()

    def has_rejoined():
        status = cluster.status()
        codes.update(each["code"] for each in status["problemDetails"])
        return status["databases"][0]["replicated"]

    within(60, "a has rejoined", has_rejoined)
    check("database_step_failed" not in codes, f"no step has failed meanwhile (problems: {sorted(codes)})")


@pytest.mark.full
@case(shared=True)
@pytest.mark.parametrize("moment", ["before", "during"])
@pytest.mark.parametrize(("old", "new"), [("5s", "600ms"), ("600ms", "5s")])
def test_changing_tolerance(drill, old, new, moment):
    """The tolerance changes just before the primary is cut off, or when its guard can no longer learn of it."""
    set_tolerance(old)
    drill.inserts.wait_for_writes("a")
    if moment == "before":
        set_tolerance(new)
        check_replaced(drill, lab.tolerance_seconds(new))
    else:
        check_replaced(drill, 5, new)
    check_tolerance(new)
    set_tolerance("600ms")
