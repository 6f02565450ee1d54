"""Shared by the tests of `tercet machine`."""

import shutil

FIRST = ["--zone", "a", "--packages", "packages"]
SSH = "ssh -o StrictHostKeyChecking=accept-new -o LogLevel=error"


def import_busybox(machines, machine):
    """Gives the machine the image idle:1, which has only /busybox."""
    shutil.copy(machines.workstation.root / "usr/bin/busybox", machine.root / "root")
    machine.shell("tar --create --directory /root busybox | docker import - idle:1")
