"""Moves of a pinned service with its data, and its start from a backup after the loss of its node."""

import re
from itertools import product

import lab
import pytest
from checks import check, step
from timing import within
from volume_lab import IMAGE, add_odd_files, fails, listing, own_lab, problems, shared_lab, shell, tercet

pytestmark = pytest.mark.full


def progress():
    """Returns the running move's message, or an empty string."""
    return next((move["message"] for move in lab.status().get("moves", [])), "")


def wait_until_set_aside(site, zone):
    def is_empty():
        return not any(site.directory(zone).glob("*"))

    within(40, f"node {zone} has nothing under the volume's name", is_empty, interval=0.2)


@shared_lab
def test_move_and_drain(site):
    """Without a repository the data moves whole, the old copy is kept aside, and `drain` moves it back."""
    site.backup = {}
    site.deploy()
    old = site.node()
    add_odd_files(site.directory())
    with site.under_writes():
        tercet("move", site.service, lab.other(old))
        site.wait_until_served()
    site.check_writes()
    wait_until_set_aside(site, old)
    check(any(site.directory(old).parent.glob("_data.kept-*/log")), "the old node keeps its data")
    expected = listing(site.directory())
    tercet("drain", lab.other(old), "--move-volumes")
    check(site.node() == old and listing(site.directory()) == expected, "owners, modes, links and holes came along")
    tercet("activate", lab.other(old))


@shared_lab
def test_shared_directory_is_not_moved(site):
    """The lab's zones see the same host paths, as nodes do on a network file system."""
    data = lab.DIRECTORY / f"{site.stack}-srv/data"
    data.mkdir(parents=True)
    site.backup, site.keys = {}, {"volumes": [f"{data}:/data"]}
    site.deploy()
    site.wait_until_served()
    fails("both nodes see the same", "move", site.service)
    site.wait_until_served()
    site.check_writes(data)


@shared_lab
def test_foreign_writer_stops_a_move(site):
    """Another container reaches the files through a volume of its own, and would go on writing to the old copy."""
    site.backup = {}
    site.deploy()
    site.wait_until_served()
    node, name = site.node(), f"{site.stack}-foreign"
    device = lab.docker(node, "volume", "inspect", "--format", "{{.Mountpoint}}", f"{site.stack}_data").strip()
    lab.docker(node, "volume", "create", "-o", "type=none", "-o", "o=bind", "-o", f"device={device}", name)
    lab.docker(node, "run", "--detach", "--name", name, "-v", f"{name}:/data", IMAGE, "busybox", "sleep", "600")
    try:
        fails(f"{name} still uses", "move", site.service)
    finally:
        lab.docker(node, "rm", "--force", name)
    site.wait_until_served()
    site.check_writes(site.directory(node))


@shared_lab
@pytest.mark.parametrize("fault, victim", [("kill", "leader"), *product(["kill", "crash"], ["sender", "receiver"])])
def test_move_interrupted(site, victim, fault):
    """A manager is killed, or its machine loses power, in each phase of a move under writes."""
    # The stop takes 4 s.
    site.backup, site.keys = {}, {"command": ["httpd", "-f", "-p", "9000", "-h", "/srv"], "stop_grace_period": "4s"}
    site.deploy()
    shell(site.directory(), "head -c 100M /dev/urandom >large")
    large = shell(site.directory(), "md5sum large")
    moved = 0
    for phase in "", "copying", "stopping", "putting the data in place":
        step(f"In the phase '{phase or 'preparing'}'")
        site.wait_until_served()
        old, new = site.node(), lab.other(site.node())
        zone = {"leader": lab.status()["leader"]["name"], "sender": old, "receiver": new}[victim]
        is_last = phase.startswith("putting")
        if is_last:
            # The receiver waits for this container, which makes the phase long enough.
            mount = f"{site.stack}_data:/data"
            lab.docker(new, "run", "--detach", "--name", site.stack, "-v", mount, IMAGE, "busybox", "sleep", "600")
        with site.under_writes():
            within(30, "the move begins", lambda new=new: lab.tercet("move", site.service, new, "--detach"))
            within(90, "the phase is reached", lambda phase=phase: progress().startswith(phase))
            lab.run(fault, zone)
            if is_last and (fault, zone) != ("crash", new):
                lab.docker(new, "kill", site.stack)
            lab.run("start", zone)
            within(180, "the move ends", lambda: not progress(), interval=0.5)
        site.wait_until_served(120)
        moved += site.node() == new
        site.check_writes()
        check(shell(site.directory(), "md5sum large") == large, "the large file is whole")
        check(not site.containers(lab.other(site.node())), "the store runs on one node")
        wait_until_set_aside(site, lab.other(site.node()))
    # A machine that starts slowly may outlast the 30 s after which a move is given up.
    check(moved >= (4 if fault == "kill" else 1), f"{moved} of 4 moves were completed")


@own_lab
def test_move_to_worker(site):
    """A worker receives the data, backs it up and sends it back."""
    tercet("authority", "import", lab.DIRECTORY / "cluster/authority")
    site.deploy()
    lab.run("worker", "d", "a")
    lab.run("exec", "a", "tercet", "image", "push", IMAGE)
    site.wait_until_served()
    tercet("move", site.service, "d")
    tercet("backup", "create", site.volume)
    check(site.status()["backup"]["lastGoodBackup"]["node"] == "d" and site.labels(), "the worker has backed it up")
    tercet("move", site.service, "b")
    site.check_writes()


@shared_lab
def test_release_with_restore(site):
    """After the loss of its node the service starts from its backup, and the returning node sets its data aside."""
    site.deploy()
    site.wait_until_served()
    tercet("backup", "create", site.volume)
    old, saved = site.node(), list(site.acknowledged)
    site.wait_until_served()
    lab.cut(old)
    within(20, "the service waits for its node", lambda: "service_pinned" in problems(), interval=0.5)
    check(not site.containers(lab.other(old)), "nothing fails over by itself")
    fails("--restore", "backup", "restore", site.volume, "--in-place", "--confirm", site.volume)
    output = tercet("release", site.service, "--restore", "--yes")
    check(re.search(r"backup \d+-\d+, made \d+ s ago", output), "the command states the backup's age")
    site.check_writes(expected=saved)
    fails("which is not lost", "release", site.service, "--restore", "--yes")
    lab.run("heal")
    wait_until_set_aside(site, old)
    check(not site.containers(old), "the old container has stopped")
    site.check_writes(next(site.directory(old).parent.glob("_data.kept-*")))
