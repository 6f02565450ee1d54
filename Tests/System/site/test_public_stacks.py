"""Deploys public Plone stack files unchanged, each with one override file, and uses the sites.

The files are not part of this project, so these tests run only with `--public-stacks DIRECTORY`. plone-classic.yml is
the Classic UI stack that cookieplone generates, and plone.org.yml is the stack of github.com/plone/plone.org.
Needs 'deploy/install site traefik'.
"""

import json
import os
import secrets
from concurrent.futures import ThreadPoolExecutor

import garbage
import lab
import public_images
import pytest
from checks import check, step, wait_until
from labs import Flavour


class PublicImages(Flavour):
    needs = ("site", "traefik")

    def create(self, resources):
        os.environ.update(
            DB_PASSWORD=secrets.token_hex(16),
            ADMIN_PASSWORD=secrets.token_hex(16),
            ZODBPACK_CONF=str(public_images.FILES / "zodbpack.conf"),
        )
        lab.show("up")
        label_nodes()
        step("Images for both Docker engines")
        with ThreadPoolExecutor() as pool:
            list(pool.map(public_images.build, lab.DATA_ZONES))


def label_nodes():
    """plone.org's services run on nodes with this label."""
    for zone in lab.DATA_ZONES:
        with (lab.DIRECTORY / "cluster" / zone / "tercetd.yaml").open("a") as configuration:
            configuration.write("labels: [type = app]\n")
        lab.run("stop", zone)
        lab.run("start", zone)


@pytest.fixture(scope="module")
def public_stacks(pytestconfig):
    directory = pytestconfig.option.public_stacks.resolve()
    for name in "plone-classic.yml", "plone.org.yml":
        check((directory / name).is_file(), f"{directory} has {name}")
    return directory


def deploy(file, stack, database):
    os.environ["DB_NAME"] = database
    override = public_images.FILES / f"{file.stem}.override.yml"
    # The images are local; the registries that their names point to are not asked.
    lab.show("exec", "c", "tercet", "deploy", "--resolve-image", "never", "-c", str(file), "-c", str(override), stack)


def request(host, path, *options, zone="a"):
    """Returns headers and body. Traefik gets no certificate, so it shows its self-signed one."""
    curl = ["curl", "--silent", "--show-error", "--fail", "--include", "--insecure", "--max-time", "60"]
    return lab.run("exec", "c", *curl, "--resolve", f"{host}:443:{lab.address(zone)}", *options, f"https://{host}{path}")


def edit(host, method, path, **fields):
    options = ["--user", f"admin:{os.environ['ADMIN_PASSWORD']}", "--request", method, "--json", json.dumps(fields)]
    request(host, f"/++api++{path}", *options)


def publish_page(host, title):
    wait_until("Plone answers through Traefik", lambda: "Plone on Tercet" in request(host, "/++api++/"), seconds=600)
    edit(host, "POST", "/", **{"@type": "Document", "id": "page", "title": title})
    edit(host, "POST", "/page/@workflow/publish")


@pytest.mark.lab(PublicImages())
def test_classic(public_stacks):
    host = "plone.example.com"
    deploy(public_stacks / "plone-classic.yml", "classic", "classic")
    publish_page(host, "First title")
    wait_until("Varnish serves the page from its cache", lambda: "x-hits: 0" not in request(host, "/page").lower())
    check("First title" in request(host, "/page", zone="b"), "the other zone serves it too")
    edit(host, "PATCH", "/page", title="Second title")
    wait_until("an edit purges it", lambda: "Second title" in request(host, "/page"), seconds=20)
    lab.tercet("db", "remove", "classic", "--confirm", "classic")
    lab.tercet("remove", "classic", "--yes")


def scheduled_runs():
    runs = map(json.loads, lab.tercet("job", "history", "ploneorg/pack", "--json").splitlines())
    return [run for run in runs if run["trigger"] == "schedule"]


@pytest.mark.lab(PublicImages(), reusable=False)
def test_plone_org(public_stacks):
    host = "plone.org"
    deploy(public_stacks / "plone.org.yml", "ploneorg", "ploneorg")
    publish_page(host, "A page")
    wait_until(
        "the frontend renders it through both zones",
        lambda: all("<h1>A page" in request(host, "/page", zone=zone) for zone in lab.DATA_ZONES),
    )
    check(garbage.plant("ploneorg"), "the database has an old object that nothing refers to")
    known = {run["run"] for run in scheduled_runs() if run["state"] == "succeeded"}
    wait_until("zodbpack has removed it", lambda: not garbage.exists("ploneorg"), seconds=240)
    wait_until(
        "a scheduled run has succeeded",
        lambda: any(run["state"] == "succeeded" and run["run"] not in known for run in scheduled_runs()),
    )
    lab.show("exec", "c", "tercet", "job", "history", "ploneorg/pack")
    lab.show("exec", "c", "tercet", "job", "logs", "ploneorg/pack", "--tail", "8")
    check("<h1>A page" in request(host, "/page"), "the page is still served")
