"""An ingress among other machines: foreign holders of its address, dead guards, and forged datagrams."""

import json
import signal
import socket
import time
from contextlib import contextmanager, suppress

import lab
import pytest
import servers
from checks import check, wait_until
from shop_cluster import containers, tercet
from shop_ingress import ADDRESSES, INGRESS, IPV4, IPV6, deployment, ingress
from test_ingress import (
    ShopWithIngress,
    check_moved,
    check_stays_away,
    configured,
    no_failed_request,
    outage_of_at_most,
    roles,
    settle,
    visit,
)
from timing import throughout, within

pytestmark = [pytest.mark.full, pytest.mark.lab(ShopWithIngress())]

PORT = 7444
# The hardware address of the lab's bridge.
OTHER_MACHINE = "02:00:00:00:00:02"


@contextmanager
def other_machine_has(*addresses):
    for address in addresses:
        lab.run("visitor", "ip", "address", "add", address, "dev", "bridge", *(["nodad"] if ":" in address else []))
    yield
    for address in addresses:
        lab.run("visitor", "ip", "address", "delete", address + ("/128" if ":" in address else "/32"), "dev", "bridge")


def conflicts():
    return [each["message"] for each in lab.status()["problemDetails"] if each["code"] == "ingress_address_in_use"]


def is_reported(*addresses):
    expected = [f"ingress shop: {each} is in use by another machine, {OTHER_MACHINE}" for each in addresses]
    return conflicts() == expected


def is_anywhere(address):
    return any(f" {address}/" in lab.run("exec", zone, "ip", "address") for zone in lab.DATA_ZONES)


def check_deploy_fails(stack, address):
    code, output = tercet(*deployment(stack))
    check(code != 0 and f"{address} is in use by another machine" in output, f"the deploy fails: {output[-200:]}")


@pytest.mark.parametrize("address", ADDRESSES)
def test_address_in_use(address):
    """No node takes a new ingress until the other machine has given its address up."""
    lab.tercet(*deployment(""))
    wait_until("the addresses are gone", lambda: not any(map(is_anywhere, ADDRESSES)))
    with other_machine_has(address):
        check_deploy_fails(INGRESS, address)
        check(is_reported(address) and "holder" not in ingress(), "it is reported, and there is no holder")
        check(not any(map(is_anywhere, ADDRESSES)), "no node has an address")
    wait_until("the ingress is held", lambda: ingress()["held"], seconds=15)


def test_added_address_in_use():
    """The other addresses serve and fail over as ever, and no holder takes the new one."""
    added = lab.host(81)
    holder, standby = roles()
    with other_machine_has(added):
        with no_failed_request():
            check_deploy_fails(f"x-ingress: {{address: [{IPV4}/24, '{IPV6}/64', {added}/24]}}", added)
        with outage_of_at_most(5):
            lab.cut(holder)
            check_moved(holder, standby)
        check(is_reported(added), f"the new holder reports it: {conflicts()}")
        lab.run("heal")
        check_stays_away(holder, standby)
        within(5, "it is still reported", lambda: is_reported(added))
        throughout(2, "no node has it", lambda: not is_anywhere(added))
    wait_until("the ingress is held", lambda: ingress()["held"], seconds=15)
    within(5, "the new address serves", lambda: visit(added) is None)
    lab.tercet(*deployment(INGRESS))


def test_other_machine_appears_later():
    """The conflict is reported, and the holder keeps the addresses."""
    before = ingress()
    with other_machine_has(*ADDRESSES):
        within(10, "both addresses are reported", lambda: is_reported(*ADDRESSES), interval=0.5)
        check(configured(before["holder"]) == set(ADDRESSES), "the holder keeps them")
    within(10, "the problems end", lambda: not conflicts(), interval=0.5)
    check(ingress()["generation"] == before["generation"], "it has not moved")


def guard(zone):
    return servers.process(zone, "--full", "guard-ingress")


def kill_guard_for_good(zone):
    servers.send(signal.SIGKILL, *servers.guard_with_supervisor(zone, "guard-ingress"))


@pytest.mark.parametrize("fault", ["killed", "killed_for_good", "frozen"])
def test_manager_and_guard_die(fault):
    """The address moves, and leaves the dead node. The former holder is not reported as a conflict."""
    holder, standby = roles()
    old = guard(holder)
    with outage_of_at_most(5):
        servers.send(signal.SIGKILL, servers.manager(holder))
        if fault == "killed_for_good":
            kill_guard_for_good(holder)
        else:
            servers.send(signal.SIGKILL if fault == "killed" else signal.SIGSTOP, old)
        if fault == "killed":
            within(2, "the guard runs again", lambda: guard(holder) != old)
            lab.cut(holder)
        within(3, f"{holder} loses the addresses", lambda: not configured(holder))
        check_moved(holder, standby)
    lab.run("heal")
    if fault == "frozen":
        servers.send(signal.SIGCONT, old)
    throughout(8, "there is one holder, and no conflict", lambda: not configured(holder) and not conflicts())
    lab.run("manager", holder, "start")
    check_stays_away(holder, standby)


def test_guard_dies_without_managers():
    """The address outlives all managers, a killed guard and a stalled one."""
    before = ingress()
    holder = before["holder"]

    def is_held():
        return configured(holder) == set(ADDRESSES)

    with no_failed_request():
        for zone in "abc":
            lab.run("kill", zone)
        for zone in holder, "c":
            servers.send(signal.SIGKILL, guard(zone))
            throughout(4, f"the addresses outlive the guard of {zone}", is_held)
    servers.send(signal.SIGSTOP, guard(holder))
    within(3, "they expire while the guard is stalled", lambda: not configured(holder))
    throughout(3, "they stay away", lambda: not configured(holder))
    servers.send(signal.SIGCONT, guard(holder))
    within(2, "they return with it", is_held)
    for zone in holder + "abc".replace(holder, ""):
        lab.run("manager", zone, "start")
    settle()


def test_frozen_guard_beside_manager():
    """The manager alone keeps the address."""
    holder, _ = roles()
    with no_failed_request():
        servers.send(signal.SIGSTOP, guard(holder))
        throughout(4, "the holder keeps the addresses", lambda: configured(holder) == set(ADDRESSES))
        servers.send(signal.SIGCONT, guard(holder))


def socket_in(zone, *kind):
    with lab.restoring_network():
        lab.join_network(zone)
        return socket.socket(*kind)


@contextmanager
def arriving_at(zone):
    """Yields a function that returns the UDP datagrams since its last call, as port and payload."""
    with socket_in(zone, socket.AF_PACKET, socket.SOCK_DGRAM, socket.htons(0x0800)) as capture:
        capture.setblocking(False)
        # SO_RCVBUFFORCE: the managers' traffic arrives here too.
        capture.setsockopt(socket.SOL_SOCKET, 33, 16 << 20)

        def datagrams():
            found = []
            with suppress(BlockingIOError):
                while packet := capture.recv(2048):
                    if packet[9] == socket.IPPROTO_UDP:
                        found.append((int.from_bytes(packet[22:24]), packet[28:]))
            return found

        yield datagrams


def last_question():
    questions = []
    with arriving_at("c") as datagrams:

        def has_arrived():
            questions.extend(text for _, text in datagrams() if text.startswith(b"tercet-ask"))
            return questions

        within(5, "the holder asks the witness", has_arrived)
    return questions[-1]


def test_forged_datagrams():
    """A holder without a lease ignores a forged claim of a successor, even from another node's address."""
    before = ingress()
    holder, standby = roles()
    head, _, *proof = last_question().decode().splitlines(keepends=True)
    check([line.split()[0] for line in proof] == ["stamp", "mac"], "a question is signed")
    sender, later = f"{head.split()[1]} {standby}\n", f"claim shop {before['generation'] + 1000}"
    with no_failed_request(), socket_in(standby, socket.AF_INET, socket.SOCK_DGRAM) as udp:
        lab.run("kill", holder)

        def withstands():
            for ending in "", "".join(proof):
                udp.sendto(f"tercet-answer {sender}{later} known\n{ending}".encode(), (lab.address(holder), PORT))
                udp.sendto(f"tercet-ask {sender}{later} held\n{ending}".encode(), (lab.address("c"), PORT))
            return configured(holder) == set(ADDRESSES)

        throughout(5, "the holder keeps the addresses", withstands, interval=0.05)
        lab.run("manager", holder, "start")
        settle()
    check(ingress()["generation"] == before["generation"], "it has not moved")


def test_replayed_question():
    """A dead holder's question, sent again, does not delay the move."""
    holder, standby = roles()
    question = last_question()
    with socket_in(holder, socket.AF_INET, socket.SOCK_DGRAM) as udp:
        servers.send(signal.SIGKILL, servers.manager(holder))
        kill_guard_for_good(holder)

        def has_moved():
            for zone in standby, "c":
                udp.sendto(question, (lab.address(zone), PORT))
            return configured(standby) == set(ADDRESSES)

        within(5, f"{standby} has the addresses", has_moved, interval=0.01)
    lab.run("manager", holder, "start")


def test_containers_cannot_use_the_port():
    """A container's datagrams reach another port of the witness and of a data node, but not the guards' port."""
    pid = json.loads(lab.docker("a", "inspect", containers("a", "shop_web")[0]))[0]["State"]["Pid"]
    with lab.restoring_network(), open(f"/proc/{lab.init_of('a')}/root/proc/{pid}/ns/net") as namespace:
        lab.enter_namespace(namespace.fileno(), "a container")
        udp = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
    with udp:
        for zone in "cb":
            with arriving_at(zone) as datagrams:
                for port in PORT, PORT + 10:
                    udp.sendto(b"from a container", (lab.address(zone), port))
                ports, end = [], time.monotonic() + 5
                while PORT + 10 not in ports and time.monotonic() < end:
                    ports += [port for port, text in datagrams() if text == b"from a container"]
                check(ports == [PORT + 10], f"only the other port of {zone} is reached (found: {ports})")
