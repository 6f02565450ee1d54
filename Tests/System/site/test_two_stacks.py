"""The Plone example in cookieplone's layout: Traefik and the ingress in one stack, the site in another."""

import time
from dataclasses import dataclass

import lab
import pytest
import stack
import walkthrough
from checks import check, wait_until
from labs import Flavour
from load import Load
from zone_loss import outage_seconds

OUTAGE_LIMIT_SECONDS = 5
# Longer than a lost node's tasks take to be replaced.
CUT_SECONDS = 7

SITE_SERVICES = [
    "varnish",
    "purger",
    "backend",
    "pack",
    "search-repair",
    "search-repair-b",
    "db",
    "solr-leader",
    "solr-follower",
]
NETWORKS = "networks: {search: {name: plone-search}}\n"
TRAEFIK = f"""
services: {{{", ".join(f"{name}: !reset null" for name in SITE_SERVICES)}}}
secrets: !reset null
configs: !reset null
x-databases: !reset null
x-purger: !reset null
"""
SITE = """
services: {traefik: !reset null}
x-ingress: !reset null
x-certificates: !reset null
"""


def deploy(name, override, *others):
    file = lab.DIRECTORY / f"{name}.override.yml"
    file.write_text(override + NETWORKS)
    files = [stack.EXAMPLE / "stack.yml", file, *others]
    lab.show("exec", "c", "tercet", "deploy", *(word for each in files for word in ("-c", str(each))), name)


@dataclass
class TwoStacks(Flavour):
    needs = ("site",)

    def create(self, resources):
        stack.prepare()
        deploy("traefik", TRAEFIK, stack.EXAMPLE / "lab.yml")
        deploy("plone", SITE)
        stack.wait_until_healthy()
        walkthrough.wait_until_served()
        return Load(is_impatient=True)


pytestmark = [pytest.mark.full, pytest.mark.lab(TwoStacks())]


def ingress():
    return lab.status()["ingresses"][0]


# By the place of the address. A role alone cuts its zone off, `-` cuts a link, and `>` one direction of a link.
CUTS = {
    "with_secondary": ["primary", "primary-secondary", "primary>secondary", "secondary>witness", "witness>secondary"],
    "with_primary": ["primary", "witness", "primary-secondary", "primary-witness", "witness>primary"],
}


@pytest.mark.parametrize(("holder", "cut"), [(holder, cut) for holder, cuts in CUTS.items() for cut in cuts])
def test_single_cut(running_lab, holder, cut):
    """Readers and editors who know only the site's name are served again within 5 s."""
    load, primary = running_lab, stack.database()["primary"]
    zones = {"primary": primary, "secondary": lab.other(primary), "witness": "c"}
    wait_until("both zones are fit", lambda: not any("obstacle" in each for each in ingress()["nodes"]))
    lab.tercet("ingress", "move", "traefik", zones[holder.removeprefix("with_")])
    load.users.clear()
    try:
        with load:
            users = [load.read_cached(), load.read_uncached(pause=0.7), load.edit(pause=0.5)]
            load.wait_for_requests(2)
            ends = [zones[role] for role in cut.replace(">", "-").split("-")]
            lab.run("cut", *ends, *(["--one-way"] if ">" in cut else []))
            cut_at = time.monotonic()
            time.sleep(CUT_SECONDS)
            load.wait_for_requests(2)
    finally:
        lab.run("heal")
    outages = {user.name: outage_seconds(user, cut_at) for user in users}
    stack.wait_until_healthy()
    for name, seconds in outages.items():
        check(seconds < OUTAGE_LIMIT_SECONDS, f"{name} within {OUTAGE_LIMIT_SECONDS} s of the cut ({seconds:.2f} s)")
    load.check_edits_kept(primary)
