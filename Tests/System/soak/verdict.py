#!/usr/bin/python3 -B
"""Judges the measurements of a soak: each quantity must level off within the year.

A sample holds one round's values, by quantity and then by place. The soak's file has one line of JSON for each round.
"""

import argparse
import json
import statistics
import sys
from dataclasses import dataclass
from itertools import combinations, pairwise
from pathlib import Path

MIB = 1 << 20
ROUNDS_OF_A_YEAR = 40
# The workload repeats after so many rounds.
QUARTER = ROUNDS_OF_A_YEAR // 4


def quarters(values):
    size = len(values) // 4
    return [statistics.median(values[size * index : size * (index + 1)]) for index in range(4)]


@dataclass(frozen=True)
class Count:
    """Judged as a sum over all places, because tasks and roles move between the zones."""

    # The tolerated growth in half a year. None if the quantity is only reported.
    margin: int | None = 0

    def series(self, samples):
        return {"": [sum(sample.values()) for sample in samples]}

    def text(self, value):
        return f"{value:g}"

    def grows(self, values):
        """Compares each round of the last quarter with the round of the same content half a year earlier. A leak
        shows in all of these pairs, unless a spike hides it in one."""
        pairs = zip(values[-3 * QUARTER : -2 * QUARTER], values[-QUARTER:], strict=True)
        return sum(later - earlier > self.margin for earlier, later in pairs) >= QUARTER - 1


@dataclass(frozen=True)
class Size:
    """Bytes, judged for each place. The histories of changes, jobs and ended tasks need half a year to fill."""

    # The tolerated growth in a year: this much, or 5% if that is more. None if the quantity is only reported.
    margin: int | None
    # Single rounds lie far above the others, and would hide a trend.
    has_spikes: bool = False

    def series(self, samples):
        return {place: [sample[place] for sample in samples] for place in samples[0]}

    def text(self, value):
        return f"{value / MIB:.2f} MiB"

    def grows(self, values):
        """Growth is either steady, or so large that a whole year's margin is spent in the last quarter."""
        _, _, third, last = quarters(values)
        tolerated, recent = max(self.margin, third / 20), values[-2 * QUARTER :]
        if last - third > max(tolerated, 2 * noise(recent)):
            return True
        if self.has_spikes:
            recent = [min(pair) for pair in pairwise(values)][-2 * QUARTER :]
        return steady_growth(recent) * ROUNDS_OF_A_YEAR > tolerated


def noise(values):
    """Estimates the standard deviation from round to round, whatever the trend. Twice that is about 3.5 standard
    errors of the difference between two quarters' medians."""
    changes = [later - earlier for earlier, later in pairwise(values)]
    usual = statistics.median(changes)
    return statistics.median(abs(change - usual) for change in changes)


def steady_growth(values):
    """The growth in one round: the median of the slopes between all pairs of rounds (the Theil-Sen estimator).

    It is 0 unless three quarters of the slopes are positive, which noise hardly achieves. A single step, such as a
    manager's first term as the leader, is not growth either: each possible step is left out in turn.
    """

    def without_step(position):
        parts = range(position), range(position, len(values))
        slopes = [(values[j] - values[i]) / (j - i) for part in parts for i, j in combinations(part, 2)]
        lower_quartile, median, _ = statistics.quantiles(slopes, n=4)
        return median if lower_quartile > 0 else 0

    return min(map(without_step, range(len(values))))


QUANTITIES = {
    "backups": Size(MIB),
    "containers": Count(),
    "database's directory": Size(2 * MIB),
    # Each node keeps the WAL of its last rewind, which has one or two segments here.
    "database's diverged copies": Count(1),
    # The ten newest stay, which no run of this length fills.
    "database's logs": Size(None),
    # It swings by this much with the checkpoints. WAL that is held back adds 2 GiB in a quarter.
    "database's WAL": Size(512 * MIB),
    "deleting mount's cache": Size(MIB),
    "Docker's directory": Size(4 * MIB),
    # Their budget is in bytes, so their number drifts.
    "ended tasks": Count(None),
    "exports": Size(MIB),
    "HAProxy's memory": Size(4 * MIB),
    # The rounds' durations decide how many old workers the pooled connections share.
    "HAProxy's processes": Count(1),
    "images": Count(),
    # It swings by about this much with Go's garbage collection.
    "JuiceFS's memory": Size(8 * MIB),
    # A few lines depend on the tasks' nodes.
    "lines of packet filter rules": Count(4),
    "links, routes and routing rules": Count(),
    "manager's anonymous memory": Size(MIB, has_spikes=True),
    "manager's directory": Size(2 * MIB),
    # They grow up to their own budgets.
    "manager's directory with logs": Size(None),
    # Pools of connections and of threads fill on demand.
    "manager's open files": Count(4),
    "manager's threads": Count(4),
    # A counter appears with its first event.
    "metrics' series": Count(20),
    "mount keeper's memory": Size(2 * MIB, has_spikes=True),
    # The margin is their limit of two files with 128 KiB each.
    "mount's logs": Size(MIB // 4),
    # Its pools of connections fill on demand.
    "mount's open files": Count(4),
    "mounts": Count(),
    "mounts' directories": Count(),
    "mounts' processes": Count(),
    # It keeps the files that another node has deleted, up to its budget of 1 GiB.
    "other mount's cache": Size(None),
    "processes": Count(3),
    "records of removed stacks": Count(),
    # The cluster remembers the last 1,000 unused volumes.
    "records of their volumes": Count(None),
    # It includes the certificates of removed routes for an hour, and a line for each removed stack's volumes.
    "replicated state": Size(MIB),
    "/run": Size(MIB // 4),
    "shared volume's rows": Count(),
    # A late vacuum adds a round's uploads. Uploads that are never freed add 26 MiB in a year.
    "shared volume's tables": Size(2 * MIB),
    "temporary files": Size(MIB // 4),
    "Varnish's memory": Size(8 * MIB),
    "volumes and networks": Count(),
}


def judge(samples):
    """Returns a table of each quarter's median, and the names of the quantities that still grow. Less than a year
    gets no verdict, and less than four rounds get a column each."""
    summarise = quarters if len(samples) >= 4 else list
    table, growing = ["median by quarter" if len(samples) >= 4 else "value by round"], []
    for name, quantity in QUANTITIES.items():
        for place, values in quantity.series([sample[name] for sample in samples]).items():
            title = f"{name}, {place}" if place else name
            if quantity.margin is None or len(samples) < ROUNDS_OF_A_YEAR:
                result = "not judged"
            elif quantity.grows(values):
                result = "GROWS"
                growing.append(title)
            else:
                result = "level"
            table.append(f"{title:<36}{''.join(f'{quantity.text(each):>13}' for each in summarise(values))}  {result}")
    return "\n".join(table), growing


def main():
    parser = argparse.ArgumentParser(description="Judges a soak's measurements again. Exits with 1 unless they pass.")
    parser.add_argument("file", type=Path, help="a file lab-runs/soak-….jsonl")
    file = parser.parse_args().file
    try:
        samples = [json.loads(line)["sample"] for line in file.read_text().splitlines()]
        table, growing = judge(samples)
    except (OSError, ValueError, LookupError, TypeError) as error:
        sys.exit(f"{file} has no measurements of this version of the soak: {error!r}")
    print(table)
    if len(samples) < ROUNDS_OF_A_YEAR:
        sys.exit(f"a verdict needs {ROUNDS_OF_A_YEAR} rounds, and the file has {len(samples)}")
    if growing:
        sys.exit(f"still growing: {'; '.join(growing)}")


if __name__ == "__main__":
    main()
