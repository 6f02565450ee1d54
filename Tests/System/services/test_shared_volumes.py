"""The mounts of a shared volume under faults. Needs 'deploy/install juicefs'."""

import json
import re
import time
from dataclasses import dataclass

import lab
import pytest
from checks import check, say, step
from labs import Flavour
from timing import within
from volume_stacks import IMAGE, tercet

# Each task numbers its files, and logs a name once the file is synced, closed and renamed.
WRITER = """
trap exit TERM
n=0
while :; do
  n=$((n + 1))
  name=$(busybox hostname)-$n
  if busybox yes $name | busybox head -c 100000 | busybox dd of=/data/$name.new conv=fsync status=none &&
    busybox mv /data/$name.new /data/$name; then echo "stored $name"; else echo "failed $name"; fi
  busybox sleep 0.2
done
"""
VERIFY = """cd /data; for name; do
  busybox yes $name | busybox head -c 100000 | busybox cmp -s - $name || echo $name
done"""


def deploy(replicas=2, exit_code=0):
    writer = {
        "image": IMAGE,
        "user": "0",
        "command": ["sh", "-c", WRITER.replace("$", "$$")],
        "volumes": ["data:/data"],
        "deploy": {"replicas": replicas},
    }
    content = {
        "services": {"writer": writer},
        "x-databases": {"files": {"zones": ["a", "b"], "service": "db", "password": "secret"}},
        "volumes": {"data": {"x-shared": {"database": "files"}}},
    }
    file = lab.DIRECTORY / "files.yml"
    file.write_text(json.dumps(content))
    return tercet("deploy", "--stack", "files", file, exit_code=exit_code)


@dataclass
class WithSharedVolume(Flavour):
    def create(self, resources):
        lab.run("up")
        lab.join_network("net")
        for zone in lab.DATA_ZONES:
            lab.run("exec", zone, str(lab.EXAMPLES / "shop/build-image"))
        deploy()

    def begin(self, created, resources):
        wait_until_settled()


pytestmark = [pytest.mark.full, pytest.mark.lab(WithSharedVolume())]


def writers(zone):
    return lab.docker(zone, "ps", "--quiet", "--filter", "label=com.docker.swarm.service.name=files_writer").split()


def logged(zone, container, word):
    return re.findall(rf"(?m)^{word} (\S+)$", lab.docker(zone, "logs", container))


def wait_for_write(zone, container, seconds=60):
    known = len(logged(zone, container, "stored"))
    # The first may have begun before this call.
    return within(seconds, f"{zone} stores files", lambda: len(logged(zone, container, "stored")) > known + 1)


def check_files(names, zones=lab.DATA_ZONES):
    for zone in zones:
        wrong = lab.docker(zone, "exec", writers(zone)[0], "sh", "-c", VERIFY, "verify", *names).split()
        check(names and not wrong, f"{zone} has all {len(names)} stored files{wrong[:5] or ''}")


def primary():
    return lab.status()["databases"][0]["primary"]


def problems():
    return {each["code"] for each in lab.status()["problemDetails"]}


def wait_until_settled():
    def is_settled():
        status = lab.status()
        return (
            all(each["health"] == "ready" for each in status["nodes"])
            and all(each["converged"] for each in status["services"])
            and status["databases"][0]["replicated"]
            and all(len(writers(zone)) == 1 for zone in lab.DATA_ZONES)
        )

    within(180, "each zone has a writer, and the database is replicated", is_settled, interval=1)


def mount_process(zone):
    (process,) = lab.run("exec", zone, "pgrep", "-x", "juicefs").split()
    return process


def test_same_files():
    """Both replicas and a one-off container see each other's files, and no password."""
    for zone in lab.DATA_ZONES:
        (container,) = writers(zone)
        wait_for_write(zone, container)
        check_files(logged(zone, container, "stored"))
        hidden = lab.docker(zone, "exec", container, "sh", "-c", "cd /data; echo .*").split()
        check(set(hidden) <= {".", "..", ".*"}, f"a container sees no control file: {hidden}")
        seen = lab.docker(zone, "inspect", container) + lab.run("exec", zone, "ps", "-eww", "-o", "args")
        check(not re.search(r"[0-9a-f]{64}-\d+", seen), "no container and no command line has a mount's password")
        check("--no-usage-report" in seen, "usage reports are off")
    tercet("run", "files/writer", "--", "sh", "-c", "echo once >/data/note")
    for zone in lab.DATA_ZONES:
        check(lab.docker(zone, "exec", writers(zone)[0], "busybox", "cat", "/data/note") == "once\n", f"{zone} sees it")


@pytest.mark.parametrize("fault, repair", [("crash", "boot"), ("cut", "heal")])
def test_write_waits_for_failover(fault, repair):
    lost = primary()
    kept = lab.other(lost)
    (container,) = writers(kept)
    failures = logged(kept, container, "failed")
    stored = logged(lost, writers(lost)[0], "stored")
    lab.run(fault, lost)
    wait_for_write(kept, container)
    check(logged(kept, container, "failed") == failures, "no write of the other zone's task has failed")
    stored += logged(kept, container, "stored")
    lab.run(repair, lost)
    wait_until_settled()
    check_files(stored)


def test_write_waits_for_switchover():
    containers = {zone: writers(zone)[0] for zone in lab.DATA_ZONES}
    failures = {zone: logged(zone, container, "failed") for zone, container in containers.items()}
    tercet("db", "promote", "files")
    for zone, container in containers.items():
        wait_for_write(zone, container)
        check(logged(zone, container, "failed") == failures[zone], f"no write has failed in {zone}")
        check_files(logged(zone, container, "stored"))


def test_mount_outlives_tercetd():
    zone = lab.other(primary())
    (container,) = writers(zone)
    process = mount_process(zone)
    lab.run("kill", zone)
    wait_for_write(zone, container)
    lab.run("start", zone)
    wait_until_settled()
    check(mount_process(zone) == process, "the new tercetd has adopted the mount")
    check("mount_restarted" not in problems(), "the status reports no restart")


@pytest.mark.parametrize("signal", ["KILL", "STOP"])
def test_failed_mount_is_restarted(signal):
    zone = lab.other(primary())
    (container,) = writers(zone)
    wait_for_write(zone, container)
    stored = logged(zone, container, "stored")
    process, began = mount_process(zone), time.monotonic()
    lab.run("exec", zone, "kill", f"-{signal}", process)

    def is_replaced():
        running = writers(zone)
        return running and container not in running

    within(90, "the task is replaced", is_replaced, interval=0.2)
    wait_for_write(zone, writers(zone)[0])
    say(f"the zone writes again after {time.monotonic() - began:.1f} s")
    check(mount_process(zone) != process, "the mount has a new process")
    check("mount_restarted" in problems(), "the status reports the restart")
    wait_until_settled()
    check_files(stored)


@pytest.mark.lab(WithSharedVolume(), reusable=False)
def test_worker():
    """A worker mounts the volume, and its drain outlasts a database that does not answer."""
    lab.run("worker", "d", "a")
    lab.run("exec", "d", str(lab.EXAMPLES / "shop/build-image"))
    deploy(replicas=3)
    (container,) = writers("d")
    wait_for_write("d", container)
    check_files(logged("d", container, "stored"), zones=("a", "b", "d"))

    step("a drain while the database does not answer")
    tercet("db", "pause", "files")
    frozen = primary()
    lab.run("postgres", frozen, "freeze")
    lab.tercet("node", "drain", "d", "--detach")
    within(60, "the worker's mount waits", lambda: "d (waiting)" in lab.tercet("volume", "ls"), interval=1)
    check(writers("d"), "its task stays until a replacement can start")
    lab.run("postgres", frozen, "thaw")
    within(180, "the worker has no container", lambda: not writers("d"), interval=1)
    within(60, "and no mount", lambda: "fuse.juicefs" not in lab.run("exec", "d", "cat", "/proc/mounts"), interval=1)
    tercet("db", "resume", "files")
    wait_for_write("b", writers("b")[0])


@pytest.mark.lab(WithSharedVolume(), reusable=False)
def test_stop_without_database():
    """A task that waits for its mount cannot be killed, so its stop ends the mount."""
    frozen = primary()
    zone = lab.other(frozen)
    wait_for_write(zone, writers(zone)[0])
    tercet("db", "pause", "files")
    lab.run("postgres", frozen, "freeze")
    within(60, "the mounts wait", lambda: f"{zone} (waiting)" in lab.tercet("volume", "ls"), interval=1)
    lab.tercet("scale", "files/writer=0", "--detach")
    within(120, "the zone has no container", lambda: not writers(zone), interval=1)
