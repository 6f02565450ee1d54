"""A lab with slow_app.py, and its visitors."""

import json
import threading
import urllib.request
from contextlib import contextmanager, suppress
from pathlib import Path

import cluster
import lab
import python_image
from checks import wait_until
from labs import Flavour
from receivers import DIRECT
from shop_cluster import stack_file

# The service `web` has one task on node a, and `api` has one on node b.
PORTS = {"web": 8101, "api": 8102}


def service(node, **keys):
    return {
        "image": "example/slow:1",
        "command": ["/usr/bin/python3", "/slow_app.py"],
        "volumes": ["/usr:/usr:ro"],
        "stop_signal": "SIGKILL",
        "deploy": {"placement": {"constraints": [f"node.hostname == {node}"]}, "update_config": {"monitor": "100ms"}},
    } | keys


def deploy(stack, content, *options):
    lab.tercet("deploy", *options, "--stack", stack, stack_file(json.dumps(content)))


class SlowSite(Flavour):
    def create(self, resources):
        lab.run("up")
        lab.join_network("c")
        python_image.build("example/slow:1", [Path(__file__).with_name("slow_app.py")], lab.DATA_ZONES)
        wait_until("all nodes are ready", cluster.are_nodes_ready)
        nodes = {"web": "a", "api": "b"}
        deploy("site", {"services": {name: service(nodes[name], ports=[f"{PORTS[name]}:8000"]) for name in PORTS}})
        for zone in lab.DATA_ZONES:
            for name in PORTS:
                wait_until(f"{name} answers at {zone}", lambda zone=zone, name=name: is_served(zone, name))


def get(zone, name, path):
    with DIRECT.open(urllib.request.Request(f"http://{lab.address(zone)}:{PORTS[name]}{path}"), timeout=120) as answer:
        answer.read()


def is_served(zone, name):
    with suppress(OSError):
        get(zone, name, "/")
        return True
    return False


@contextmanager
def visitors(count, zone, name, path):
    """Each repeats its request, ten times a second at most."""
    stop = threading.Event()

    def visit():
        while not stop.wait(0.1):
            with suppress(OSError):  # A zone is cut.
                get(zone, name, path)

    threads = [threading.Thread(target=visit) for _ in range(count)]
    for thread in threads:
        thread.start()
    try:
        yield
    finally:
        stop.set()
        for thread in threads:
            thread.join()


@contextmanager
def stall():
    """The service `web` answers no request for `/`."""
    get("a", "web", "/stall")
    try:
        yield
    finally:
        get("a", "web", "/resume")
