"""The steps by which dd7e7e40 writes its fixture: those of b186140c, and the resources of feature level 9."""

import os
import shutil
from unittest.mock import patch

import cluster
import fixture
import fixture_b186140c as level_8
import fixture_fad56e5 as level_7
import lab
import released_shop as shop
import released_store as store
from release import RELEASES
from sessions import NAME, PORT

RELEASE = RELEASES["dd7e7e40"]
# The zones have neither sshd nor systemd. This runs nothing, and answers as a machine that has joined.
SSH = """#!/bin/sh
printf '%s\\n' user=root root=yes 'system=debian 13' systemd=yes configured=yes tasks=yes \\
  "cluster=$CLUSTER" "node=$NODE" "zone=$NODE"
"""


def start():
    """The shop on three managers and a worker, and a maintenance run that stops at its second node."""
    level_7.start(RELEASE)


def record_machines():
    """`machine add` records how ssh reaches two nodes."""
    (directory := shop.DIRECTORY / "bin").mkdir()
    (directory / "ssh").write_text(SSH)
    (directory / "ssh").chmod(0o755)
    options = ["--ssh-option", "Port=2222", "--ssh-option", "ProxyJump=jump.example.org"]
    variables = {"PATH": f"{directory}:{os.environ['PATH']}", "CLUSTER": shop.answer("status")["cluster"]}
    for node, *login in ("a", "root@a.example.org"), ("b", "ana@b.example.org", *options):
        with patch.dict(os.environ, variables, NODE=node):
            cluster.tercet("machine", "add", *login, "--zone", node)


def level_8_before_snapshot():
    """An ingress, a certificate, jobs on events, Docker's objects, and a failover."""
    level_8.level_8_before_snapshot(RELEASE)


def level_9_before_snapshot():
    """A volume with a backup and a move, update commands, a template, an internal network, and a staging database."""
    store.create()
    staging = {"zones": ["a"], "port": PORT + 1, "password": "throw-away"}
    file = shop.write_stack("staging", {}, **{"x-databases": {"staging": staging}})
    cluster.tercet("deploy", "--stack", "staging", file)


def level_9_after_snapshot():
    """A restore, a backup and a move of the volume, an update, and another MTU."""
    cluster.tercet("backup", "create", store.VOLUME)
    store.move()
    store.deploy(2)
    cluster.tercet("backup", "restore", store.VOLUME)
    cluster.tercet("network", "enable", "--mtu", "1400")


def replace_data():
    """The volume is restored in place, and the database is copied into staging. Both flush the caches."""
    store.restore()
    shop.back_up()
    cluster.tercet("db", "copy", NAME, "staging", "--confirm", "staging")


def save(release=RELEASE):
    """The fixture is saved."""
    level_8.save(release)
    shutil.copyfile(lab.DIRECTORY / "cluster/operator/machines.json", fixture.directory(release) / "machines.json")


STEPS = [
    start,
    record_machines,
    level_9_before_snapshot,
    replace_data,
    level_7.create_resources,
    level_8_before_snapshot,
    level_7.before_snapshot,
    fixture.fill_log,
    level_9_after_snapshot,
    level_8.level_8_after_snapshot,
    level_7.after_snapshot,
    save,
]
