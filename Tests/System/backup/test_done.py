"""A command that stops or starts tasks is done when they serve, and names what remains."""

import json
import re
import time
from datetime import datetime

import lab
import pytest
from checks import check
from test_joint_restores import Shop
from volume_lab import IMAGE, PORT, shared_lab, tercet

pytestmark = pytest.mark.full

SLOW_START = ["sh", "-c", f"trap exit TERM; busybox sleep 8; httpd -f -p {PORT} -h /srv & wait"]


def restored_time(text):
    """In seconds since 1970."""
    found = re.search(r"(?:state of|last commit at) (\S+ \S+\+00)", text)
    check(found, f"the output has the restored time ({text})")
    return datetime.fromisoformat(found[1]).timestamp()


def result(*arguments):
    return json.loads(lab.tercet(*arguments, "--json"))


def containers(name, *zones):
    listing = "ps", "--quiet", "--filter", f"name={name}."
    return [each for zone in zones or lab.DATA_ZONES for each in lab.docker(zone, *listing).split()]


@shared_lab
def test_restore_is_done_when_it_serves(site):
    """A restore in place ends when the slow store serves, and gives the time of the data."""
    site.keys["command"] = SLOW_START
    site.rest["services"] = {"idle": {"image": IMAGE, "deploy": {"replicas": 0}}}
    shop = Shop(site, zones=["a"])
    shop.add("a")
    began = time.time()
    tercet("backup", "create", site.volume)
    ended = time.time()
    shop.add("b")

    restored = result("backup", "restore", site.volume, "--in-place", "--confirm", site.volume)
    check(site.write(site.node()), "the store serves when the joint restore is done")
    check(began <= restored_time(restored["restored"]) <= ended, f"the time is that of the backup ({restored})")
    check(shop.query("TABLE files") == ["a"], "the rows are those of that time")

    tercet("backup", "create", shop.name)
    output = tercet("backup", "restore", shop.name, "--in-place", "--confirm", shop.name)
    check(site.write(site.node()), "the store serves when the database's restore is done")
    check(restored_time(output) >= began, f"the text has the time ({output})")

    site.rest["x-databases"][shop.name]["parameters"] = {"shared_buffers": "48MB"}
    output = site.deploy()
    check(f"remaining: database {shop.name} has a pending restart" in output, f"a deploy names the restart ({output})")
    check("remaining" not in result("db", "restart", shop.name, "--pending"), "nothing remains after that restart")
    shop.remove()


@shared_lab
def test_restore_names_broken_service(site):
    """A service that could not run before a restore does not fail it."""
    placement = {"constraints": ["node.labels.missing == yes"]}
    site.rest["services"] = {"nowhere": {"image": IMAGE, "deploy": {"placement": placement}}}
    site.deploy("--detach")
    site.wait_until_served()
    tercet("backup", "create", site.volume)
    restored = result("backup", "restore", site.volume, "--in-place", "--confirm", site.volume)
    check(site.write(site.node()), "the store serves")
    (remaining,) = restored["remaining"]
    check(remaining.startswith(f"{site.stack}/nowhere has 0 of 1"), f"the other service is named ({remaining})")


@shared_lab
def test_label_and_removal_wait(site):
    """A label's change waits for the task that it moves, and a removal for the container's end."""
    mover = {
        "image": IMAGE,
        "command": ["busybox", "sleep", "3600"],
        "stop_grace_period": "4s",
        "deploy": {"placement": {"constraints": ["node.labels.done == yes"]}},
    }
    site.rest["services"] = {"mover": mover}
    name = f"{site.stack}_mover"
    tercet("node", "label", "a", "done=yes")
    site.deploy()
    tercet("node", "label", "b", "done=yes")
    tercet("node", "label", "a", "--remove", "done")
    check(containers(name, "b") and not containers(name, "a"), "the task has moved")
    tercet("remove", "--yes", site.stack)
    check(not containers(name), "the container has stopped")
    tercet("node", "label", "b", "--remove", "done")
