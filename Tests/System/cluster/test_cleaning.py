"""`tercetd clean`: the drivers' part of `tercet machine remove`."""

import lab
import pytest
from checks import check, wait_until
from labs import Flavour
from shop_cluster import SHOP, containers, wait_until_healthy
from shop_ingress import INGRESS, deployment, ingress

TRACES = """
    docker ps --all --quiet --filter label=tercet.cluster; docker ps --all --quiet --filter label=tercet.holds
    docker network ls --quiet --filter label=tercet.cluster
    { nft list tables; iptables-save; ip link; } | grep tercet
    { ip address; ip -6 route; } | grep fd00:7e::; true
"""


class DisposableShop(Flavour):
    def create(self, resources):
        lab.run("up")
        for zone in lab.DATA_ZONES:
            lab.run("exec", zone, str(SHOP / "build-image"))
        lab.tercet(*deployment(INGRESS))
        wait_until_healthy()


@pytest.mark.full
@pytest.mark.lab(DisposableShop(), reusable=False)
def test_drivers_remove_what_they_made():
    """Volumes, images, and the operator's own containers, networks and rules stay."""
    cluster, zone = lab.status()["cluster"], ingress()["holder"]

    def run(*command, **options):
        return lab.run("exec", zone, *command, **options)

    def clean(socket, **options):
        run(lab.program("tercetd"), "clean", f"--cluster={cluster}", f"--docker={socket}", **options)

    def data():
        return [sorted(run("docker", kind, "ls", "--quiet").split()) for kind in ("volume", "image")]

    wait_until(f"{zone} has a task", lambda: containers(zone))
    image = run("docker", "inspect", "--format", "{{.Image}}", containers(zone)[0]).strip()
    before = run("sh", "-c", TRACES)
    for trace in "table inet tercet", "-i tercet-tunnel", "tercet-tunnel:", "tercet0:", "fd00:7e::80", "metric 7444":
        check(trace in before, f"the node has {trace}")
    lab.run("kill", zone)
    run("docker", "create", "--label", f"tercet.cluster={cluster}", "--volume", "/anonymous", image, "true")
    run("docker", "create", "--name", "foreign", image, "true")
    run("docker", "network", "create", "foreign")
    run("nft", "add table inet foreign; add table inet tercet_hairpin")
    kept = data()

    check("tercetd clean" in run(lab.program("tercetd"), "clean", "--help"), "the script can detect the subcommand")
    clean(lab.DIRECTORY / "missing.sock", exit_codes=(1,))
    check("table inet tercet\n" in run("nft", "list", "tables"), "containers that stay keep their packet filter")
    for attempt in "a cleaning", "its repetition":
        clean(lab.DIRECTORY / zone / "docker/docker.sock")
        traces = run("sh", "-c", TRACES)
        check(not traces, f"{attempt} leaves nothing of the node {traces}")
    check(all(kept) and data() == kept, "images and volumes stay, also anonymous ones")
    run("docker", "container", "inspect", "foreign")
    run("docker", "network", "inspect", "foreign")
    run("nft", "list table inet foreign")
