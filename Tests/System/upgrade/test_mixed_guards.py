"""The guards of an ingress while the managers are upgraded one at a time."""

import os
from unittest.mock import patch

import lab
import pytest
import servers
from checks import check, wait_until
from labs import Flavour
from release import CURRENT, FIRST_WITH_INGRESS, RELEASES, using
from timing import throughout, within
from upgrade_steps import restart

RELEASE = RELEASES[FIRST_WITH_INGRESS]
ADDRESS = lab.host(80)
STACK = f"""
services: {{web: {{image: 'example/shop:1', ports: ['8080:8080'], deploy: {{mode: global}}}}}}
x-ingress: {{address: {ADDRESS}/24}}
"""


class ReleasedIngress(Flavour):
    def create(self, resources):
        RELEASE.provide()
        with using(RELEASE.programs), patch.dict(os.environ, TERCET_LAB_ENCRYPTION="no"):
            lab.run("up")
            for zone in lab.DATA_ZONES:
                lab.run("exec", zone, str(lab.EXAMPLES / "shop/build-image"))
            (lab.DIRECTORY / "front.yml").write_text(STACK)
            lab.tercet("deploy", "--stack", "front", str(lab.DIRECTORY / "front.yml"))


def holders():
    return [zone for zone in lab.DATA_ZONES if f" {ADDRESS}/" in lab.run("exec", zone, "ip", "address")]


def runs_guard(zone, programs):
    guard = servers.process(zone, "--full", "guard-ingress")
    return os.path.samefile(f"/proc/{guard}/exe", programs / "tercetd")


def check_outlives_managers(holder, programs):
    """Each of the other guards has to keep it alone."""
    for zone in "abc":
        lab.run("kill", zone)
    for zone in lab.other(holder), "c":
        lab.run("cut", holder, zone)
        throughout(3, f"{holder} keeps the address without managers and {zone}", lambda: holders() == [holder])
        lab.run("heal")
    for zone in holder, lab.other(holder), "c":
        with using(programs[zone]):
            lab.run("manager", zone, "start")
    wait_until("the cluster has a leader", lambda: lab.status()["isCurrent"])


@pytest.mark.full
@pytest.mark.lab(ReleasedIngress(), reusable=False)
def test_mixed_guards():
    """An old holder asks a new guard, and a new holder an old one. In the end all use keys, and the address expires."""
    (holder,) = holders()
    programs = dict.fromkeys("abc", RELEASE.programs)
    for zone in "c", holder, lab.other(holder):
        programs[zone] = CURRENT
        restart(zone, CURRENT)
        within(15, f"the guard of {zone} is replaced", lambda zone=zone: runs_guard(zone, CURRENT))
        if zone == lab.other(holder):
            within(30, "each guard has two keys", lambda: all(keys(each) == 2 for each in "abc"))
        else:
            check(not any(map(keys, "abc")) and not expires(holder), "nothing is in use that the release lacks")
        check_outlives_managers(holder, programs)
    check(holders() == [holder] and expires(holder), "the address has stayed, and has a lifetime")


def keys(zone):
    return int(lab.run("exec", zone, "grep", "-c", "^key ", "/run/tercet/ingress/plan", exit_codes=(0, 1)))


def expires(zone):
    return "dynamic" in lab.run("exec", zone, "ip", "address", "show", "to", ADDRESS)
