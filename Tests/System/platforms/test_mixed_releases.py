"""Zone a on Debian 12 and zone b on Debian 13, with the same Postgres."""

import os
import platform
from dataclasses import dataclass
from functools import partial

import cluster
import lab
import pytest
import roots
from checks import check, wait_until
from labs import Flavour

SHOP = lab.EXAMPLES / "shop"

# Programs that were built on Debian 13 do not run on 12, so the file is not collected there.
__test__ = platform.freedesktop_os_release().get("VERSION_CODENAME") == "bookworm"


@dataclass
class MixedReleases(Flavour):
    needs = ("postgres18",)

    def create(self, resources):
        os.environ["TERCET_LAB_POSTGRES"] = cluster.BINARIES[18]
        os.environ["TERCET_LAB_TIMINGS"] = "databaseFlapHoldSeconds: 0"
        lab.run("up", "--without-managers")
        # A zone keeps the root in which it was started.
        lab.run("crash", "b")
        roots.inside("trixie", lab.SCRIPT, "start", "b")
        lab.run("up")
        for zone in lab.DATA_ZONES:
            lab.run("exec", zone, str(SHOP / "build-image"))
        # Debian 12's pgBackRest does not know Postgres 18.
        file = lab.DIRECTORY / "stack.yml"
        file.write_text((SHOP / "stack.yml").read_text().partition("    backup:")[0])
        lab.tercet("deploy", "--stack", "shop", str(file))
        wait_until_replicated()


pytestmark = [pytest.mark.full, pytest.mark.lab(MixedReleases())]


def database():
    return lab.status()["databases"][0]


def wait_until_replicated():
    wait_until("the database is replicated", lambda: database()["replicated"] and database()["writable"], 120)


def request(zone, path, *options):
    url = f"http://{lab.address(zone)}:8080{path}"
    return lab.run("exec", "c", "curl", "--fail", "--silent", "--show-error", "--max-time", "5", *options, url)


def write(zone, text):
    wait_until(f"'{text}' is written through zone {zone}", lambda: request(zone, f"/add?text={text}", "--data", ""), 30)


def shows(zone, *texts):
    page = request(zone, "/")
    return all(text in page for text in texts)


def test_collation_versions():
    """The secondary has another C library than the primary, which the status reports."""
    glibc = {zone: lab.run("exec", zone, "getconf", "GNU_LIBC_VERSION").split()[1] for zone in lab.DATA_ZONES}
    state = database()
    text = f"glibc {glibc[state['secondary']]}, not {glibc[state['primary']]}"
    wait_until(f"a problem says '{text}'", lambda: any(text in each for each in lab.status()["problems"]), 30)


def test_traffic_and_failover():
    """Requests and the database move in both directions, planned and after a zone's loss."""
    releases = [lab.run("exec", zone, "cat", "/etc/debian_version")[:2] for zone in lab.DATA_ZONES]
    check(releases == ["12", "13"], f"the zones run Debian 12 and 13 (found: {releases})")
    for zone in lab.DATA_ZONES:
        other = lab.other(zone)
        lab.tercet("drain", zone)
        check(database()["primary"] == other, f"the primary is in zone {other}")
        write(zone, f"drained-{zone}")
        check(f"in zone {other}" in request(zone, "/"), f"zone {zone} passes requests to zone {other}")
        lab.tercet("activate", zone)
        wait_until_replicated()
    for zone in lab.DATA_ZONES:
        check(database()["primary"] == zone, f"the primary is in zone {zone}")
        lab.cut(zone)
        write(lab.other(zone), f"cut-{zone}")
        lab.run("heal")
        wait_until_replicated()
    for zone in lab.DATA_ZONES:
        wait_until(f"zone {zone} shows all entries", partial(shows, zone, "drained-a", "drained-b", "cut-a", "cut-b"))
