"""Slow disks, lossy links and starved zones: the cluster works on, and the status names the cause."""

from contextlib import ExitStack

import cluster
import lab
import pytest
from checks import check
from drill import Postgres, case, wait_for_end
from faults import during
from timing import throughout, within

pytestmark = pytest.mark.full


class BothTolerances(Postgres):
    def variants(self, options):
        version = options.postgres or self.version
        tolerances = lab.DEFAULT_TOLERANCE, lab.SHORTEST_TOLERANCE
        return {each: Postgres(tolerance=each, shared=True, version=version) for each in tolerances}


def wait_until_named(code, nodes):
    def are_named():
        return {each.get("node") for each in cluster.status()["problemDetails"] if each["code"] == code} == set(nodes)

    within(60, f"the status has {code} for {', '.join(nodes)}, and for no other node", are_named, interval=1)
    check("No problems." not in cluster.tercet("status").stdout, "its text does not deny that")


@pytest.mark.lab(BothTolerances())
def test_slow_disks(drill):
    """With 600 ms for every manager's fsync, the leader is slow but stays, and the database counts as writable."""
    terms, codes = set(), set()

    def change_and_observe():
        cluster.tercet("node", "label", "c", f"writes={len(drill.inserts.writes())}")
        status = cluster.status()
        terms.add(status["term"])
        codes.update(each["code"] for each in status["problemDetails"])
        return drill.keeps_writing()

    with ExitStack() as faults:
        # The leader's disk is the last. It would rightly hand over if it were the only slow one.
        for zone in "abc":
            faults.enter_context(during(f"fsync {zone} 600", f"fsync {zone} 0"))
        terms.add(cluster.status()["term"])
        throughout(20, "the log takes changes, and the database takes writes", change_and_observe)
        check(len(terms) == 1, f"there was no election (terms: {sorted(terms)}; problems: {sorted(codes)})")
        check("database_not_writable" not in codes, "the status never called the database unwritable")
        wait_until_named("disk_slow", "abc")
    drill.check_undisturbed()
    wait_for_end("disk_slow", 45)


SLOWNESS = {
    "packet_loss": [(f"link {link} --loss 20", f"link {link}") for link in ("a b", "b a", "b c", "c b")],
    "node_starved": [("starve b 1", "relieve b")],
}


@case(tolerance=lab.DEFAULT_TOLERANCE, shared=True)
@pytest.mark.parametrize("code", SLOWNESS)
def test_status_names_slowness(drill, code):
    with ExitStack() as faults:
        for fault, repair in SLOWNESS[code]:
            faults.enter_context(during(fault, repair))
        wait_until_named(code, "b")
    wait_for_end(code, 45)
    drill.check_no_failover()
