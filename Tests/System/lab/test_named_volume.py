"""A task stays with its data."""

import lab
import pytest
from shop_cluster import stack_file
from three_zones import ThreeZones, attempt, deploy, running, whole
from timing import within

STACK = """
services:
  worker: &idle
    image: example/shop:1
    entrypoint: [busybox, sleep, "600"]
    user: "0"
    stop_signal: SIGKILL
    deploy: {placement: {constraints: [%s]}}
  store:
    <<: *idle
    volumes: ["data:/data"]
volumes: {data: {}}
"""


@pytest.mark.lab(ThreeZones())
def test_task_waits_for_its_volume():
    """A single task with a named volume waits for its node's manager, and moves only when it is released."""
    for constraint in "node.zone == b", "":
        deploy("notes", stack_file(STACK % constraint), 30)
    (container,) = running("notes_store", "b")
    lab.docker("b", "exec", container.id, "sh", "-c", "echo kept >/data/note")

    lab.run("kill", "b")
    within(30, "the service without a volume has moved", lambda: len(running("notes_worker", "a")) == 1)
    waiting = "service notes/store waits for node b, which holds its data (notes_data) and is lost"
    assert any(each.startswith(waiting) for each in lab.status()["problems"])
    assert running("notes_store", "a") == []

    lab.run("start", "b")
    whole()
    assert running("notes_store", "b") == [container]
    assert lab.docker("b", "exec", container.id, "head", "/data/note") == "kept\n"

    lab.tercet("release", "notes/store", "-y", "--timeout", "30s")
    assert len(running("notes_store", "a")) == 1

    lab.tercet("remove", "notes", "-y")
    removal = ["docker", "volume", "rm", "--force", "notes_data"]
    within(20, "the volumes are free", lambda: all(attempt(zone, *removal).returncode == 0 for zone in lab.DATA_ZONES))
