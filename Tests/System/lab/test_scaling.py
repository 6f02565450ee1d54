"""`tercet scale`, as Docker shows it."""

import lab
import pytest
from shop_caches import curl
from three_zones import ThreeZones, running, scale, shop_counts, spread
from timing import within

pytestmark = pytest.mark.lab(ThreeZones())


def test_scale_up():
    """The command returns when the containers run, half of them in each data zone."""
    spread()
    scale(4)
    assert shop_counts() == [2, 2]


@pytest.mark.full
def test_scale_down():
    """The containers that stay are untouched."""
    spread(4)
    before = running("shop_web")
    scale(2)
    within(30, "two containers are left", lambda: sum(shop_counts()) == 2)
    assert set(running("shop_web")) <= set(before)


@pytest.mark.full
def test_single_task():
    """Both zones serve its page."""
    scale(1)
    within(30, "one container is left", lambda: sum(shop_counts()) == 1)
    for zone in lab.DATA_ZONES:
        assert curl(zone, "http://127.0.0.1:8080/ok") == "200"
    scale(2)
