"""Measures idle sites of two tasks and a backed-up database, beside the same containers and servers without Tercet.

It makes a lab of its own, with the default tolerance. TERCET_LAB_IN_MEMORY=yes shortens the setup, for 300 MB a site.
"""

import argparse
import math
import signal
import subprocess
import sys
import time
from pathlib import Path

import cluster
import lab
import lab_programs
import usage
import zone_cut
from checks import Failure, check, say
from idle_sites import ManagedSites, PlainSites

Figures = dict[str, float]


def bytes_between_zones() -> int:
    total = 0
    for zone in "abc":
        for line in Path(f"/proc/{lab.init_of(zone)}/net/dev").read_text().splitlines():
            name, _, counters = line.partition(":")
            if name.strip() == "eth0":
                total += int(counters.split()[0])
    return total


def wal_bytes(sites: ManagedSites | PlainSites) -> int:
    total = 0
    for site, primary in sites.primaries().items():
        with site.connect(primary) as session:
            total += int(session.value("SELECT pg_current_wal_lsn() - '0/0'"))
    return total


def at_rest(sites: ManagedSites | PlainSites, seconds: float) -> Figures:
    """The questions to the servers and managers lie outside the time in which the processor time is counted."""
    wal_began, wal_before = time.monotonic(), wal_bytes(sites)
    elections = sites.elections() if isinstance(sites, ManagedSites) else 0
    began, traffic_before = time.monotonic(), bytes_between_zones()
    shares = lab_programs.percent_of_a_core(seconds)
    elapsed, traffic = time.monotonic() - began, bytes_between_zones() - traffic_before
    wal_elapsed, wal = time.monotonic() - wal_began, wal_bytes(sites) - wal_before
    figures = {
        "at rest, % of a core": sum(shares.values()),
        **{f"  {program}": share for program, share in shares.items()},
        "memory, MB": sum(map(usage.proportional_bytes, lab_programs.all_processes())) / 1e6,
        "WAL, MB a minute": wal / 1e6 * 60 / wal_elapsed,
        "between zones, MB a minute": traffic / 1e6 * 60 / elapsed,
    }
    if isinstance(sites, ManagedSites):
        figures["elections until then"] = elections
        figures["elections at rest"] = sites.elections() - elections
    return figures


def print_table(columns: dict[str, Figures]) -> None:
    print(f"\n{'':<32}{''.join(f'{title:>12}' for title in columns)}")
    for row in dict.fromkeys(row for figures in columns.values() for row in figures):
        print(f"{row:<32}{''.join(f'{cell(figures.get(row)):>12}' for figures in columns.values())}")
    print(flush=True)


def cell(value: float | None) -> str:
    if value is None:
        return ""
    if math.isinf(value):
        return "never"
    return str(value) if isinstance(value, int) else f"{value:.1f}"


def positive(text: str) -> int:
    if not text.isdecimal() or int(text) == 0:
        raise argparse.ArgumentTypeError(f"'{text}' is not a positive whole number")
    return int(text)


def parse() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="deploy/bench/sites", description=__doc__)
    add = parser.add_argument
    add("--sites", type=positive, nargs="+", default=[1, 5, 20], metavar="N", help="up to 99 (default: 1 5 20)")
    add("--only", choices=["tercet", "plain"], help="measure only with Tercet, or only without it")
    # A manager watches HAProxy closely for a minute after a change.
    add("--settle", type=positive, default=70, help="seconds between the last deploy and the measuring (default: 70)")
    add("--seconds", type=positive, default=60, help="of measuring at rest (default: 60)")
    add("--cut", action="store_true", help="in the end, cut off the primaries' zone under inserts, and heal it")
    add("--cores", type=positive, help="limit the lab to this many cores from the cut on")
    add("--heal-after", type=positive, default=30, help="seconds after all sites write again (default: 30)")
    add("--limit", type=positive, default=180, help="seconds for the failover, and for the rejoin (default: 180)")
    options = parser.parse_args()
    if max(options.sites) > 99:
        parser.error("--sites takes at most 99")
    if options.cores and not options.cut:
        parser.error("--cores needs --cut; to limit a whole run, use taskset")
    if options.cut and options.only == "plain":
        parser.error("--cut needs Tercet; leave out '--only plain'")
    return options


def measure(sites: ManagedSites | PlainSites, options: argparse.Namespace, columns: dict[str, Figures]) -> None:
    for count in sorted(set(options.sites)):
        figures = columns[f"{sites.title}, {count}"] = sites.grow(count)
        time.sleep(options.settle if isinstance(sites, ManagedSites) else 5)
        figures |= at_rest(sites, options.seconds)
        say(f"{sites.title}, {count} sites: {figures['at rest, % of a core']:.1f} % of a core")
    if options.cut and isinstance(sites, ManagedSites):
        figures |= zone_cut.measure(sites, cores=options.cores, heal_after=options.heal_after, limit=options.limit)
        check(figures["  lost"] == 0, "no acknowledged commit is lost")
        check(figures["healed: all in sync, s"] < math.inf, f"all are in sync within {options.limit} s of healing")


def main() -> None:
    options = parse()
    cluster.check_lab_is_unused()
    columns: dict[str, Figures] = {}
    try:
        if options.only != "tercet":
            measure(PlainSites(), options, columns)
        if options.only != "plain":
            measure(ManagedSites(), options, columns)
    finally:
        if any(columns.values()):
            print_table(columns)
        lab.run("down")


if __name__ == "__main__":
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    try:
        main()
    except (Failure, OSError, subprocess.CalledProcessError) as error:
        sys.exit(f"sites: {error}")
    except KeyboardInterrupt:
        sys.exit(130)
