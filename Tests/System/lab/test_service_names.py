"""The names and addresses of services and databases on the cluster network."""

from concurrent.futures import ThreadPoolExecutor

import lab
import pytest
import servers
from probe_stack import Probe, deploy
from three_zones import ThreeZones, all_managers, at_once, attempt, bash, remove, spread, whole
from timing import within

ONE = """
services:
  client: {<<: *server, networks: [back, shared], deploy: {placement: {constraints: [node.zone == a]}}}
  far:
    <<: *server
    networks: {back: {aliases: [search.internal]}}
    deploy: {placement: {constraints: [node.zone == b]}}
  both: {<<: *server, networks: [back], deploy: {replicas: 2}}
networks: {back: {driver: overlay}, shared: {external: true}}
"""
TWO = """
services:
  direct: {<<: *server, networks: [shared], deploy: {replicas: 2, endpoint_mode: dnsrr}}
  far: {<<: *server, hostname: both, networks: [shared], deploy: {placement: {constraints: [node.zone == a]}}}
networks: {shared: {external: true}}
"""


@pytest.mark.lab(ThreeZones())
def test_service_in_other_zone():
    """A service is reached from the other zone by its name and by its alias."""
    deploy("one", ONE)
    client = Probe("one_client", "a")
    for name in "far", "one_far", "tasks.far", "search.internal":
        within(10, f"{name} answers", lambda name=name: client.get(name) == "one_far@b")
    remove("one")


@pytest.mark.full
@pytest.mark.lab(ThreeZones())
def test_services_by_name():
    """Services reach each other across zones, on shared networks only, and also without managers."""
    deploy("one", ONE)
    deploy("two", TWO)
    client = Probe("one_client", "a")
    check_names(client)
    assert client.run("wget -q -O - http://tasks.far:8000/large | wc -c") == "3000000"
    assert client.run("busybox sleep 1 | nc -w 5 far 2525") == "hello from one_far@b"
    check_udp(client, "far", "b")
    check_udp(client, "both", "a")
    check_isolation(client)

    bash("a", "nft delete table inet tercet && ip link delete tercet-tunnel")
    within(30, "the node has repaired its network", lambda: client.get("far", seconds=1) == "one_far@b")

    all_managers("kill")
    assert client.get("far") == "one_far@b"
    assert len(client.resolve("tasks.both")) == 2
    all_managers("start")
    whole()
    remove("one", "two")


def check_names(client):
    within(10, "both tasks are listed", lambda: len(client.resolve("direct")) == 2)
    for name in "far", "one_far", "tasks.far", "tasks.one_far", "search.internal":
        assert client.get(name) == "one_far@b", name
    assert client.get("two_far") == "two_far@a"
    for _ in range(4):
        assert client.get("both") == "one_both@a"
    assert client.resolve("direct") == client.resolve("tasks.two_direct")
    # nginx is often told to ask Docker's resolver.
    assert len(client.resolve("tasks.both", "127.0.0.11")) == 2


def check_udp(client, name, zone):
    echo = "udp.settimeout(15); udp.bind(('', 5353)); udp.sendto(*udp.recvfrom(9))"
    ask = f"udp.settimeout(2); udp.connect(('{client.resolve(name)[0]}', 5353)); udp.send(b'x'); print(udp.recv(9))"
    with ThreadPoolExecutor() as pool:
        server = pool.submit(Probe(f"one_{name}", zone).python, echo)
        within(15, f"{name} answers over UDP", lambda: client.python(ask) == "b'x'")
        server.result()


def check_isolation(client):
    outsider = Probe("two_far", "a")
    assert outsider.get("client") == "one_client@a"
    assert outsider.resolve("one_both") == []
    addresses = client.resolve("both") + client.resolve("tasks.both")
    assert len(addresses) == 3
    # The witness has no part in the network, and stands for any other machine on the nodes' link.
    bash("c", f"ip route add 172.16.0.0/16 via {lab.address('a')}")

    def check_address(address):
        assert client.get(address).startswith("one_both@")
        assert outsider.get(address, seconds=1) == "", address
        assert attempt("c", "curl", "-sm", "0.5", f"http://{address}:8000/").returncode == 28

    at_once(check_address, addresses)
    bash("c", "ip route delete 172.16.0.0/16")


# Flap damping would delay the failover after other tests' faults.
@pytest.mark.lab(ThreeZones(), first=True)
def test_database_address():
    """The database's address closes the sessions with a lost primary, and leads to the new one."""
    spread()
    client = Probe("shop_web", "b")

    def ask(host, statement="SELECT inet_server_addr(), pg_is_in_recovery()"):
        return client.run(f"""busybox timeout 40 psql "$DATABASE_URL host={host}" -XAtc '{statement}' 2>&1""")

    assert ask("db") == f"{lab.address('a')}|f"
    assert ask("db-replica") == f"{lab.address('b')}|t"
    with ThreadPoolExecutor() as pool:
        session = pool.submit(ask, "db", "SELECT pg_sleep(60)")
        sleeping = "SELECT 1 FROM pg_stat_activity WHERE wait_event = 'PgSleep' AND usename = 'shop'"
        within(10, "the session is open", lambda: servers.query("a", sleeping))
        lab.cut("a")
        assert "connection to server was lost" in session.result()
    assert [ask("db"), ask("db-replica")] == [f"{lab.address('b')}|f"] * 2
    lab.run("heal")
    whole(90)
