"""A primary whose Postgres crashes while its manager is out of touch, and so holds no lease."""

import signal
import time

import lab
import pytest
import servers
from checks import Failure, check
from drill import case
from timing import throughout, within


def crash_and_restart():
    """Returns whether a answered a client as the primary before its new server took the superuser's sessions."""
    old, answered = servers.postmaster("a"), False
    servers.send(signal.SIGKILL, old)

    def runs_again():
        nonlocal answered
        answered |= bool(servers.answers_as_primary("a"))
        try:
            with servers.as_superuser("a") as session:
                return servers.postmaster("a") != old and session.value("SELECT true")
        except Failure:
            return False

    within(20, "a has started its server again", runs_again, interval=0.05)
    return answered


@pytest.mark.full
@case(shared=True)
@pytest.mark.parametrize("guard", ["alive", "killed"])
def test_replaced_primary_restarts(drill, guard):
    """A replaced primary starts fenced, also if its guard has ended with it."""
    session = drill.session("a")
    cut = lab.cut("a")
    drill.check_failover(cut, 3)
    drill.check_fenced(session, since=cut)
    if guard == "killed":
        servers.send(signal.SIGKILL, *servers.guard_with_supervisor("a", "guard-database"))
    check(not crash_and_restart(), "a answered no client while it started")
    throughout(2, "a answers no client", lambda: not servers.answers_as_primary("a"), interval=0.05)
    drill.recover()
    drill.check_no_writes("a", cut)


@pytest.mark.full
@case(shared=True)
@pytest.mark.parametrize("survivor", ["supervisor", "manager"])
def test_guard_is_killed(drill, survivor):
    """Either starts the guard again, the manager also without a lease, and the replaced primary is fenced."""
    session = drill.session("a")
    supervisor, guard = servers.guard_with_supervisor("a", "guard-database")
    other = servers.manager("a") if survivor == "supervisor" else supervisor
    cut = lab.cut("a")
    servers.send(signal.SIGKILL, other, guard)
    drill.check_fenced(session, since=cut)
    drill.check_failover(cut, 3)
    drill.recover()
    drill.check_no_writes("a", cut)


@pytest.mark.full
@case(shared=True)
def test_restart_without_quorum(drill):
    """The fence opens when the secondary follows again, although no lease comes."""
    for zone in "bc":
        lab.run("kill", zone)
    throughout(4, "a keeps writing", drill.keeps_writing)
    crash_and_restart()
    restarted = time.monotonic()
    within(15, "a acknowledges writes again", lambda: drill.inserts.writes("a", restarted))
    for zone in "bc":
        lab.run("start", zone)
    drill.recover()
