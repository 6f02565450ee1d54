"""Jobs that run at a deployment, on a schedule, or on command."""

import json
import shutil
import time
from collections import Counter
from contextlib import contextmanager

import cluster
import lab
import pytest
from checks import say
from shop_cluster import stack_file
from three_zones import ThreeZones, all_managers, deploy, remove, whole
from timing import within

pytestmark = pytest.mark.lab(ThreeZones())

# Each container leaves a file here that is named after its task, which shows what really started.
STARTS = lab.DIRECTORY / "starts"
ONE_OFF = """
services:
  cron: {image: "crazymax/swarm-cronjob:latest", environment: [TZ=Europe/Berlin]}
  migrate:
    image: example/shop:1
    entrypoint: [busybox, echo, migrated]
    healthcheck: {disable: true}
    deploy: {mode: global-job}
  pack:
    image: example/shop:1
    entrypoint: [busybox, sh, -c, "echo packing; exit 3"]
    healthcheck: {disable: true}
    deploy: {replicas: 0, labels: [swarm.cronjob.enable=true, swarm.cronjob.schedule=0 4 29 2 *]}
"""


def history(job):
    return [json.loads(line) for line in lab.tercet("job", "history", f"jobs/{job}", "--json").splitlines()]


@pytest.mark.full
def test_job_commands():
    """One-off jobs run at the deployment. A failure shows in the status and the logs."""
    file = stack_file(ONE_OFF)
    deploy("jobs", file)
    (migration,) = history("migrate")
    assert migration["state"] == "succeeded" and [task["node"] for task in migration["tasks"]] == ["a", "b"]
    assert "swarm-cronjob is unnecessary" in cluster.tercet("plan", "--stack", "jobs", file).stderr

    assert "exit code 3" in cluster.tercet("job", "run", "jobs/pack", "--timeout", "30s", exit_codes=(1,)).stderr
    assert any(each.startswith("job jobs/pack: run 1 failed") for each in lab.status()["problems"])
    logs = lab.tercet("job", "logs", "jobs/pack")
    assert len(logs.splitlines()) == 1 and logs.endswith("packing\n")
    listing = lab.tercet("job", "ls", "jobs")
    assert len(listing.splitlines()) == 3 and "0 4 29 2 * (Europe/Berlin)" in listing
    remove("jobs")


def test_schedule():
    """A job that is due every 5 s starts once or is recorded, through a leader's death."""
    with ticking():
        kill_leader()
        wait_for_success("slow")
        wait_for_success("tick")


@pytest.mark.full
def test_schedule_through_many_faults():
    """The same through four deaths, cuts of every zone, and the loss of all managers."""
    with ticking():
        for _ in range(4):
            kill_leader()
        for zone in "bac":
            cut(zone)
        all_managers("kill")
        time.sleep(12)  # The outage has to span due times.
        all_managers("start")
        wait_for_start("tick")
        assert "missed" in [run["state"] for run in history("tick")]


def scheduled(name, seconds, skips, constraints):
    labels = ["enable=true", "schedule=*/5 * * * * *", f"skip-running={json.dumps(skips)}"]
    return {
        "image": "example/shop:1",
        "user": "0",
        "entrypoint": ["busybox", "sh", "-c", f"busybox mktemp /starts/{name}.$$TASK.XXXXXX; busybox sleep {seconds}"],
        "environment": ["TASK={{.Task.ID}}"],
        "healthcheck": {"disable": True},
        "stop_signal": "SIGKILL",
        "volumes": [f"{STARTS}:/starts"],
        "deploy": {
            "replicas": 0,
            "placement": {"constraints": constraints},
            "labels": [*(f"swarm.cronjob.{each}" for each in labels), "tercet.movable=true"],
        },
    }


@contextmanager
def ticking():
    """The job `tick` runs anywhere. `slow` runs in zone b, for longer than its interval."""
    STARTS.mkdir()
    services = {"tick": scheduled("tick", 0, False, []), "slow": scheduled("slow", 7, True, ["node.zone == b"])}
    deploy("jobs", stack_file(json.dumps({"services": services})))
    wait_for_start("tick")
    yield
    for job in services:
        check_records(job)
    remove("jobs")
    shutil.rmtree(STARTS)
    whole(90)


def starts(job):
    return [file.name.split(".")[1] for file in STARTS.glob(f"{job}.*")]


def wait_for_start(job):
    before = len(starts(job))
    within(45, f"{job} starts", lambda: len(starts(job)) > before)


def wait_for_success(job):
    within(45, f"a run of {job} succeeds", lambda: "succeeded" in [run["state"] for run in history(job)])


def kill_leader():
    leader = {}
    within(30, "there is a leader", lambda: leader.update(lab.status().get("leader", {})) or leader)
    # Around a due time, when its entries are on their way.
    time.sleep((4.9 - time.time()) % 5)
    lab.run("kill", leader["name"])
    wait_for_start("tick")
    lab.run("start", leader["name"])


def cut(zone):
    def is_skipped():
        return [run["state"] for run in history("slow")[-2:]] == ["running", "skipped"]

    if zone == "b":
        wait_for_start("slow")
    lab.cut(zone)
    for _ in range(2):
        wait_for_start("tick")
    if zone == "b":
        within(10, "the run in the cut zone makes the next one skip", is_skipped)
    lab.run("heal")
    wait_for_start("slow")


def check_records(job):
    started, runs = starts(job), history(job)
    due = [each for run in runs for each in range(run["dueMilliseconds"], run["lastDueMilliseconds"] + 1, 5000)]
    assert due == list(range(due[0], due[-1] + 1, 5000)), "each due time has one record"
    assert due[-1] / 1000 > time.time() - 15, "the records reach the present"
    assert len(set(started)) == len(started), "no task started twice"
    assert all(len(run["tasks"]) <= 1 for run in runs), "no due time has two tasks"
    assert set(started) <= {task["id"] for run in runs for task in run["tasks"]}, "every start has a record"
    succeeded = {task["id"] for run in runs if run["state"] == "succeeded" for task in run["tasks"]}
    assert succeeded and succeeded <= set(starts(job)), "every success had a start"
    say(f"{job}: {len(due)} due times, {len(started)} starts; records: {dict(Counter(run['state'] for run in runs))}")
