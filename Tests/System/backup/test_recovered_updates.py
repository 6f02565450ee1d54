"""Commands around an update, with a volume's backups and with `tercet cluster recover`."""

import lab
import pytest
from checks import check
from timing import within
from volume_lab import keep_export, own_lab, start_zones, tercet

pytestmark = pytest.mark.full

RANGE = "172.20.0.0/16"


def deploy(site, version):
    """Each command notes how many lines it has found."""
    labels = {
        f"tercet.{stage}-update": f"sh -c ': >>/data/log; echo {stage}-$$VERSION-$$(wc -l </data/log) >>/data/log'"
        for stage in ("before", "after")
    }
    labels["tercet.backup-first"] = site.volume
    site.keys = {"environment": {"VERSION": version}, "deploy": {"labels": labels}}
    site.deploy()


def notes(site):
    return (site.directory() / "log").read_text().split()


@own_lab
def test_update_commands_recovered(site):
    """The volume is backed up before an update. A new cluster runs the commands on the restored data only."""
    tercet("network", "enable", "--range", RANGE)
    deploy(site, 1)
    deploy(site, 2)
    check(notes(site) == ["before-1-0", "after-1-1", "before-2-2", "after-2-3"], "each command has run once")
    source = keep_export(site.repository)
    lab.run("down")
    start_zones()
    tercet("cluster", "recover", *source)
    within(30, "both commands have run", lambda: len(notes(site)) == 4)
    check(notes(site) == ["before-1-0", "after-1-1", "before-2-2", "after-2-3"], "they found the last backup's data")
    check(lab.status()["network"]["range"] == RANGE, "the export's network has replaced the new cluster's")
