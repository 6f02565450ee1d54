"""Changes while a zone is cut off."""

import re
import time

import cluster
import lab
import pytest
from checks import wait_until
from drill import check_seconds
from shop_caches import curl, endpoint
from three_zones import ThreeZones, desired, running, shop_counts, spread, whole
from timing import within

pytestmark = pytest.mark.lab(ThreeZones())


def check_refuses(zone):
    cluster.tercet("scale", "shop/web=6", zone=zone, exit_codes=(5,))
    answer = curl(zone, "--request", "PURGE", f"{endpoint(zone)}/page", show="%{http_code} %header{retry-after}")
    assert re.fullmatch("503 .+", answer)


@pytest.mark.full
def test_leader_cut():
    """Another manager accepts a change within 3 s and carries it out. The former leader learns of it after healing."""
    spread()
    within(30, "the witness leads", lambda: lab.status().get("leader", {}).get("zone") == "c")
    began = lab.cut("c")
    # The time that containers take to start depends on the machine.
    cluster.tercet("scale", "--detach", "shop/web=4", zone="a")
    check_seconds(time.monotonic() - began, 3, "the change is accepted")
    wait_until("four containers run", lambda: sum(shop_counts()) == 4)
    check_refuses("c")

    lab.run("heal")
    assert desired(whole(90))["shop/web"] == 4
    within(
        10, "zone c knows", lambda: (status := cluster.status("c")).get("leader") and desired(status)["shop/web"] == 4
    )


def test_data_zone_cut():
    """The zone refuses changes, and its containers run on."""
    scale_without_zone_b()


@pytest.mark.full
def test_rebalancing_after_cut():
    """The zone gets its share again after healing."""
    scale_without_zone_b()
    wait_until("each zone has two containers", lambda: shop_counts() == [2, 2], 120)


def scale_without_zone_b():
    spread()
    before = running("shop_web", "b")
    lab.cut("b")
    check_refuses("b")
    cluster.tercet("scale", "shop/web=4", zone="a")
    wait_until("four containers run in zone a", lambda: shop_counts()[0] == 4)
    assert running("shop_web", "b") == before

    lab.run("heal")
    whole(90)
