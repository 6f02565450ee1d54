"""The managers under many purges, and at rest. These limits hold only for release builds."""

import time
from concurrent.futures import ThreadPoolExecutor

import lab
import pytest
from checks import check, say
from edited_pages import cached_pages
from three_zones import ThreeZones, run, spread, whole
from timing import within

pytestmark = [pytest.mark.full, pytest.mark.lab(ThreeZones())]


def benchmark(name, *arguments):
    """Returns the words of each line."""
    done = run(lab.ROOT / "deploy/bench" / name, *arguments)
    say(f"deploy/bench/{name}:\n{done.stdout}")
    assert done.returncode == 0, done.stderr
    return [line.split() for line in done.stdout.splitlines()]


def test_many_purges():
    """Of 10,000 purges over 64 connections at each zone endpoint, none is lost."""
    assert [row[2] for row in benchmark("door", "--purges-only")[2:]] == ["10000"] * 3


def test_purges_through_faults():
    """Each zone is cut off and each manager killed. No purge that was answered 200 is missing at a cache."""
    with cached_pages(18_000) as pages, ThreadPoolExecutor(5) as pool:
        editors = [
            pool.submit(pages.edit, zone, first=place * 6000, count=6000, connections=32, seconds=60)
            for place, zone in enumerate("abc")
        ]
        # Visitors bring pages back into the caches, also while they are being purged.
        visitors = [pool.submit(pages.visit, zone, 60, "busy") for zone in lab.DATA_ZONES]
        for zone in "abc":
            for pause, fault in (5, "cut"), (6, "heal"), (5, "kill"), (1, "start"):
                time.sleep(pause)
                lab.run(fault, zone)
        for visitor in visitors:
            visitor.result()
        answered = sum(editor.result() for editor in editors)
        pages.check_purged()
        check(answered > 10_000, f"more than 10,000 purges were answered 200 ({answered})")


def test_at_rest():
    """The bounds catch a manager that has grown or never sleeps, also on a machine of half the speed."""
    spread(4)
    # A heap that was under load keeps holes for as long as the process lives.
    for zone in "abc":
        lab.run("stop", zone)
        lab.run("start", zone)
        whole()

    def are_at_rest():
        rows = benchmark("idle", "20")[1:]
        assert len(rows) == 3
        return all(float(anonymous) < 12 and float(processor) < 5 for _, _, processor, anonymous in rows)

    within(120, "each manager uses less than 12 MiB of anonymous memory and 5 % of a core", are_at_rest)
