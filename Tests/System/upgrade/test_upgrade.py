"""Starts a lab with a release's programs, and upgrades one node at a time under inserts. Each step is a test."""

from dataclasses import dataclass

import pytest
from checks import Failure
from inserts import Inserts
from labs import Flavour
from release import CURRENT, LAST_WITHOUT_SETTINGS, RELEASES, has_programs, using
from upgrade_steps import Upgrade

STEPS_TO_SETTINGS = (
    "start",
    "create_resources",
    "create_edge",
    "upgrade_worker",
    "upgrade_witness",
    "upgrade_secondary",
    "downgrade_secondary",
    "tolerance_is_refused",
    "upgrade_primary",
    "change_tolerance",
    "finish",
)


@dataclass
class Released(Flavour):
    """Without a commit, it has the release of --from. Without steps, it has all that apply to the release."""

    commit: str = ""
    steps: tuple = ()

    def variants(self, options):
        return {"": Released(self.commit or options.release, self.steps)}

    def create(self, resources):
        release = RELEASES[self.commit]
        if not has_programs(CURRENT):
            raise Failure(f"{CURRENT} lacks tercet or tercetd; run deploy/build, or set TERCET_BIN")
        release.provide()
        resources.enter_context(using(release.programs))
        return Upgrade(release, resources.enter_context(Inserts()), only=self.steps)


def pytest_generate_tests(metafunc):
    if "step" in metafunc.fixturenames:
        metafunc.parametrize("step", Upgrade.steps(RELEASES[metafunc.config.option.release]))


@pytest.fixture(scope="module")
def unfinished():
    """The step that has failed, if any. A new lab would only fail there again."""
    return []


@pytest.mark.full
@pytest.mark.lab(Released())
def test_upgrade(running_lab, unfinished, step):
    if unfinished:
        pytest.fail(f"not run, because the step {unfinished[0]} has failed", pytrace=False)
    unfinished.append(step)
    running_lab.run_through(step)
    unfinished.clear()


@pytest.mark.full
@pytest.mark.lab(Released(LAST_WITHOUT_SETTINGS, STEPS_TO_SETTINGS), reusable=False)
def test_settings_wait_for_last_manager(running_lab):
    """The feature level and the tolerance stay until the last manager is upgraded. Then new guards outlast a cut."""
    running_lab.run_through("finish")
