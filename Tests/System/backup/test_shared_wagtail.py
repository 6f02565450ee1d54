"""Wagtail with two replicas and its uploads in a shared volume. Needs 'deploy/install wagtail juicefs'."""

import hashlib
import os
import secrets
import threading
import time
from collections import namedtuple
from dataclasses import dataclass

import lab
import pytest
from checks import Failure, check, say, step
from labs import Flavour
from routed_sites import ROOT, issuer_override, visit
from timing import within
from volume_stacks import tercet
from wagtail_project import HOST, MANAGE, PACKAGES, Admin, build_images

pytestmark = pytest.mark.full

# The containers get Python and its packages from the machine.
STACK = f"""
services:
  web:
    image: example/cms:1
    environment: [DJANGO_SETTINGS_MODULE=cms.settings.production, DJANGO_SUPERUSER_PASSWORD=secret]
    volumes: [media:/media, /usr:/usr:ro, {PACKAGES}:{PACKAGES}:ro]
    command: {PACKAGES}/bin/gunicorn --preload --bind :8000 --threads 4 cms.wsgi
    healthcheck: {{test: [CMD, bash, -c, ": </dev/tcp/127.0.0.1/8000"], interval: 2s, start_period: 2m}}
    deploy:
      replicas: 2
      update_config: {{order: start-first}}
      labels: {{tercet.route: "{HOST}:8000", tercet.before-update: {MANAGE} migrate}}
x-databases:
  cms: {{zones: [a, b], service: db, password: secret}}
volumes:
  media: {{x-shared: {{database: cms}}}}
"""
# A loaded machine gets more time than the tolerance and 2 s. The test prints the time that it took.
FAILOVER_SECONDS = 30
# `path` is None if the upload failed. The times are monotonic.
Upload = namedtuple("Upload", "zone began ended name digest path error")


@dataclass
class SharedWagtail(Flavour):
    def create(self, resources):
        os.environ |= {"TERCET_LAB_TOLERANCE": lab.DEFAULT_TOLERANCE}
        lab.run("up")
        lab.join_network("net")
        directory = lab.DIRECTORY / "wagtail"
        directory.mkdir()
        build_images(directory)
        lab.run("issuer", "up")
        (directory / "stack.yml").write_text(STACK)
        tercet("deploy", "--stack", "cms", "-c", directory / "stack.yml", "-c", issuer_override("web"), seconds=600)
        return Admin(ROOT, "a")


class Editors:
    """One editor at each data zone uploads 100 kB at a time, and repeats no request."""

    def __init__(self, admin):
        self.admin, self.uploads, self.stopping = admin, [], threading.Event()
        self.threads = [threading.Thread(target=self.repeat, args=[zone], daemon=True) for zone in lab.DATA_ZONES]

    def __enter__(self):
        for thread in self.threads:
            thread.start()
        return self

    def __exit__(self, *_):
        self.stopping.set()
        for thread in self.threads:
            thread.join()

    def repeat(self, zone):
        while not self.stopping.wait(0.3):
            name, text = secrets.token_hex(8), secrets.token_hex(50_000)
            began, path, error = time.monotonic(), None, None
            try:
                path = self.admin.upload(zone, name, text)
            except Exception as failure:  # A thread that ended would pass for one without failures.
                error = failure
            self.uploads.append(Upload(zone, began, time.monotonic(), name, digest(text), path, error))

    def wait_for_upload(self, zone, seconds=90):
        """Waits for a successful upload that begins after this call, and returns when it ended."""
        since = time.monotonic()

        def successes():
            return [each for each in self.uploads if each.zone == zone and each.began > since and each.path]

        within(seconds, f"zone {zone} takes uploads", successes)
        return successes()[0].ended

    def check_none_failed(self, since):
        for zone in lab.DATA_ZONES:
            self.wait_for_upload(zone)
        own = [each for each in self.uploads if each.began > since]
        errors = [str(each.error) for each in own if each.error]
        check(not errors, "\n".join([f"none of {len(own)} uploads failed", *errors[:5]]))

    def check_files(self, newest=0):
        """Reads all or the newest acknowledged uploads in a container of each node, and one through the site."""
        acknowledged = [each for each in self.uploads if each.path][-newest:]
        files = [f"{each.name}.txt" for each in acknowledged]
        for zone in lab.DATA_ZONES:
            (container,) = replicas(zone)
            listing = lab.docker(zone, "exec", "--workdir", "/media/documents", container, "sha256sum", *files)
            found = {name: value for value, name in map(str.split, listing.splitlines())}
            wrong = [each.name for each in acknowledged if found.get(f"{each.name}.txt") != each.digest]
            check(not wrong, f"zone {zone} has all {len(acknowledged)} acknowledged uploads{wrong[:5] or ''}")
            last = acknowledged[-1]
            check(digest(visit(HOST, last.path, zone).text) == last.digest, f"zone {zone} serves the newest")


def digest(text):
    return hashlib.sha256(text.encode()).hexdigest()


def replicas(zone):
    return lab.docker(zone, "ps", "--quiet", "--filter", "label=com.docker.swarm.service.name=cms_web").split()


def primary():
    return lab.status()["databases"][0]["primary"]


def wait_until_settled():
    def is_settled():
        status = lab.status()
        return (
            all(each["health"] == "ready" for each in status["nodes"])
            and all(each["converged"] for each in status["services"])
            and status["databases"][0]["replicated"]
            and all(len(replicas(zone)) == 1 for zone in lab.DATA_ZONES)
        )

    within(240, "each zone has a replica, and the database is replicated", is_settled, interval=2)


def lose_primary(editors, fault, repair):
    lost = primary()
    step(f"{fault} of zone {lost}, which has the primary")
    began = time.monotonic()
    lab.run(fault, lost)
    served = editors.wait_for_upload(lab.other(lost), FAILOVER_SECONDS)
    say(f"uploads succeed again after {served - began:.1f} s")
    lab.run(repair, lost)
    wait_until_settled()
    editors.wait_for_upload(lost)
    # The test's end reads all of them, once the editors have stopped.
    editors.check_files(newest=5)


@pytest.mark.lab(SharedWagtail(), reusable=False)
def test_uploads_survive(running_lab):
    """No person acts: the test only breaks the zones, and turns them on again."""
    wait_until_settled()
    with Editors(running_lab) as editors:
        editors.check_none_failed(since=0)
        editors.check_files()

        step("a switchover")
        began = time.monotonic()
        tercet("db", "promote", "cms")
        editors.check_none_failed(since=began)
        wait_until_settled()

        step("a killed tercetd")
        zone, began = lab.other(primary()), time.monotonic()
        before = replicas(zone)
        lab.run("kill", zone)
        editors.wait_for_upload(zone)
        lab.run("start", zone)
        editors.check_none_failed(since=began)
        wait_until_settled()
        say(f"the zone's replica {'has stayed' if replicas(zone) == before else 'was replaced meanwhile'}")

        crashed = primary()
        lose_primary(editors, "crash", repair="boot")
        if primary() == crashed:
            raise Failure("the other zone should have the primary now")
        lose_primary(editors, "crash", repair="boot")
        lose_primary(editors, "cut", repair="heal")

        step("maintain")
        reboot = f"{lab.SCRIPT} crash $TERCET_NODE && {lab.SCRIPT} boot $TERCET_NODE"
        lab.tercet_outside("maintain", "--reboot", "--run", reboot)
        wait_until_settled()
        for zone in lab.DATA_ZONES:
            editors.wait_for_upload(zone)
    editors.check_files()
