"""`tercet volume ls` and `prune`."""

import json

import lab
import pytest
from checks import check, step
from timing import within
from volume_lab import fails, own_lab, problems, shared_lab, shell
from volume_stacks import IMAGE, service, tercet

pytestmark = pytest.mark.full


def move_away(stack, old, new):
    """Returns the copy that the old node has set aside."""
    tercet("move", stack / "app", new)
    stack.wait_until_set_aside("files", old)
    within(
        20, "the move needs no copy", lambda: not any("obstacle" in each for each in stack.listed("files")["copies"])
    )
    (note,) = stack.directory("files", old).parent.glob("_data.kept-*/note")
    return note.parent


@shared_lab
def test_prune_deletes_only_old_copies(stack):
    """A prune asks first. It spares a user's directories, a copy in use, and the copy of a volume that lacks data."""
    stack.deploy(app=service("files"))
    stack.write("app", "files")
    old, new = stack.node("app"), lab.other(stack.node("app"))
    shell(stack.directory("files", old), "head -c 3M /dev/urandom >large")
    kept = move_away(stack, old, new)
    print(table := tercet("volume", "ls", stack / "files"))
    check(table.count(" 3 MiB") == 2 and kept.name in table, "the list has the volume and its old copy")
    shell(kept.parent, f"cp -a {kept.name} _data.kept-mine; cp -a {kept.name} _data.kept-1-20260101")
    prune = "volume", "prune", stack / "files"
    fails("confirm with -y", *prune)
    tercet("volume", "prune", "--force", "--yes", exit_code=64)

    step("A container uses the copy")
    path = next(each["path"] for each in stack.listed("files")["copies"] if each["path"].endswith(kept.name))
    lab.docker(old, "run", "--detach", "--name", "look", "-v", f"{path}:/old:ro", IMAGE, "busybox", "sleep", "600")
    check("the container look uses it" in tercet(*prune, "--yes") and kept.exists(), "it is spared")
    lab.docker(old, "rm", "--force", "look")

    step("The volume's own directory is replaced")
    shell(stack.directory("files", new).parent, "mv _data away; mkdir _data; touch _data/other")
    check("lacks the volume's data" in tercet(*prune, "--yes") and kept.exists(), "the copy is spared")
    check(
        "lacks its data" in tercet("restart", stack / "app", exit_code=4, seconds=60), "a restart ends with the reason"
    )
    shell(stack.directory("files", new).parent, "rm -r _data; mv away _data")
    stack.deploy(app=service("files"))
    stack.check_sees("app", "files")

    step("The volume is unused")
    stack.remove()
    check("unused" in tercet("volume", "ls", stack / "files"), "it is still listed")
    deleted = json.loads(lab.tercet(*prune, "--yes", "--json"))["deleted"]
    check([each["path"] for each in deleted] == [path], "the copy is deleted")
    check(shell(kept.parent, "ls").split() == ["_data", "_data.kept-1-20260101", "_data.kept-mine"], "the rest stays")
    check((stack.directory("files", new) / "note").exists(), "so does the volume")


@shared_lab
def test_prune_spares_abandoned_data(stack):
    """A prune deletes the data that a restore has replaced, but not a volume that was released without a backup."""
    stack.backed_up = ["files"]
    stack.deploy(app=service("files", "index"))
    stack.write("app", "files", "index")
    old = stack.node("app")
    tercet("backup", "create", stack / "files")
    tercet("backup", "restore", stack / "files", "--in-place", "--confirm", stack / "files")
    # It is spared until a task is ready on the restored data.
    prune = "volume", "prune", stack / "files", "--yes"
    within(20, "the replaced data is deleted", lambda: "deleted 1 of 1" in tercet(*prune), interval=1)
    lab.cut(old)
    within(30, "the node is lost", lambda: "service_pinned" in problems(), interval=0.5)
    output = tercet("release", stack / "app", "--restore", "--yes")
    check(f"warning: {stack.name}_index has no backup and starts empty" in output, "the release names the empty volume")
    stack.check_sees("app", "files")
    stack.write("app", "index", text="second")
    lab.run("heal")
    prune = "volume", "prune", stack / "index", "--yes"
    within(60, "the prune doubts the copy", lambda: "no move or restore has carried over" in tercet(*prune), interval=1)
    check(any(stack.directory("index", old).parent.glob("_data.kept-*/note")), "it is spared")


@own_lab
def test_copies_on_worker_and_lost_node(stack):
    """A worker lists and deletes its copies. While the volume's node is lost, that needs --force."""
    lab.run("worker", "d", "a")
    lab.run("exec", "a", "tercet", "image", "push", IMAGE)
    stack.deploy(app=service("files", on="d"))
    stack.deploy(app=service("files"))
    stack.write("app", "files")
    kept = move_away(stack, "d", "b")
    lab.cut("b")
    within(30, "b is lost", lambda: "service_pinned" in problems(), interval=0.5)
    table = tercet("volume", "ls", seconds=20)
    check(kept.name in table and "node b are not listed: it is lost" in table, "the list has the worker's copy")
    fails("node b, which has the volume, did not answer", "volume", "prune", stack / "files", "--yes")
    check(kept.exists(), "the copy is spared")
    fails("b: it is lost", "volume", "prune", stack / "files", "--yes", "--force")
    check(not kept.exists(), "it is deleted on request")
