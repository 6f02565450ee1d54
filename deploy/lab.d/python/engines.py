# mypy: ignore-errors
"""A lab without stacks for tests of the Docker engines, with a registry and small images."""

import json
import os
import subprocess
from dataclasses import dataclass
from pathlib import Path

import cluster
import lab
from checks import wait_until
from labs import Flavour

WORK = lab.DIRECTORY / "engines"
REGISTRY = f"{lab.address('c')}:5000"
TRAEFIK = Path("/opt/tercet-traefik-2/bin/traefik")
NO_TELEMETRY = "--global.checknewversion=false --global.sendanonymoususage=false"
# The zones to send an image from. The direction matters only between different image stores.
SOURCES = lab.DATA_ZONES if os.environ.get("TERCET_LAB_CONTAINERD_STORE") else ("a",)


@dataclass
class Engines(Flavour):
    """Where the containerd image store is asked for, only zone a gets it, so that both kinds meet."""

    def create(self, resources):
        if os.environ.get("TERCET_LAB_CONTAINERD_STORE"):
            os.environ["TERCET_LAB_CONTAINERD_STORE"] = "a"
        lab.run("up")
        (WORK / "root/bin").mkdir(parents=True)
        (WORK / "root/bin/busybox").write_bytes(Path("/bin/busybox").read_bytes())
        (WORK / "root/bin/busybox").chmod(0o755)
        for name in "sh cat httpd mkdir wget".split():
            (WORK / "root/bin" / name).symlink_to("busybox")
        # Traefik needs this machine's dynamic loader, from a mounted /usr.
        for name in ("lib", "lib64"):
            (WORK / "root" / name).symlink_to(f"usr/{name}")
        subprocess.run(["tar", "-C", WORK / "root", "-cf", WORK / "root.tar", "."], check=True)
        storage = {"filesystem": {"rootdirectory": str(WORK / "registry")}}
        (WORK / "registry.yml").write_text(json.dumps({"version": 0.1, "storage": storage, "http": {"addr": REGISTRY}}))
        start("c", "registry", "OTEL_TRACES_EXPORTER=none docker-registry serve registry.yml")
        wait_until("the registry answers", lambda: get("a", f"{REGISTRY}/v2/"))
        wait_until("all nodes are ready", cluster.are_nodes_ready)


def start(zone, name, command):
    """The server ends with the lab."""
    lab.run("exec", zone, "bash", "-c", f"cd {WORK}; setsid env {command} &>{name}.log &")


def get(zone, url, host="site.example"):
    return lab.run("exec", zone, "curl", "-fsS", "--max-time", "3", "--header", f"Host: {host}", url).strip()


def build(zone, name, version):
    """Returns the image's ID, which differs for each call."""
    return lab.docker(
        zone, "import", "--change", f"ENV PATH=/bin VERSION={version}", str(WORK / "root.tar"), name
    ).strip()


def has_containerd_store(zone):
    return "io.containerd.snapshotter" in lab.docker(zone, "info", "--format", "{{.DriverStatus}}")


def document(*arguments, zone="c"):
    return json.loads(cluster.tercet(*arguments, "--json", zone=zone).stdout)


def deploy(stack, image, *options, **settings):
    """Deploys a web server on both nodes whose page is its image's version. Returns the warnings."""
    service = {
        "image": image,
        "command": ["sh", "-c", "mkdir /www; echo $$VERSION >/www/index.html; exec httpd -f -p 80 -h /www"],
        "stop_signal": "SIGKILL",
        "deploy": {"mode": "global", "update_config": {"monitor": "100ms", "parallelism": 0}, **settings},
    }
    file = WORK / f"{stack}.yml"
    file.write_text(json.dumps({"services": {"web": service}}))
    return cluster.tercet("deploy", "--stack", stack, str(file), *options).stderr


def remove(stack):
    """Waits for its containers, which keep their images from being pruned."""
    lab.tercet("remove", stack, "-y")
    listing = ("ps", "--all", "--quiet", "--filter", f"name={stack}_")
    wait_until(f"{stack} has no containers", lambda: not any(lab.docker(zone, *listing) for zone in lab.DATA_ZONES))


def inside(stack, zone, *command):
    return lab.tercet("exec", "--node", zone, f"{stack}/web", *command).strip()
