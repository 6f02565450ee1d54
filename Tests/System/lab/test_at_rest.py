"""The managers' memory and processor time at rest. The limits hold only for release builds."""

import lab
import pytest
from three_zones import ThreeZones, run, spread, whole
from timing import within


def are_at_rest():
    done = run(lab.ROOT / "deploy/bench/idle", "20")
    print(done.stdout)
    assert done.returncode == 0, done.stderr
    rows = [line.split() for line in done.stdout.splitlines()[1:]]
    assert len(rows) == 3
    return all(float(anonymous) < 12 and float(processor) < 5 for _, _, processor, anonymous in rows)


@pytest.mark.full
@pytest.mark.lab(ThreeZones())
def test_at_rest():
    """The bounds catch a manager that has grown or never sleeps, also on a machine of half the speed."""
    spread(4)
    # A heap that was under load stays fragmented until the process ends.
    for zone in "abc":
        lab.run("stop", zone)
        lab.run("start", zone)
        whole()
    within(120, "each manager uses less than 12 MiB of anonymous memory and 5 % of a core", are_at_rest)
