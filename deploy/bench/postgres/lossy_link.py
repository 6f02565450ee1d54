"""Measures pgbench's commits, and the longest gap between two, on distant links that lose packets."""

import argparse
import itertools
import signal
import sys
from pathlib import Path

import cluster
import lab
import pgbench
from checks import Failure, check, say

# For each direction. The jitter is added to the delay, so a round trip takes 24 to 32 ms.
LINK = ("--delay", "12", "--jitter", "4", "--loss", "1.5")
MEGABYTES = 120


def commit_times(prefix: Path) -> list[float]:
    """The fifth and sixth column of pgbench's log are the seconds and microseconds of a transaction's end."""
    rows = [line.split() for file in prefix.parent.glob(f"{prefix.name}.*") for line in file.read_text().splitlines()]
    return sorted(int(row[4]) + int(row[5]) / 1e6 for row in rows)


def measure(seconds: int) -> list[float]:
    """Returns the times of the commits. Fails if the database has failed over, or has lost its secondary."""
    cluster.create_zones()
    cluster.start_managers(cluster.DEFAULT_VERSION, cluster.NO_FLAP_DAMPING)
    cluster.deploy({})
    cluster.wait_until_replicated()
    # The clients are in the primary's zone, so that only the link to the secondary limits them.
    lab.join_network("a")
    pgbench.fill("a", MEGABYTES)
    epoch = cluster.database()["epoch"]
    for one, other in itertools.permutations("abc", 2):
        lab.run("link", one, other, *LINK)
    say(f"running pgbench for {seconds} s")
    log = lab.DIRECTORY / "pgbench"
    with pgbench.start("a", "--client=16", "--jobs=2", f"--time={seconds}", "--log", f"--log-prefix={log}") as process:
        try:
            _, errors = process.communicate(timeout=seconds + 120)
        finally:
            process.kill()
    if process.returncode:
        raise Failure(f"pgbench has failed:\n{errors}")
    check(cluster.database()["epoch"] == epoch, "the database has kept its primary and its secondary")
    return commit_times(log)


def main() -> None:
    parser = argparse.ArgumentParser(
        prog="deploy/bench/lossy-link", description=f"{__doc__} Needs root and 'deploy/install database'."
    )
    parser.add_argument("--seconds", type=int, default=600, help="how long pgbench runs (default: 600)")
    seconds = parser.parse_args().seconds
    if seconds < 1:
        parser.error("--seconds must be at least 1")
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    cluster.check_lab_is_unused()
    try:
        commits = measure(seconds)
        gap = max(later - earlier for earlier, later in itertools.pairwise(commits))
        print(f"{len(commits):,} commits in {seconds} s; the longest gap between two was {gap:.2f} s")
    finally:
        lab.run("down")


if __name__ == "__main__":
    try:
        main()
    except Failure as failure:
        sys.exit(f"deploy/bench/lossy-link: {failure}")
