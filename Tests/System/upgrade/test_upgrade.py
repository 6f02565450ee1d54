"""Starts a lab with the latest release, and upgrades one node at a time under inserts. Each step is a test."""

import pytest
from labs import Flavour
from release import LATEST, RELEASES
from rolling_upgrade import STEPS, RollingUpgrade


class Released(Flavour):
    def create(self, resources):
        return RollingUpgrade(RELEASES[LATEST], resources)


@pytest.fixture(scope="module")
def unfinished():
    """The step that has failed, if any. A new lab would only fail there again."""
    return []


@pytest.mark.full
@pytest.mark.lab(Released())
@pytest.mark.parametrize("step", STEPS)
def test_upgrade(running_lab, unfinished, step):
    if unfinished:
        pytest.fail(f"not run, because the step {unfinished[0]} has failed", pytrace=False)
    unfinished.append(step)
    running_lab.run_through(step)
    unfinished.clear()
