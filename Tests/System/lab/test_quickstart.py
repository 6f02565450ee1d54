"""The walk-through of deploy/quickstart."""

import time

import lab
import pytest
from drill import check_seconds
from labs import Flavour
from three_zones import run


def walk():
    """Returns how many commands it has shown."""
    done = run(lab.ROOT / "deploy/quickstart", "--no-build")
    print(done.stdout)
    assert done.returncode == 0, done.stderr
    assert done.stdout.count(" s  ok: ") >= 15
    assert "The cluster is running" in done.stdout
    return done.stdout.count("           $ ")


@pytest.mark.full
@pytest.mark.lab(Flavour(), reusable=False)
def test_quickstart_twice():
    """From nothing, and again on the cluster that it has left."""
    first, began = walk(), time.monotonic()
    assert walk() < first, "what exists is not made again"
    check_seconds(time.monotonic() - began, 120, "the second walk ends")
