"""Distant zones on links that lose packets. deploy/bench/lossy-link measures a longer run."""

import itertools
import statistics
import time

import cluster
import lab
import pytest
from checks import check
from drill import case
from sessions import NAME, PASSWORD, PORT, connect_from, owner_parameters

SECONDS = 120
# For each direction. The jitter is added to the delay, so a round trip takes 24 to 32 ms.
LINK = ("--delay", "12", "--jitter", "4", "--loss", "1.5")


def pgbench(drill, *arguments):
    """Runs it in the primary's zone, like an application, so that only the link to the secondary limits it."""
    target = f"host={lab.address('a')} port={PORT} dbname={NAME} user={NAME} password={PASSWORD}"
    program = f"{cluster.BINARIES[drill.version]}/pgbench"
    return lab.run("exec", "a", "timeout", str(SECONDS + 120), program, *arguments, target)


def round_trips_milliseconds():
    samples = []
    with connect_from("b", owner_parameters("a"), seconds=10) as session:
        for _ in range(400):
            began = time.monotonic()
            session.query("SELECT 1")
            samples.append(1000 * (time.monotonic() - began))
    return samples


def commit_times(prefix):
    """The fifth and sixth column of pgbench's log are the seconds and microseconds of a transaction's end."""
    rows = [line.split() for file in prefix.parent.glob(f"{prefix.name}.*") for line in file.read_text().splitlines()]
    return sorted(int(row[4]) + int(row[5]) / 1e6 for row in rows)


@pytest.mark.full
@case(in_memory=False)
def test_lossy_link(drill):
    """With 24 ms between zones, 1.5 % loss and jitter, two minutes of pgbench cause no failover."""
    pgbench(drill, "--initialize", "--init-steps=dtGvp", "--scale=8")
    epoch = cluster.database()["epoch"]
    for one, other in itertools.permutations("abc", 2):
        lab.run("link", one, other, *LINK)
    samples = round_trips_milliseconds()
    round_trip, repeated = statistics.median(samples), sum(each > 200 for each in samples)
    check(round_trip >= 24 and repeated, f"a round trip takes {round_trip:.0f} ms, and {repeated} of 400 lost a packet")

    log = lab.DIRECTORY / "pgbench"
    pgbench(drill, "--client=16", "--jobs=2", f"--time={SECONDS}", "--log", f"--log-prefix={log}")
    commits = commit_times(log)
    check(commits[-1] - commits[0] > SECONDS - 5, "pgbench has committed until the end")
    drill.check_undisturbed()
    check(cluster.database()["epoch"] == epoch, "the secondary never dropped out")
