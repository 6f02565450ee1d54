"""Nothing readable crosses the zones."""

import json
import secrets
import subprocess

import lab
import pytest
from capture import captured
from checks import check, wait_until
from shop_cluster import (
    Shop,
    containers,
    fetch,
    findings,
    firewall,
    join_worker,
    logs,
    new_path,
    unencrypted,
    wait_until_healthy,
)

pytestmark = pytest.mark.lab(Shop())

LOGIN = "dbname=shop user=shop password=shop sslmode=disable"


def between_zones():
    return captured("zone-b", lab.address("a"), lab.address("b"))


def primary():
    return lab.status()["databases"][0]["primary"]


def task_in(zone):
    wait_until(f"{zone} has a task", lambda: containers(zone, "shop_web"), 90)
    return containers(zone, "shop_web")[0]


def in_remote_task(*command):
    """The arguments of deploy/lab for a command in the zone without the primary."""
    zone = lab.other(primary())
    task = task_in(zone)
    return ["exec", zone, "docker", "exec", task, *command]


def readable():
    """The kinds of traffic whose marker a capture finds."""
    markers = {kind: secrets.token_hex(8) for kind in ("query", "direct query", "request")}
    zone = primary()
    template = "{{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}"
    task = task_in(zone)
    address = lab.docker(zone, "inspect", "-f", template, task).strip()
    with between_zones() as packets:
        for kind, server in ("query", "host=db"), ("direct query", f"host={lab.address(zone)} port=5433"):
            query = f"select repeat('{markers[kind]}', 62500)"
            check(len(lab.run(*in_remote_task("psql", f"{server} {LOGIN}", "-Atc", query))) > 10**6, "1 MB arrives")
        lab.run(*in_remote_task("wget", "-q", "-O-", "-U", markers["request"], f"http://{address}:8080/ok"))
    return {kind for kind, marker in markers.items() if marker.encode() in packets}


def test_encryption():
    """A new cluster is encrypted. Without that the doctor warns, and no open session escapes `network encrypt`."""
    check(not (found := readable()), f"with WireGuard nothing is readable {found or ''}")
    with unencrypted():
        check(len(readable()) == 3, "with VXLAN everything is")
        (finding,) = findings("encryption")
        is_public = not lab.address("a").startswith("10.")
        check(("tercet network encrypt" in finding.get("remedy", "")) == is_public, f"the doctor says {finding}")
        command = in_remote_task("psql", f"host=db {LOGIN}", "-c", r"\! echo open", "-c", "select pg_sleep(60)")
        session = subprocess.Popen([lab.SCRIPT, *command], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        check(session.stdout.readline() == "open\n", "a session is open")
    check("connection" in session.communicate(timeout=15)[0], "that session is closed")


@pytest.mark.full
def test_no_fallback():
    """Without the tunnel, a node that has no task fails a request, and does not pass it on in clear text."""
    lab.tercet("scale", "shop/web=1")
    (service,) = json.loads(lab.tercet("ps", "shop", "--json"))["services"]
    entry, marker = lab.other(service["tasks"][0]["node"]), secrets.token_hex(8)
    with between_zones() as packets:
        check(fetch(entry, 8080, f"/ok?{marker}")[0] == 200, "the tunnel carries a request")
        with firewall("b", "input priority 0", "udp dport 7445 drop"):
            wait_until("the status names the port", lambda: "UDP port 7445" in str(lab.status()["problems"]))
            status = fetch(entry, 8080, f"/ok?{marker}")[0]
    check(status == 503 and marker.encode() not in packets, f"the request got {status}, and is not readable")
    lab.tercet("scale", "shop/web=2")
    wait_until_healthy()


@pytest.mark.full
@pytest.mark.lab(Shop(), reusable=False)
def test_wireguard():
    """A new worker is encrypted too, also after a reboot."""
    join_worker("e", "b")
    lab.run("crash", "e")
    lab.run("start", "e")
    lab.run("kill", "a")
    lab.run("start", "a")

    def all_reach_each_other():
        nodes = lab.status()["network"]["nodes"]
        return all(each.get("encrypted") and len(each["reaches"]) == len(nodes) - 1 for each in nodes)

    wait_until("all nodes reach each other through WireGuard", all_reach_each_other)
    wait_until_healthy()
    key = (lab.DIRECTORY / "a/tercet/wireguard.key").read_text().strip()
    check(key not in logs("a", "b", "c", "e"), "no log holds a private key")
    export = str(new_path("export"))
    lab.tercet("cluster", "export", export)
    lab.tercet("network", "encrypt", "--off")
    lab.tercet("cluster", "import", export, "--authority", str(lab.DIRECTORY / "cluster/authority"))
    check(all(each.get("encrypted") for each in lab.status()["network"]["nodes"]), "an import brings encryption back")
    lab.tercet("network", "encrypt", "--off")
    wait_until_healthy()
    check(not lab.run("exec", "a", "pgrep", "-x", "wireguard-go", exit_codes=(0, 1)), "wireguard-go has ended")
