"""Starts a lab with a release below the minimum feature level, and restarts all daemons with this version."""

from dataclasses import dataclass

import pytest
from labs import Flavour
from release import RELEASES, STOPPED
from stopped_upgrade import StoppedUpgrade


@dataclass
class BelowMinimum(Flavour):
    """--from replaces the commits."""

    commits: tuple = STOPPED

    def variants(self, options):
        return {each: BelowMinimum((each,)) for each in ([options.release] if options.release else self.commits)}

    def create(self, resources):
        return StoppedUpgrade(RELEASES[self.commits[0]], resources)


pytestmark = pytest.mark.full


def run(upgrade, steps):
    upgrade.run("start", *(name for name, applies in steps.items() if applies), "finish")


@pytest.mark.lab(BelowMinimum(), reusable=False)
def test_all_nodes(running_lab):
    """Every row, container and resource is kept, and no request fails, although some nodes start late."""
    release = running_lab.release
    steps = {
        "create_resources": release.has_level_7,
        "create_edge": release.has_level_8,
        "create_store": release.has_level_9,
        "create_tickets": release.has_level_11,
        "create_exports": release.has_level_11,
        "create_written_order": release.has_level_11,
        "upgrade_with_late_nodes": True,
        "change_tolerance": not release.has_level_11,
        "logs_are_encrypted": not release.has_level_7,
        "new_client_with_new_managers": True,
        "written_order_replaces_nothing": release.has_level_11,
        "issue_certificates": not release.has_level_7,
        "exports_still_work": release.has_level_11,
        "tickets_still_work": release.has_level_11,
        "store_still_works": release.has_level_9,
        "resources_still_work": release.has_level_7,
        "edge_still_works": release.has_level_8,
    }
    run(running_lab, steps)


@pytest.mark.lab(BelowMinimum(), reusable=False)
def test_manager_missing(running_lab):
    """Two new managers of three take the cluster over, and the third joins them later."""
    run(running_lab, {"create_edge": running_lab.release.has_level_8, "upgrade_without_witness": True})


@pytest.mark.lab(BelowMinimum(STOPPED[:1]), reusable=False)
def test_old_leader_left_running(running_lab):
    """A leader that was not stopped cannot hold the cluster below the minimum level."""
    run(running_lab, {"upgrade_around_old_leader": True})


@pytest.mark.lab(BelowMinimum(STOPPED[:1]), reusable=False)
def test_machine_upgrade(running_lab):
    """Neither the new command nor one new manager disturbs the old cluster. `--all-at-once` then upgrades it."""
    steps = {
        "create_edge": running_lab.release.has_level_8,
        "new_client_is_refused": True,
        "one_new_manager_stands_back": running_lab.release.has_level_7,
        "upgrade_by_command": True,
    }
    run(running_lab, steps)
