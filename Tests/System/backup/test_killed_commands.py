"""The cluster finishes the restores and moves of a command that is killed."""

import subprocess

import lab
import pytest
from checks import check
from test_joint_restores import Shop, add_second_volume
from timing import within
from volume_lab import keep_export, own_lab, problems, shared_lab, start_zones
from volume_stacks import service, tercet

pytestmark = pytest.mark.full


def kill_at(words, *arguments):
    """Runs the command until it prints these words."""
    command = [lab.program("tercet"), *arguments, "--timeout", "2m", "--home", lab.DIRECTORY / "cluster/operator"]
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as process:
        seen = []
        for line in process.stdout:
            seen.append(line)
            if words in line:
                process.kill()
                break
    check(process.returncode == -9, f"the command is killed at '{words}' ({''.join(seen[-1:]).strip()})")


def restart_leader():
    leader = lab.status()["leader"]["name"]
    lab.run("kill", leader)
    lab.run("start", leader)


@shared_lab
def test_killed_drain(stack):
    """Both services leave with their data, and the node is drained."""
    stack.deploy(one=service("left", on="a"), two=service("right", on="a"))
    stack.deploy(one=service("left"), two=service("right"))
    stack.write("one", "left")
    stack.write("two", "right")
    kill_at("a to b", "drain", "a", "--move-volumes")
    restart_leader()
    within(60, "a is drained", lambda: lab.status()["nodes"][0]["availability"] == "drained", interval=0.5)
    stack.wait_until_ready()
    check(stack.node("one") == stack.node("two") == "b", "both run on b")
    stack.check_sees("one", "left")
    stack.check_sees("two", "right")
    tercet("activate", "a")


@shared_lab
def test_killed_joint_restore(site):
    """Rows and files go back together, and the store serves."""
    shop = Shop(site)
    shop.add("a")
    tercet("backup", "create", site.volume)
    shop.add("b")
    kill_at("restore on", "backup", "restore", site.volume, "--in-place", "--confirm", site.volume)
    restart_leader()

    def are_restored():
        return all("lastRestore" in each["backup"] for each in (site.status(), lab.status()["databases"][0]))

    within(120, "both are restored", are_restored, interval=1)
    shop.check("a")
    site.wait_until_served()
    shop.remove()


@own_lab
def test_killed_release(site):
    """The service of a lost node gets both of its volumes."""
    directory = add_second_volume(site, **{"x-backup": site.backup})
    site.deploy()
    site.wait_until_served()
    old = site.node()
    (directory(old) / "file").write_text("kept")
    for name in site.volume, f"{site.stack}/more":
        tercet("backup", "create", name)
    lab.crash(old)
    within(60, "the node is lost", lambda: "service_pinned" in problems(), interval=0.5)
    kill_at("restore on", "release", site.service, "--restore", "--yes")
    site.wait_until_served()
    site.check_writes()
    check((directory(lab.other(old)) / "file").read_text() == "kept", "the second volume is restored")


@own_lab
def test_killed_recovery(site):
    """Two volumes and a database are restored, and the stack starts."""
    add_second_volume(site, **{"x-backup": dict(site.backup)})
    shop = Shop(site)
    shop.add("a")
    for name in site.volume, f"{site.stack}/more":
        tercet("backup", "create", name)
    source = keep_export(site.repository)
    lab.run("down")
    start_zones()
    kill_at("restoring volume", "cluster", "recover", *source)
    check("recovery" in tercet("operation", "ls"), "the recovery is listed")
    restart_leader()
    within(120, "the store starts", lambda: any(site.containers(zone) for zone in lab.DATA_ZONES), interval=1)
    shop.check("a")
    site.wait_until_served()
