"""The state that a deploy keeps, and the state that a refused deploy must not leave."""

import json

import cluster
import engines
import lab
import pytest
from checks import check, step
from engines import WORK, Engines, document

pytestmark = [pytest.mark.full, pytest.mark.lab(Engines())]

IMAGE = "redeploys/web:1"
MEBIBYTE = 1 << 20


def write(stack, deploy=None, **sections):
    web = {"image": IMAGE, "command": "httpd -f -p 8000 -h /", "stop_signal": "SIGKILL", "deploy": deploy or {}}
    file = WORK / f"{stack}.yml"
    file.write_text(json.dumps({"name": stack, "services": {"web": web}, **sections}))
    return str(file), "--resolve-image", "never"


def tasks():
    (web,) = document("ps", "scaled")["services"]
    return {task["id"] for task in web["tasks"] if task["phase"] == "serving"}


def wanted():
    return document("ps", "scaled")["services"][0]["wanted"]


def test_manual_scale(running_lab):
    """An operator scales a service between the deploys of a pipeline."""
    for zone in lab.DATA_ZONES:
        engines.build(zone, IMAGE, "scaled")
    cluster.tercet("deploy", *write("scaled"))
    cluster.tercet("scale", "scaled/web=3")
    running = tasks()

    step("a file without replicas")
    cluster.tercet("deploy", *write("scaled"))
    check(wanted() == 3 and tasks() == running, "the scale stays, with its tasks")
    cluster.tercet("plan", *write("scaled"))

    step("a file with replicas")
    file = write("scaled", {"replicas": 2})
    undoing = "undoes the manual scale to 3"
    check(undoing in cluster.tercet("plan", *file, exit_codes=(2,)).stdout, "the plan says that it undoes the scale")
    check(undoing in cluster.tercet("deploy", *file).stderr, "the deploy says so too")
    check(wanted() == 2 and len(tasks() & running) == 2, "two of the tasks stay")

    step("replicas is deleted from the file, and a scale to 0")
    check("undoes" not in cluster.tercet("deploy", *write("scaled")).stderr and wanted() == 1, "one task is left")
    cluster.tercet("scale", "scaled/web=0")
    check("scale to 0" in cluster.tercet("deploy", *write("scaled")).stderr and wanted() == 1, "one task runs again")
    engines.remove("scaled")


def test_refused_uploads(running_lab):
    """A deploy whose secrets and configs exceed the cluster's limit blocks no other secret."""
    for zone in lab.DATA_ZONES:
        engines.build(zone, IMAGE, "large")
    large, small = WORK / "large", WORK / "small"
    large.write_text("x" * MEBIBYTE)
    small.write_text("nine byte")
    for name in "first", "second":
        cluster.tercet("secret", "create", name, str(large))
    secrets = {f"s{number}": {"file": str(large)} for number in range(16)}
    configs = {f"c{number}": {"file": str(large)} for number in range(15)}
    refusal = cluster.tercet("deploy", *write("large", secrets=secrets, configs=configs), exit_codes=(1,)).stderr
    check("32 MiB" in refusal, "the deploy is refused for its size")
    cluster.tercet("secret", "create", "small", str(small))
    for name in "first", "second", "small":
        cluster.tercet("secret", "remove", name)
