"""Servers that hang, or run out of disk space or connections."""

import json
from contextlib import ExitStack, suppress
from time import monotonic

import cluster
import lab
import pytest
import servers
from checks import Failure, check
from disks import full_disk
from drill import case, frozen, has_problem, wait_for_problem
from sessions import NAME, as_owner
from timing import throughout, within

HUNG_SECONDS = 15


def wait_for_health(zone, health):
    def has_health():
        (database,) = json.loads(cluster.tercet("db", "status", NAME, "--json").stdout)["databases"]
        return any(each["node"] == zone and each.get("health") == health for each in database["servers"])

    within(15, f"the health of {zone} is {health}", has_health, interval=0.2)


@pytest.mark.full
@case(shared=True)
def test_hung_postmaster(drill):
    """A primary that takes no new connection is replaced."""
    session = drill.session("a")
    with frozen(servers.postmaster("a")) as since:
        within(HUNG_SECONDS, "the status has a problem", lambda: cluster.status().get("problems"), interval=0.2)
        drill.check_fenced(session, since=drill.check_failover(since, HUNG_SECONDS))


@pytest.mark.full
@case(disk="a")
def test_stalled_disk(drill):
    """A primary whose disk stalls is replaced."""
    try:
        lab.run("stall", "a")
        replaced = drill.check_failover(monotonic(), HUNG_SECONDS)
        drill.inserts.wait_for_writes("b")
    finally:
        lab.run("thaw", "a")
    drill.recover()
    drill.check_no_writes("a", replaced)


@pytest.mark.full
@case(disk="a")
def test_stalled_disk_while_idle(drill):
    """It is also replaced if nobody writes."""
    drill.inserts.stop()
    servers.wait_until_idle("a")
    try:
        lab.run("stall", "a")
        within(HUNG_SECONDS, "b is the primary", lambda: servers.answers_as_primary("b"), interval=0.2)
    finally:
        lab.run("thaw", "a")
    drill.inserts.enter("c")


@pytest.mark.full
@case(disk="a")
def test_full_disk_primary(drill):
    """A primary with a full disk is reported and replaced, and rejoins when there is room."""
    with full_disk("a") as since:
        wait_for_problem("disk is full", 15)
        drill.check_failover(since, 20)
        wait_for_health("a", "diskFull")
        drill.inserts.wait_for_writes("b")
    drill.recover()
    wait_for_health("a", "healthy")


@pytest.mark.full
@case(disk="b", relax_after="2s")
def test_full_disk_secondary(drill):
    """A secondary with a full disk is reported, the primary goes on, and no full copy follows."""
    with full_disk("b"):
        # More than the WAL segments that b has allocated.
        servers.write_ballast("a", 50)
        wait_for_problem("disk is full", 15)
        wait_for_health("b", "diskFull")
        drill.inserts.wait_for_writes("a")
        throughout(5, "a keeps writing", drill.keeps_writing)
    drill.recover()
    wait_for_health("b", "healthy")
    drill.check_no_failover()
    drill.check_copies()


@pytest.mark.full
@case(disk="b", relax_after="2s")
def test_full_disk_is_no_damage(drill):
    """A secondary that refuses connections because it cannot write its catalog cache is not taken for damaged."""
    # Replay would need space, and end the server.
    with frozen(servers.auxiliary("b", "startup")), full_disk("b"):
        # Postgres removes these files when it starts. Renaming them frees no space.
        for cache in servers.directory("b").glob("data/base/*/pg_internal.init"):
            cache.rename(cache.with_suffix(".old"))
        with pytest.raises(Failure, match="could not write init file"):
            servers.query("b", "SELECT 1")
        wait_for_health("b", "diskFull")
        throughout(6, "the status reports no damage", lambda: not has_problem("damaged"))
    drill.recover()
    wait_for_health("b", "healthy")
    drill.check_no_failover()
    drill.check_copies()


@pytest.mark.full
@case(parameters={"max_connections": "20"})
def test_out_of_connections(drill):
    """A primary that is out of connections, even for superusers, is not replaced."""
    before = servers.postmasters()
    with ExitStack() as sessions:

        def take_all_connections():
            """Returns the last refusal. Repeated, because the manager's own connections come and go."""
            with suppress(Failure):
                while True:
                    sessions.enter_context(as_owner("a"))
            try:
                while True:
                    sessions.enter_context(servers.as_superuser("a"))
            except Failure as failure:
                return str(failure)

        check("too many clients" in take_all_connections(), "a has no connection left")
        throughout(HUNG_SECONDS + 1, "a keeps writing", lambda: take_all_connections() and drill.keeps_writing())
        wait_for_health("a", "overloaded")
    wait_for_health("a", "healthy")
    drill.check_undisturbed()
    check(servers.postmasters() == before, "no server was restarted")
