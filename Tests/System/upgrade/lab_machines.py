"""`tercet machine upgrade` on the lab. The zones have neither sshd nor packages, so a script stands in for `ssh`."""

import os
import subprocess
from pathlib import Path
from unittest.mock import patch

import lab
import released_shop as shop
from release import CURRENT, using

STAND_INS = Path(__file__).resolve().parent / "stand-ins"
PACKAGES, CALLS = shop.DIRECTORY / "packages", shop.DIRECTORY / "ssh-calls"


def upgrade(release, *options, exit_code=0):
    """Runs the current command on the release's nodes. Returns its output."""
    version = subprocess.check_output([CURRENT / "tercet", "--version"], text=True).strip()
    PACKAGES.mkdir(exist_ok=True)
    for name in "tercet", "tercetd":
        (PACKAGES / f"{name}_{version}_lab.deb").write_text("no package")
    CALLS.write_text("")
    variables = {"PATH": f"{STAND_INS}:{os.environ['PATH']}", "CALLS": str(CALLS), "INSTALLED": release.version}
    variables["CLUSTER"] = shop.answer("status")["cluster"]
    arguments = "machine", "upgrade", "--packages", str(PACKAGES), "--timeout", "2m", *options
    with using(CURRENT), patch.dict(os.environ, variables), lab.restoring_network():
        # At a node's own address the command would run that node's scripts itself, without ssh.
        lab.join_network("net")
        return lab.tercet_outside(*arguments, exit_codes=(exit_code,))


def scripts():
    """The names of those that the last command has sent."""
    return {line.split()[0] for line in CALLS.read_text().splitlines()}
