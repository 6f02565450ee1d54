"""The steps of deploy/docs/guide/migrating.md, on machines where a real Swarm runs a stack."""

import os
from pathlib import Path

import cluster
import engines
import lab
import pytest
from checks import check, step, wait_until
from engines import REGISTRY, WORK, Engines

pytestmark = [pytest.mark.full, pytest.mark.needs("traefik"), pytest.mark.lab(Engines(), reusable=False)]

PAGE = """#!/bin/sh
printf 'Content-Type: text/plain\\r\\n\\r\\n'
echo "$(cat /run/secrets/token) $(wget -qO- http://store/row)"
"""


def serves(zone, port):
    """The page holds the secret, and the volume's data from another service."""
    return engines.get("c", f"{lab.address(zone)}:{port}") == "hunter22 written-on-swarm"


def swarm_containers():
    label = "label=com.docker.swarm.service.id"
    return [each for zone in lab.DATA_ZONES for each in lab.docker(zone, "ps", "--quiet", "--filter", label).split()]


def start_swarm(file):
    lab.docker("a", "swarm", "init", "--advertise-addr", lab.address("a"))
    token = lab.docker("a", "swarm", "join-token", "--quiet", "worker").strip()
    lab.docker("b", "swarm", "join", "--token", token, lab.address("a"))
    lab.docker(
        "a", "node", "update", "--label-add", "disk=ssd", lab.docker("b", "info", "-f", "{{.Swarm.NodeID}}").strip()
    )
    lab.docker("a", "network", "create", "--driver", "overlay", "edge")
    lab.docker("a", "network", "create", "--driver", "overlay", "--attachable", "tools")
    lab.docker("a", "secret", "create", "token", str(WORK / "token"))
    lab.docker("a", "config", "create", "page", str(WORK / "page"))
    lab.docker("a", "stack", "deploy", "-c", file, "shop")
    wait_until("Swarm runs the stack", lambda: len(swarm_containers()) == 4, 90)
    store = lab.docker("b", "ps", "--quiet", "--filter", "name=shop_store").strip()
    lab.docker("b", "exec", store, "sh", "-c", "echo written-on-swarm >/data/row")
    wait_until("Swarm serves the page", lambda: serves("a", 8080), 30)


def test_from_swarm():
    """The stack ends up serving from Tercet, with its volume's data, while Swarm's overlay is still there."""
    image, file = f"{REGISTRY}/migrated:1", WORK / "stack.yml"
    engines.build("b", image, "1")
    lab.docker("b", "push", image)
    lab.docker("b", "rmi", image)
    # Zones have their engine's socket at a path of their own.
    for zone in lab.DATA_ZONES:
        lab.run("exec", zone, "ln", "-sf", str(lab.DIRECTORY / zone / "docker/docker.sock"), "/run/docker.sock")
    os.environ["IMAGE"] = image
    file.write_text(Path(__file__).with_name("swarm-stack.yml").read_text())
    (WORK / "token").write_text("hunter22")
    (WORK / "page").write_text(PAGE)
    start_swarm(str(file))

    step("1. secrets, configs and labels")
    lab.tercet("secret", "create", "token", str(WORK / "token"))
    lab.tercet("config", "create", "page", str(WORK / "page"))
    lab.tercet("node", "label", "b", "disk=ssd")

    step("2. to 4. the stack file")
    text = file.read_text().replace("      placement: {constraints: [node.role == worker]}\n", "")
    file.write_text(text.replace("      labels:\n", '      labels:\n        tercet.http-ports: "80"\n'))
    plan = cluster.tercet("plan", str(file), "--stack", "shop", exit_codes=(2,))
    print(plan.stdout, plan.stderr)
    check(serves("a", 8080), "Swarm still serves")

    step("5. remove the stack from Swarm")
    lab.docker("a", "stack", "rm", "shop")
    wait_until("its containers have ended", lambda: not swarm_containers())
    wait_until("the attachable overlay is removed", lambda: lab.docker("a", "network", "rm", "tools"))

    step("6. deploy")
    check("edge" in lab.docker("a", "network", "ls", "--filter", "driver=overlay"), "Swarm's other overlay is left")
    lab.tercet("deploy", str(file), "--stack", "shop", "--timeout", "60s")
    entrances = [(zone, port) for zone in lab.DATA_ZONES for port in (8080, 8081)]
    wait_until("both nodes serve from Tercet", lambda: all(serves(*each) for each in entrances), 30)

    step("7. leave the swarm")
    before = engines.document("ps", "shop")["services"]
    for zone in "ba":
        lab.docker(zone, "swarm", "leave", "--force")
    check(all(serves(*each) for each in entrances), "both nodes still serve")
    after = engines.document("ps", "shop")["services"]
    ids = [[task["id"] for service in each for task in service["tasks"]] for each in (before, after)]
    check(ids[0] == ids[1], "no task was replaced")
    wait_until("there is no problem", lambda: not lab.status()["problems"], 20)
