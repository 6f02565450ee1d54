"""Renewal, the doctor and planned downtime."""

import json
import socket
import ssl
import time

import lab
import pytest
from checks import Failure, check, wait_until
from shop_cluster import (
    ADMIN,
    Shop,
    containers,
    fetch,
    join_worker,
    logs,
    new_path,
    node,
    repeating,
    tercet,
    wait_until_healthy,
)


def served_certificate(machine):
    tls = ssl.create_default_context(cafile=ADMIN / "authority.pem")
    tls.load_cert_chain(ADMIN / "operator.pem", ADMIN / "operator.key")
    address = lab.address(machine)
    with tls.wrap_socket(socket.create_connection((address, 7443), timeout=10), server_hostname=address) as connection:
        return ssl.cert_time_to_seconds(connection.getpeercert()["notAfter"])


@pytest.mark.lab(Shop())
def test_new_lifetime():
    """Each manager renews its certificate and serves the new one."""
    lab.tercet("authority", "lifetime", "30d")
    wait_until("all serve one for 30 days", lambda: max(map(served_certificate, "abc")) < time.time() + 31 * 86400)
    wait_until_healthy()


@pytest.mark.full
@pytest.mark.lab(Shop(), reusable=False)
def test_renewal():
    """Certificates of two minutes' life renew under load, without an election."""
    join_worker("e", "b")
    wait_until("the witness leads", lambda: lab.status()["leader"]["name"] == "c")
    term = lab.status()["term"]

    def use():
        for machine in "abe":
            statuses = fetch(machine, 8080, "/add?text=load", "POST")[0], fetch(machine, 7480, "/", "PURGE")[0]
            if max(statuses) >= 400:
                raise Failure(f"{machine} answers {statuses}")

    with repeating(use, 0.2), repeating(lambda: lab.tercet("node", "label", "a", f"at={time.time()}"), 2):
        lab.tercet("authority", "lifetime", "2m")
        wait_until("all have short certificates", lambda: max(map(served_certificate, "abce")) < time.time() + 125)
        first = max(map(served_certificate, "abce"))
        wait_until("those have expired", lambda: time.time() > first + 2, seconds=135)
        check(min(map(served_certificate, "abce")) > time.time() + 30, "all serve renewed ones")
    check(lab.status()["term"] == term, f"the term is still {term}")
    for machine in "be":
        lab.run("stop", machine)
        lab.run("start", machine)
    wait_until_healthy()
    check(lab.status()["term"] == term, "new links open with the renewed certificates")
    lab.tercet("authority", "lifetime", "365d")
    wait_until("all have long ones again", lambda: min(map(served_certificate, "abce")) > time.time() + 86400, 90)


@pytest.mark.lab(Shop())
def test_doctor():
    """It finds a closed port and a path with a small MTU, each with a remedy."""

    def findings(exit_code):
        found = json.loads(lab.tercet("doctor", "--json", exit_codes=(exit_code,)))["findings"]
        return [each for each in found if each["level"] == "error"]

    print(lab.tercet("doctor"))
    check(not findings(0), "a healthy cluster has no error")
    rules = (
        "table inet doctor { chain input { type filter hook input priority -10; "
        f"ip saddr {lab.address('c')} tcp dport 7444 ct state new drop; ip saddr {lab.address('a')} icmp type "
        "echo-request ip length > 1400 drop; }; }"
    )
    lab.run("exec", "b", "nft", rules)
    try:
        found = findings(1)
    finally:
        lab.run("exec", "b", "nft", "delete table inet doctor")
    print(*found, sep="\n")
    check([each["check"] for each in found] == ["ports", "mtu"], "both faults are found, and nothing else")
    check("TCP 7444" in found[0]["message"] and "--mtu 1350" in found[1]["remedy"], "the port and the MTU are named")


@pytest.mark.lab(Shop())
def test_maintain():
    """It stops at a failed command, and is resumed there."""
    record, broken = new_path("record"), new_path("broken")
    broken.touch()
    last = lab.status()["databases"][0]["primary"]
    check_drained = 'test "$(curl -so /dev/null -w %{http_code} http://$TERCET_ADDRESS:7480/serving)" = 503'
    command = f"{check_drained} && echo $TERCET_NODE >>{record} && ! test $TERCET_NODE = c -a -e {broken}"
    output = lab.tercet_outside("maintain", "--settle", "1s", "--run", command, exit_codes=(1,))
    check("c stays drained" in output and node("c")["availability"] == "drained", "it has stopped at c")
    check(last not in record.read_text().split(), "the next node was not touched")
    check("--resume" in tercet("maintain", "--run", "true")[1], "a new run is refused")
    broken.unlink()
    print(lab.tercet_outside("maintain", "--settle", "1s", "--resume"))
    check(record.read_text().split()[-4:] == [lab.other(last), "c", "c", last], "c ran again, and no other node did")
    check(not lab.status()["problems"] and not (ADMIN / "maintain.json").exists(), "all nodes are active again")


@pytest.mark.full
@pytest.mark.lab(Shop())
def test_shutdown():
    """SIGUSR1 drains the primary's node before the daemon ends, and its next start activates it."""
    zone = lab.status()["databases"][0]["primary"]
    lab.run("exec", zone, "pkill", "-USR1", "-ox", "tercetd")
    wait_until("it fails its health check", lambda: fetch(zone, 7480, "/serving")[0] == 503, seconds=5)
    wait_until("the daemon has ended", lambda: "this node is drained" in logs(zone), seconds=70)
    check(lab.status()["databases"][0]["primary"] == lab.other(zone), "the database has switched over")
    check(not containers(zone), "its tasks have moved")
    lab.run("crash", zone)
    lab.run("start", zone)
    wait_until_healthy()
    check(node(zone)["availability"] == "active", "it is active again")
