"""Pinning, pruning and pushing with the classic image store, and with the containerd store where the lab has it."""

import os

import engines
import lab
import pytest
from checks import check
from engines import REGISTRY, Engines, build, deploy, document

pytestmark = [pytest.mark.full, pytest.mark.lab(Engines())]


def publish(name, version, *more_names):
    """Leaves the image in the registry only."""
    build("b", name, version)
    for each in (name, *more_names):
        lab.docker("b", "tag", name, each)
        lab.docker("b", "push", each)
    lab.docker("b", "rmi", name, *more_names)


def running(stack):
    return [engines.inside(stack, zone, "sh", "-c", "echo $VERSION") for zone in lab.DATA_ZONES]


def tasks(stack):
    return sorted(task["id"] for task in document("ps", stack)["services"][0]["tasks"])


def stored(zone):
    """The versions of all images in the zone's engine."""
    ids = set(lab.docker(zone, "images", "--all", "--quiet", "--no-trunc").split())
    variables = (
        lab.docker(zone, "image", "inspect", "--format", "{{range .Config.Env}}{{.}} {{end}}", *ids) if ids else ""
    )
    return {word.removeprefix("VERSION=") for word in variables.split() if word.startswith("VERSION=")}


def push(name, source):
    return {node["node"]: node["result"] for node in document("image", "push", name, zone=source)["nodes"]}


def test_stores():
    """The other tests get the stores that they are meant for."""
    expected = [bool(os.environ.get("TERCET_LAB_CONTAINERD_STORE")), False]
    check(
        [engines.has_containerd_store(zone) for zone in "ab"] == expected, f"containerd stores in a and b: {expected}"
    )


def test_local_build_is_kept():
    """A registry's image of the same name does not replace the nodes' builds."""
    name = f"{REGISTRY}/local:1"
    publish(name, "registry")
    for zone in lab.DATA_ZONES:
        build(zone, name, "built")
    warnings = deploy("local", name)
    check(running("local") == ["built"] * 2, "the nodes run their own builds")
    # Only the containerd store needs the registry to tell a build from a pull.
    check(("that build is used" in warnings) == engines.has_containerd_store("a"), f"the warnings fit: {warnings}")

    lab.docker("b", "rmi", "--force", name)
    lab.docker("b", "pull", name)
    warnings = deploy("local", name)
    check(running("local") == ["registry"] * 2, "one node's build does not displace another's pull")
    check("node a has a build" in warnings and "the registry's is used" in warnings, "deploy says so")
    engines.remove("local")


def test_pulled_tag_follows_the_registry():
    """An operator's `docker pull` is not taken for a build."""
    name = f"{REGISTRY}/moving:1"
    publish(name, "old")
    for zone in lab.DATA_ZONES:
        lab.docker(zone, "pull", name)
    check("warning" not in deploy("moving", name), "there is no warning for the current image")
    publish(name, "new")
    check("warning" not in deploy("moving", name), "there is no warning for an outdated one")
    check(running("moving") == ["new"] * 2, "the registry's new build runs")
    before = tasks("moving")
    deploy("moving", name)
    check(tasks("moving") == before, "the same build restarts nothing")
    engines.remove("moving")


def test_pulled_images_are_pruned():
    """The running and the previous build stay, and so do the operator's own images."""
    name, alias = f"{REGISTRY}/pruned:1", f"{REGISTRY}/pruned:stable"
    for zone in lab.DATA_ZONES:
        build(zone, f"{REGISTRY}/own:1", "own")
    for version in ("p1", "p2", "p3"):
        publish(name, version, alias)
        deploy("pruned", name)
        if version == "p1":
            # The containerd store now has one digest under two names.
            digest = lab.docker("b", "ps", "--no-trunc", "--filter", "name=pruned", "--format", "{{.Image}}").split(
                "@"
            )[1]
            lab.docker("a", "pull", f"{alias}@{digest.strip()}")
    listed = [each for each in document("image", "ls")["images"] if "/pruned" in each["names"][0]]
    check([each["source"] for each in listed] == ["pulled"] * 6, f"all builds are listed as pulled: {listed}")
    for expected in ({"p2", "p3", "own"}, {"own"}):
        lab.tercet("image", "prune")
        for zone in lab.DATA_ZONES:
            check(stored(zone) & {"p1", "p2", "p3", "own"} == expected, f"zone {zone} keeps {sorted(expected)}")
        if "p3" in expected:
            engines.remove("pruned")


@pytest.mark.parametrize("source", engines.SOURCES)
def test_push(source):
    """An image is sent once, counts as one build on both nodes, and is pruned where it was received."""
    name, target = f"{REGISTRY}/pushed-{source}:1", lab.other(source)
    publish(name, "registry")
    for version in (f"{source}1", f"{source}2"):
        build(source, name, version)
        check(push(name, source) == {source: "present", target: "pushed"}, f"{version} is sent to {target}")
        check(push(name, source) == {"a": "present", "b": "present"}, "it is not sent again")
        check(push(name, target) == {"a": "present", "b": "present"}, "it is not sent back")
        ids = {lab.docker(zone, "image", "inspect", "--format", "{{.Id}}", name) for zone in lab.DATA_ZONES}
        check(len(ids) == 1 + engines.has_containerd_store("a"), "the IDs differ if the stores do")
        check("warning" not in deploy("pushed", name), "deploy does not warn")
        check(running("pushed") == [version] * 2, "both nodes run it")
    lab.tercet("rollback", "pushed/web")
    check(running("pushed") == [f"{source}1"] * 2, "a rollback finds the earlier build")
    engines.remove("pushed")
    lab.tercet("image", "prune")
    versions = {f"{source}1", f"{source}2"}
    check(not versions & stored(target) and versions <= stored(source), "only the received copies are pruned")
