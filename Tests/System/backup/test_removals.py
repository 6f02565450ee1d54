"""Backups end only on request, and commands delete what a removed stack has left on the nodes."""

import json
import os
import subprocess
from contextlib import contextmanager

import lab
import pytest
import servers
from checks import check, step
from timing import within
from volume_lab import fails, keep_export, own_lab, problems, shared_lab, shell
from volume_stacks import IMAGE, service, tercet

pytestmark = pytest.mark.full


def write(name, content):
    path = lab.DIRECTORY / f"{name}.yml"
    path.write_text(json.dumps(content))
    return path


def database_files(site):
    """The options for a stack file with a database, and for the override file with its `backup`."""
    backup = {"repository": str(site.repository), "schedule": "@yearly", "drill": "never"}
    base = write(site.stack, {"x-databases": {site.stack: {"zones": lab.DATA_ZONES, "password": "secret"}}})
    override = write(f"{site.stack}-backup", {"x-databases": {site.stack: {"backup": backup}}})
    return ("--stack", site.stack, "-c", base), ("-c", override)


def database(name):
    return next(each for each in lab.status()["databases"] if each["name"] == name)


def wait_until_replicated(name):
    within(90, "the database is replicated", lambda: database(name)["replicated"], interval=0.5)


def remove_database(name):
    return tercet("db", "remove", name, "--confirm", name)


def removed_directories(name):
    return [each for zone in lab.DATA_ZONES for each in servers.postgres_directory(zone).glob(f".*-{name}-*")]


def listed_directories(name):
    return json.loads(lab.tercet("db", "prune", name, "--dry-run", "--json"))["directories"]


def docker_volumes(stack, zones=lab.DATA_ZONES):
    names = {(zone, name) for zone in zones for name in lab.docker(zone, "volume", "ls", "--quiet").split()}
    return {(zone, name) for zone, name in names if name.startswith(stack.name)}


def listed_volumes():
    return json.loads(lab.tercet("volume", "ls", "--json"))


@shared_lab
def test_backups_end_only_with_prune(site):
    """A deploy leaves out the override file with a database's `backup`, and an older export is imported."""
    base, override = database_files(site)
    tercet("deploy", *base)
    older = keep_export(site.repository)
    tercet("deploy", *base, *override)
    fails(f"the backups of database {site.stack} would end", "deploy", *base)
    check("Backups that would end" in tercet("plan", *base, exit_code=2), "the plan says so")
    replace = "cluster", "import", *older, "--stack", site.stack, "--replace"
    fails("would end", *replace)
    other = write("other", {"services": {"app": service()}})
    tercet("deploy", "--stack", site.stack, other)
    check("backup" in database(site.stack), "the backups go on, also while the file lacks the database")

    step("The operator asks for it")
    for command in ("deploy", *base, "--prune"), (*replace, "--prune"):
        tercet("deploy", *base, *override, "--prune")
        check("have ended" in tercet(*command) and "backup" not in database(site.stack), "--prune ends them")
    remove_database(site.stack)


@shared_lab
def test_removed_database_is_deleted(site):
    """`db prune` deletes replaced data once its successor is proven, and other data only by its name."""
    name = site.stack
    base, override = database_files(site)
    tercet("deploy", *base, *override)
    wait_until_replicated(name)
    tercet("backup", "create", name)
    tercet("backup", "restore", name, "--in-place", "--confirm", name)
    wait_until_replicated(name)
    tercet("backup", "create", name)
    print(tercet("db", "prune", "--dry-run"))
    found = listed_directories(name)
    check(
        [(each["node"], each["reason"]) for each in found] == [("a", "replaced"), ("b", "replaced")], "both are listed"
    )
    check(all(each["bytes"] > 1 << 20 and "doubt" not in each for each in found), f"with sizes, and no doubt ({found})")
    fails("confirm with -y", "db", "prune", name)
    check(len(removed_directories(name)) == 2, "nothing is deleted without a confirmation")
    tercet("db", "prune", "--yes")
    check(not removed_directories(name), "the replaced data is deleted")
    tercet("db", "psql", name, "--", "-c", "CREATE TABLE still_writable ()")

    step("The database is removed, and a deploy creates an empty one")
    check(f"tercet db prune {name}" in remove_database(name), "the removal names the command")
    check("last copy" in tercet("db", "prune", "--yes"), "a removed database's data needs its name")
    tercet("deploy", *base)
    wait_until_replicated(name)
    fails("nothing shows that the present database", "db", "prune", name, "--yes")
    check(len(removed_directories(name)) == 2, "the earlier database's data is spared")

    step("The stack is removed for good")
    remove_database(name)
    check("tercet db prune" in tercet("rm", "--yes", name), "the stack's removal names the command")
    interrupted, used = removed_directories(name)[:2]
    interrupted.rename(interrupted.with_name(interrupted.name.replace(".removed-", ".deleting-")))
    check([each["reason"] for each in listed_directories(name)].count("partlyDeleted") == 1, "a remnant is not data")
    path = next(each["path"] for each in listed_directories(name) if each["path"].endswith(used.name))
    lab.docker("a", "create", "--name", "reader", "-v", f"{path}/data:/old:ro", IMAGE)
    fails("the container reader uses it", "db", "prune", name, "--yes", "--force")
    check(removed_directories(name) == [used], "only the directory in use is left")
    lab.docker("a", "rm", "--volumes", "reader")
    deleted = json.loads(lab.tercet("db", "prune", name, "--yes", "--json"))["deleted"]
    check([each["path"] for each in deleted] == [path] and not removed_directories(name), "nothing is left")
    check(any(site.repository.glob(f"{name}/backup/*/2*")), "the backups stay")
    fails("no node lists removed data", "db", "prune", name, "--yes")


@shared_lab
def test_removed_stack_is_deleted(stack):
    """`volume rm --stack` deletes every kind of volume that a stack has left, and no file of anybody else."""
    device, host = (lab.DIRECTORY / f"{stack.name}-{each}" for each in ("device", "host"))
    for directory in device, host:
        directory.mkdir()
        (directory / "note").write_text("stays")
    content = json.loads(stack.file(app=service("files"), reader=service("static:ro")).read_text())
    content["services"]["others"] = service("bound", "borrowed", on="a")
    content["services"]["others"]["volumes"].append(f"{host}:/host")
    content["services"]["slots"] = service("slots", replicas=2)
    content["volumes"] |= {
        "slots": {"name": f"{stack.name}_slot-{{{{.Task.Slot}}}}"},
        "bound": {"driver_opts": {"type": "none", "o": "bind", "device": str(device)}},
        "borrowed": {"external": True, "name": f"{stack.name}-borrowed"},
    }
    lab.docker("a", "volume", "create", f"{stack.name}-borrowed")
    tercet("deploy", "--stack", stack.name, write(stack.name, content))
    for zone, name in ("b", f"{stack.name}-borrowed"), ("a", f"{stack.name}_mine"):
        lab.docker(zone, "volume", "create", name)
    stack.write("app", "files")
    stack.wait_until_marked("files")
    old, new = stack.node("app"), lab.other(stack.node("app"))
    tercet("move", stack / "app", new)
    stack.wait_until_set_aside("files", old)
    before = docker_volumes(stack)
    fails(f"it is used by {stack / 'app'}", "volume", "rm", stack / "files", "--yes")
    fails(f"it is used by {stack / 'slots'}", "volume", "rm", f"{stack.name}_slot-2", "--yes")
    fails(f"it is used by {stack / 'reader'}", "volume", "rm", stack / "static", "--yes")
    fails("is deployed", "volume", "rm", "--stack", stack.name, "--yes")
    fails("there is no volume", "volume", "rm", stack / "mine", "--yes")

    step("The stack is removed")
    check(f"volume remove --stack {stack.name}" in tercet("rm", "--yes", stack.name), "the removal names the command")
    fails("confirm with -y", "volume", "rm", "--stack", stack.name)
    print(tercet("volume", "ls"), tercet("volume", "rm", "--stack", stack.name, "--dry-run"))
    own = {each["source"] for each in listed_volumes()["volumes"] if each.get("stack") == stack.name}
    check(
        {f"{stack.name}_{each}" for each in ("files", "static", "bound", "slot-1", "slot-2")} <= own, "all are listed"
    )
    lab.docker(old, "create", "--name", "holder", "-v", f"{stack.name}_files:/files", IMAGE)
    fails("the container holder uses it", "volume", "rm", stack / "files", stack / "static", "--yes")
    lab.docker(old, "rm", "--volumes", "holder")
    check(docker_volumes(stack) == before, "nothing was deleted so far")
    tercet("volume", "rm", "--stack", stack.name, "--yes")
    foreign = {("b", f"{stack.name}-borrowed"), ("a", f"{stack.name}_mine")}
    check(docker_volumes(stack) == foreign | {("a", f"{stack.name}-borrowed")}, "the stack's own volumes are gone")
    check(not any(stack.directory("files", zone).parent.exists() for zone in (old, new)), "so is the kept copy")

    step("The borrowed volume and the host path are named")
    print(tercet("volume", "rm", f"{stack.name}-borrowed", host, "--yes"))
    check(docker_volumes(stack) == foreign, "the volumes that the cluster never used stay")
    check(all((each / "note").read_text() == "stays" for each in (device, host)), "so do the host's files")
    check(stack.name not in tercet("volume", "ls"), "nothing of the stack is listed")

    step("The stack is deployed again")
    stack.deploy(app=service("files"))
    check(not any(stack.directory("files", stack.node("app")).iterdir()) and not stack.causes(), "it starts anew")


@contextmanager
def unanswered(*arguments):
    """Runs the block while the command asks for a confirmation, and then confirms. The result gets its `output`."""
    keyboard, terminal = os.openpty()
    command = [lab.SCRIPT, "exec", "c", "timeout", "120", "tercet", *arguments]
    with subprocess.Popen(command, stdin=terminal, stdout=subprocess.PIPE, stderr=subprocess.STDOUT) as process:
        try:
            question = b""
            while not question.endswith(b"[y/N] ") and (byte := process.stdout.read(1)):
                question += byte
            check(question.endswith(b"[y/N] "), f"the command asks ({question.decode()})")
            yield process
            os.write(keyboard, b"y\n")
            process.output = process.stdout.read().decode()
        finally:
            os.close(keyboard)
            os.close(terminal)


@shared_lab
def test_removal_yields_to_a_deploy(stack):
    """A deploy takes the volume back while `volume rm` asks. Later, a deletion is interrupted and repeated."""
    slow = service("files") | {"stop_signal": "SIGWINCH", "stop_grace_period": "5s"}
    stack.deploy(app=slow)
    stack.write("app", "files")
    stack.wait_until_marked("files")
    directory = stack.directory("files", stack.node("app"))
    tercet("rm", "--yes", stack.name)
    # Without a task, only the state shows that the volume is in use.
    with unanswered("volume", "rm", stack / "files") as removal:
        check(not stack.containers("--all"), "it has waited for the container to stop")
        stack.deploy(app=service("files", replicas=0))
    check(removal.returncode == 1 and "it is used by" in removal.output, f"the node refuses ({removal.output})")
    stack.deploy(app=service("files"))
    stack.check_sees("app", "files")

    step("A deletion is interrupted")
    stack.remove()
    shell(directory.parent, "mv _data _data.deleted")
    check("is missing" in tercet("volume", "ls", stack / "files"), "the rest does not pass for data")
    tercet("volume", "rm", stack / "files", "--yes")
    check(not directory.parent.exists() and not docker_volumes(stack), "the next command deletes it")


@shared_lab
def test_kept_anonymous_volumes_are_deleted(stack):
    """`volume ls` shows the anonymous volumes of a removed stack. A prune spares them, and `volume rm` deletes them."""
    names = "one", "two", "three"
    content = {"services": {name: service() | {"volumes": ["/data"]} for name in names}}
    tercet("deploy", "--stack", stack.name, write(stack.name, content))
    for name in names:
        stack.write(name, "data")

    def kept():
        found = listed_volumes()["anonymousVolumes"]
        return {each["service"]: each for each in found if each["service"].startswith(stack / "")}

    tercet("scale", f"{stack / 'one'}=0")
    within(30, "the paused service's volume is listed", kept, interval=0.5)
    fails("continues with it", "volume", "rm", kept()[stack / "one"]["name"], "--yes")
    stack.remove()
    tercet("volume", "prune", "--yes")
    found = kept()
    one = found[stack / "one"]
    check(len(found) == 3 and (one["slot"], one["target"]) == (1, "/data") and one["bytes"] > 0, "all are listed")
    print(table := tercet("volume", "ls"))
    check(one["name"][:12] in table and one["path"] in table, "the table has the name and the directory")
    tercet("volume", "rm", one["name"][:12], "--yes")
    tercet("volume", "rm", "--service", stack / "two", "--yes")
    check(list(kept()) == [stack / "three"], "only the named ones are deleted")
    tercet("volume", "rm", "--stack", stack.name, "--yes")
    left = [each for each in found.values() if each["name"] in lab.docker(each["node"], "volume", "ls", "--quiet")]
    check(not kept() and not left, "none is left")


@own_lab
def test_removals_name_a_silent_node(site, stack):
    """While a node is lost, the commands fail and name it. They finish when they are repeated."""
    base, _ = database_files(site)
    tercet("deploy", *base)
    wait_until_replicated(site.stack)
    remove_database(site.stack)
    stack.deploy(app=service("files", on="b"))
    stack.write("app", "files")
    stack.remove()
    lab.cut("b")
    within(30, "b is lost", lambda: "node_lost" in problems(), interval=0.5)
    fails("node b did not answer", "volume", "rm", stack / "files", "--yes")
    check(stack.listed("files")["nodes"] == ["b"], "the record of the volume stays")
    fails("b: it is lost", "db", "prune", site.stack, "--yes")
    check(len(removed_directories(site.stack)) == 1, "the other node has deleted its directory")
    lab.run("heal")
    within(60, "b is back", lambda: not listed_volumes()["unreachable"], interval=0.5)
    tercet("volume", "rm", stack / "files", "--yes")
    tercet("db", "prune", site.stack, "--yes")
    check(not docker_volumes(stack) and not removed_directories(site.stack), "nothing is left")
