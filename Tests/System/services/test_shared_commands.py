"""The commands that plan, list and delete a shared volume. Needs 'deploy/install juicefs'."""

import json
from dataclasses import dataclass

import lab
import pytest
from checks import check, step
from labs import Flavour
from timing import within
from volume_stacks import service, tercet


@dataclass
class WithImages(Flavour):
    def create(self, resources):
        lab.run("up")
        lab.join_network("net")
        for zone in lab.DATA_ZONES:
            lab.run("exec", zone, str(lab.EXAMPLES / "shop/build-image"))


pytestmark = [pytest.mark.full, pytest.mark.lab(WithImages(), reusable=False)]


def stack_file(volume, replicas=1):
    """Without a volume, the stack has only its database."""
    content = {"x-databases": {"site": {"zones": ["a", "b"], "service": "db", "password": "secret"}}}
    if volume is not None:
        content["services"] = {"web": service("data") | {"deploy": {"replicas": replicas}}}
        content["volumes"] = {"data": volume}
    file = lab.DIRECTORY / "cms.yml"
    file.write_text(json.dumps(content))
    return "--stack", "cms", file


def volumes():
    return json.loads(lab.tercet("volume", "ls", "--json"))["volumes"]


def doctor():
    return lab.tercet("doctor", exit_codes=(0, 1))


def containers(zone):
    return lab.docker(zone, "ps", "--quiet", "--filter", "name=^cms_web").split()


def test_life_of_a_volume():
    tercet("deploy", *stack_file({}))
    (home,) = [zone for zone in lab.DATA_ZONES if containers(zone)]
    lab.docker(home, "exec", containers(home)[0], "sh", "-c", "busybox yes | busybox head -c 1000000 >/data/old")
    check("x-shared" in tercet("plan", *stack_file({})), "plan names the remedy for the pin")

    step("the node with the files lacks JuiceFS")
    program = lab.run("exec", home, "sh", "-c", "command -v juicefs").strip()
    lab.run("exec", home, "mount", "--bind", "/dev/null", program)
    check("juicefs" not in doctor().lower(), "a cluster without shared volumes hears nothing")
    shared = stack_file({"x-shared": True}, replicas=2)
    lack = f"{home} cannot mount the shared volume cms/data"
    check(lack in tercet("plan", *shared, exit_code=1), "plan names the node")
    check(lack in tercet("deploy", *shared, exit_code=1), "the deploy is refused")
    check("shared" not in volumes()[0], "the volume is as it was")
    lab.run("exec", home, "umount", program)

    step("sharing")
    plan = tercet("plan", *shared, exit_code=2)
    check(f"files on node {home} are copied" in plan and "stops:" not in plan, "plan has the copy and no pin")
    tercet("deploy", *shared)
    check(all(containers(zone) for zone in lab.DATA_ZONES), "the deploy has waited for a replica in each zone")
    tercet("plan", *shared)
    within(60, "the list has its size", lambda: volumes()[0]["shared"].get("bytes", 0) >= 1_000_000, interval=1)
    check("kept local copy" in tercet("volume", "ls"), "the list has the local copy")
    check("JuiceFS" in doctor(), "the doctor lists the version")

    step("deleting the local copy")
    check("--local-copy" in tercet("volume", "prune", "--yes"), "prune spares it")
    check("--local-copy" in tercet("volume", "remove", "cms/data", "--yes", exit_code=1), "the volume is in use")
    tercet("volume", "remove", "cms/data", "--local-copy", "--yes")
    check("cms_data" not in lab.docker(home, "volume", "ls"), "Docker no longer has it")
    size = lab.docker(home, "exec", containers(home)[0], "sh", "-c", "busybox wc -c </data/old")
    check(int(size) == 1_000_000, "the service still has its files")

    step("deleting the volume")
    tercet("deploy", "--prune", *stack_file(None))
    check(volumes()[0]["shared"]["state"] == "unused", "it outlives its declaration")
    tercet("volume", "remove", "cms/data", "--yes")
    check(volumes() == [], "nothing is left")
