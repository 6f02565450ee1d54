# mypy: ignore-errors
"""Stacks of idle services that share volumes, and what their containers see in them."""

import json
import subprocess

import lab
from checks import Failure, check
from timing import within

IMAGE = "example/shop:1"


def tercet(*arguments, exit_code=0, seconds=300, variables=()):
    """Returns both outputs."""
    words = [str(each) for each in arguments]
    command = [lab.SCRIPT, "exec", "c", "env", *variables, "timeout", str(seconds), "tercet", *words]
    result = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False)
    output = result.stdout + result.stderr
    if result.returncode != exit_code:
        raise Failure(f"'tercet {' '.join(words)}' ended with {result.returncode}, not {exit_code}:\n{output}")
    return output


def service(*volumes, on=None, **deploy):
    """Mounts each volume at /NAME; NAME:ro only reads. `on` is the only node that fits."""
    placement = {"constraints": [f"node.hostname == {on}"] if on else []}
    quick = {"monitor": "1s"}
    return {
        "image": IMAGE,
        "user": "0",
        "command": ["busybox", "sleep", "3600"],
        "stop_signal": "SIGKILL",
        "volumes": [f"{each.removesuffix(':ro')}:/{each}" for each in volumes],
        "deploy": {"placement": placement, "update_config": quick, "rollback_config": quick} | deploy,
    }


def job(*volumes):
    """Succeeds if each volume has its note."""
    labels = {"swarm.cronjob.enable": "true", "swarm.cronjob.schedule": "0 4 29 2 *"}
    command = ["busybox", "cat", *(f"/{each.removesuffix(':ro')}/note" for each in volumes)]
    return service(*volumes, replicas=0, labels=labels, restart_policy={"condition": "none"}) | {"command": command}


class Replicas:
    """The containers of a service that has a shared volume at /uploads."""

    def __init__(self, service):
        """`service` is Docker's name for it, such as `site_web`."""
        self.service = service

    def containers(self, zone):
        label = f"label=com.docker.swarm.service.name={self.service}"
        return lab.docker(zone, "ps", "--quiet", "--filter", label).split()

    def shell(self, zone, script, *arguments):
        return lab.docker(zone, "exec", self.containers(zone)[0], "sh", "-c", script, "sh", *arguments)

    def files(self, zone, directory=""):
        """The digests of the files, by their paths in the volume. Reading them also fills the node's cache."""
        listing = self.shell(zone, "cd /uploads; busybox find ./$1 -type f -exec busybox md5sum {} +", directory)
        return {name: digest for digest, name in (line.split("  ./") for line in listing.splitlines())}


class Stack:
    def __init__(self, name, repository=None):
        self.name, self.repository = name, repository
        # The volumes that get `x-backup`.
        self.backed_up = []
        # By volume, the last note that was written.
        self.notes = {}

    def __truediv__(self, name):
        return f"{self.name}/{name}"

    def file(self, **services):
        backup = {"repository": str(self.repository), "passphrase_secret": "key"}
        backup |= {"schedule": "0 4 29 2 *", "drill": "never"}
        names = {mount.partition(":")[0] for each in services.values() for mount in each["volumes"]}
        names = {name for name in names if not name.startswith("/")}
        content = {
            "services": services,
            "volumes": {name: {"x-backup": backup} if name in self.backed_up else {} for name in sorted(names)},
            "secrets": {"key": {"content": "a throw-away passphrase"}} if self.backed_up else {},
        }
        path = lab.DIRECTORY / f"{self.name}.yml"
        path.write_text(json.dumps(content))
        return path

    def deploy(self, exit_code=0, **services):
        options = "--stack", self.name, "--prune", "--timeout", "90s"
        return tercet("deploy", self.file(**services), *options, exit_code=exit_code)

    def remove(self):
        tercet("remove", "--yes", self.name)
        within(30, "its containers are gone", lambda: not self.containers("--all"))

    def containers(self, *options, zones=lab.DATA_ZONES):
        listing = "ps", "--quiet", "--filter", f"name=^{self.name}_", *options
        return [each for zone in zones for each in lab.docker(zone, *listing).split()]

    def services(self):
        return json.loads(lab.tercet("ps", self.name, "--json"))["services"]

    def node(self, name):
        return next(each for each in self.services() if each["name"] == self / name)["tasks"][-1]["node"]

    def directory(self, volume, zone):
        return lab.DIRECTORY / zone / f"docker/data/volumes/{self.name}_{volume}/_data"

    def write(self, name, *volumes, text="first"):
        for volume in volumes:
            self.notes[volume] = f"{text} in {volume}"
            tercet("exec", self / name, "sh", "-c", f"printf '{self.notes[volume]}' >/{volume}/note")

    def check_sees(self, name, *volumes):
        for volume in volumes:
            found = tercet("exec", self / name, "sh", "-c", f"busybox cat /{volume}/note || true").strip()
            check(found == self.notes[volume], f"{name} sees the data of {volume} ({found})")

    def listed(self, volume):
        (entry,) = json.loads(lab.tercet("volume", "ls", self / volume, "--json"))["volumes"]
        return entry

    def wait_until_ready(self):
        within(60, "its services are ready", lambda: all(each["converged"] for each in self.services()), interval=0.2)

    def wait_until_marked(self, *volumes):
        """Before the log knows the mark, a node adopts whatever it finds."""
        within(40, "the volumes are marked", lambda: all(self.listed(each)["marked"] for each in volumes), interval=0.2)

    def wait_until_set_aside(self, volume, zone):
        directory = self.directory(volume, zone)
        within(40, f"{zone} has set {volume} aside", lambda: directory.exists() and not any(directory.iterdir()))

    def causes(self):
        """The codes of its problems that no other one explains."""
        details = lab.status()["problemDetails"]
        return {each["code"] for each in details if "cause" not in each and self.name in each["message"]}
