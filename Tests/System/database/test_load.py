"""Heavy load and slow links, which must not look like a failure."""

import os
import statistics
import time
from pathlib import Path

import cluster
import lab
import pytest
from checks import check
from drill import case
from sessions import NAME, PASSWORD, PORT, connect_from, owner_parameters

ROUND_TRIP_MILLISECONDS = 30


def pgbench(drill, seconds, scale, busy_loops=0):
    """Runs it from zone c, and returns the share of busy processor time. The database must stay in its epoch."""
    epoch = cluster.database()["epoch"]
    program = f"{cluster.BINARIES[drill.version]}/pgbench"
    target = f"host={lab.address('a')} port={PORT} dbname={NAME} user={NAME} password={PASSWORD}"
    lab.run("exec", "c", "timeout", "120", program, "--initialize", "--init-steps=dtGvp", f"-s{scale}", target)
    loops = f"timeout {seconds} sh -c 'while :; do :; done' & " * busy_loops
    command = ["timeout", str(seconds + 60), program, "--client=16", "--jobs=2", f"--time={seconds}", target]
    before = processor_ticks()
    lab.run("exec", "c", "sh", "-c", loops + '"$@"', "pgbench", *command)
    total, idle = (now - then for now, then in zip(processor_ticks(), before, strict=True))
    drill.check_undisturbed()
    check(cluster.database()["epoch"] == epoch, "the secondary never dropped out")
    return 1 - idle / total


def processor_ticks():
    """Returns the total and the idle ticks of the processors that this process may use."""
    names = {f"cpu{number}" for number in os.sched_getaffinity(0)}
    lines = [line.split() for line in Path("/proc/stat").read_text().splitlines()]
    rows = [[int(ticks) for ticks in line[1:9]] for line in lines if line[0] in names]
    return sum(map(sum, rows)), sum(row[3] + row[4] for row in rows)


@pytest.mark.full
@case(in_memory=False)
def test_saturated(drill):
    """Five minutes of pgbench with all cores saturated cause no failover."""
    busy = pgbench(drill, 300, scale=8, busy_loops=len(os.sched_getaffinity(0)))
    check(busy > 0.95, f"the cores were saturated ({busy:.0%})")


@pytest.mark.full
@case(round_trip_milliseconds=ROUND_TRIP_MILLISECONDS)
def test_distant_zones(drill):
    """Zones 30 ms apart: no failover under load, and a failover when the primary is cut off."""
    samples = []
    with connect_from("b", owner_parameters("a"), seconds=5) as session:
        for _ in range(20):
            began = time.monotonic()
            session.query("SELECT 1")
            samples.append(1000 * (time.monotonic() - began))
    round_trip = statistics.median(samples)
    check(round_trip >= ROUND_TRIP_MILLISECONDS, f"a round trip from b to a takes {round_trip:.0f} ms")
    pgbench(drill, 20, scale=2)
    drill.check_failover(lab.cut("a"), 3)
