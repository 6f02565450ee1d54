"""A planned switchover of the shop's database."""

import time

import lab
import pytest
from drill import check_seconds
from inserts import Inserts
from three_zones import ThreeZones, whole
from timing import within


@pytest.mark.lab(ThreeZones())
def test_promote_under_inserts():
    """There and back: no acknowledged row is lost, and never two servers take writes."""

    def wait_for_rows(server):
        now = time.monotonic()
        within(20, f"{server} acknowledges rows", lambda: len(inserts.writes(server, now)) > 20)

    for old, new in "ab", "ba":
        with Inserts() as inserts:
            inserts.start(old)
            wait_for_rows(old)
            began = time.monotonic()
            lab.tercet("promote", "shop")
            check_seconds(time.monotonic() - began, 20, "the command returns")
            wait_for_rows(new)
        assert whole()["databases"][0]["secondary"] == old
        inserts.check_none_lost(new)
        inserts.check_one_primary()
