"""The shop's ingress, IPv4 and IPv6, as a visitor on the bridge sees it."""

import http.client
import json
import os
import threading
import time
from contextlib import ExitStack, contextmanager

import lab
import pytest
from checks import Failure, check, wait_until
from labs import Flavour
from shop_cluster import SHOP, Shop, fetch, refused, repeating, wait_until_healthy
from shop_ingress import ADDRESSES, INGRESS, IPV4, deployment, ingress
from timing import throughout, within


class ShopWithIngress(Flavour):
    def create(self, resources):
        os.environ["TERCET_LAB_TIMINGS"] = "rebalanceSeconds: 2"
        lab.run("up", "--without-managers")
        lab.run("outside", "up")
        lab.run("up")
        lab.join_network("net")
        for zone in lab.DATA_ZONES:
            lab.run("exec", zone, str(SHOP / "build-image"))
        lab.tercet(*deployment(INGRESS))
        settle()

    def end(self, value):
        settle()


pytestmark = pytest.mark.lab(ShopWithIngress())


def configured(zone, device="eth0"):
    links = json.loads(lab.run("exec", zone, "ip", "-json", "address", "show", "dev", device))
    return {each["local"] for each in links[0]["addr_info"]} & set(ADDRESSES)


def neighbours():
    """The zones that the visitor's cache has for the addresses: a zone's hardware address ends in its name."""
    entries = json.loads(lab.run("visitor", "ip", "-json", "neighbour"))
    return {each.get("lladdr", "?")[-1] for each in entries if each["dst"] in ADDRESSES}


def settle():
    wait_until_healthy()
    wait_until("the other zone could take over", lambda: not any("obstacle" in each for each in ingress()["nodes"]))
    for zone in lab.DATA_ZONES:
        wait_until(f"{zone} has a task", lambda zone=zone: fetch(zone, 8080, "/.tercet/serves")[0] == 200)
    for address in ADDRESSES:
        visit(address)


def roles():
    holder = ingress()["holder"]
    return holder, lab.other(holder)


def request(connection):
    try:
        connection.request("GET", "/ok", headers={"Host": "shop.example"})
        response = connection.getresponse()
        response.read()
    except (OSError, http.client.HTTPException) as error:
        connection.close()
        raise Failure(f"{connection.host}: {error!r}") from error
    if response.status != 200:
        raise Failure(f"{connection.host}: status {response.status}")


def visit(address, timeout=10):
    connection = http.client.HTTPConnection(address, 8080, timeout=timeout)
    request(connection)
    connection.close()


@contextmanager
def no_failed_request():
    """For each address, one visitor keeps its connection and one opens a new one each time. Neither retries."""
    with ExitStack() as visitors:
        for address in ADDRESSES:
            kept = http.client.HTTPConnection(address, 8080, timeout=10)
            visitors.callback(kept.close)
            visitors.enter_context(repeating(lambda kept=kept: request(kept), 0.1))
            visitors.enter_context(repeating(lambda address=address: visit(address), 0.2))
        yield


@contextmanager
def outage_of_at_most(seconds):
    stopping, served = threading.Event(), {address: [time.monotonic()] for address in ADDRESSES}

    def watch(address):
        while not stopping.wait(0.05):
            try:
                visit(address, timeout=0.4)
                served[address].append(time.monotonic())
            except Failure:
                pass

    threads = [threading.Thread(target=watch, args=(address,), daemon=True) for address in ADDRESSES]
    for thread in threads:
        thread.start()
    try:
        yield
        done = time.monotonic()
        wait_until("both addresses serve", lambda: all(times[-1] > done for times in served.values()), seconds=10)
    finally:
        stopping.set()
        for thread in threads:
            thread.join()
    for address, times in served.items():
        gap = max(later - earlier for earlier, later in zip(times, times[1:], strict=False))
        check(gap <= seconds, f"the longest outage of {address}, {gap:.2f} s, is within {seconds} s")


def check_moved(old, new):
    within(10, f"the visitor's neighbour cache leads to {new}", lambda: neighbours() == {new}, interval=0.2)
    check(configured(new) == set(ADDRESSES) and ingress()["holder"] == new, f"{new} has replaced {old}")


def check_stays_away(old, new):
    throughout(5, f"{old} does not take it back", lambda: not configured(old) and neighbours() == {new}, interval=0.3)


@pytest.mark.lab(Shop())
def test_failover():
    """The addresses serve from one zone, and from the other when that is cut off."""
    lab.tercet(*deployment(INGRESS))
    settle()
    holder, standby = roles()
    check(configured(holder) == set(ADDRESSES) and not configured(standby), f"only {holder} has the addresses")
    with outage_of_at_most(5):
        cut = lab.cut(holder)
        within(3, f"{holder} drops the addresses", lambda: not configured(holder), since=cut)
        check_moved(holder, standby)
    lab.run("heal")
    lab.tercet(*deployment(""))
    within(15, "the addresses go with the key", lambda: not configured(standby))
    wait_until_healthy()
    # The following tests need a task in each zone.
    lab.tercet("restart", "shop/web")


@pytest.mark.full
def test_shown_and_checked():
    """One node has both addresses and does not send from them. Conflicts are refused."""
    holder, standby = roles()
    check(configured(holder) == set(ADDRESSES) and not configured(standby), f"only {holder} has the addresses")
    check(f"on {holder}" in lab.tercet("ingress") and IPV4 in lab.tercet("status"), "the commands show it")
    metric = f'tercet_ingress_held{{stack="shop",node="{holder}"}} 1'
    check(metric in fetch("c", 7480, "/metrics")[1], "so does the metric")
    lab.run("exec", holder, "ip", "address", "add", "fd00:7e::11/64", "dev", "eth0", "nodad")
    for target, source in ((lab.host(2), lab.address(holder)), ("fd00:7e::2", "fd00:7e::11")):
        route = json.loads(lab.run("exec", holder, "ip", "-json", "route", "get", target))[0]
        check(route["prefsrc"] == source, f"{holder} sends from {source}")
    lab.run("exec", holder, "ip", "address", "delete", "fd00:7e::11/64", "dev", "eth0")
    refused("belongs to node c", *deployment(f"x-ingress: {{address: {lab.address('c')}/24}}"))
    refused("cluster network", *deployment("x-ingress: {address: 172.16.99.9}"))
    refused("does not serve", "ingress", "move", "shop", "c")
    lab.run("exec", holder, "ip", "address", "delete", f"{IPV4}/32", "dev", "eth0")
    within(3, "an address that somebody removes comes back", lambda: IPV4 in configured(holder))


@pytest.mark.full
def test_planned_moves():
    """A move and a drain fail no request, not even one that is half sent when the address moves."""
    holder, standby = roles()
    with no_failed_request(), ExitStack() as stack:
        halves = [http.client.HTTPConnection(address, 8080, timeout=10) for address in ADDRESSES]
        for connection in halves:
            stack.callback(connection.close)
            connection.send(b"GET /ok HTTP/1.1\r\nHost: shop.example\r\n")
        lab.tercet("ingress", "move", "shop", "--detach")
        # HAProxy waits 10 s for the rest of a request.
        within(5, f"the visitor sends to {standby}", lambda: neighbours() == {standby})
        for connection in halves:
            connection.send(b"\r\n")
            check(connection.sock.recv(12) == b"HTTP/1.1 200", f"the request to {connection.host} is answered")
            connection.close()
        check_moved(holder, standby)
        within(10, "the handover ends with the connections", lambda: "handoverFrom" not in ingress(), interval=0.5)
        lab.tercet("drain", standby)
        check_moved(standby, holder)
        within(3, f"{standby} has nothing left", lambda: not configured(standby, "lo") and not configured(standby))
        check("tercet-ingress" not in lab.run("exec", holder, "nft", "list", "tables"), "no rule is left")
        lab.tercet("activate", standby)
        check_stays_away(standby, holder)


@pytest.mark.full
def test_managers_restart_and_die():
    """The address neither moves nor goes down."""
    before = ingress()
    with no_failed_request():
        lab.run("stop", before["holder"])
        time.sleep(3)
        lab.run("start", before["holder"])
        settle()
        for zone in "abc":
            lab.run("kill", zone)
        throughout(4, "the holder keeps the addresses", lambda: configured(before["holder"]) == set(ADDRESSES))
        for zone in "abc":
            lab.run("manager", zone, "start")
        settle()
    check(ingress()["generation"] == before["generation"], "it has not moved")


@pytest.mark.full
def test_zone_cut_without_manager():
    """The guard of a holder that is cut off drops the addresses, although the holder's manager is dead."""
    holder, standby = roles()
    lab.run("kill", holder)
    with outage_of_at_most(5):
        cut = lab.cut(holder)
        within(3, f"{holder} drops the addresses", lambda: not configured(holder), since=cut)
        check_moved(holder, standby)
    lab.run("heal")
    lab.run("manager", holder, "start")
    check_stays_away(holder, standby)


@pytest.mark.full
def test_outside_cut():
    holder, standby = roles()
    with outage_of_at_most(5):
        lab.cut_internet(holder)
        check_moved(holder, standby)
    lab.run("outside", "heal")
    check_stays_away(holder, standby)


@pytest.mark.full
def test_zone_crash():
    holder, standby = roles()
    with outage_of_at_most(5):
        lab.crash(holder)
        check_moved(holder, standby)
    lab.run("boot", holder)
    check_stays_away(holder, standby)


@pytest.mark.full
def test_cannot_be_configured_and_removed():
    """The status says why no node holds the ingress. A deploy without `x-ingress` removes all its parts."""
    lab.tercet(*deployment(f"x-ingress: {{address: {IPV4}/24, interface: eth9}}"), "--detach")

    def problems():
        return {(each["code"], "no interface eth9" in each["message"]) for each in lab.status()["problemDetails"]}

    wait_until("both problems are shown", lambda: problems() >= {("ingress_unheld", True), ("ingress_failed", True)})
    lab.tercet(*deployment(""))

    def remains():
        found = [configured(zone, device) for zone in lab.DATA_ZONES for device in ("eth0", "lo")]
        found += [lab.run("exec", zone, "ip", "-6", "route", "show", "fd00:7e::/64") for zone in lab.DATA_ZONES]
        found += [lab.run("exec", zone, "pgrep", "-f", "guard-ingress", exit_codes=(0, 1)) for zone in "abc"]
        return any(found)

    wait_until("addresses, routes and guards are gone", lambda: not remains(), seconds=15)
    lab.tercet(*deployment(INGRESS))
    check(ingress()["held"], "the deploy has waited for the holder")
