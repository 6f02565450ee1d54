"""A task stays with its data."""

import lab
import pytest
from shop_cluster import stack_file
from three_zones import ThreeZones, attempt, deploy, running, whole
from timing import within
from volume_stacks import Stack, job, service, tercet

STACK = """
services:
  worker: &idle
    image: example/shop:1
    entrypoint: [busybox, sleep, "600"]
    user: "0"
    stop_signal: SIGKILL
    deploy: {placement: &placement {constraints: [%s]}, update_config: {order: start-first}}
  store:
    <<: *idle
    deploy: {placement: *placement}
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


@pytest.mark.full
@pytest.mark.lab(ThreeZones())
def test_deleted_volume():
    """No task, job or one-off container starts on an empty volume in its place, until an operator accepts that."""
    stack = Stack("deleted")
    stack.deploy(app=service("files", on="b"), report=job("files:ro"))
    stack.write("app", "files")
    stack.wait_until_marked("files")
    assert tercet("exec", stack / "app", "--", "busybox", "ls", "-A", "/files") == "note\n"
    listed = stack.listed("files")
    assert (listed["nodes"], listed["writers"], listed["readers"]) == (["b"], [stack / "app"], [stack / "report"])
    assert listed["copies"][0]["bytes"] > 0

    tercet("scale", stack / "app=0")
    within(20, "the volume is deleted", lambda: lab.docker("b", "volume", "rm", "deleted_files"))
    missing = "volume deleted_files is missing"
    assert missing in tercet("scale", stack / "app=1", exit_code=4, seconds=30)
    for command in ["job", "run", stack / "report"], ["run", stack / "app", "busybox", "true"]:
        result = attempt("c", "timeout", "30", "tercet", *command)
        assert result.returncode != 0 and missing in result.stderr, result
    assert not stack.directory("files", "b").exists()
    assert stack.causes() == {"volume_mismatch"}
    assert missing in tercet("volume", "ls")

    assert "starts empty on node b" in tercet("volume", "accept", stack / "files", exit_code=1)
    tercet("volume", "accept", stack / "files", "--yes", "--timeout", "30s")
    assert len(running("deleted_app", "b")) == 1
    stack.remove()
    lab.docker("b", "volume", "rm", "deleted_files")
