"""Enabling the cluster network on a cluster that has none."""

import os
from pathlib import Path
from tempfile import TemporaryDirectory

import cluster
import lab
import pytest
from probe_stack import Probe, deploy
from shop_cluster import firewall
from three_zones import WithoutNetwork, bash, build_shop_images
from timing import within

IP = """#!/bin/bash
[[ -e /run/no-vxlan && $* == *"type vxlan"* ]] && set -- link add probe type absent
exec /sbin/ip "$@"
"""
STACK = """
x-a: &a {placement: {constraints: [node.zone == a]}, update_config: &u {order: start-first, monitor: 1s}}
services:
  client: {<<: *server, deploy: *a}
  near: {<<: *server, deploy: *a, labels: [version=%d]}
  far: {<<: *server, deploy: {placement: {constraints: [node.zone == b]}, update_config: *u}}
"""


class OptionalVXLAN(WithoutNetwork):
    """While /run/no-vxlan exists in a zone, its kernel is asked for a device type that it really lacks."""

    def create(self, resources):
        program = Path(resources.enter_context(TemporaryDirectory())) / "ip"
        program.write_text(IP)
        for path in program, program.parent:
            path.chmod(0o755)
        os.environ["PATH"] = f"{program.parent}:{os.environ['PATH']}"
        super().create(resources)


def enable(network, *options, exit_code=0):
    return cluster.tercet("network", "enable", "--range", network, *options, exit_codes=(exit_code,)).stderr


def wait_for_problem(start, remedy):
    within(40, start, lambda: any(each.startswith(start) and remedy in each for each in lab.status()["problems"]))


@pytest.mark.full
@pytest.mark.lab(OptionalVXLAN(), reusable=False)
def test_network_diagnostics():
    """An overlapping range, a kernel without VXLAN and a blocked port are each named with their remedy."""
    within(10, "the nodes are known", lambda: len(lab.status()["nodes"]) == 3)
    assert "overlaps the address of node a" in enable(f"{lab.address('a').rsplit('.', 2)[0]}.0.0/16", exit_code=1)
    overlap = "overlaps this host's 172.30.11.0/24 on docker0; remove that route, or choose"
    assert overlap in enable("172.30.0.0/16", exit_code=1)

    bash("c", "ip address add 172.20.0.53/32 dev lo")
    bash("a", "rm -f /etc/resolv.conf && echo 'nameserver 172.20.0.53' >/etc/resolv.conf")
    enable("172.20.0.0/16", "--detach")
    wait_for_problem("node a: cluster network: the range 172.20.0.0/16 contains 172.20.0.53", "--range")
    bash("a", "echo 'nameserver 127.0.0.1' >/etc/resolv.conf")

    enable("172.21.0.0/16")
    lab.tercet("network", "encrypt", "--off")
    bash("b", "touch /run/no-vxlan")
    with firewall("b", "input priority 0", "udp dport 7445 drop"):
        enable("172.16.0.0/16", "--detach")
        wait_for_problem("node b: cluster network: the kernel lacks VXLAN", "modprobe -a vxlan")
        bash("b", "rm /run/no-vxlan")
        wait_for_problem("node a: cluster network: no answer over VXLAN from b", "allow UDP port 7445")
        assert "a does not reach b through the tunnel" in lab.tercet("doctor", exit_codes=(1,))
    # It waits for the tunnel, which is just coming up.
    assert "through the tunnel" not in lab.tercet("doctor", exit_codes=(0, 1))
    assert "MTU 1450: active" in lab.tercet("network", "enable")

    lab.tercet("network", "disable")
    listing = "ip link; nft list tables; iptables -S; pgrep -a unbound; true"
    within(10, "nothing is left of the network", lambda: "tercet" not in bash("a", listing))


@pytest.mark.full
@pytest.mark.lab(WithoutNetwork(), reusable=False)
def test_network_join():
    """Running tasks stay until the operator moves them to the network, and find each other meanwhile."""
    build_shop_images()
    deploy("old", STACK % 1)
    before = Probe("old_client", "a")
    assert "run `tercet network join`" in lab.tercet("network", "enable")

    deploy("old", STACK % 2)
    transitional = Probe("old_near", "a")
    assert before.get("near") == "old_near@a"
    assert transitional.get("client") == "old_client@a"
    assert transitional.get("far") == "old_far@b"

    lab.tercet("network", "join", "--timeout", "90s")
    after = Probe("old_client", "a")
    assert after.get("far") == "old_far@b"
    assert after.resolve("near")[0].startswith("172.16.0.")
    assert not [each for each in lab.status()["problems"] if "network" in each]
