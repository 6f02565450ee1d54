"""Tasks that are ready before Docker's first health check."""

import time

import lab
import pytest
from checks import check, wait_until
from shop_cluster import repeating
from test_bad_versions import ROLLED_BACK, ShopImages, Site, listen

# Its first run hangs until it is killed, and its later runs pass.
HANGS_ONCE = "test -e /www/tried || { : >/www/tried; exec sleep 600; }"
# In the version `bad`, only its first run passes.
PASSES_ONCE = "test $$VERSION != bad || { test ! -e /www/tried && : >/www/tried; }"


def health_of_containers(site):
    found = [lab.docker(zone, "ps", "--filter", f"name={site.name}_web", "--format", "{{.Status}}") for zone in "ab"]
    return [line.partition("(")[2].rstrip(")") for lines in found for line in lines.splitlines()]


@pytest.mark.full
@pytest.mark.lab(ShopImages(), reusable=False)
def test_early_checks(running_lab):
    """A task serves from its first early pass, also through a restart, and a false start rolls its update back."""
    site = Site("early", 8101)
    site.settings["healthcheck"] = {"test": ["CMD-SHELL", HANGS_ONCE], "interval": "10m", "timeout": "2s"}
    site.deploy("first", listen(8080), seconds=40)
    site.wait_for("first")
    check(health_of_containers(site) == ["health: starting"], "the task serves before Docker's first check")

    with repeating(site.visit, 0.05):
        for zone in lab.DATA_ZONES:
            lab.run("kill", zone)
            lab.run("start", zone)
            wait_until("the task is ready after the restart", lambda: site.status()["converged"], seconds=30)

    site = Site("false-start", 8102)
    update = {"order": "start-first", "failure_action": "rollback", "monitor": "1s"}
    health = {"test": ["CMD-SHELL", PASSES_ONCE], "interval": "8s", "retries": 1}
    site.start(healthcheck=health, deploy={"update_config": update})
    began = time.monotonic()
    site.deploy("bad", listen(8080), ROLLED_BACK, ["its health check fails"])
    check(time.monotonic() - began > 8, "the update has stayed under watch until Docker's own check")
    site.wait_for("first")
