"""Servers that drop out of replication and come back."""

import time

import cluster
import lab
import pytest
import servers
from checks import Failure, check
from drill import case, check_seconds, has_problem
from timing import throughout, within


@case(shared=True)
def test_rejoin(drill):
    """After a failover the old primary is rewound at once."""
    session = drill.session("a")
    drill.check_fenced(session, since=drill.check_failover(lab.cut("a"), 3))
    lab.run("heal")
    # Twice the benchmark's target, and less than any wait for a timeout.
    check_seconds(cluster.wait_until_replicated(), 8, "a is back in sync")
    drill.check_copies(rewound="a")


@pytest.mark.full
@case(shared=True)
def test_rejoin_while_idle(drill):
    """A rewound server needs a WAL record after the new primary's last segment switch, also if nobody writes."""
    drill.check_failover(lab.cut("a"), 3)
    drill.inserts.stop()
    servers.query("b", "ANALYZE")
    servers.query("b", "CHECKPOINT")
    servers.wait_until_idle("b")
    servers.query("b", "SELECT pg_switch_wal()")
    lab.run("heal")
    check_seconds(cluster.wait_until_replicated(), 12, "a is back in sync")
    drill.check_copies(rewound="a")
    drill.inserts.enter("c")


@case(relax_after="5s", shared=True)
def test_secondary_cut(drill):
    """relax_after counts from the start of the secondary's silence."""
    seconds = drill.inserts.seconds_to_first_write("a", lab.cut("b"))
    check(4 <= seconds <= 6, f"commits wait for 4 to 6 s ({seconds:.2f} s)")
    drill.recover()
    drill.check_undisturbed()
    drill.check_copies()


@pytest.mark.full
@case(relax_after="2s", shared=True)
def test_long_cut(drill):
    """A long cut between primary and secondary causes no full copy."""
    drill.lose_secondary(lambda zone: lab.run("cut", "a", zone))
    throughout(25, "a keeps writing", drill.keeps_writing)
    drill.recover()
    drill.check_no_failover()
    drill.check_copies()


@pytest.mark.full
@case(relax_after="2s", parameters={"max_slot_wal_keep_size": "32MB", "wal_keep_size": "0"}, also_on_18=True)
def test_invalidated_slot(drill):
    """A secondary whose replication slot was invalidated is copied anew."""
    drill.lose_secondary()
    with servers.as_superuser("a") as session:
        needed = session.value("SELECT pg_walfile_name(pg_current_wal_lsn())")
        for _ in range(6):
            session.query("SELECT pg_logical_emit_message(true, 'test', '')")
            session.query("SELECT pg_switch_wal()")
        session.query("CHECKPOINT")
        check(not session.query("SELECT 1 FROM pg_ls_waldir() WHERE name = %s", needed), "the WAL that b needs is gone")
    within(5, "Postgres has invalidated the slot", lambda: "invalidating" in servers.postgres_log("a"))
    drill.recover()
    drill.check_no_failover()
    drill.check_copies(cloned="b")


def drop_out_and_rejoin(drill):
    """Returns whether b was held back, and the seconds for which it was not in sync."""
    drill.lose_secondary()
    dropped, held = time.monotonic(), []
    lab.run("heal")

    def is_back():
        held.append(has_problem("held back"))
        return cluster.is_replicated()

    seconds = within(40, "b is back in sync", is_back, dropped, interval=0.1)
    return any(held), seconds


@pytest.mark.full
@case(relax_after="3s", timings={})
def test_flapping(drill):
    """A secondary that keeps dropping out is held back, and then returns."""
    # The third drop-out after a rejoin is the third or the fourth, depending on whether the first join counts.
    for count in range(1, 5):
        was_held, seconds = drop_out_and_rejoin(drill)
        if was_held:
            check(count >= 3, f"b is not held back before its third drop-out (held at number {count})")
            check(4 <= seconds <= 15, f"the first hold lasts about 5 s ({seconds:.2f} s out of sync)")
            within(5, "the problem is gone", lambda: not has_problem("held back"))
            return drill.check_no_failover()
    raise Failure("b was not held back after four drop-outs")
