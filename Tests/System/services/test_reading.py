"""The commands that show what is deployed."""

import json

import cluster
import engines
import lab
import pytest
from checks import check, step, wait_until
from engines import WORK, Engines, document

pytestmark = [pytest.mark.full, pytest.mark.lab(Engines())]

IMAGES = "reading/web:1", "reading/worker:1"
COMMAND = "httpd -f -p 8000 -h /"


def write(name, content):
    (WORK / name).write_text(content if isinstance(content, str) else json.dumps(content))
    return str(WORK / name)


def run(*arguments):
    return cluster.tercet(*arguments, exit_codes=(0, 1, 2, 64))


def test_reading(running_lab):
    """An operator lists, inspects and plans a stack, with some typing errors."""
    for image in IMAGES:
        for zone in lab.DATA_ZONES:
            engines.build(zone, image, "reading")
    web = {"image": IMAGES[0], "command": COMMAND, "stop_signal": "SIGKILL", "ports": ["9090:8000"]}
    worker = {"image": IMAGES[1], "command": COMMAND, "stop_signal": "SIGKILL"}
    services = {"web": web | {"environment": {"TOKEN": "hush"}, "configs": ["page"]}, "worker": worker}
    configs = {"page": {"file": write("page", "first\n")}}
    file = write("reading.yml", {"name": "reading", "services": services, "configs": configs})
    cluster.tercet("deploy", file, "--resolve-image", "never")

    step("one service, a misspelled stack and a refused plan")
    tasks, misspelled = run("ps", "reading/web"), run("ps", "raeding")
    rival = run("plan", write("rival.yml", {"name": "rival", "services": {"web": web}}), "--resolve-image", "never")
    assert "The cluster would refuse this" in rival.stdout
    assert {
        "tasks": [line.split()[0] for line in tasks.stdout.splitlines()[1:]],
        "misspelled": (misspelled.returncode, "did you mean reading?" in misspelled.stderr),
        "plan": rival.returncode,
    } == {"tasks": ["reading/web.1"], "misspelled": (1, True), "plan": 1}

    step("lists")
    (stack,) = [each for each in document("ls")["stacks"] if each["name"] == "reading"]
    check(stack["serving"] == stack["wanted"] == 2, "ls counts the tasks")
    check("reading/worker" in lab.tercet("status", "reading"), "status shows the stack")
    check("no databases" in lab.tercet("db", "ls"), "db ls has nothing to list")
    check("`tercet ls`" in run("stack", "ls").stderr, "Docker's command gets a suggestion")

    step("inspect and plan")
    inspected = lab.tercet("inspect", "reading")
    check("hush" not in inspected, "the output has no secret")
    values = {"WEB_TOKEN": "hush", "WEB_COMMAND": COMMAND, "WORKER_COMMAND": COMMAND, "CONFIG_PAGE_FILE": "page"}
    variables = write("inspected.env", "".join(f"{name}={value}\n" for name, value in values.items()))
    plan = "plan", write("inspected.yml", inspected), "--env-file", variables, "--resolve-image", "never"
    check(run(*plan).returncode == 0, "its plan finds no change")
    write("page", "second\n")
    check("    -first\n    +second\n" in run(*plan, "--diff").stdout, "a changed config has a diff")

    step("several images")
    pushes = cluster.tercet("image", "push", *IMAGES, "--json", zone="a").stdout.splitlines()
    check([json.loads(line)["image"] for line in pushes] == [*IMAGES], "each image has a report")

    step("an outage")
    # A running task would stay until it has a successor.
    engines.remove("reading")
    nowhere = {"deploy": {"placement": {"constraints": ["node.hostname == none"]}}}
    file = write("reading.yml", {"name": "reading", "services": {"web": web | nowhere}})
    cluster.tercet("deploy", file, "--resolve-image", "never", "--detach")
    wait_until("the status begins with it", lambda: "[service_down]" in lab.tercet("status").split("\n!")[0])
    status = lab.tercet("status")
    print(status)
    check(status.count("[service_down]") == status.count("Next:") == 1, "it is stated once, with one next step")
    engines.remove("reading")
