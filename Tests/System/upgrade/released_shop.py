"""A lab that runs a release's programs and its shop example."""

import http.client
import json
import os
from unittest.mock import patch

import cluster
import lab
from checks import Failure
from sessions import NAME, PASSWORD
from timing import within

STACK = "example"
HOST = "shop.example"
WORKER = "d"
EXAMPLE = "deploy/examples/shop"
DIRECTORY = lab.DIRECTORY / "released"
FILE = str(DIRECTORY / EXAMPLE / "stack.yml")
# deploy/lab restarts a manager more slowly than systemd does, and a lost node's tasks would move.
TIMINGS = "nodeLostMilliseconds: 15000"


def start(release):
    start_empty(release)
    deploy()


def start_empty(release):
    """From then on the calling thread is in zone c. A release that has workers gets the worker d in zone a."""
    os.environ["SHOP_PASSWORD"] = PASSWORD
    os.environ.pop("SHOP_VERSION", None)
    os.environ.setdefault("TERCET_LAB_TIMINGS", TIMINGS)
    lab.run("down")
    with patch.dict(os.environ, TERCET_LAB_ENCRYPTION="yes" if release.has_level_9 else "no"):
        lab.run("up", *([] if release.has_level_7 else ["--without-network"]))
    if release.has_level_7:
        lab.run("worker", WORKER, "a")
    lab.join_network("c")
    release.extract(DIRECTORY, EXAMPLE)
    for zone in docker_nodes():
        lab.run("exec", zone, str(DIRECTORY / EXAMPLE / "build-image"))
    within(60, "the managers have a quorum, and all nodes are ready", are_nodes_ready, interval=0.5)


def deploy():
    cluster.tercet("deploy", "--stack", STACK, FILE)
    wait_until_healthy()


def docker_nodes():
    return [*lab.DATA_ZONES, *([WORKER] if (lab.DIRECTORY / WORKER).exists() else [])]


def are_nodes_ready():
    status = answer("status")
    ready = {each["name"] for each in status["nodes"] if each["health"] == "ready"}
    return status["isCurrent"] and ready == {*docker_nodes(), "c"}


def write_stack(name, services, **sections):
    """Returns the file's path."""
    file = DIRECTORY / f"{name}.yml"
    file.write_text(json.dumps({"services": services} | sections, ensure_ascii=False))
    return str(file)


def answer(*arguments, exit_code=0):
    """The document that a command prints with --json."""
    return json.loads(cluster.tercet(*arguments, "--json", exit_codes=(exit_code,)).stdout)


def lines(*arguments):
    """The documents of a command that prints one a line."""
    return [json.loads(line) for line in cluster.tercet(*arguments, "--json").stdout.splitlines()]


def history():
    return lines("log", "--limit", "2000")


def add_operator(name, *role):
    """Returns the operator's directory."""
    return join(name, answer("operator", "add", name, "--role", *role)["token"])


def join(name, token):
    home = str(DIRECTORY / "operators" / name)
    cluster.tercet("join", token, "--home", home)
    return home


def back_up():
    """Returns once the database has a backup and no other is running."""
    cluster.tercet("backup", "create", NAME)
    within(120, "no backup is running", lambda: "running" not in cluster.database()["backup"], interval=1)


def is_healthy():
    status = answer("status")
    caches = [(each["reachable"], each.get("lag")) for each in status["caches"]]
    conditions = {
        "the answer is current": status["isCurrent"],
        "all managers are reachable": all(each["reachable"] for each in status["managers"]),
        "all nodes are ready": all(each["health"] == "ready" for each in status["nodes"]),
        "all services have converged": all(each["converged"] for each in status["services"]),
        "all caches are fresh": caches == [(True, 0)] * len(docker_nodes()),
    }
    if unmet := [claim for claim, holds in conditions.items() if not holds]:
        raise Failure(f"not true: {', '.join(unmet)}")
    return cluster.is_replicated() and all(cache_result(zone) for zone in lab.DATA_ZONES)


def wait_until_healthy():
    within(120, "the cluster is healthy, and both zones serve the page", is_healthy, interval=0.5)


def cache_result(zone):
    """Reads the page through the zone's Varnish and HAProxy. Returns HIT or MISS."""
    return read_page(zone, 6081)["X-Cache"]


def read_page(place, port):
    """`place` is a zone or an address. Returns the response's headers."""
    connection = http.client.HTTPConnection(lab.address(place) if len(place) == 1 else place, port, timeout=10)
    try:
        connection.request("GET", "/", headers={"Host": HOST})
        response = connection.getresponse()
        response.read()
    except (OSError, http.client.HTTPException) as error:
        raise Failure(f"the page at {place}: {error}") from error
    finally:
        connection.close()
    if response.status != 200:
        raise Failure(f"the page at {place} has status {response.status}")
    return response.headers


def containers(stack=""):
    """Each running container with its identity and start time, which a restart changes."""
    found = set()
    for zone in docker_nodes():
        if ids := lab.docker(zone, "ps", "--quiet", "--filter", f"name=^{stack}").split():
            lines = lab.docker(zone, "inspect", "--format", "{{.Name}} {{.Id}} {{.State.StartedAt}}", *ids)
            found |= {f"{zone}: {line}" for line in lines.splitlines()}
    # A job on events ends by itself.
    return {each for each in found if "_announce." not in each}
