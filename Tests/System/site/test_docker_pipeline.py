"""cookieplone's Classic UI stack under Docker's own clients. Needs 'deploy/install site traefik swarm'."""

import os
import secrets

import docker_clients
import lab
import public_images
import pytest
from checks import wait_until
from test_public_stacks import PublicImages, public_stacks, request  # noqa: F401 (public_stacks is a fixture)

HOST = "plone.example.com"


@pytest.mark.full
@pytest.mark.needs("swarm")
@pytest.mark.lab(PublicImages(), reusable=False)
def test_classic_with_docker(public_stacks):  # noqa: F811
    os.environ["DB_NAME"] = "classic"
    for zone in lab.DATA_ZONES:
        for image in "ghcr.io/example/plone-backend", "ghcr.io/example/plone-varnish":
            lab.docker(zone, "tag", image, f"{image}:2")
    docker_clients.start_sshd()
    docker_clients.Client("debian")("network", "create", "--driver", "overlay", "nw-public")
    # Docker 20.10 merges only files of one version.
    override = lab.DIRECTORY / "override.yml"
    override.write_text("version: '3.8'\n" + (public_images.FILES / "plone-classic.override.yml").read_text())
    files = [public_stacks / "plone-classic.yml", override]

    # Only the database and the purger are left of this deployment.
    lab.tercet("deploy", "-d", "--resolve-image", "never", *(f"--compose-file={file}" for file in files), "classic")
    docker_clients.Client("debian")("stack", "rm", "classic")
    wait_until("the database is replicated", lambda: lab.status()["databases"][0]["replicated"], 120)

    def uncached_page():
        return request(HOST, f"/++api++/?unique={secrets.token_hex(4)}", zone=secrets.choice(lab.DATA_ZONES))

    def wait_until_served():
        wait_until("Plone answers through Traefik and Varnish", lambda: "Plone on Tercet" in uncached_page(), 600)

    for version, manager in ("29", "b"), ("debian", "a"):
        docker = docker_clients.Client(version, manager)
        docker_clients.go_through_lifecycle(docker, "classic", files, "backend", wait_until_served, uncached_page)
