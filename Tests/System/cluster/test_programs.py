"""Differences between versions of Docker, and the reports on the machines' programs."""

import json
import re

import cluster
import engines
import lab
import pytest
from checks import check, wait_until
from engines import REGISTRY, WORK, Engines, document

pytestmark = [pytest.mark.full, pytest.mark.lab(Engines())]


def deploy(stack, **settings):
    for zone in lab.DATA_ZONES:
        engines.build(zone, f"{REGISTRY}/{stack}:1", zone)
    engines.deploy(stack, f"{REGISTRY}/{stack}:1", **settings)


def programs(node):
    (found,) = [each for each in document("node", "ls")["nodes"] if each["name"] == node]
    return {each["name"]: each for each in found["programs"]}


def findings():
    found = json.loads(lab.tercet("doctor", "--json", exit_codes=(0, 1)))["findings"]
    return [f"{each['level']} {each['message']}" for each in found if each["check"] == "programs"]


@pytest.mark.needs("traefik")
def test_traefik_2():
    """It asks for API 1.24 whatever the engine's minimum is; `Tests/run platforms` makes that 1.44."""
    minimum = lab.docker("a", "version", "--format", "{{.Server.MinAPIVersion}}").strip()
    labels = {
        "traefik.http.routers.web.rule": "Host(`site.example`)",
        "traefik.http.services.web.loadbalancer.server.port": "80",
    }
    deploy("routed", labels=labels)
    provider = "--providers.docker.swarmmode --providers.docker.endpoint=unix:///run/tercet/swarm.sock"
    options = f"{engines.NO_TELEMETRY} --entrypoints.web.address=127.0.0.1:8090 {provider}"
    engines.start("a", "traefik", f"--unset=DOCKER_HOST {engines.TRAEFIK} {options}")
    wait_until(
        f"Traefik routes with a minimum API of {minimum}", lambda: engines.get("a", "127.0.0.1:8090") in ("a", "b"), 20
    )
    engines.remove("routed")


def test_raw_table():
    """Docker 28 drops packets that are routed to a container. For an older engine the test adds that rule."""
    deploy("raw")
    address = engines.inside("raw", "b", "busybox", "hostname", "-i")
    rule = ["PREROUTING", "-d", f"{address}/32", "!", "-i", "tercet0", "-j", "DROP"]
    is_dockers = " ".join(rule) in lab.run("exec", "b", "iptables", "-t", "raw", "-S")
    if not is_dockers:
        lab.run("exec", "b", "iptables", "-t", "raw", "-A", *rule)

    def answers():
        return engines.inside("raw", "a", "busybox", "timeout", "2", "wget", "-qO-", address) == "b"

    check(answers(), f"a task reaches one in the other zone (Docker's own rule: {is_dockers})")
    lab.run("exec", "b", "iptables", "-t", "raw", "-D", "PREROUTING", "-i", "tercet-tunnel", "-j", "ACCEPT")
    wait_until("it does again after a firewall has deleted Tercet's rule", answers, 20)
    if not is_dockers:
        lab.run("exec", "b", "iptables", "-t", "raw", "-D", *rule)
    engines.remove("raw")


def test_versions():
    """They are the programs' own, and follow an upgrade without a restart of tercetd."""
    postgres = (
        re.search(r"binaries: \"?([^,\"}]+)", (lab.DIRECTORY / "cluster/b/tercetd.yaml").read_text())[1] + "/postgres"
    )
    commands = {
        "docker": "dockerd --version",
        "haproxy": "haproxy -v",
        "varnish": "varnishd -V",
        "postgres": f"{postgres} --version",
        "pgbackrest": "pgbackrest version",
    }
    for zone in lab.DATA_ZONES:
        found = programs(zone)
        for name, command in commands.items():
            version = re.search(r"\d+(\.\d+)+", lab.run("exec", zone, "sh", "-c", f"{command} 2>&1"))[0]
            check(found[name].get("version") == version, f"{zone} has {name} {version}: {found[name]}")
        store = "containerd" if engines.has_containerd_store(zone) else "classic"
        check(
            (found["docker"]["imageStore"], found["docker"]["firewallBackend"]) == (store, "iptables"),
            f"{store}, iptables",
        )
    check(programs("c") == {}, "the witness has none")
    print(lab.tercet("doctor", exit_codes=(0, 1)))
    check(any(each.startswith("ok a: ") and "Varnish " in each for each in findings()), "the doctor lists them")

    (WORK / "postgres").write_text("#!/bin/sh\necho 'postgres (PostgreSQL) 99.1'\n")
    (WORK / "postgres").chmod(0o755)
    lab.run("exec", "b", "mount", "--bind", str(WORK / "postgres"), postgres)
    lab.run("docker", "b", "freeze")
    try:
        warning = "b runs Postgres 99.1; Tercet is tested with 15 to 18"
        check(warning in cluster.tercet("node", "ls", "--json").stderr, "node ls warns of an untested version")
        found = programs("b")
        check(found["postgres"]["isTested"] is False and "error" in found["docker"], "a frozen engine hides no other")
    finally:
        lab.run("docker", "b", "thaw")
    check(f"warning {warning}" in findings(), "the doctor warns")
    lab.run("exec", "b", "umount", postgres)


def test_missing_program():
    """`plan`, `deploy` and `doctor` name a node that lacks a program or a version, and keep their exit codes."""
    for zone in lab.DATA_ZONES:
        engines.build(zone, f"{REGISTRY}/needy:1", zone)
    service = {"image": f"{REGISTRY}/needy:1", "volumes": ["files:/files"], "deploy": {"replicas": 0}}
    stack = {"services": {"web": service}, "volumes": {"files": {"x-backup": {"repository": str(WORK)}}}}
    file = WORK / "needy.yml"

    def warnings(command, code, **keys):
        file.write_text(json.dumps(stack | keys))
        output = cluster.tercet(command, "--stack", "needy", str(file), exit_codes=(code,)).stderr
        return re.findall("warning: (.* is needed for .*)", output)

    check(not warnings("plan", 2), "nodes with all programs get no warning")
    (WORK / "lego").write_text("#!/bin/sh\necho 'lego version 4.26.0 linux/amd64'\n")
    (WORK / "lego").chmod(0o755)
    lab.run("exec", "b", "mount", "--bind", "/dev/null", "/usr/bin/restic")
    lab.run("exec", "c", "mount", "--bind", str(WORK / "lego"), "/usr/bin/lego")
    message = "b lacks restic, which is needed for the backups of volume files"
    expected = [f"{message}; run `tercet machine upgrade`, or `apt install restic` there"]
    check(warnings("plan", 2) == expected, "plan names the node and the remedy")
    # It is only planned, so nothing is ordered.
    site = {"domains": ["a.test"], "email": "a@a.test", "directory": "https://a.test", "dns": {"provider": "hetzner"}}
    found = warnings("plan", 2, **{"x-certificates": {"site": site}})
    check(any(each.startswith("c has lego 4.26.0, and 4.27") for each in found), f"and an old version: {found}")
    check(any(each.startswith("ok b would need restic") for each in findings()), "an unused one is only mentioned")
    check(warnings("deploy", 0) == expected, "deploy warns")
    found = [each for each in findings() if "restic" in each and not each.startswith("ok a")]
    check(found == [f"warning {message}"], f"the doctor warns once: {found}")
    lab.run("exec", "b", "umount", "/usr/bin/restic")
    lab.run("exec", "c", "umount", "/usr/bin/lego")
    check(not warnings("plan", 0), "an installation counts at once")
    engines.remove("needy")


def test_firewall_rules():
    """`init` names them if ufw is enabled. A zone's /etc is its own."""
    lab.run("exec", "b", "sh", "-c", "mkdir -p /etc/ufw; echo ENABLED=yes >/etc/ufw/ufw.conf")
    places = [f"--{option}={WORK / option}" for option in ("directory", "data-directory", "home")]
    node = ["--zone", "b", "--name", "new", "--address", lab.address("b"), "--no-start"]
    output = cluster.tercet("init", "--cluster", "other", *node, *places, zone="b").stdout
    print(output)
    check("ufw allow in on tercet0" in output and "ufw allow 7444/tcp" in output, "the ports and the bridge are named")
