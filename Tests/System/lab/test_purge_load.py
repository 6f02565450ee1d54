"""No purge is lost under load. These tests need a release build."""

import time
from concurrent.futures import ThreadPoolExecutor

import lab
import pytest
from checks import check
from edited_pages import cached_pages
from three_zones import ThreeZones, run

pytestmark = [pytest.mark.full, pytest.mark.lab(ThreeZones())]


def test_many_purges():
    """Of 10,000 purges over 64 connections at each zone endpoint, none is lost."""
    done = run(lab.ROOT / "deploy/bench/door", "--purges-only")
    print(done.stdout)
    assert done.returncode == 0, done.stderr
    assert [row.split()[2] for row in done.stdout.splitlines()[2:]] == ["10000"] * 3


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
