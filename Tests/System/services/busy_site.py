"""A lab that runs busy_app.py as four services, with a database."""

import http.client
import json
import os
from contextlib import ExitStack, closing, contextmanager
from dataclasses import dataclass
from functools import partial
from itertools import product
from pathlib import Path

import engines
import lab
import python_image
from busy_app import HTTP_PORT, TCP_PORT
from checks import Failure
from labs import Flavour
from timing import within

# The published ports.
FRONT, BACK, SLOW, UNCHECKED = 8081, 8082, 8083, 8084
# Traefik's port for each published port, and the address of its API.
TRAEFIK_PORTS = {SLOW: 8093, UNCHECKED: 8094}
TRAEFIK_API = "127.0.0.1:8090"
START_SECONDS = 20
# With the times of the Plone example.
HEALTH_CHECK = {
    "test": ["CMD", "busybox", "wget", "-qO/dev/null", f"http://127.0.0.1:{HTTP_PORT}/work/0"],
    "interval": "5s",
    "timeout": "5s",
    "retries": 4,
    "start_period": "5m",
}


@dataclass
class BusySite(Flavour):
    """`front` in zone b uses `back` and the primary in zone a. `slow` and `unchecked` have a task in each zone."""

    tolerance: str

    def create(self, resources):
        os.environ |= {"TERCET_LAB_TOLERANCE": self.tolerance, "TERCET_LAB_IN_MEMORY": "yes"}
        lab.run("up")
        lab.join_network("net")
        python_image.build("example/busy:1", [Path(__file__).with_name("busy_app.py")], lab.DATA_ZONES)
        services = {
            "front": service(FRONT, placement={"constraints": ["node.zone == b"]}),
            "back": service(BACK, placement={"constraints": ["node.zone == a"]}),
            "slow": service(SLOW, START_SECONDS, replicas=2),
            "unchecked": service(UNCHECKED, replicas=2) | {"healthcheck": {"disable": True}},
        }
        databases = {"busy": {"zones": ["a", "b"], "service": "db", "password": "busy"}}
        file = lab.DIRECTORY / "busy.yml"
        file.write_text(json.dumps({"services": services, "x-databases": databases}))
        lab.tercet("deploy", "--stack", "busy", str(file))

    def begin(self, created, resources):
        wait_until_settled()
        if database()["primary"] != "a":
            lab.tercet("promote", "busy")
            wait_until_settled()


def service(port, start_seconds=0, **deploy):
    labels = [f"tercet.http-ports={HTTP_PORT}", f"tercet.tcp-ports={TCP_PORT}"]
    if port in TRAEFIK_PORTS:
        labels += [
            "traefik.enable=true",
            "traefik.docker.lbswarm=false",
            f"traefik.http.routers.at{port}.entrypoints=at{port}",
            f"traefik.http.routers.at{port}.rule=PathPrefix(`/`)",
            f"traefik.http.services.at{port}.loadbalancer.server.port={HTTP_PORT}",
        ]
    return {
        "image": "example/busy:1",
        "command": ["/usr/bin/python3", "/busy_app.py"],
        "environment": {"START_SECONDS": str(start_seconds)},
        "volumes": ["/usr:/usr:ro"],
        "ports": [f"{port}:{HTTP_PORT}"],
        "healthcheck": HEALTH_CHECK,
        "deploy": deploy | {"labels": labels},
    }


@contextmanager
def traefik():
    """Each data zone has a Traefik at `TRAEFIK_PORTS`, which sends requests straight to the tasks."""
    options = [
        engines.NO_TELEMETRY,
        f"--api.insecure --entrypoints.traefik.address={TRAEFIK_API}",
        *(f"--entrypoints.at{port}.address=:{own}" for port, own in TRAEFIK_PORTS.items()),
        "--providers.docker.endpoint=unix:///run/tercet/swarm.sock --providers.docker.exposedbydefault=false",
        "--providers.docker.swarmmode --providers.docker.swarmmoderefreshseconds=1",
        "--providers.providersthrottleduration=100ms",
    ]

    def has_both_tasks(zone, port):
        found = json.loads(engines.get(zone, f"{TRAEFIK_API}/api/http/services/at{port}@docker"))
        post(zone, TRAEFIK_PORTS[port], "/work/0")
        return len(found["loadBalancer"]["servers"]) == 2

    with ExitStack() as running:
        for zone in lab.DATA_ZONES:
            log = lab.DIRECTORY / zone / "log/traefik.log"
            start = f"setsid env --unset=DOCKER_HOST {engines.TRAEFIK} {' '.join(options)} &>{log} & echo $!"
            process = lab.run("exec", zone, "bash", "-c", start).strip()
            running.callback(lab.run, "exec", zone, "kill", process)
        for zone, port in product(lab.DATA_ZONES, TRAEFIK_PORTS):
            within(30, f"Traefik in {zone} has both tasks of {port}", partial(has_both_tasks, zone, port), interval=0.5)
        yield


def database():
    return lab.status()["databases"][0]


def wait_until_settled():
    def is_settled():
        status = lab.status()
        return (
            all(each["health"] == "ready" for each in status["nodes"])
            and all(each["converged"] for each in status["services"])
            and status["databases"][0]["replicated"]
        )

    within(120, "all nodes are ready, the services have converged, the database is replicated", is_settled, interval=1)


def post(zone, port, path, seconds=30):
    """HAProxy would repeat a GET, and so hide a broken connection."""
    try:
        with closing(http.client.HTTPConnection(lab.address(zone), port, timeout=seconds)) as connection:
            connection.request("POST", path)
            response = connection.getresponse()
            text = response.read()
    except (OSError, http.client.HTTPException) as error:
        raise Failure(f"POST {path} at {zone}:{port}: {error!r}") from error
    if response.status != 200:
        raise Failure(f"POST {path} at {zone}:{port}: {response.status} {text[:200]}")
