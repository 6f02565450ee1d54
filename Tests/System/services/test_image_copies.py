"""Nodes get images from each other, also between the classic and the containerd image store where the lab has both."""

import os
import tarfile

import cluster
import engines
import lab
import private_registry as registry
import pytest
from checks import check, step, wait_until
from engines import Engines, deploy, document

pytestmark = [pytest.mark.full, pytest.mark.lab(Engines())]

QUICK = {"rollback_config": {"monitor": "100ms", "parallelism": 0}}


@pytest.fixture(autouse=True)
def login(running_lab, monkeypatch):
    registry.start()
    monkeypatch.setenv("DOCKER_CONFIG", str(registry.WORK))


def only(constraint):
    return {"placement": {"constraints": [constraint]}, **QUICK}


def version(stack, zone):
    return engines.inside(stack, zone, "sh", "-c", "echo $VERSION")


def missing(stack):
    return document("ps", stack)["services"][0].get("missingImages", [])


def stored(stack, zone):
    return [each for each in document("image", "ls")["images"] if each["node"] == zone and stack in each["names"][0]]


@pytest.mark.parametrize("source", engines.SOURCES)
def test_pulled_image(source):
    """After the login has expired, a node gets the running and the former image, keeps them, and prunes them."""
    stack, target = f"pulled-{source}", lab.other(source)
    for number, publish in ("1", registry.publish), ("2", registry.publish_for_both):
        name, _ = publish(f"{stack}:1", number)
        deploy(stack, name, "--with-registry-auth", **only(f"node.hostname == {source}"))
    check(not stored(stack, target), "a node that does not fit gets no image")
    registry.admit("another")
    warnings = deploy(stack, name, "--resolve-image", "changed", **QUICK)
    check(version(stack, target) == "2" and "warning" not in warnings, f"{target} runs the copy {warnings}")
    wait_until("no image is missing", lambda: not missing(stack))
    lab.tercet("image", "prune")
    lab.docker(target, "image", "prune", "--force")
    check(len(stored(stack, target)) == 2, "both copies survive pruning")
    lab.tercet("rollback", f"{stack}/web")
    check(version(stack, target) == "1", "a rollback runs the former one")
    engines.remove(stack)
    lab.tercet("image", "prune")
    check(not stored(stack, target), "unused copies are pruned")


@pytest.mark.parametrize("source", engines.SOURCES)
def test_built_image(source):
    """A build on one node reaches the other before `deploy` returns, and so does a large rebuild under its tag."""
    stack, target = f"built-{source}", lab.other(source)
    name, single = f"{engines.REGISTRY}/{stack}:1", {"mode": "replicated", **QUICK}
    registry.build(source, name, "small")
    check("warning" not in deploy(stack, name, **single), "deploy does not warn")
    check(not missing(stack) and stored(stack, target), f"{target} holds the image")
    before = document("ps", stack)["services"][0]["revision"]
    check("warning" not in deploy(stack, name, **single), "the copy counts as the same build")
    check(document("ps", stack)["services"][0]["revision"] == before, "it restarts nothing")

    (registry.WORK / "large").write_bytes(os.urandom(50 << 20))
    with tarfile.open(registry.WORK / "root.tar", "a") as tar:
        tar.add(registry.WORK / "large", "large")
    lab.docker(source, "import", "--change", "ENV PATH=/bin VERSION=large", str(registry.WORK / "root.tar"), name)
    deploy(stack, name, **single, replicas=2)
    check([version(stack, zone) for zone in lab.DATA_ZONES] == ["large"] * 2, "both nodes run the rebuild")
    lab.tercet("rollback", f"{stack}/web")
    check([version(stack, zone) for zone in lab.DATA_ZONES] == ["small"] * 2, "both can roll back")
    engines.remove(stack)


def test_image_that_no_node_can_get():
    """`deploy` warns and `status` advises, until a new login works."""
    name, digest = registry.publish("absent:1", "1")
    registry.admit("another")
    idle = {"mode": "replicated", "replicas": 0}
    warnings = deploy("absent", f"{name}@{digest}", "--with-registry-auth", **idle)
    check(all(f"node {zone} lacks the image" in warnings for zone in lab.DATA_ZONES), f"deploy warns: {warnings}")
    status = cluster.tercet("status", "--check").stdout
    check("image_missing" in status and "node b lacks the image" in status, f"the status has advice:\n{status}")
    registry.admit("ci")
    wait_until("the advice ends", lambda: "image_missing" not in lab.tercet("status"), 30)
    engines.remove("absent")


@pytest.mark.lab(Engines(), reusable=False)
def test_new_worker():
    """A new worker gets private and pushed images without a task or a login, also if only workers run them."""
    single = {"mode": "replicated", **QUICK}
    deploy("private", registry.publish("private:1", "private")[0], "--with-registry-auth", **single)
    pushed = registry.build("b", f"{engines.REGISTRY}/shipped:1", "shipped")
    cluster.tercet("image", "push", pushed, zone="b")
    deploy("shipped", pushed, **single)
    lab.run("worker", "d", "a")
    wait_until("the worker holds both", lambda: stored("private", "d") and stored("shipped", "d"))

    step("A service for workers only")
    name, idle = registry.publish("relayed:1", "relayed")[0], single | only("node.role == worker") | {"replicas": 0}
    warnings = deploy("relayed", name, "--with-registry-auth", **idle)
    check("image" not in warnings, f"deploy has no warning about the image: {warnings}")
    check(stored("relayed", "d"), "the worker holds its image")
    registry.admit("another")
    lab.tercet("scale", "relayed/web=1")
    check(version("relayed", "d") == "relayed", "it runs after the login has expired")
