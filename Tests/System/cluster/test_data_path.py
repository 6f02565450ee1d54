"""Each node's probe of its own data path, against firewalls, a misrouting HAProxy, lost peers and overload."""

import json
import os
import re
import subprocess
import sys
import time
from contextlib import ExitStack, contextmanager

import lab
import pytest
import servers
from checks import check, wait_until
from shop_cluster import (
    Shop,
    containers,
    fetch,
    findings,
    firewall,
    join_worker,
    remove,
    stack_file,
    unencrypted,
    wait_until_healthy,
)
from timing import throughout, within

pytestmark = pytest.mark.lab(Shop())

LIMIT_SECONDS = 15


def paths():
    return {each["name"]: each.get("dataPath", {}) for each in lab.status()["network"]["nodes"]}


def faults():
    return {(name, each["step"]) for name, path in paths().items() for each in path.get("faults", [])}


def serving():
    return "".join(zone for zone in lab.DATA_ZONES if fetch(zone, 7480, "/serving")[0] == 200)


def wait_until_proven():
    def is_proven():
        found = paths()
        steps = {"name", "service", "database:shop"}
        return all(set(found[zone].get("passed", [])) == steps | {f"peer:{lab.other(zone)}"} for zone in lab.DATA_ZONES)

    wait_until("a and b have proven every step", is_proven)


@pytest.fixture(autouse=True)
def proven(running_lab):
    wait_until_proven()


@contextmanager
def misrouting(zone):
    """HAProxy accepts connections and recognises no destination, as one does that sees the address after NAT."""
    file = lab.DIRECTORY / zone / "haproxy/haproxy.cfg"

    def has_only_shop():
        stacks = set(re.findall(r"backend service:([^_]+)_", file.read_text()))
        return stacks == {"shop"} and all(containers(each) == containers(each, "shop_") for each in lab.DATA_ZONES)

    # The reload after a stack's removal would replace the file, or make HAProxy miss the signal.
    wait_until("earlier tests' stacks are gone", has_only_shop)
    text = file.read_text()

    def load(text):
        file.write_text(text)
        lab.run("exec", zone, "pkill", "-USR2", "-ox", "haproxy")

    load(text.replace("{ dst 172.16.0.", "{ dst 172.16.1."))
    try:
        yield
    finally:
        load(text)


@contextmanager
def noticed(fault, *texts, seconds=LIMIT_SECONDS):
    """Yields once the status has a problem with all texts, and then checks that the repair clears it."""

    def is_listed():
        return any(all(text in problem for text in texts) for problem in lab.status()["problems"])

    with fault:
        within(seconds, f"the status says {texts}", is_listed, interval=0.5)
        yield
    within(LIMIT_SECONDS, "the repair clears the status", lambda: not lab.status()["problems"], interval=0.5)
    check(serving() == "ab", "both nodes take visitors")


def remedies():
    found = json.loads(lab.tercet("doctor", "--json", exit_codes=(1,)))["findings"]
    return [each["remedy"] for each in found if each["check"] == "path" and each["level"] == "error"]


def dropped_queries(zone):
    return firewall(zone, "prerouting priority raw", "iifname tercet0 udp dport 53 drop")


def raw_table(zone):
    """Docker 28 drops packets for each container's address unless they come from its bridge."""
    # An earlier test's cut may have moved the task away.
    wait_until(f"{zone} has a task", lambda: containers(zone, "shop_web"), 90)
    template = "{{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}"
    addresses = lab.docker(zone, "inspect", "-f", template, *containers(zone, "shop_web")).split()
    rules = [f"ip daddr {each} iifname != tercet0 drop" for each in addresses]
    return firewall(zone, "prerouting priority raw", *rules)


def test_dropped_queries():
    """The status, the doctor, a metric and /serving all show the broken step."""
    with noticed(dropped_queries("a"), "node a: containers resolve no names", "drops them"):
        check(faults() == {("a", "name")}, "no other step is blamed")
        wait_until("only b takes visitors", lambda: serving() == "b", seconds=5)
        check(["UDP ports 53" in each for each in remedies()] == [True], "the doctor has the remedy")
        metric = 'tercet_data_path_broken{node="a",zone="a",step="name"} 1'
        check(metric in fetch("c", 7480, "/metrics")[1], "a metric has it")


@pytest.mark.full
def test_dropped_tunnel():
    """Neither of two nodes is to blame, so both keep their visitors."""
    with unencrypted(), noticed(firewall("b", "input priority 0", "udp dport 7445 drop"), "node a", "UDP port 7445"):
        wait_until("both probes fail", lambda: faults() == {("a", "peer"), ("b", "peer")}, seconds=LIMIT_SECONDS)
        check(serving() == "ab", "both nodes take visitors")
        check(len(lab.status()["problems"]) == 2, "each node has one problem")


@pytest.mark.full
def test_dropped_encrypted_tunnel():
    """The database's connections take the tunnel, so visitors go to the primary's node."""
    with noticed(firewall("b", "input priority 0", "udp dport 7445 drop"), "node a", "UDP port 7445"):
        primary = lab.status()["databases"][0]["primary"]
        wait_until("only the primary's node takes visitors", lambda: serving() == primary)


@pytest.mark.full
def test_closed_published_port():
    """A firewall lets only the other data node through."""
    with firewall("b", "input priority 0", f"tcp dport 8080 ip saddr != {lab.address('a')} drop"):
        found = [(each["level"], "port 8080 of b" in each["message"]) for each in findings("published")]
        check(found == [("error", True)], f"the doctor names the port: {found}")
    check([each["message"] for each in findings("published")] == ["8080 open on a, b"], "then it is open")


@pytest.mark.full
def test_zone_that_cannot_carry_the_site():
    """All of a service's tasks run in a, because they fail in b."""
    stack = """
        services:
          web:
            image: example/shop:1
            environment: {ZONE: "{{.Node.Zone}}"}
            entrypoint: [sh, -c, "[ $$ZONE = a ] && exec sleep 3600"]
            healthcheck: {test: [CMD, sh, -c, ":"], interval: 1s}
            stop_grace_period: 1s
            deploy: {replicas: 2, restart_policy: {delay: 1s}}
    """
    lab.tercet("deploy", "--stack", "picky", "--detach", stack_file(stack))
    wait_until("both tasks run in a", lambda: len(containers("a", "picky_web")) == 2)
    text = "node b: it could not take over picky/web"
    wait_until("the status says so", lambda: text in str(lab.status()["problems"]), 90)
    check(any(each["level"] == "error" and text in each["message"] for each in findings("nodes")), "so does the doctor")
    remove("picky")


@pytest.mark.full
def test_broken_service_address():
    """HAProxy accepts the connection, and then does not route it."""
    with noticed(misrouting("b"), "node b: containers reach no service address", "original destination"):
        check(faults() == {("b", "service")}, "the database's address is not listed besides")
        wait_until("only a takes visitors", lambda: serving() == "a", seconds=5)


@pytest.mark.full
def test_host_firewall():
    """As ufw does by default, it drops new connections from the bridge."""
    ufw = firewall("a", "input priority 0", "ct state established,related accept", "iifname tercet0 drop")
    with noticed(ufw, "node a: containers resolve no names and reach no service address"):
        check(["ufw allow in on tercet0" in each for each in remedies()] == [True], "the doctor has ufw's rule")


@pytest.mark.full
def test_raw_table():
    """The tunnel works, and its packets for tasks are dropped."""
    with noticed(raw_table("b"), "no task address on b", "raw table"):
        check(serving() == "ab", "a failure between the only two nodes withdraws neither")


@pytest.mark.full
def test_database_port():
    """A firewall refuses HAProxy's connections to the primary, and lets replication go on."""
    zone = lab.other(lab.status()["databases"][0]["primary"])
    rules = firewall(zone, "output priority 0", "tcp dport 5433 ct state new reject with tcp reset")
    with noticed(rules, f"node {zone}: containers do not reach database shop", seconds=30):
        check(faults() == {(zone, "database")}, "no other step is blamed")


@pytest.mark.full
def test_probe_holds_no_process():
    """A server process that waits for a probe would outlast a cut, and keep the primary's fence from settling."""
    zone = lab.status()["databases"][0]["primary"]

    def untitled():
        return set(servers.processes(zone, "--parent", str(servers.postmaster(zone)), "--full", "/postgres -D"))

    def none_waits():
        """Each node probes once in six seconds."""
        for _ in range(16):
            before = untitled()
            time.sleep(0.5)
            if before & untitled():
                return False
        return True

    within(60, "no process of the server waits for its first packet", none_waits)


@pytest.mark.full
def test_serving():
    """The last node that takes visitors keeps them, however broken it is."""
    with noticed(dropped_queries("a"), "node a: containers resolve no names"):
        wait_until("only b takes visitors", lambda: serving() == "b", seconds=5)
        with dropped_queries("b"):
            wait_until("both are broken", lambda: faults() == {("a", "name"), ("b", "name")}, LIMIT_SECONDS)
            throughout(2, "both take visitors", lambda: serving() == "ab")
        wait_until("b is preferred again", lambda: serving() == "b", LIMIT_SECONDS)


@pytest.mark.full
def test_no_blame():
    """A restarted daemon, a cut zone and the failover that follows are no fault of a data path."""
    primary = lab.status()["databases"][0]["primary"]
    other = lab.other(primary)

    def is_clean():
        return not faults() and fetch(other, 7480, "/serving")[0] == 200

    lab.run("kill", primary)
    lab.run("start", primary)
    throughout(10, "a restart is no fault", is_clean, interval=0.5)
    lab.cut(primary)
    throughout(LIMIT_SECONDS, "a cut zone is no fault", is_clean, interval=0.5)
    lab.run("heal")
    throughout(10, "nor is its return", is_clean, interval=0.5)
    wait_until_healthy()
    # The following tests need a task in each zone.
    lab.tercet("restart", "shop/web")


def anonymous_clients():
    """The lines of Postgres' logs about clients that have not logged in, and so have no user name."""
    logs = [file for zone in lab.DATA_ZONES for file in (lab.DIRECTORY / zone).glob("postgres/shop/log/*")]
    check(logs, "Postgres has logs")
    return {line for file in logs for line in file.read_text().splitlines() if "[unknown]@" in line}


@pytest.mark.full
def test_overload():
    """Eight busy processes for each core are no fault, and the probe leaves nothing in Postgres' logs."""
    # An earlier case may have killed a manager in the middle of a probe.
    earlier = anonymous_clients()
    spin = f"import time\nwhile time.time() < {time.time() + 60}: pass"
    with ExitStack() as stack:
        for _ in range(8 * len(os.sched_getaffinity(0))):
            stack.callback(stack.enter_context(subprocess.Popen([sys.executable, "-c", spin])).kill)
        throughout(20, "no step fails", lambda: not faults(), interval=1)
    lines = sorted(anonymous_clients() - earlier)
    check(not lines, f"Postgres has logged no anonymous client {lines[:1] or ''}")
    wait_until_healthy()


@pytest.mark.full
@pytest.mark.lab(Shop(), reusable=False)
def test_worker_with_wireguard():
    """A worker proves every step too, and as a third node it shows whose fault a dropped packet is."""
    join_worker("e", "a")
    wait_until("e is probed before its first task", lambda: "database:shop" in paths()["e"].get("passed", []))
    check(not containers("e", "shop_web"), "it has none yet")
    # Enough for a new task in zone a, wherever earlier cases have left the first two.
    lab.tercet("scale", "shop/web=6")
    steps = {"name", "service", "database:shop", "peer:a", "peer:b"}
    wait_until("e has proven every step", lambda: set(paths()["e"].get("passed", [])) == steps)
    wait_until_healthy()
    with noticed(dropped_queries("e"), "node e: containers resolve no names"):
        wait_until("e takes no visitors", lambda: fetch("e", 7480, "/serving")[0] == 503, seconds=5)
    with noticed(raw_table("b"), "no task address on b", "raw table"):
        wait_until("b alone takes no visitors", lambda: serving() == "a", seconds=10)
        check(fetch("e", 7480, "/serving")[0] == 200, "e is not blamed")


@pytest.mark.full
def test_checks_do_not_fill_conntrack():
    """The kernel keeps a closed connection for 120 s and a reset one for 10 s. Docker reads them all for each task."""

    def entries(port, state):
        source = f"--orig-src {lab.address('b')}" if port == 8080 else ""
        listing = f"conntrack -L -p tcp --dport {port} --state {state} {source} 2>/dev/null"
        return len(lab.run("exec", "a", "sh", "-c", listing).splitlines())

    # Only then do nodes check each other's published ports.
    with unencrypted():
        lab.run("exec", "a", "sh", "-c", "conntrack -F 2>/dev/null")
        for port in 7452, 8080:
            within(10, f"checks of port {port} end with a reset", lambda port=port: entries(port, "CLOSE") >= 12)
            check(entries(port, "TIME_WAIT") == 0, "none with an orderly close")
