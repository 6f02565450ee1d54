"""Tercet asks an idle server little, and still notices its faults on time."""

import json
from time import monotonic

import cluster
import lab
import pytest
import servers
from drill import case, check_seconds, frozen
from sessions import NAME, PASSWORD, PORT
from timing import within

pytestmark = pytest.mark.full

# The manual's 10 s, the probe's interval and the promotion.
HUNG_SECONDS = 15
# Three intervals of the probe.
QUIET_SECONDS = 7


def wait_until_idle(drill):
    """Ends the inserts, and waits until the probe has stopped opening sessions."""
    drill.inserts.stop()
    first_seen = {}
    with servers.as_superuser("a") as session:

        def is_idle():
            count = session.value("SELECT sessions FROM pg_stat_database WHERE datname = current_database()")
            return monotonic() - first_seen.setdefault(count, monotonic()) > QUIET_SECONDS

        within(90, "the primary gets no new session", is_idle, interval=0.5)


def primaries():
    return {each["name"]: each["primary"] for each in cluster.status()["databases"] if each["writable"]}


def check_promoted(since, limit, names=(NAME,)):
    """No client may ask the servers meanwhile, because that would end their idleness."""
    expected = dict.fromkeys(names, "b")
    check_seconds(within(limit + 20, "b has taken over", lambda: primaries() == expected, since, 0.1), limit, "it does")


@case(shared=True)
def test_hung_postmaster(drill):
    """An idle primary that would take no connection is replaced."""
    wait_until_idle(drill)
    with frozen(servers.postmaster("a")) as since:
        check_promoted(since, HUNG_SECONDS)


@case(disk="a")
def test_stalled_disk(drill):
    """An idle primary whose disk stalls is replaced."""
    wait_until_idle(drill)
    try:
        lab.run("stall", "a")
        check_promoted(monotonic(), HUNG_SECONDS)
    finally:
        lab.run("thaw", "a")


@case(shared=True, relax_after="2s")
def test_silent_secondary(drill):
    """The first commit after an idle time waits no longer for a frozen secondary than any other."""
    session = drill.session("a")
    wait_until_idle(drill)
    with frozen(servers.auxiliary("b", "walreceiver")) as since:
        session.query("CREATE TABLE after_idleness ()")
        check_seconds(monotonic() - since, 2 + 2, "the commit is acknowledged")
    session.query("DROP TABLE after_idleness")


@case(tolerance=lab.DEFAULT_TOLERANCE)
def test_lost_zone(drill):
    """All databases fail over after the tolerance, although only one standby was asking its primary."""
    entry = {"zones": lab.DATA_ZONES, "password": PASSWORD}
    others = {f"other{number}": entry | {"port": PORT + number} for number in (1, 2)}
    file = lab.DIRECTORY / "others.yml"
    file.write_text(json.dumps({"x-databases": others}))
    cluster.tercet("deploy", "--stack", "others", str(file))
    within(60, "all are replicated", lambda: all(each["replicated"] for each in cluster.status()["databases"]))
    wait_until_idle(drill)
    assert set(primaries().values()) == {"a"}
    check_promoted(lab.cut("a"), 5 + 2, [NAME, *others])
