"""The labs of this part, and commands in their zones."""

import os
import subprocess
from collections import namedtuple
from concurrent.futures import ThreadPoolExecutor

import lab
import sessions
from checks import Failure, wait_until
from labs import Flavour
from shop_cluster import SHOP, containers, fetch
from timing import within

Container = namedtuple("Container", "name id started")


class ThreeZones(Flavour):
    """The shop. A test begins on a whole cluster with the primary in zone a, and reaches every zone despite cuts."""

    def create(self, resources):
        os.environ["SHOP_PASSWORD"] = sessions.PASSWORD
        lab.run("up")
        lab.join_network("net")
        build_shop_images()
        lab.tercet("deploy", "--stack", "shop", str(SHOP / "stack.yml"))
        whole(90)
        # Varnish probes its backend a few times before it uses it.
        within(30, "an entry can be written", lambda: fetch("a", 6081, "/add?text=for+the+tests", "POST")[0] == 303)

    def begin(self, created, resources):
        if whole()["databases"][0]["primary"] != "a":
            lab.tercet("promote", "shop")
            whole()

    def end(self, value):
        whole()


class WithoutNetwork(Flavour):
    """Managers without stacks and without the cluster network."""

    def create(self, resources):
        os.environ["TERCET_LAB_IN_MEMORY"] = "yes"
        lab.run("up", "--without-network")
        within(30, "the managers have met", lambda: attempt("c", "tercet", "network", "disable").returncode == 0)


def run(*command, **variables):
    """Returns the ended process, whatever its exit code."""
    return subprocess.run(
        command, stdin=subprocess.DEVNULL, capture_output=True, errors="replace", env=os.environ | variables
    )


def attempt(zone, *command):
    return run(lab.SCRIPT, "exec", zone, *command)


def bash(zone, script):
    return lab.run("exec", zone, "bash", "-c", script)


def at_once(action, values):
    with ThreadPoolExecutor() as pool:
        return list(pool.map(action, values))


def all_managers(verb):
    at_once(lambda zone: lab.run(verb, zone), "abc")


def whole(seconds=60):
    """Waits until the cluster would survive the loss of any zone, and returns its status."""
    status = None

    def is_whole():
        nonlocal status
        status = lab.status()
        parts = {
            "leader": status.get("leader"),
            "managers": [each["reachable"] for each in status["managers"]] == [True] * 3,
            "nodes": all(each["health"] == "ready" for each in status["nodes"]),
            "services": {each["converged"] for each in status["services"]} == {True},
            "databases": {each["writable"] and each["replicated"] for each in status["databases"]} == {True},
            "caches": are_current(status["caches"], 2),
        }
        if lacking := {name: status.get(name) for name, holds in parts.items() if not holds}:
            raise Failure(str(lacking))
        return True

    within(seconds, "the cluster is whole", is_whole, interval=0.2)
    return status


def are_current(caches, count):
    return len(caches) == count and all(each["reachable"] and each.get("lag") == 0 for each in caches)


def desired(status):
    return {each["name"]: each["wanted"] for each in status["services"]}


def running(name, zones=lab.DATA_ZONES):
    """The running containers whose names match."""
    template = "{{if .State.Running}}{{.Name}} {{.Id}} {{.State.StartedAt}}{{end}}"
    found = []
    for zone in zones:
        if ids := containers(zone, name):
            done = attempt(zone, "docker", "inspect", "--format", template, *ids)
            # One may have been removed since.
            if done.returncode != 0 and "no such object" not in done.stderr.lower():
                raise Failure(f"docker inspect in zone {zone}: {done.stderr}")
            found += [Container(*line.split()) for line in done.stdout.splitlines() if line]
    return sorted(found)


def shop_counts():
    return [len(containers(zone, "shop_web")) for zone in lab.DATA_ZONES]


def scale(replicas):
    lab.tercet("scale", f"shop/web={replicas}")


def spread(replicas=2):
    """Gives each data zone half of the shop's tasks. After a fault, rebalancing would take half a minute."""
    if len(set(shop_counts())) > 1:
        scale(1)
    scale(replicas)
    within(30, "the shop's tasks are spread evenly", lambda: shop_counts() == [replicas // 2] * 2)


def deploy(stack, file, seconds=60):
    lab.tercet("deploy", "--stack", stack, "--timeout", f"{seconds}s", str(file))


def remove(*stacks):
    for stack in stacks:
        lab.tercet("remove", "--yes", stack)
    listing = ["ps", "--all", "--quiet", *(f"--filter=name={stack}_" for stack in stacks)]
    wait_until("the containers are removed", lambda: not any(lab.docker(zone, *listing) for zone in lab.DATA_ZONES))


def build_shop_images():
    at_once(lambda zone: lab.run("exec", zone, str(SHOP / "build-image")), lab.DATA_ZONES)


def build_host_image():
    """Makes example/host:1, which runs this machine's programs from a mounted /usr."""
    script = """
        set -eo pipefail
        [[ -z $(docker images --quiet example/host:1) ]] || exit 0
        root=$(mktemp -d)
        trap 'rm -rf "$root"' EXIT
        mkdir "$root"/{usr,etc,tmp,run,var,rules}
        ln -s /run "$root/var/run"
        for directory in bin sbin lib lib64; do ln -s "usr/$directory" "$root/$directory"; done
        cp -a /etc/passwd /etc/group /etc/ld.so.cache /etc/alternatives "$root/etc/"
        tar -C "$root" -c . | docker import --change 'ENV PATH=/usr/sbin:/usr/bin' - example/host:1
    """
    at_once(lambda zone: bash(zone, script), lab.DATA_ZONES)
