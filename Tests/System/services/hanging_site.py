"""A lab with the image of hanging_app.py, and a stack that each test deploys for itself."""

import http.client
import json
import os
import socket
from contextlib import closing
from dataclasses import dataclass
from pathlib import Path

import cluster
import engines
import lab
import python_image
from checks import Failure, wait_until
from hanging_app import PORT
from labs import Flavour

STACK, IMAGE = "site", "example/hanging:1"
# It fails within 6 s. A task that waits for a lock is still starting, as with Plone's long start period.
HEALTH_CHECK = {
    "test": ["CMD", "busybox", "wget", "-qO/dev/null", f"http://127.0.0.1:{PORT}/"],
    "interval": "1s",
    "timeout": "2s",
    "retries": 2,
    "start_period": "10m",
}


@dataclass
class HangingSite(Flavour):
    """The cluster has the default tolerance."""

    def create(self, resources):
        os.environ |= {"TERCET_LAB_TOLERANCE": lab.DEFAULT_TOLERANCE, "TERCET_LAB_IN_MEMORY": "yes"}
        lab.run("up")
        lab.join_network("net")
        python_image.build(IMAGE, [Path(__file__).with_name("hanging_app.py")], lab.DATA_ZONES)
        wait_until("all nodes are ready", cluster.are_nodes_ready)

    def begin(self, created, resources):
        return Site(resources)

    def end(self, site):
        if site.has_database:
            lab.tercet("db", "remove", STACK, "--confirm", STACK)
        engines.remove(STACK)


class Site:
    def __init__(self, connections):
        self.connections = connections
        self.has_database = False

    def deploy(self, services, with_database=False, seconds=90):
        stack = {"services": services}
        if with_database:
            self.has_database = True
            stack["x-databases"] = {STACK: {"zones": ["a"], "service": "db", "password": "site"}}
        file = lab.DIRECTORY / "hanging.yml"
        file.write_text(json.dumps(stack))
        lab.tercet("deploy", "--stack", STACK, str(file), "--timeout", f"{seconds}s")

    def send(self, port, path, method="POST", zone="a"):
        """Returns the socket of a request whose sender waits until the test ends."""
        connection = self.connections.enter_context(socket.create_connection((lab.address(zone), port), timeout=5))
        connection.sendall(f"{method} {path} HTTP/1.1\r\nHost: site.test\r\nContent-Length: 0\r\n\r\n".encode())
        return connection


def service(port=None, deploy=None, **environment):
    """It has the default `stop_grace_period` of 10 s, and the default update settings."""
    return {
        "image": IMAGE,
        "command": ["/usr/bin/python3", "/hanging_app.py"],
        "environment": {"TASK": "{{.Task.ID}}"} | environment,
        "volumes": ["/usr:/usr:ro"],
        "ports": [f"{port}:{PORT}"] if port else [],
        "healthcheck": HEALTH_CHECK,
        "deploy": (deploy or {}) | {"labels": [f"tercet.http-ports={PORT}"] if port else []},
    }


def visit(port, path="/", zone="a"):
    """Returns the task that has answered. The visitor leaves after 2 s."""
    try:
        with closing(http.client.HTTPConnection(lab.address(zone), port, timeout=2)) as connection:
            connection.request("POST", path)
            response = connection.getresponse()
            text = response.read().decode()
    except (OSError, http.client.HTTPException) as error:
        raise Failure(f"{path} at {zone}:{port}: {error!r}") from error
    if response.status != 200:
        raise Failure(f"{path} at {zone}:{port}: {response.status} {text[:80]!r}")
    return text


def containers(name):
    """The zone and the ID of each running container of a service, by the container's name."""
    listing = ("ps", "--format", "{{.Names}} {{.ID}}", "--filter", f"name=^{STACK}_{name}[.]")
    lines = [(zone, *line.split()) for zone in lab.DATA_ZONES for line in lab.docker(zone, *listing).splitlines()]
    return {container: (zone, identifier) for zone, container, identifier in lines}


def tasks(name):
    services = engines.document("ps", STACK)["services"]
    return next(each["tasks"] for each in services if each["name"] == f"{STACK}/{name}")
