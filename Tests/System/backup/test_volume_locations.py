"""Every container sees its volumes' data, whichever services, jobs and versions connect them."""

import json
import shutil

import lab
import pytest
from checks import check, step
from timing import within
from volume_lab import fails, keep_export, own_lab, problems, shared_lab, start_zones
from volume_stacks import job, service, tercet

pytestmark = pytest.mark.full


@shared_lab
def test_reader_moves_along(stack):
    """A proxy reads the application's volume and has one of its own. A job's volume does not exist yet."""
    stack.deploy(app=service("files", on="a"), proxy=service("files:ro", "cache", on="a"))
    stack.deploy(app=service("files"), proxy=service("files:ro", "cache"), dump=job("files:ro", "dumps"))
    stack.write("app", "files")
    stack.write("proxy", "cache")
    tercet("move", stack / "app", "b")
    stack.wait_until_ready()
    stack.check_sees("proxy", "files", "cache")
    stack.write("app", "files", text="second")
    stack.wait_until_set_aside("files", "a")
    tercet("drain", "b", "--move-volumes")
    tercet("activate", "b")
    stack.check_sees("proxy", "files", "cache")


@shared_lab
def test_restore_elsewhere_spares_second_volume(stack):
    """The second volume has no backup, so it would be empty on the other node."""
    stack.backed_up = ["files"]
    stack.deploy(app=service("files", "index"))
    stack.write("app", "files", "index")
    tercet("backup", "create", stack / "files")
    options = "--in-place", "--confirm", stack / "files", "--on", lab.other(stack.node("app"))
    fails(f"{stack.name}_index", "backup", "restore", stack / "files", *options)
    stack.check_sees("app", "files", "index")


@shared_lab
def test_backups_outlive_their_stack(stack):
    """A stack is removed, and deployed again on its data."""
    stack.backed_up = ["files"]
    stack.deploy(app=service("files"))
    stack.write("app", "files")
    tercet("backup", "create", stack / "files")
    stack.remove()
    stack.deploy(app=service("files"))
    stack.check_sees("app", "files")
    tercet("backup", "create", stack / "files")
    stanzas = [
        json.loads(line)["stanza"] for line in lab.tercet("backup", "ls", stack / "files", "--json").splitlines()
    ]
    check(len(stanzas) > 1 and len(set(stanzas)) == 1 and not stack.causes(), "the backups go on in their history")
    check("lastBackupMilliseconds" in stack.listed("files"), "the list has the last one")


@shared_lab
def test_replicas_with_one_volume(stack):
    """A second replica would have its own uploads, so it is refused until the file chooses one node."""
    refusal = f"would see different files in volume {stack.name}_uploads"
    check(refusal in stack.deploy(web=service("uploads", replicas=2), exit_code=1), "the deploy is refused")
    check(stack.name not in lab.status()["stacks"], "nothing has changed")
    stack.deploy(web=service("uploads"))
    stack.write("web", "uploads")
    fails(refusal, "scale", f"{stack / 'web'}=2")
    two = stack.file(web=service("uploads"), proxy=service("uploads:ro", replicas=2))
    check(refusal in tercet("plan", "--stack", stack.name, two, exit_code=1), "the plan says so, also of readers")
    node = stack.node("web")
    output = stack.deploy(web=service("uploads", replicas=2, on=node))
    check("different files" not in output and len(stack.containers(zones=node)) == 2, "both replicas run at the data")
    stack.check_sees("web", "uploads")


def fill(stack, volume, zone, text):
    """Leaves a note in the volume, as a Compose project would have."""
    stack.notes[volume] = text
    lab.docker(zone, "volume", "create", f"{stack.name}_{volume}")
    (stack.directory(volume, zone) / "note").write_text(text)


@shared_lab
def test_services_start_at_their_data(stack):
    """Four services find their volumes on node b, although the scheduler would spread them. One volume is external."""
    names = "one", "two", "three", "four"
    for name in names:
        fill(stack, name, "b", f"earlier data in {name}")
    file = stack.file(**{name: service(f"{name}:ro" if name == "three" else name) for name in names})
    content = json.loads(file.read_text())
    content["volumes"]["four"] = {"external": True, "name": f"{stack.name}_four"}
    file.write_text(json.dumps(content))
    plan = tercet("plan", "--stack", stack.name, file, exit_code=2)
    tercet("deploy", "--stack", stack.name, file)
    for name in names:
        stack.check_sees(name, name)
    check(f"({stack.name}_one) is on node b" in plan and "is on node a" not in plan, "the plan has foreseen that")


@shared_lab
def test_data_on_two_nodes(stack):
    """The deploy is refused until an operator has chosen a copy."""
    fill(stack, "files", "a", "stale")
    fill(stack, "files", "b", "current")
    remedy = f"`tercet volume accept {stack.name}_files --node NODE`"
    check(remedy in stack.deploy(app=service("files"), exit_code=1), "the refusal names its remedy")
    check(stack.name not in lab.status()["stacks"], "nothing has changed")
    fails("there is no volume", "volume", "accept", stack / "flies", "--node", "b", "--yes")
    tercet("volume", "accept", stack / "files", "--node", "b", "--yes")
    stack.deploy(app=service("files"))
    stack.check_sees("app", "files")
    check((stack.directory("files", "a") / "note").read_text() == "stale", "the other copy is untouched")


@shared_lab
def test_data_on_a_lost_node(stack):
    """A node that does not answer may have the data."""
    fill(stack, "files", "b", "current")
    lab.cut("b")
    try:
        within(30, "node b is lost", lambda: "node_lost" in problems())
        output = stack.deploy(app=service("files"), exit_code=1)
    finally:
        lab.run("heal")
    check("may have data on b" in output, "the deploy is refused")
    within(60, "node b is back", lambda: "node_lost" not in problems())
    stack.deploy(app=service("files"))
    stack.check_sees("app", "files")


@shared_lab
@pytest.mark.parametrize("command", ["move", "drain"])
def test_split_volumes(stack, command):
    """A new service mounts volumes of two nodes, and waits until they are together."""
    stack.deploy(one=service("left", on="a"), two=service("right", on="b"))
    stack.write("one", "left")
    stack.write("two", "right")
    output = stack.deploy(one=service("left"), two=service("right"), both=service("left:ro", "right:ro"), exit_code=4)
    reason = f"{stack / 'both'} cannot start: its volumes are on different nodes"
    check(
        f"warning: {reason}" in output and f"tercet: {reason}" in output, "the deploy warns, and ends with the reason"
    )
    within(10, "the status has one cause", lambda: stack.causes() == {"volumes_split"})
    if command == "move":
        tercet("move", stack / "both", "b")
    else:
        tercet("drain", "b", "--move-volumes")
        tercet("activate", "b")
    stack.wait_until_ready()
    stack.check_sees("both", "left", "right")


@shared_lab
def test_replicas_constrained_away(stack):
    """Replicas on one node do not leave their volume for a new constraint, and move with it."""
    stack.deploy(web=service("files", replicas=2, on="a"))
    stack.write("web", "files")
    tercet("deploy", "--stack", stack.name, stack.file(web=service("files", replicas=2, on="b")), "--detach")
    within(10, "the status says why they stay", lambda: "service_pinned" in stack.causes())
    check(not stack.containers(zones="b"), "nothing starts empty")
    tercet("move", stack / "web", "b")
    stack.wait_until_ready()
    check(len(stack.containers(zones="b")) == 2, "both have moved")
    stack.check_sees("web", "files")


@own_lab
def test_recovery_of_connected_volumes(stack):
    """Two services have a volume each, and a job mounts both."""
    stack.backed_up = ["left", "right"]
    stack.deploy(one=service("left", on="a"), two=service("right", on="a"))
    stack.deploy(one=service("left"), two=service("right"), report=job("left", "right"))
    for name, volume in ("one", "left"), ("two", "right"):
        stack.write(name, volume)
        tercet("backup", "create", stack / volume)
    source = keep_export(stack.repository)
    lab.run("down")
    start_zones()
    tercet("cluster", "recover", *source)
    stack.check_sees("one", "left")
    stack.check_sees("two", "right")
    tercet("job", "run", stack / "report")


def replace_manager(zone):
    """Joins the zone's manager again with a new identity and an empty log. Docker's data stays."""
    directory, data = lab.DIRECTORY / "cluster" / zone, lab.DIRECTORY / zone / "tercet"
    configuration = (directory / "tercetd.yaml").read_text()
    shutil.rmtree(directory)
    lab.run("exec", zone, "find", str(data), "-mindepth", "1", "-delete")
    token = json.loads(lab.tercet("token", "create", "manager", "--replace", zone, "--json"))["token"]
    options = "--name", zone, "--zone", zone, "--directory", str(directory), "--data-directory", str(data)
    lab.run("exec", zone, "tercet", "join", token, "--witness", "--no-start", *options)
    with (directory / "tercetd.yaml").open("a") as file:
        file.write(configuration[configuration.index("\ndocker:") :])
    lab.run("start", zone)

    def has_joined():
        found = [each for each in lab.status()["managers"] if each["name"] == zone]
        return len(found) == 1 and (found[0]["part"] == "voter" or found[0].get("awaitsThirdManager"))

    within(60, f"{zone} has joined", has_joined, interval=0.5)


@own_lab
def test_recovery_loses_a_move(stack):
    """The surviving manager has missed a move. Nothing starts empty, and the operator chooses the newer copy."""
    tercet("authority", "import", lab.DIRECTORY / "cluster/authority")
    stack.deploy(app=service("files"))
    stack.write("app", "files")
    stack.wait_until_marked("files")
    old, new = stack.node("app"), lab.other(stack.node("app"))
    cluster = json.loads(lab.tercet("status", "--json", "--manager", "c"))["cluster"]
    lab.run("stop", "c")
    within(30, "a and b have a leader", lambda: lab.status()["isCurrent"])
    tercet("move", stack / "app", new)
    stack.write("app", "files", text="second")
    stack.wait_until_set_aside("files", old)

    step("The managers a and b lose their logs")
    for zone in lab.DATA_ZONES:
        lab.crash(zone)
    options = "--accept-lost-entries", cluster, "--operator", "ana", "--reason", "two disks failed"
    file = str(lab.DIRECTORY / "cluster/c/tercetd.yaml")
    lab.run("exec", "c", lab.program("tercetd"), "recover", "--configuration", file, *options)
    lab.run("up", "--without-managers")
    lab.run("start", "c")
    within(30, "c leads", lambda: lab.status()["isCurrent"])
    for zone in old, new:
        replace_manager(zone)
    within(60, "the old node acts", lambda: "volume_mismatch" in problems() or stack.containers(), interval=0.5)
    check(not stack.containers(), "the application does not start empty")
    fails("tercet volume accept", "move", stack / "app", new)
    check("lacks the volume's data" in tercet("volume", "prune", "--yes"), "the copy that was set aside is spared")
    rows = [line.split() for line in lab.tercet("volume", "ls").splitlines()]
    check([row[1] for row in rows if "newer" in row] == [new], "the list has the newer copy")

    tercet("volume", "accept", stack / "files", "--node", new, "--yes", "--timeout", "60s")
    stack.check_sees("app", "files")
    within(40, "the stack has no problem", lambda: not stack.causes(), interval=0.5)
