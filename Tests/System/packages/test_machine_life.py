"""`tercet machine remove`, `machine add --replace` and `tercet login`."""

import json

import pytest
from checks import check, wait_until
from machine_setups import FIRST, import_busybox

pytestmark = pytest.mark.full

PACKAGES = ["--packages", "packages"]
STACK = """
services:
  web:
    image: idle:1
    command: [/busybox, httpd, -f]
    ports: ["80:80"]
    stop_grace_period: 1s
    deploy: {replicas: 2}
x-databases:
  shop: {zones: [a, b], password: secret, backup: {repository: /var/backups/tercet}}
"""
TRACES = """
    docker ps --all --quiet; docker network ls | grep tercet
    cat /proc/[0-9]*/comm | grep -E 'tercet|postgres|unbound|wireguard'
    { nft list tables; iptables-save; ip link; cat /etc/haproxy/haproxy.cfg; } | grep tercet
    ss -Hlntu | grep -E ':(80|5432|74..) '
    grep -rls 'PRIVATE KEY' /etc/tercet* /etc/haproxy /var/lib/tercet*
    ls -d /run/tercet*/ /etc/tercet /var/lib/tercet/*.key /var/lib/tercet/raft.*
    systemctl is-enabled tercetd | grep -x enabled; true
"""


def members(machines):
    status = machines.status()
    return [sorted(each["name"] for each in status[key]) for key in ("managers", "nodes")]


def remove(machines, name):
    return json.loads(machines.tercet("machine", "remove", name, "--json"))


def check_clean(machine):
    traces = machine.run("bash", "-c", TRACES)
    check(not traces, f"{machine.name} has nothing left of the node {traces}")
    check((machine.root / "var/lib/tercet-postgres/shop/data/PG_VERSION").exists(), "its database files are kept")


def query(machines, statement):
    return machines.tercet("db", "psql", "shop", "--", "-Atc", statement).strip()


def test_removed_witness_returns(empty):
    """After a plain `manager remove`, the machine still has its revoked identity."""
    empty.spare()
    for name in "acd":
        empty.add(f"root@{name}.example.org", "--zone", name, "--witness", *PACKAGES)
    empty.tercet("manager", "remove", "c")
    wait_until("c is no manager", lambda: members(empty)[0] == ["a", "d"])
    empty.add("root@c.example.org", "--zone", "c", "--witness", "--timeout", "40s", *PACKAGES)
    empty.wait_until_healthy()
    check([each["part"] for each in empty.status()["managers"]] == ["voter"] * 3, "three managers vote")


def test_login_replaces_an_ending_key(empty):
    """An admin needs no other admin for that, before or after the key's end."""
    empty.add("root@a.example.org", "--zone", "a", "--witness", *PACKAGES)
    for name, role, end in ("ben", "admin", "10d"), ("eva", "viewer", "10d"), ("tom", "admin", "15s"):
        empty.command(f"tercet operator add {name} --role {role} --expires {end} | tercet join - --home {name}")
    wait_until("tom's key has expired", lambda: "expired" in empty.tercet("operator", "ls"))
    for name in "ben", "ben", "eva", "tom":
        empty.command(f"tercet login root@a.example.org --home {name} && tercet status --home {name}")
    listed = json.loads(empty.tercet("operator", "ls", "--json"))
    lasting = {each["name"]: [key["untilRevoked"] for key in each["certificates"]] for each in listed}
    check(lasting["ben"] == lasting["tom"] == [False, True], f"each admin has one new key {lasting}")
    check(lasting["eva"] == [False], "the viewer has none")


def test_whole_life(empty):
    """The founder dies and is replaced, the cluster shrinks to one, and a removed machine returns."""
    a, b, c = empty.all
    empty.add("root@a.example.org", *FIRST)
    empty.add("root@b.example.org", "--zone", "b", *PACKAGES)
    empty.add("root@c.example.org", "--zone", "c", "--witness", *PACKAGES)
    check(all("tercetd?$" in each.shell("apt-config dump") for each in empty.all), "apt excludes the servers")
    for each in a, b:
        import_busybox(empty, each)
    empty.workstation.write("/root/stack.yml", STACK)
    empty.command("tercet deploy --stack shop --resolve-image never stack.yml")
    empty.wait_until_healthy()
    query(empty, "create table kept as select 42 as n")
    d = empty.spare()
    replacement = ["root@d.example.org", "--zone", "a", "--replace", "a", *PACKAGES]
    empty.check_refused("a is running", *replacement)

    a.cut_power()
    status = "status", "--verbose"
    wait_until("the status names the command", lambda: "--replace a" in " ".join(empty.tercet(*status).split()))
    empty.command("tercet login root@b.example.org --operator ben --home second; tercet operator ls --home second")
    empty.command("cmp --quiet second/operator.key .tercet/operator.key", exit_codes=(1,))
    wait_until("the primary has moved", lambda: empty.status()["databases"][0]["primary"] == "b")
    empty.add(*replacement)
    import_busybox(empty, d)
    empty.wait_until_healthy()
    check(d.address in empty.add(*replacement), "a repetition changes nothing")

    a.boot()
    remove(empty, "root@a.example.org")
    check_clean(a)
    check(members(empty) == [["a", "b", "c"]] * 2, "cleaning the old machine leaves its successor alone")
    check(empty.command("ls .tercet/authority-*/authority.key"), "the founder's authority is saved")

    c.cut_power()
    wait_until("c is lost", lambda: any(each["health"] == "lost" for each in empty.status()["nodes"]))
    check(not remove(empty, "c")["cleaned"], "a dead machine is removed, but not cleaned")
    check(empty.status()["databases"][0]["primary"] == "b" and remove(empty, "b")["cleaned"], "the primary's is both")
    check_clean(b)
    check(members(empty) == [["a"]] * 2, "one machine is left")
    wait_until("it has no problem", lambda: empty.tercet("status", "--check"))
    check(query(empty, "update kept set n = 43") == "UPDATE 1", "it has the data, and takes writes")
    check("last manager" in empty.command("tercet machine remove a", exit_codes=(1,)), "the last one stays")
    remove(empty, "root@b.example.org")
    c.boot()
    check(remove(empty, "c")["cleaned"] and not (c.root / "etc/tercet").exists(), "a repetition cleans the other")

    empty.add("root@b.example.org", "--zone", "b", *PACKAGES)
    empty.wait_until_healthy()
