"""The Plone example at the default tolerance, under faults that end within it."""

import lab
import pytest
import stack
from checks import check, say, step
from faults import check_still_running, running_containers
from load import Load
from sites import Plone

FAULTS = [
    *(("cut", zone, seconds) for seconds in (1, 2, 3.5) for zone in "abc"),
    *(("pause", zone, seconds) for seconds in (1, 2.5, 4) for zone in "abc"),
    ("cut", "a", 4),
    ("cut", "b", 4),
]


@pytest.mark.full
@pytest.mark.lab(Plone(tolerance=lab.DEFAULT_TOLERANCE))
def test_pauses_and_cuts():
    """Twenty pauses and cuts of 1 to 4 s fail no request, restart no container and leave the primary where it is."""
    with Load() as load:
        load.read_cached()
        load.read_uncached(pause=1)
        for zone in lab.DATA_ZONES:
            load.read_uncached(zone, pause=1)
            load.search(zone, pause=1)
            load.edit(zone, pause=1)
        load.wait_for_requests(2)
        epoch = stack.database()["epoch"]
        # Jobs end by themselves.
        containers = {each for each in running_containers() if "_search-repair" not in each and "_pack" not in each}
        for fault, zone, seconds in FAULTS:
            step(f"{fault} {zone} for {seconds} s")
            lab.run(fault, zone, "--for", str(seconds))
            load.wait_for_requests(2)
            load.check_no_errors()
            check_still_running(containers)
            check(stack.database()["epoch"] == epoch, "the database has kept its primary and its secondary")
            # Without a secondary, the next fault could not cause a failover.
            stack.wait_until_healthy()
    for user in load.users:
        say(f"{user.name}: the slowest took {max(each.ended - each.began for each in user.attempts):.2f} s")
    load.check_no_errors()
    check_still_running(containers)
    for zone in lab.DATA_ZONES:
        load.check_edits_kept(zone)
