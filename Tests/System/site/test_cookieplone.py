"""A cookieplone project that follows guide/migrating.md. Its images are stand-ins, Volto's too.

So is its stack file, unless `--public-stacks` provides the generated one.
"""

import os
import re
import shutil
import subprocess
from dataclasses import dataclass
from pathlib import Path

import deploy_action
import docker_clients
import lab
import public_images
import pytest
import stack
from checks import check, wait_until
from client import Editor, Visitor, unique_word
from labs import Flavour
from load import Load
from timing import within
from zone_loss import outage_seconds

WORK = lab.DIRECTORY / "stacks"
OUTAGE_LIMIT_SECONDS = 5


@dataclass
class Cookieplone(Flavour):
    needs = ("site", "traefik", "swarm")
    file: Path = public_images.FILES / "generated.yml"

    def variants(self, options):
        return {"": Cookieplone(options.public_stacks / "plone-classic.yml") if options.public_stacks else self}

    def create(self, resources):
        stack.prepare(public_images.build_cookieplone)
        os.environ.update(
            STACK_NAME="plone",
            BACKEND_IMAGE=f"{public_images.PROJECT}-backend",
            DB_PASSWORD=os.environ["PLONE_DB_PASSWORD"],
        )
        shutil.copytree(stack.EXAMPLE / "scripts", WORK / "scripts")
        shutil.copy(stack.EXAMPLE / "cookieplone.yml", WORK)
        (WORK / "base.yml").write_text(self.file.read_text().replace("plone.example.com", stack.HOST))
        files = WORK / "base.yml", WORK / "cookieplone.yml", stack.EXAMPLE / "lab.yml"
        options = ["--prune", "--resolve-image", "never", *(f"--compose-file={file}" for file in files)]
        lab.show("exec", "c", "tercet", "deploy", *options, "plone")
        password = f"ADMIN_PASSWORD={os.environ['PLONE_ADMIN_PASSWORD']}"
        lab.tercet("run", "--env", password, "plone/backend", "--", "create-site")
        wait_until_spread()


pytestmark = [pytest.mark.full, pytest.mark.lab(Cookieplone())]


def wait_until_spread():
    def is_spread():
        services = [each for each in docker_clients.services("plone").values() if not each.get("job")]
        return all(sorted(task["zone"] for task in each["tasks"]) == ["a", "b"] for each in services)

    within(300, "each service has one task in each zone", is_spread, interval=2)
    stack.wait_until_healthy()


class SiteLoad(Load):
    """This site has no Solr."""

    def wait_for_site(self):
        wait_until("both zones serve", lambda: all(Visitor(zone).get_uncached("/") for zone in "ab"), seconds=180)

    def wait_for_page(self):
        wait_until_cached(self.page, self.page_word)


def wait_until_cached(page, word):
    def is_cached(zone):
        response = Visitor(zone).get(page)
        return word in response.text and response.headers["X-Hits"] != "0"

    wait_until("both zones serve the page from a cache", lambda: all(map(is_cached, "ab")), seconds=40)


@pytest.mark.parametrize(("fault", "zone"), [("cut", "a"), ("crash", "b")])
def test_zone_loss(fault, zone):
    """Pages and saves work within 5 s of the loss of the zone that has the primary and the address."""
    survivor = lab.other(zone)
    stack.move_primary(zone)
    stack.move_ingress(zone)
    with SiteLoad(is_impatient=True) as load:
        # A backend's first save is slow.
        load.add_page(Editor(survivor))
        users = [load.read_cached(), load.read_uncached(pause=0.7), load.edit(pause=0.5)]
        load.wait_for_requests(2)
        lost_at = getattr(lab, fault)(zone)
        load.wait_for_requests(10)
    seconds = max(outage_seconds(user, lost_at) for user in users)
    load.check_edits_kept(survivor)
    lab.run("heal")
    lab.run("start", zone)
    wait_until_spread()
    load.check_edits_kept(zone)
    check(seconds < OUTAGE_LIMIT_SECONDS, f"all are served within {OUTAGE_LIMIT_SECONDS} s ({seconds:.2f} s)")


def test_purge_and_pack():
    page, title = SiteLoad().page, unique_word()
    Editor().edit(page, title=title)
    wait_until_cached(page, title)
    lab.show("exec", "c", "tercet", "job", "run", "plone/pack")
    check("Packed" in lab.tercet("job", "logs", "plone/pack"), "the job has packed")
    check("lastGoodBackup" in stack.database()["backup"], "the database has a backup")


def test_pipeline():
    """The deploy action releases a version from the merged file, fails no request, and keeps the override."""
    guide = (lab.ROOT / "deploy/docs/guide/migrating.md").read_text()
    merge = re.search(r"docker( stack config .*>(\S+))", guide)
    subprocess.run(["bash", "-o", "pipefail", "-c", docker_clients.PROGRAMS["29"] + merge[1]], cwd=WORK, check=True)
    checkout = WORK.rename(WORK.with_name("checkout"))
    needed = set(re.findall(r"\$\{(\w+):\?", (checkout / merge[2]).read_text()))
    check(needed == {"STACK_NAME", "DB_PASSWORD", "BACKEND_IMAGE"}, f"the pipeline needs no more than {needed}")
    docker_clients.start_sshd()
    deploy_action.add_user()
    lab.tercet("operator", "role", deploy_action.USER, "deployer", "--stack", "plone", "--privileged")
    for zone in lab.DATA_ZONES:
        for image in "backend", "frontend", "varnish":
            lab.docker(zone, "tag", f"{public_images.PROJECT}-{image}", f"{public_images.PROJECT}-{image}:2")
    with SiteLoad() as load:
        load.read_uncached(pause=1)
        load.edit(pause=4)
        deploy_action.run("plone", checkout / merge[2], STACK_PARAM="2")
    load.check_no_errors()
    wait_until_spread()
    check(all(task["image"].endswith(":2") for task in stack.tasks("backend")), "the backends have the new image")
    job = "plone/backend-after-update"
    within(180, "the upgrade steps have run", lambda: "up to date" in lab.tercet("job", "logs", job), interval=2)


def test_import():
    """An existing site's dump replaces the tables that the backends have made."""
    page, dump = SiteLoad().page, str(lab.DIRECTORY / "plone.dump")
    lab.tercet("db", "dump", "plone", dump)
    Editor().delete(page)
    lab.tercet("scale", "plone/backend=0")
    lab.tercet("db", "import", "plone", dump, "--replace", "--yes", "--confirm", "plone")
    lab.tercet("scale", "plone/backend=2")
    wait_until_spread()
    wait_until("the dump's page is back", lambda: Visitor().get_uncached(page))
