"""Managers that are lost or out of date while Postgres is healthy."""

import json
import time

import cluster
import lab
import pytest
import servers
from checks import check
from drill import case, grace
from timing import throughout

GRACE_SECONDS = 4


@pytest.mark.full
@case(timings=grace(GRACE_SECONDS), shared=True)
def test_manager_killed(drill):
    """A primary without its manager is replaced after the grace period, and stops answering."""
    session = drill.session("a")
    lab.run("kill", "a")
    killed = time.monotonic()
    throughout(GRACE_SECONDS - 1.5, "a keeps writing", drill.keeps_writing)
    drill.check_fenced(session, since=drill.check_failover(killed, GRACE_SECONDS + 3))
    throughout(2, "a rejects clients", lambda: not servers.answers_as_primary("a"))


@pytest.mark.full
@case(shared=True)
def test_manager_killed_then_cut(drill):
    """The grace period ends when the secondary loses the primary too."""
    session = drill.session("a")
    lab.run("kill", "a")
    throughout(3, "a keeps writing", drill.keeps_writing)
    cut = lab.cut("a")
    drill.check_fenced(session, since=drill.check_failover(cut, 3))
    drill.check_no_writes("a", cut)


@pytest.mark.full
@case(shared=True)
def test_manager_restarted(drill):
    """Stopping and starting the primary's manager causes no failover."""
    before = servers.postmasters()
    lab.run("stop", "a")
    throughout(4, "a keeps writing", drill.keeps_writing)
    drill.recover()
    drill.check_undisturbed()
    check(servers.postmasters() == before, "no server was restarted")


@pytest.mark.full
@case(timings=grace(GRACE_SECONDS), shared=True)
def test_all_managers_killed(drill):
    """Losing managers, even all, never stops a primary whose secondary follows it."""

    def serves():
        return drill.keeps_writing() and drill.session("a").value("SELECT true")

    for zone in "cb":
        lab.run("kill", zone)
    throughout(GRACE_SECONDS + 1, "a serves while its manager has no quorum", serves, interval=0.5)
    lab.run("kill", "a")
    throughout(GRACE_SECONDS + 1, "a serves without managers", serves, interval=0.5)
    drill.recover()
    drill.check_undisturbed()


def primary_in_status(*options, zone="c"):
    """The primary, if the answer claims to be current; otherwise None."""
    result = cluster.tercet("status", "--json", *options, zone=zone, exit_codes=(0, 5))
    status = json.loads(result.stdout) if result.returncode == 0 else {"isCurrent": False}
    return status["databases"][0].get("primary") if status["isCurrent"] else None


@pytest.mark.full
@case(shared=True)
def test_status_after_heal(drill):
    """The client prefers a manager with a quorum, and a stale answer says so."""
    drill.check_failover(lab.cut("a"), 3)
    # Clients reach the returning manager before its peers do. The rules draw that moment out.
    rules = "add table inet peers; add chain inet peers input { type filter hook input priority 0; }"
    rules += "".join(f"; add rule inet peers input tcp {port} 7444 drop" for port in ("sport", "dport"))
    lab.run("exec", "a", "nft", rules)
    lab.run("heal")
    check(primary_in_status("--manager", "a") != "a", "no current answer names the old primary")
    check(primary_in_status() == "b", "the client finds a manager with a quorum")
    lab.run("exec", "a", "nft", "delete table inet peers")
    throughout(
        2,
        "no current answer names the old primary",
        lambda: primary_in_status("--manager", "a") != "a" and primary_in_status() == "b",
        interval=0,
    )


@pytest.mark.full
@case(shared=True)
def test_options_root(drill):
    """OPTIONS / answers as /primary does."""

    def check_answers(expected):
        for path in "/primary", "/":
            found = {zone: cluster.ask(zone, path, "OPTIONS")[0] for zone in "abc"}
            check(found == expected, f"OPTIONS {path} gives {expected} (found: {found})")

    check_answers({"a": 200, "b": 503, "c": 503})
    drill.switch_over()
    check_answers({"a": 503, "b": 200, "c": 503})
