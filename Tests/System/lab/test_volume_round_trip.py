"""The default run's case with restic and rsync. Their faults and variants are in the part `backup`."""

import lab
import pytest
from three_zones import ThreeZones
from volume_stacks import Stack, service, tercet


@pytest.mark.lab(ThreeZones())
def test_volume_round_trip():
    """A volume is backed up, moves with a later write, and is restored on its new node."""
    stack = Stack("uploads", "/var/backups/tercet")
    stack.backed_up = ["files"]
    stack.deploy(app=service("files"))
    volume, old = stack / "files", stack.node("app")
    stack.write("app", "files")
    tercet("backup", "create", volume)
    saved = dict(stack.notes)

    stack.write("app", "files", text="second")
    tercet("move", stack / "app")
    assert stack.node("app") == lab.other(old)
    stack.check_sees("app", "files")

    tercet("backup", "restore", volume, "--in-place", "--confirm", volume)
    stack.notes = saved
    stack.wait_until_ready()
    stack.check_sees("app", "files")

    stack.wait_until_set_aside("files", old)
    stack.remove()
    for zone in lab.DATA_ZONES:
        lab.docker(zone, "volume", "rm", "uploads_files")
