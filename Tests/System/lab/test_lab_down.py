"""`deploy/lab down` leaves no process, mount, namespace, control group or file behind, and spares other labs."""

import os
from contextlib import contextmanager
from unittest.mock import patch

import lab
import pytest
from shop_cluster import SHOP
from three_zones import ThreeZones, bash, build_shop_images, run

pytestmark = [pytest.mark.full, pytest.mark.lab(ThreeZones())]

NAME = f"{lab.NAME}-second"
DIRECTORY = lab.DIRECTORY.with_name(NAME)
TRACES = """
    find /etc /run /dev/shm /opt/containerd /var/lib/docker /var/lib/postgresql /var/lib/varnish
    ls -d /var/tmp/* /tmp/* "$TERCET_LAB"
    find /sys/fs/cgroup -type d -name "*$TERCET_LAB_NAME*"
    cut -d ' ' -f 1,2 /proc/self/mounts
    pgrep --full --list-full "$TERCET_LAB_NAME"
    ip -oneline link | cut -d ' ' -f 2
    lsns --noheadings --output NS,TYPE,COMMAND | grep "$TERCET_LAB_NAME"
"""


def traces():
    return set(run("bash", "-c", TRACES).stdout.splitlines())


@contextmanager
def second_lab(*options):
    """Inside, deploy/lab acts on it. Yields the machine's earlier traces, and checks them at the end."""
    with patch.dict(os.environ, TERCET_LAB_NAME=NAME, TERCET_LAB=str(DIRECTORY), TERCET_LAB_NET="10.212"):
        before = traces()
        try:
            lab.run("up", *options)
            yield before
        finally:
            lab.run("down")
        assert traces() == before


def test_down_with_a_container():
    """Without managers."""
    with second_lab("--without-managers") as before:
        bash("a", 'tar c --directory "$(dirname "$(command -v busybox)")" busybox | docker import - busybox')
        lab.docker("a", "run", "--detach", "--init=false", "busybox", "/busybox", "sleep", "600")
        assert traces() != before


def test_down_with_a_stack():
    """With managers, a database and a crashed zone."""
    with second_lab() as before:
        build_shop_images()
        lab.tercet("deploy", "--stack", "shop", str(SHOP / "stack.yml"))
        check_commands_without_effect()
        # Temporary files are left only by a kill at the wrong moment, which the traces would seldom show.
        assert f"TMPDIR={DIRECTORY}/a/tmp" in bash("a", "grep -z ^TMPDIR= /proc/$(pgrep -x dockerd)/environ").split(
            "\0"
        )
        added = "\n".join(traces() - before)
        for mark in "postgres", "containerd-shim", "tercetd", "cgroup", " net ":
            assert mark in added


def check_commands_without_effect():
    assert "nothing to start in zone a: there run tercetd dockerd" in lab.run("start", "a")
    assert "nothing is cut there" in lab.run("heal", "a")
    assert "nothing is cut" in lab.run("heal")
    lab.run("cut", "a", "b")
    assert lab.run("heal", "a", "b") == ""
    lab.run("kill", "a")
    again = run(lab.SCRIPT, "kill", "a")
    assert (again.returncode, again.stderr) == (1, "lab: no manager runs in zone a\n")
    lab.run("crash", "c")
    gone = run(lab.SCRIPT, "kill", "c")
    assert gone.returncode == 1 and "zone c does not run; start it with: " in gone.stderr
