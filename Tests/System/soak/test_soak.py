"""No slow leak: a year's work in an hour, on managers that never restart. Needs 'deploy/install juicefs'."""

import json
import os
import time
from contextlib import ExitStack

import evidence
import footprint
import lab
import pytest
import usage
from checks import Failure, check, say, step, wait_until
from mount_footprint import instance_of_uploads
from shop_cluster import SHOP, Shop, stack_file, wait_until_healthy
from soak.verdict import ROUNDS_OF_A_YEAR, judge
from soak_clients import fill_request_ledger
from soak_stacks import EXPORTS, pool_override, sharing_override
from workload import PATIENCE_SECONDS, Workload

pytestmark = pytest.mark.full

# Fewer rounds only try the workload out: the quantities have not levelled off by then.
ROUNDS = int(os.environ.get("TERCET_SOAK_ROUNDS", ROUNDS_OF_A_YEAR))
SHORTEST_ROUND_SECONDS = 60
# A failed round fails the soak at its end, because the later measurements are still of use.
MOST_FAILED_ROUNDS = 3
A_YEAR = {
    "deploys": 960,
    "deploys of new images": 80,
    "job runs": 2_000,
    "purges": 1_000_000,
    "backups": 100,
    "failovers": 8,
    "received alerts": 120,
    "received heartbeats": 20,
    "connections that outlived a reload": 80,
    "database sessions that outlived a reload": 10,
    "uploads": 680,
    "uploads read in the other zone": 320,
    "uploads intact a round later": 660,
    "restarts with a shared volume": 8,
    "job runs with a shared volume": 8,
}


class BusyShop(Shop):
    def create(self, resources):
        # A year's failovers come within minutes of each other.
        os.environ["TERCET_LAB_TIMINGS"] = "databaseFlapHoldSeconds: 0"
        # The workload itself can stall a small machine for the lab's usual 600 ms.
        os.environ.setdefault("TERCET_LAB_TOLERANCE", "2s")
        super().create(resources)
        for zone in lab.DATA_ZONES:
            self.limit_ended_tasks(zone)
        # A retention in days would not expire any backup or export of this run.
        backup = "    backup:\n      retention: 2\n      full_every: 0d\n      drill: never\n"
        text = (SHOP / "stack.yml").read_text().replace("    backup:\n", backup)
        check(backup in text, "the shop keeps two backups")
        pool, sharing = (stack_file(json.dumps(each)) for each in (pool_override(), sharing_override()))
        lab.tercet("deploy", "-c", stack_file(text), "-c", pool, "-c", sharing, "shop")
        EXPORTS.mkdir()
        options = ["--passphrase-file", stack_file("the soak's passphrase\n"), "--retention", "3", "--drill", "never"]
        lab.tercet("cluster", "backup", "enable", f"/var/backups/{EXPORTS.name}", *options)
        lab.run("issuer", "up")
        fill_request_ledger("shop/web", replicas=2)

    def limit_ended_tasks(self, zone):
        """With the default budget, their records would fill the manager's memory only after the year."""
        file = lab.DIRECTORY / "cluster" / zone / "tercetd.yaml"
        text = file.read_text().replace("docker: {", f"docker: {{endedTaskLogBytes: {4 << 20}, ")
        check("endedTaskLogBytes" in text, f"node {zone} keeps 4 MiB of ended tasks")
        file.write_text(text)
        lab.run("stop", zone)
        lab.run("start", zone)
        wait_until_healthy()


def managers():
    return [(each.pid, each.started) for each in (usage.manager(usage.processes(zone)) for zone in "abc")]


def mounts():
    return [instance_of_uploads(zone).name for zone in lab.DATA_ZONES]


@pytest.mark.lab(BusyShop(), reusable=False)
def test_a_year_of_work():
    """Memory, open files, threads, processes, rules, images, records of removed stacks and disk use level off."""
    check(ROUNDS >= 1, "TERCET_SOAK_ROUNDS asks for a round")
    evidence.RUNS.mkdir(exist_ok=True)
    file = evidence.RUNS / time.strftime("soak-%Y%m%d-%H%M%S.jsonl")
    say(f"the measurements go to {file}")
    with ExitStack() as resources:
        workload, samples, failures = Workload(resources), [], []
        first_managers, first_mounts, began = managers(), mounts(), time.monotonic()

        @resources.callback
        def report():
            counts = ", ".join(f"{count:,} {name}" for name, count in workload.counts.most_common())
            print(f"\n{len(samples)} rounds in {(time.monotonic() - began) / 60:.0f} min: {counts}")
            print(judge(samples)[0] if samples else "", *failures, f"the measurements are in {file}", sep="\n")

        for number in range(ROUNDS):
            step(f"round {number + 1} of {ROUNDS}")
            try:
                workload.run_round(number)
            except Failure as failure:
                failures.append(f"round {number + 1} failed: {failure}")
                say(failures[-1])
                check(len(failures) <= MOST_FAILED_ROUNDS, "few rounds have failed")
            check(managers() == first_managers, "no manager has restarted")
            wait_until("the round is measured", lambda: samples.append(footprint.measure()) or True, PATIENCE_SECONDS)
            record = {"round": number + 1, "seconds": round(time.monotonic() - began), "counts": dict(workload.counts)}
            with file.open("a") as stream:
                print(json.dumps(record | {"sample": samples[-1]}), file=stream)
            time.sleep(max(0, began + (number + 1) * SHORTEST_ROUND_SECONDS - time.monotonic()))
        check(not failures, "no round has failed")
        check(mounts() == first_mounts, "no mount of the uploads has restarted, which would hide its leaks")
        wait_until_healthy()
    if ROUNDS < ROUNDS_OF_A_YEAR:
        say("this was a trial, too short for a verdict")
        return
    growing = judge(samples)[1]
    check(not growing, f"every quantity has levelled off (growing: {'; '.join(growing) or 'none'})")
    check(all(workload.counts[name] >= count for name, count in A_YEAR.items()), f"it has reached {A_YEAR}")
