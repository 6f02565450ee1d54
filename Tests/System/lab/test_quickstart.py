"""The walk-through of deploy/quickstart."""

import lab
import pytest
from labs import Flavour
from three_zones import run


def walk():
    """Returns how many commands it has shown."""
    done = run(lab.ROOT / "deploy/quickstart", "--no-build")
    print(done.stdout)
    assert done.returncode == 0, done.stderr
    assert done.stdout.count(" s  ok: ") >= 15
    assert "warning" not in (done.stdout + done.stderr).lower()
    assert "The cluster is running" in done.stdout
    return done.stdout.count("           $ ")


@pytest.mark.full
@pytest.mark.lab(Flavour(), reusable=False)
def test_quickstart_twice():
    """The quickstart passes without a lab, and again on the cluster that the first run has left."""
    first = walk()
    assert walk() < first, "the second run leaves out the setup"
