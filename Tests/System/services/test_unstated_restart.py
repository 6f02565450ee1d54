"""A service of a Compose file that has neither `restart` nor `deploy`."""

import json

import lab
import pytest
from checks import check
from labs import Flavour
from timing import throughout, within
from volume_stacks import IMAGE, tercet

pytestmark = [pytest.mark.full, pytest.mark.lab(Flavour(), reusable=False)]


def deploy(**loader):
    services = {
        "loader": {"image": IMAGE, "command": ["sh", "-c", "echo loaded; busybox sleep 2"]} | loader,
        "worker": {"image": IMAGE, "command": ["sh", "-c", "trap 'exit 0' TERM; busybox sleep 3600 & wait"]},
    }
    file = lab.DIRECTORY / "habits.yml"
    file.write_text(json.dumps({"services": services}))
    tercet("deploy", "--stack", "habits", file, "--detach")


def tasks(name):
    services = json.loads(lab.tercet("ps", "habits", "--json"))["services"]
    return next(each for each in services if each["name"] == f"habits/{name}")["tasks"]


def asking():
    return [each["subject"] for each in lab.status()["problemDetails"] if each["code"] == "restart_unstated"]


def test_loader_runs_once(running_lab):
    lab.run("up")
    for zone in lab.DATA_ZONES:
        lab.run("exec", zone, str(lab.EXAMPLES / "shop/build-image"))
    deploy()
    within(60, "the status asks for `restart`", lambda: asking() == ["habits/loader"], interval=1)
    first = tasks("loader")[0]["id"]
    throughout(8, "the loader is not started again", lambda: [each["id"] for each in tasks("loader")] == [first], 1)

    (worker,) = tasks("worker")
    lab.crash(worker["node"])
    lab.run("boot", worker["node"])

    def is_back():
        return any(each["id"] != worker["id"] and each["phase"] == "serving" for each in tasks("worker"))

    within(90, "the worker runs again after its node's restart", is_back, interval=1)
    deploy(restart="always")
    within(30, "the loader runs again", lambda: tasks("loader")[-1]["id"] != first, interval=1)
    check(not asking(), "the problem has ended")
