"""Docker's client and Traefik read the cluster through the Swarm API."""

from pathlib import Path

import lab
import pytest
from checks import check
from docker_clients import SOCKET
from engines import get
from shop_cluster import containers
from three_zones import ThreeZones, bash, build_host_image, remove, running
from timing import within

pytestmark = pytest.mark.lab(ThreeZones())


def deploy(*overrides, host="plain"):
    build_host_image()
    files = [word for name in ("swarm-api.yml", *overrides) for word in ("-c", str(Path(__file__).with_name(name)))]
    lab.run("exec", "c", "env", f"PLAIN_HOST={host}", "tercet", "deploy", "--timeout", "90s", *files, "swarm")


def test_docker_client():
    """Each `docker` on the path."""
    deploy()
    (container,) = containers("a", "swarm_socket-proxy")
    answers = {
        "service ls": "swarm_plain replicated 1/1",
        "service ps swarm_plain": "swarm_plain.1 example/host:1 b Running Running",
        "service inspect --pretty swarm_plain": "Env: PAGE=page of {{.Service.Name}}",
        "node ls": "a * a Ready Active",
        "stack ls": "swarm 4",
        "stack ps swarm": "swarm_socket-proxy.a",
        "stack services swarm": "swarm_socket-proxy global 1/1",
        "network ls": "swarm_inner overlay swarm",
        "info": "Swarm: active",
        "service scale --detach swarm_plain=1": "swarm_plain scaled to 1",
        "service logs swarm_plain &>/dev/null && echo read": "read",
        f"exec --interactive {container} wc --bytes < <(head --bytes 3000000 /dev/zero)": "3000000",
    }
    for program in set(bash("a", "type -ap docker | xargs realpath").splitlines()):
        for command, answer in answers.items():
            assert answer in " ".join(bash("a", f"{program} --host {SOCKET} {command}").split()), command
    remove("swarm")


@pytest.mark.full
@pytest.mark.needs("traefik")
def test_traefik():
    """Versions 2 and 3 route by the labels, and mounted sockets survive a restart of tercetd."""
    check(Path("/opt/tercet-traefik-3").exists(), "'deploy/install traefik' has run")
    deploy("swarm-traefik.yml")
    for service in "plain", "legacy", "sticky":
        check_route(service, service)

    before = running("swarm_", "a")
    lab.run("kill", "a")
    lab.run("start", "a")
    deploy("swarm-traefik.yml", host="renamed")
    check_route("renamed", "plain")
    assert running("swarm_", "a") == before
    mounts = lab.docker("a", "exec", *containers("a", "swarm_traefik3"), "grep", "docker.sock", "/proc/mounts")
    assert [" ro," in line for line in mounts.splitlines()] == [True]
    remove("swarm")


def check_route(host, service):
    """Both Traefiks serve the page, from the service address unless the service is sticky."""
    server = task_address(service) if service == "sticky" else service_address(service)
    for traefik, provider in ("traefik2", "docker"), ("traefik3", "swarm"):
        url = f"http://{task_address(traefik)}"
        within(40, f"{traefik} routes {host}", lambda url=url: get("a", url, host) == f"page of swarm_{service}")
        assert f"http://{server}:80" in get("a", f"{url}:8080/api/http/services/{service}@{provider}", host)


def swarm(*arguments):
    return lab.docker("b", "--host", SOCKET, *arguments).strip()


def service_address(service):
    template = "{{(index .Endpoint.VirtualIPs 0).Addr}}"
    return swarm("service", "inspect", "--format", template, f"swarm_{service}").partition("/")[0]


def task_address(service):
    task = swarm("service", "ps", "--quiet", "--filter", "desired-state=running", f"swarm_{service}")
    template = "{{index (index .NetworksAttachments 0).Addresses 0}}"
    return swarm("inspect", "--type", "task", "--format", template, task).partition("/")[0]
