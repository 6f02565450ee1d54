"""Tercet, Docker Swarm and plain Docker, each of which runs the same containers on the lab's two engines."""

import json
import subprocess
from abc import ABC, abstractmethod
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from typing import Any
from urllib.parse import quote

import deploy_observer
import lab
from checks import Failure
from steady_client import PORT

# `routes.IMAGE` makes it. Its containers run this machine's programs.
IMAGE = "bench/host:1"
PROGRAMS = "/usr:/usr:ro"
VERSION_LABEL = "bench.version"
# The page names the version and the task. As the first process, httpd would ignore the stop signal.
APPLICATION = (
    'read -r task </proc/sys/kernel/random/uuid; echo "$VERSION $task" >/tmp/index.html; '
    f"trap exit TERM; busybox httpd -f -p {PORT} -h /tmp & wait"
)
CHECK = f"busybox wget -qO /dev/null http://127.0.0.1:{PORT}/"
# Docker asks this server for the names that it does not know yet, so no query leaves the client.
NO_NAME_SERVER = "127.0.0.1"


@dataclass(frozen=True)
class Stack:
    services: int
    replicas: int
    version: str
    # None leaves Docker's default of 30 s.
    check_interval: str | None = "2s"


def output(*command: str) -> str:
    result = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=300, check=False)
    if result.returncode != 0:
        raise Failure(f"'{' '.join(command)}' ended with {result.returncode}:\n{result.stdout}{result.stderr}")
    return result.stdout.strip()


def socket_of(zone: str) -> str:
    return str(lab.DIRECTORY / zone / "docker/docker.sock")


def docker(zone: str, *arguments: str) -> str:
    """Unlike `lab.docker` it does not enter the zone, which would add to the measured times."""
    return output("docker", "--host", f"unix://{socket_of(zone)}", *arguments)


def containers() -> list[Any]:
    """The application's containers, as both engines list them. The docker command costs too much for polling."""
    url = f"http://docker/containers/json?all=1&filters={quote(json.dumps({'label': [VERSION_LABEL]}))}"
    listings = [output("curl", "-fsS", "--noproxy", "*", "--unix-socket", socket_of(z), url) for z in lab.DATA_ZONES]
    return [container for listing in listings for container in json.loads(listing)]


class Peer(ABC):
    name: str

    def __init__(self) -> None:
        self.observer = deploy_observer.Observer(lab.DIRECTORY / "intents" / self.name)
        self.network = f"bench-{self.name}"
        self.observer_volume = f"{self.observer.directory}:{deploy_observer.MOUNT}"

    def service_names(self, stack: Stack) -> list[str]:
        return [f"{self.name}_web{number}" for number in range(stack.services)]

    @abstractmethod
    def start(self) -> None:
        """Creates the network, and starts a steady client in each zone."""

    @abstractmethod
    def deploy(self, stack: Stack) -> None:
        """Runs the user's command, which may return before the tasks run."""

    @abstractmethod
    def remove(self) -> None:
        """Begins to remove all that `deploy` has started."""


class Orchestrator(Peer):
    """A peer that takes stack files."""

    endpoint_mode: str

    @abstractmethod
    def deploy_file(self, path: str, name: str) -> None: ...

    def deploy_services(self, name: str, services: dict[str, dict[str, Any]]) -> None:
        file = self.observer.directory / f"{name}.yml"
        networks = {"default": {"external": True, "name": self.network}}
        file.write_text(json.dumps({"version": "3.8", "services": services, "networks": networks}))
        self.deploy_file(str(file), name)

    def start_clients(self, **settings: Any) -> None:
        client = {
            "image": IMAGE,
            "command": deploy_observer.COMMAND,
            "volumes": [PROGRAMS, self.observer_volume],
            "deploy": {"mode": "global", "endpoint_mode": self.endpoint_mode},
        }
        self.deploy_services(f"observer-{self.name}", {"client": client | settings})

    def deploy(self, stack: Stack) -> None:
        interval = {"interval": stack.check_interval} if stack.check_interval else {}
        service = {
            "image": IMAGE,
            "command": ["sh", "-c", APPLICATION.replace("$", "$$")],
            "environment": {"VERSION": stack.version},
            "labels": {VERSION_LABEL: stack.version},
            "volumes": [PROGRAMS],
            "healthcheck": {"test": ["CMD-SHELL", CHECK], **interval},
            "deploy": {
                "replicas": stack.replicas,
                "endpoint_mode": self.endpoint_mode,
                "update_config": {"order": "start-first"},
            },
        }
        self.deploy_services(self.name, {f"web{number}": service for number in range(stack.services)})


class Tercet(Orchestrator):
    name = "tercet"
    endpoint_mode = "vip"

    def start(self) -> None:
        self.start_clients()

    def deploy_file(self, path: str, name: str) -> None:
        lab.tercet_outside("deploy", "--timeout", "300s", "-c", path, name)

    def remove(self) -> None:
        lab.tercet_outside("remove", "--yes", self.name)


class Swarm(Orchestrator):
    name = "swarm"
    # Swarm's service addresses need IPVS, which some kernels lack. A name has only the addresses of healthy tasks.
    endpoint_mode = "dnsrr"

    def start(self) -> None:
        docker("a", "swarm", "init", "--advertise-addr", lab.address("a"))
        token = docker("a", "swarm", "join-token", "--quiet", "worker")
        docker("b", "swarm", "join", "--token", token, lab.address("a"))
        docker("a", "network", "create", "--driver", "overlay", self.network)
        self.start_clients(dns=[NO_NAME_SERVER])

    def deploy_file(self, path: str, name: str) -> None:
        docker("a", "stack", "deploy", "--resolve-image", "never", "-c", path, name)

    def remove(self) -> None:
        docker("a", "stack", "rm", self.name)


class PlainDocker(Peer):
    """The lower bound: it waits for no health check, and stops an old container as soon as its successor runs."""

    name = "docker"
    # More than any row has containers.
    threads = 64

    def __init__(self) -> None:
        super().__init__()
        # The container of each service and slot.
        self.running: dict[tuple[str, int], str] = {}

    def start(self) -> None:
        for zone in lab.DATA_ZONES:
            docker(zone, "network", "create", self.network)
            options = [f"--dns={NO_NAME_SERVER}", f"--volume={self.observer_volume}"]
            self.run(zone, options, deploy_observer.COMMAND)

    def run(self, zone: str, options: list[str], command: list[str]) -> str:
        shared = ["--detach", "--rm", f"--network={self.network}", f"--volume={PROGRAMS}"]
        return docker(zone, "run", *shared, *options, IMAGE, *command)

    def deploy(self, stack: Stack) -> None:
        """New slots start together. Each service replaces its containers of another version one at a time."""
        current = {each["Id"] for each in containers() if each["Labels"][VERSION_LABEL] == stack.version}
        with ThreadPoolExecutor(self.threads) as pool:
            jobs = []
            for service in self.service_names(stack):
                taken = [slot for slot in range(stack.replicas) if (service, slot) in self.running]
                outdated = [slot for slot in taken if self.running[service, slot] not in current]
                jobs.append(pool.submit(self.replace, stack, service, outdated))
                jobs += [pool.submit(self.fill, stack, service, slot) for slot in range(len(taken), stack.replicas)]
            for job in jobs:
                job.result()

    def replace(self, stack: Stack, service: str, slots: list[int]) -> None:
        with ThreadPoolExecutor(self.threads) as pool:
            stops = []
            for slot in slots:
                old = self.running[service, slot]
                self.fill(stack, service, slot)
                stops.append(pool.submit(docker, self.zone_of(slot), "stop", old))
            for stop in stops:
                stop.result()

    def fill(self, stack: Stack, service: str, slot: int) -> None:
        options = [
            f"--network-alias={service}",
            f"--env=VERSION={stack.version}",
            f"--label={VERSION_LABEL}={stack.version}",
            f"--health-cmd={CHECK}",
        ]
        if stack.check_interval:
            options.append(f"--health-interval={stack.check_interval}")
        self.running[service, slot] = self.run(self.zone_of(slot), options, ["sh", "-c", APPLICATION])

    def remove(self) -> None:
        for zone in lab.DATA_ZONES:
            docker(zone, "stop", *[each for (_, slot), each in self.running.items() if self.zone_of(slot) == zone])
        self.running = {}

    @staticmethod
    def zone_of(slot: int) -> str:
        return lab.DATA_ZONES[slot % len(lab.DATA_ZONES)]
