"""No slow leak: a year's work in 40 minutes, on managers that never restart."""

import os
import time

import footprint
import lab
import pytest
import usage
from checks import check, say, step
from shop_cluster import SHOP, Shop, stack_file, wait_until_healthy
from tls_proxy import deploy_proxy
from workload import Workload

pytestmark = pytest.mark.full

FULL_ROUNDS = 40
# Fewer rounds only try the workload out: the quantities have not levelled off by then.
ROUNDS = int(os.environ.get("TERCET_SOAK_ROUNDS", FULL_ROUNDS))
SHORTEST_ROUND_SECONDS = 60
A_YEAR = {"deploys": 1_000, "job runs": 2_000, "purges": 1_000_000, "backups": 100, "failovers": 8}


class BusyShop(Shop):
    def create(self, resources):
        # A year's failovers come within minutes of each other.
        os.environ["TERCET_LAB_TIMINGS"] = "databaseFlapHoldSeconds: 0"
        super().create(resources)
        # A retention in days would not expire any backup of this run.
        backup = "    backup:\n      retention: 2\n      full_every: 0d\n      drill: never\n"
        text = (SHOP / "stack.yml").read_text().replace("    backup:\n", backup)
        check(backup in text, "the shop keeps two backups")
        lab.tercet("deploy", "--stack", "shop", stack_file(text))
        deploy_proxy()


def managers():
    return [(each.pid, each.started) for each in (usage.manager(usage.processes(zone)) for zone in "abc")]


def test_rule_finds_a_leak():
    """One file in every other round is a leak, and so is 3 kB a job run. A full history or a spike is not."""
    files, memory = footprint.Quantity("files", 3), footprint.Quantity("memory", footprint.MIB, True)
    assert not files.levels_off([40 + number // 2 for number in range(40)])
    assert files.levels_off([40] * 39 + [90])
    assert not memory.levels_off([(10 << 20) + 156_000 * number for number in range(40)])
    assert memory.levels_off([(10 << 20) + 500_000 * min(number, 20) for number in range(40)])


@pytest.mark.lab(BusyShop(), reusable=False)
def test_a_year_of_work():
    """Memory, open files, threads, processes, rules, HAProxy's old workers and disk use level off."""
    check(ROUNDS >= 4, "TERCET_SOAK_ROUNDS gives each quarter a round")
    workload, samples, first_managers, began = Workload(), [], managers(), time.monotonic()
    try:
        for number in range(ROUNDS):
            step(f"round {number + 1} of {ROUNDS}")
            workload.run_round(number)
            time.sleep(max(0, began + (number + 1) * SHORTEST_ROUND_SECONDS - time.monotonic()))
            samples.append(footprint.measure())
            check(managers() == first_managers, "no manager has restarted")
    finally:
        counts = ", ".join(f"{count:,} {name}" for name, count in workload.counts.most_common())
        print(f"\n{len(samples)} rounds in {(time.monotonic() - began) / 60:.0f} min: {counts}")
        print(footprint.judge(samples)[0] if len(samples) >= 4 else "")
    wait_until_healthy()
    if ROUNDS < FULL_ROUNDS:
        say("this was a trial, too short for a verdict")
        return
    check(all(workload.counts[name] >= count for name, count in A_YEAR.items()), f"it has reached {A_YEAR}")
    growing = footprint.judge(samples)[1]
    check(not growing, f"every quantity has levelled off (growing: {'; '.join(growing) or 'none'})")
