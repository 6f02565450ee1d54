"""The Plone example. Each test finds the site healthy and leaves it so."""

import json
import os
import subprocess
import time
from contextlib import ExitStack
from functools import partial

import garbage
import lab
import pytest
import stack
import walkthrough
import zone_loss
from checks import check, say, wait_until
from client import Editor, text_file, unique_word
from load import Load
from sites import Plone

pytestmark = pytest.mark.lab(Plone())

OUTAGE_LIMIT_SECONDS = 5
UPLOAD_SECONDS = 12
ADD_ON = "plone.restapi:default"

REWIND_ADD_ON = f"""
import transaction
app.Plone.portal_setup.setLastVersionForProfile("{ADD_ON}", "0006")
transaction.commit()
"""

HOLD_WRITE_LOCK = """
import os, psycopg2, time
database = psycopg2.connect(os.environ["RELSTORAGE_DSN"])
database.cursor().execute("LOCK TABLE object_state IN EXCLUSIVE MODE")
print("locked", flush=True)
time.sleep(30)
"""


def test_walk_through():
    """The walk-through of `deploy/quickstart --plone`."""
    walkthrough.walk()


def lose_zone(fault, zone, role):
    stack.move_primary(zone if role == "primary" else lab.other(zone))
    loss = zone_loss.ZoneLoss(zone, fault)
    outage = loss.begin()
    loss.end()
    for kind, seconds in vars(outage).items():
        check(seconds < OUTAGE_LIMIT_SECONDS, f"{kind} within {OUTAGE_LIMIT_SECONDS} s of the loss ({seconds:.2f} s)")


# Zone a has the Solr leader. In this order each loss leaves the primary where the next test needs it.
LOSSES = [
    ("cut", "a", "primary"),
    ("crash", "b", "primary"),
    ("internet", "a", "primary"),
    ("crash", "a", "secondary"),
]


@pytest.mark.full
@pytest.mark.parametrize(("fault", "zone", "role"), LOSSES)
def test_zone_loss(fault, zone, role):
    """Clients that know only the name are served again within 5 s, no edit is lost, and the search repairs itself."""
    lose_zone(zone_loss.FAULTS[fault], zone, role)


@pytest.mark.full
def test_pack():
    check(garbage.plant("plone"), "the database has an old object that nothing refers to")
    lab.show("exec", "c", "tercet", "job", "run", "plone/pack")
    check(not garbage.exists("plone"), "zodbpack has removed it")
    walkthrough.wait_until_served()
    details = lab.docker("a", "inspect", *stack.containers("a", "backend"))
    check(os.environ["PLONE_DB_PASSWORD"] not in details, "the backend's settings do not contain the password")


@pytest.mark.full
def test_upgrade_steps():
    """The backend's command after an update runs an add-on's pending step."""
    script = 'echo "$1" >/tmp/script.py; /opt/tercet-site/bin/zconsole run /app/zope.conf /tmp/script.py'
    lab.docker("a", "exec", *stack.containers("a", "backend"), "sh", "-ec", script, "sh", REWIND_ADD_ON)
    lab.show("exec", "c", "tercet", "job", "run", "plone/backend-after-update")
    check(f"upgrading {ADD_ON}" in lab.tercet("job", "logs", "plone/backend-after-update"), "the job names the add-on")
    upgrade = json.loads(Editor().get("/++api++/@addons/plone.restapi").text)["upgrade_info"]
    check(not upgrade["available"], f"the backends find it up to date: {upgrade}")


def cut_during_commit(zone):
    """Cuts a zone while a session from it holds a lock that every commit needs."""
    (backend,) = stack.containers(zone, "backend")
    python = [lab.SCRIPT, "exec", zone, "docker", "exec", backend, "/opt/tercet-site/bin/python"]
    holder = subprocess.Popen([*python, "-c", HOLD_WRITE_LOCK], stdout=subprocess.PIPE, text=True)
    check(holder.stdout.readline() == "locked\n", f"a session from zone {zone} blocks all commits")
    return lab.cut(zone)


@pytest.mark.full
def test_cut_during_commit():
    lose_zone(cut_during_commit, "b", "secondary")


def use_both_zones(load):
    load.read_cached()
    for zone in lab.DATA_ZONES:
        load.read_cached(zone)
        load.read_uncached(zone, pause=0.4)
        load.search(zone, pause=1)
        load.edit(zone, pause=4)
    load.wait_for_requests(1)


def upload_slowly(load, editor):
    name = unique_word()
    body = json.dumps({"@type": "File", "id": name, "file": text_file("slow".ljust(300_000))}).encode()
    size = len(body) // UPLOAD_SECONDS

    def pieces(held):
        for start in range(0, size * UPLOAD_SECONDS, size):
            yield body[start : start + size]
            time.sleep(1)
        held.enter_context(load.turn)
        yield body[size * UPLOAD_SECONDS :]

    with ExitStack() as held:
        editor.call("POST", f"/++api++{load.folder}", pieces(held), status=201)
    load.acknowledged.add(f"{load.folder}/{name}")


def fails_no_request(change, uploads=False):
    """The clients know only the site's name, and never repeat a request. An upload outlasts a switchover's hold."""
    with Load() as load:
        load.read_cached()
        for _ in range(2):
            load.read_uncached(pause=0.4)
            load.edit(pause=2)
        load.search(pause=1)
        load.wait_for_requests(1)
        # Two uploads overlap, so whenever a task is drained, one has about half its time to go or more.
        for _ in range(2 if uploads else 0):
            editor = Editor()
            load.add("slow upload", editor, partial(upload_slowly, load, editor), pause=0.1)
            time.sleep(UPLOAD_SECONDS / 2)
        change()
        load.wait_for_requests(1)
    for user in load.users:
        say(f"{user.name}: the slowest took {max(each.ended - each.began for each in user.attempts):.2f} s")
    load.check_no_errors()
    for zone in lab.DATA_ZONES:
        load.check_edits_kept(zone)


def backends():
    return {each for zone in lab.DATA_ZONES for each in stack.containers(zone, "backend")}


def update_backends():
    old = backends()
    os.environ["PLONE_VERSION"] = version = unique_word()
    for zone in lab.DATA_ZONES:
        lab.docker(zone, "tag", "example/plone-backend:1", f"example/plone-backend:{version}")
    stack.deploy()
    stack.wait_until_healthy()
    check(not old & backends(), "both backends have been replaced")


@pytest.mark.full
def test_rolling_update():
    fails_no_request(update_backends, uploads=True)


def switch_ten_times():
    for _ in range(10):
        stack.move_primary(stack.database()["secondary"])


@pytest.mark.full
def test_switchovers():
    """Ten switchovers fail no read and no save."""
    fails_no_request(switch_ten_times)


def drain(zone):
    try:
        # Exit code 4: the zone's Solr cannot run anywhere else.
        print(lab.tercet("drain", zone, exit_codes=(0, 4)))
        wait_until(
            f"Traefik, Varnish and Plone have left zone {zone}",
            lambda: not any(stack.containers(zone, service) for service in ("traefik", "varnish", "backend")),
            seconds=240,
        )
        moved = (stack.database().get("primary"), stack.ingress()["holder"])
        check(set(moved) == {lab.other(zone)}, "the primary and the address have moved")
    finally:
        lab.tercet("activate", zone)
    stack.wait_until_healthy()


@pytest.mark.full
def test_drains():
    """A drain of each zone, while it has the primary and the address, fails no read and no save."""
    first = stack.database()["primary"]
    stack.move_ingress(first)
    fails_no_request(lambda: [drain(zone) for zone in (first, lab.other(first))])


def reboot_all_zones():
    boots = {lab.init_of(zone) for zone in "abc"}
    reboot = f"{lab.SCRIPT} crash $TERCET_NODE && {lab.SCRIPT} boot $TERCET_NODE"
    # The command must not live in a zone that it reboots.
    lab.join_network("net")
    try:
        # Each Solr has its data in one zone.
        print(lab.tercet_outside("maintain", "--reboot", "--allow-downtime", "--settle", "1s", "--run", reboot))
    finally:
        lab.join_network("c")
    check(not boots & {lab.init_of(zone) for zone in "abc"}, "all three zones have rebooted")
    stack.wait_until_healthy()


@pytest.mark.full
def test_maintain():
    """`tercet maintain` reboots all three zones, and fails no read and no save."""
    fails_no_request(reboot_all_zones)


def resolve_names(zone):
    names = ["db", "purger", "solr", "solr-leader", "plone_varnish", "tasks.backend"]
    program = "import socket, sys; print([sorted(socket.gethostbyname_ex(name)[2]) for name in sys.argv[1:]])"
    return lab.docker(zone, "exec", stack.containers(zone, "backend")[0], "python3", "-c", program, *names)


@pytest.mark.full
def test_managers_killed():
    addresses = {zone: resolve_names(zone) for zone in lab.DATA_ZONES}
    with Load() as load:
        use_both_zones(load)
        # At once: two managers that outlive the primary's would start a failover.
        kills = [subprocess.Popen([lab.SCRIPT, "kill", zone]) for zone in "abc"]
        check(all(kill.wait() == 0 for kill in kills), "all three managers are dead")
        # Five edits take longer than the 15 s after which Traefik polls the Swarm API.
        load.wait_for_requests(5)
        for zone in lab.DATA_ZONES:
            check(resolve_names(zone) == addresses[zone], f"names resolve as before in zone {zone}")
    load.check_no_errors()
    lab.run("up")
    stack.wait_until_healthy()
    walkthrough.wait_until_served()
    for zone in lab.DATA_ZONES:
        load.check_edits_kept(zone)
