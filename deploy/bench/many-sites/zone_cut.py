"""Cuts zone a off while every site writes, heals it, and checks that no acknowledged commit is lost."""

import itertools
import math
import os
import statistics
import time
from contextlib import suppress
from pathlib import Path

import lab
import lab_programs
from checks import Failure, check, say
from idle_sites import ManagedSites, Site, status
from inserts import Inserts, Writer
from timing import within


class SiteWriter(Writer):
    """Slow enough that the sites remain nearly idle."""

    pause_seconds = 0.5
    standby_pause_seconds = 0.2
    reconnect_seconds = 2

    def __init__(self, site: Site, zone: str, inserts: Inserts) -> None:
        super().__init__(zone, zone, inserts.keys)
        self.parameters = site.login(zone)


def limit_cores(count: int) -> None:
    """As taskset would have. The second pass finds the threads that began during the first."""
    cores = sorted(os.sched_getaffinity(0))[:count]
    for _ in range(2):
        for process in lab_programs.all_processes():
            for thread in Path(f"/proc/{process.pid}/task").glob("*"):
                with suppress(ProcessLookupError):
                    os.sched_setaffinity(int(thread.name), cores)
    say(f"the lab runs on {len(cores)} of {os.cpu_count()} cores")


def start_writers(site: Site, primary: str, inserts: Inserts) -> None:
    with site.connect(primary) as session:
        session.query("CREATE TABLE inserts (key bigint PRIMARY KEY)")
    for zone in lab.DATA_ZONES:
        inserts.writers.append(SiteWriter(site, zone, inserts))
        inserts.writers[-1].start()


def seconds_until_in_sync(limit: float) -> float:
    """Infinite if they are not in sync within the limit."""
    began, last_progress = time.monotonic(), ""
    while (elapsed := time.monotonic() - began) < limit:
        try:
            answer = status()
            in_sync = sum(each["replicated"] and each["writable"] for each in answer["databases"])
            health = ", ".join(f"{each['name']} {each['health']}" for each in answer["nodes"])
            progress = f"{in_sync} in sync; term {answer['term']}; {health}"
            if in_sync == len(answer["databases"]):
                return time.monotonic() - began
        except Failure as failure:
            progress = str(failure).strip().splitlines()[-1]
        if progress != last_progress:
            say(f"{elapsed:.0f} s after healing, at a load of {os.getloadavg()[0]:.0f}: {progress}")
        last_progress = progress
        time.sleep(2)
    return math.inf


def count_lost(site: Site, inserts: Inserts) -> int:
    acknowledged = {write.key for write in inserts.writes()}
    # Zone b has the history that survives, whichever server is the primary by now.
    with site.connect("b") as session:
        return len(acknowledged - {key for (key,) in session.query("SELECT key FROM inserts")})


def measure(sites: ManagedSites, *, cores: int | None, heal_after: float, limit: float) -> dict[str, float]:
    primaries = sites.primaries()
    moving = [site for site, primary in primaries.items() if primary == "a"]
    check(moving, f"zone a has the primaries of {len(moving)} of {len(primaries)} sites")
    records = {site: Inserts() for site in primaries}
    elections = sites.elections()
    try:
        for site, primary in primaries.items():
            start_writers(site, primary, records[site])
        within(120, "all sites write", lambda: all(each.writes() for each in records.values()), interval=0.5)
        if cores:
            limit_cores(cores)
        before = lab_programs.processor_seconds()
        cut = lab.cut("a")
        say("zone a is cut off")
        within(
            limit,
            "all sites write in zone b",
            lambda: all(each.writes("b", since=cut) for each in records.values()),
            since=cut,
            interval=0.5,
        )
        spent = {program: seconds - before[program] for program, seconds in lab_programs.processor_seconds().items()}
        first_writes = sorted(records[site].writes("b", since=cut)[0].ended - cut for site in moving)
        say(f"the first writes, in seconds: {' '.join(f'{each:.1f}' for each in first_writes)}")
        shares = lab_programs.percent_of_a_core(heal_after)
    finally:
        for writer in itertools.chain.from_iterable(each.writers for each in records.values()):
            writer.stopping.set()
    for each in records.values():
        for writer in each.writers:
            writer.join()
        each.check_one_primary()
    lab.run("heal")
    figures = {
        "cut: the first site writes, s": first_writes[0],
        "  half of them": statistics.median(first_writes),
        "  all": first_writes[-1],
        "processor time until then, s": sum(spent.values()),
        **{f"  in {program}": spent[program] for program in ("Postgres", "tercetd", "guards")},
        "then, % of a core": sum(shares.values()),
        "  of which guards": shares["guards"],
        "healed: all in sync, s": seconds_until_in_sync(limit),
        "acknowledged commits": sum(len(each.writes()) for each in records.values()),
        "  lost": sum(count_lost(site, each) for site, each in records.items()),
    }
    # An overloaded cluster may have no leader to ask.
    with suppress(Failure):
        figures["elections since the cut"] = sites.elections() - elections
    return figures
