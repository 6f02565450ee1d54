"""The client and `tercet machine add` among firewalls, NAT, private links, jump hosts and IPv6."""

import json
import re
import time

import pytest
from checks import check, say, wait_until
from machine_setups import FIRST, SSH, import_busybox

pytestmark = pytest.mark.full


SERVICE = """
services:
  idle:
    image: idle:1
    command: [/busybox, sh, -c, "echo started; exec /busybox sleep 3600"]
    stop_grace_period: 1s
    deploy: {placement: {constraints: [node.role == worker]}}
"""


def logins(machine):
    return machine.run("journalctl", "--no-pager", "--unit", "ssh").count("Accepted publickey")


def addresses(machines):
    return {each["name"]: each["address"] for each in machines.status()["nodes"]}


def enable_ufw(machine, *ports):
    machine.shell("apt-get update; apt-get install -y --no-install-recommends ufw")
    machine.shell("ufw logging off; ufw limit ssh" + "".join(f"; ufw allow {each}" for each in ports))
    machine.shell("ufw --force enable")


def timed(machines, *words, **options):
    began = time.monotonic()
    machines.tercet(*words, **options)
    return time.monotonic() - began


def test_limited_ssh(empty):
    """Under `ufw limit ssh`, consecutive commands log in once. The rules of a refusal open the closed ports."""
    a, _, c = empty.all
    enable_ufw(a, "7443/tcp")
    enable_ufw(c)
    empty.add("root@a.example.org", *FIRST, "--witness")
    check(logins(a) == 1, "the command has logged in once")
    second = ["root@c.example.org", "--zone", "c", "--witness", "--packages", "packages"]
    refusal = empty.add(*second, exit_codes=(1,))
    for machine, name in (a, "a"), (c, second[0]):
        rules = re.search(rf"ufw is active on {name}\. .*\n\n((?:  .*\n)+)", refusal)
        check(rules, f"the refusal has the rules for {name}")
        machine.shell(rules[1])
    empty.add(*second)
    check(logins(c) == 1, "two commands have shared their connection")


def test_founder_behind_nat(empty):
    """The node advertises its host name's address, and a data node that follows has an encrypted network."""
    _, b, c = empty.all
    empty.add("root@b.example.org", *FIRST, "--witness")
    empty.add("root@c.example.org", "--zone", "c", "--packages", "packages")
    check(addresses(empty) == {"b": b.address, "c": c.address}, "the nodes have their public addresses")
    check(empty.status()["network"].get("encryption") == "on", "the network is encrypted")


def test_address_versions(empty):
    """A host with an AAAA record founds an IPv4 cluster. An IPv6 cluster names what an IPv4 machine lacks."""
    a, _, c = empty.all
    *_, address = (empty.add_ipv6(each) for each in (empty.workstation, c, a))
    check("2001:db8" in empty.command(f"{SSH} root@c.example.org 'echo $SSH_CONNECTION'"), "ssh uses IPv6")
    empty.add("root@c.example.org", *FIRST, "--witness")
    check(addresses(empty) == {"c": c.address}, "the cluster uses IPv4")
    empty.add("root@a.example.org", *FIRST, "--witness", "--address", address, "--home", "six")
    empty.check_refused("use IPv6, and it has no such address", "root@b.example.org", "--zone", "b", "--home", "six")


def test_private_link_and_jump_host(empty):
    """The workstation reaches no node's address. Requests to single nodes, streams and exec pass through ssh."""
    a, b, c = empty.all
    private = {each.name: empty.add_private_link(each) for each in empty.all}
    empty.add("root@a.example.org", *FIRST, "--witness", "--address", private["a"])
    empty.add("root@b.example.org", "--zone", "b", "--witness", "--packages", "packages")
    empty.add(f"root@{private['c']}", *FIRST, "--worker", "--ssh-option", "ProxyJump=root@a.example.org")
    check(addresses(empty) == private, "the nodes have their private addresses")

    import_busybox(empty, c)
    empty.workstation.write("/root/stack.yml", SERVICE)
    empty.command("tercet deploy --stack s --resolve-image never stack.yml")
    check("started" in empty.tercet("logs", "s/idle"), "a worker's log arrives")
    check(empty.tercet("exec", "-i", "s/idle", "/busybox", "cat", text="echo") == "echo", "exec has input and output")
    findings = json.loads(empty.tercet("doctor", "--json", exit_codes=(0, 1)))["findings"]
    check(not [each for each in findings if each["level"] == "error" and each["check"] == "nodes"], "all nodes answer")
    say(f"the status takes {timed(empty, 'status'):.2f} s through an open connection")

    empty.command("tercet login root@b.example.org --operator ben --home second")
    check("started" in empty.command("tercet logs s/idle --home second"), "one login leads to all nodes")

    wait_until("no ssh is left", lambda: "ssh" not in empty.command("cat /proc/[0-9]*/comm || true").split(), 90)
    b.shell("echo 'AllowTcpForwarding no' >/etc/ssh/sshd_config.d/forwarding.conf; systemctl restart ssh")
    refusal = empty.command("tercet status --home second", exit_codes=(5,))
    check("allow TCP forwarding" in refusal, f"an sshd that forwards nothing is named:\n{refusal}")
    empty.command("rm .tercet/tunnels.json")
    say(f"the status takes {timed(empty, 'status'):.2f} s with a search and a login")
    a.cut_power()
    a.boot()
    wait_until("the cluster answers after its gateway's reboot", lambda: empty.status()["isCurrent"])

    empty.tercet("remove", "s", "--yes")
    print(empty.command("tercet machine remove c"))
    check("c" not in addresses(empty) and not (c.root / "etc/tercet").exists(), "the worker is removed and cleaned")
