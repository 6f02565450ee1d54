"""Service addresses, names and published ports behave as their users know them from Swarm."""

import json
import shutil
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager

import lab
import network_peer as visitor
import pytest
from checks import check, wait_until
from labs import Flavour
from shop_cluster import Shop, containers, remove, stack_file, tercet
from timing import within

PEER = ["/usr/bin/python3", "-S", "/peer/network_peer.py"]
REFUSED = "ConnectionRefusedError"


def service(zone=None, replicas=1, environment=None, **keys):
    """The node's /usr provides Python."""
    deploy = {"replicas": replicas, "update_config": {"order": "start-first", "monitor": "1s"}}
    if zone:
        deploy["placement"] = {"constraints": [f"node.hostname == {zone}"]}
    mounts = [f"{each}:{each}:ro" for each in ("/usr", "/lib", "/lib64")] + [f"{lab.DIRECTORY}/peer:/peer:ro"]
    return {
        "image": "peer:1",
        "entrypoint": [*PEER, "serve"],
        "volumes": mounts,
        "environment": {"ZONE": "{{.Node.Zone}}", **(environment or {})},
        "deploy": deploy,
        **keys,
    }


def deploy(stack, **services):
    lab.tercet("deploy", "--stack", stack, stack_file(json.dumps({"services": services})))


def deploy_site(version):
    health = {"test": ["CMD", "/bin/busybox", "wget", "-qO-", "http://127.0.0.1:8000/"], "interval": "1s"}
    web = service(replicas=2, environment={"VERSION": version}, ports=["8000:8000"], healthcheck=health)
    far = service("b", ports=["5353:5300/udp"], networks={"default": {"aliases": ["remote"]}})
    deploy("net", client=service("a"), web=web, far=far, idle=service(replicas=0))


def build_image():
    (lab.DIRECTORY / "peer").mkdir()
    shutil.copy(visitor.__file__, lab.DIRECTORY / "peer")
    for zone in lab.DATA_ZONES:
        lab.run("exec", zone, str(lab.ROOT / "deploy/lab.d/probe/build-image"), "peer:1")


class Peers(Flavour):
    def create(self, resources):
        lab.run("up")
        lab.join_network("net")
        build_image()
        deploy_site("1")
        wait_until("the client reaches the far task", lambda: inside("ask", "far", 8000) == "200b")


pytestmark = pytest.mark.lab(Peers())


def command(*arguments, task="net_client", zone="a"):
    return ["exec", zone, "docker", "exec", "-i", containers(zone, task)[0], *PEER, *map(str, arguments)]


def inside(*arguments, **where):
    return json.loads(lab.run(*command(*arguments, **where)))


@contextmanager
def requests_to(host, port=8000, **where):
    """Fails if a request does."""
    with subprocess.Popen(
        [lab.SCRIPT, *command("repeat", host, port, **where)], stdin=subprocess.PIPE, stdout=subprocess.PIPE
    ) as client:
        yield
        results, longest = json.loads(client.communicate(timeout=30)[0])
    check(list(results) == ["200"], f"all requests succeed, the slowest in {longest:.2f} s: {results}")


def check_spilling():
    clients = {
        "service address": lambda *rest: inside("many", "web", 8000, *rest),
        "published port": lambda *rest: visitor.many(lab.address("a"), 8000, *rest),
    }
    for name, many in clients.items():
        found = many("GET /slow", 60, 20)
        check(min(found.get("200a", 0), found.get("200b", 0)) >= 24, f"{name}: each task gets 40 %: {found}")
        found = many("GET /", 30, 2)
        check(found == {"200a": 30}, f"{name}: light load stays on its node: {found}")


@pytest.mark.lab(Shop())
def test_udp_and_host_port():
    """A task in zone b answers at its UDP port on both nodes, and at its host port only on its own."""
    build_image()
    deploy("ports", far=service("b", ports=["5353:5300/udp", {"target": 8000, "published": 8100, "mode": "host"}]))
    for zone in lab.DATA_ZONES:
        within(10, f"UDP answers on {zone}", lambda zone=zone: visitor.datagram(lab.address(zone), 5353) == "b")
    check([visitor.ask(lab.address(zone), 8100) for zone in "ab"] == [REFUSED, "200b"], "only b has the host port")
    remove("ports")


@pytest.mark.full
def test_spilling():
    """A busy node shares its requests."""
    check_spilling()


@pytest.mark.full
def test_irregular_http():
    """An unescaped URL and an early 413 pass a service address and a published port, on one node or two."""
    clients = {
        "own node": lambda *rest: inside("many", "web", 8000, *rest),
        "other node": lambda *rest: inside("many", "far", 8000, *rest),
        "published port": lambda *rest: visitor.many(lab.address("a"), 8000, *rest),
    }
    for name, many in clients.items():
        found = many("GET /?SearchableText=Müller", 1, 1)
        check(list(found)[0].startswith("200"), f"{name}: the URL passes: {found}")
        for path, size in [("/", 300_000), ("/", 8_000_000), ("/late", 8_000_000)]:
            found = many(f"POST {path}", 15, 1, size)
            check(found == {"413": 15}, f"{name}: all uploads of {size} bytes to {path} get 413: {found}")


@pytest.mark.full
def test_refusal():
    """A port is refused unless a task listens on it."""
    for host, port in [("idle", 8000), ("web", 9), ("far", 9), ("client", 9)]:
        check(inside("connect", host, port) == REFUSED, f"{host}:{port} is refused")
    with subprocess.Popen([lab.SCRIPT, *command("listen", 9, task="net_far", zone="b")], stdin=subprocess.DEVNULL):
        within(10, "the port opens", lambda: inside("connect", "far", 9) == "open")
    within(10, "the port is refused again", lambda: inside("connect", "far", 9) == REFUSED)


def deploy_late(replicas, version="1", ports="9100,8000", order="start-first", **keys):
    """A client in each zone, and a service without a health check or a declared port."""
    search = service(replicas=replicas, environment={"VERSION": version, "PORTS": ports, "DELAY": "3"}, **keys)
    search["entrypoint"] = [*PEER, "late"]
    search["deploy"]["update_config"]["order"] = order
    deploy("late", search=search, near=service("a"), far=service("b"))


@contextmanager
def requests_to_late():
    with requests_to("search", task="late_near"), requests_to("search", task="late_far", zone="b"):
        yield


def late_answers(port=8000):
    """From the client in each zone."""
    return [inside("ask", "search", port, task="late_near"), inside("ask", "search", port, task="late_far", zone="b")]


def wait_for_late_tasks():
    wait_until("each zone's task answers", lambda: late_answers() == ["200a", "200b"])


@pytest.mark.full
def test_late_ports():
    """No request fails while tasks that open their port after 6 s are added, restarted and updated."""
    deploy_late(1)
    wait_until("the first task answers", lambda: all(each.startswith("200") for each in late_answers()))
    with requests_to_late():
        lab.tercet("scale", "late/search=2")
        wait_for_late_tasks()
    with requests_to_late():
        deploy_late(2, version="2", order="stop-first")
        wait_for_late_tasks()
    with requests_to("search", task="late_far", zone="b"):
        lab.docker("a", "kill", containers("a", "late_search")[0])
        wait_until("the task is replaced", lambda: containers("a", "late_search"))
        wait_until("zone a uses the other task", lambda: late_answers() == ["200b", "200b"])
        with requests_to("search", task="late_near"):
            wait_for_late_tasks()
    deploy_late(1, version="2")
    with requests_to_late():
        deploy_late(1, version="3")
    lab.tercet("remove", "--yes", "late")


@pytest.mark.full
def test_moved_port():
    """An update to another port ends, and meanwhile each version gets its own port's traffic."""
    deploy_late(1, ports="8000")
    wait_until("the first task answers", lambda: all(each.startswith("200") for each in late_answers()))
    with ThreadPoolExecutor(1) as pool:
        update = pool.submit(deploy_late, 1, ports="9000")
        wait_until("the new port answers", lambda: all(each.startswith("200") for each in late_answers(9000)))
        for port in (8000, 9000):
            found = inside("many", "search", port, "GET /", 20, 2, task="late_near")
            check(len(found) == 1 and list(found)[0].startswith("200"), f"port {port} has one server: {found}")
        output = lab.tercet("ps", "late/search")
        check("does not listen on port 8000 yet" in output, f"the wait is shown: {output}")
        update.result()
    within(10, "the old port is refused", lambda: late_answers() == [REFUSED, REFUSED])
    lab.tercet("remove", "--yes", "late")


@pytest.mark.full
def test_names():
    """Names take their network as a domain, and short ones resolve with `dns` on a node with ndots:2."""
    short = ["far", "net_far", "remote", "tasks.far", "tasks.net_web"]
    found = inside("resolve", *short, *(f"{name}.net_default" for name in short))
    check(all(found) and found[:5] == found[5:], f"NAME.NETWORK is NAME: {found}")

    text = "nameserver 127.0.0.1\nsearch example.test\noptions ndots:2\n"
    lab.run("exec", "a", "mount", "--bind", stack_file(text), "/etc/resolv.conf")
    try:
        server = {"dns": [lab.address("c")]}
        options = ["ndots:3", "timeout:1", "attempts:1"]
        deploy("dns", plain=service("a", **server), options=service("a", dns_opt=options, **server))
        for task in ("dns_plain", "dns_options"):
            found = inside("resolve", "plain", "options.dns_default", task=task)
            check(all(found), f"{task} resolves services: {found}")
    finally:
        lab.run("exec", "a", "umount", "/etc/resolv.conf")
    lab.tercet("remove", "dns", "--yes")


@pytest.mark.full
def test_name_server_in_range():
    """`plan` warns about a name server that the cluster network hides."""
    for server, warns in [("172.16.200.2", True), (lab.address("c"), False)]:
        file = stack_file(json.dumps({"services": {"web": service(dns=[server])}}))
        output = tercet("plan", "--stack", "other", file)[1]
        check((f"{server} is inside the cluster network" in output) == warns, f"a warning for {server}: {warns}")


@pytest.mark.full
def test_ports():
    """Two services share a host port on different nodes, and a UDP port answers on every node."""
    for zone in lab.DATA_ZONES:
        check(visitor.datagram(lab.address(zone), 5353) == "b", f"the UDP port answers on {zone}")
    port = [{"target": 8000, "published": 8100, "mode": "host"}]
    deploy("hosts", one=service(ports=port), two=service(ports=port))
    for zone in lab.DATA_ZONES:
        wait_until(f"a task answers on {zone}", lambda zone=zone: visitor.ask(lab.address(zone), 8100) == f"200{zone}")
    lab.tercet("remove", "hosts", "--yes")


@pytest.mark.full
def test_rolling_update():
    """No new connection fails while the tasks are replaced."""
    with requests_to("web"):
        deploy_site("2")


def wait_until_healthy():
    wait_until("the cluster is healthy", lambda: not lab.status()["problems"])


@pytest.mark.full
def test_without_tercetd():
    """The tasks of a node that counts as lost still serve, and no part of the data path needs tercetd."""
    with requests_to("far"):
        lab.run("kill", "b")
        wait_until("b is lost", lambda: any("is lost" in each for each in lab.status()["problems"]))
        time.sleep(1)
    lab.run("kill", "a")
    check(inside("connect", "far", 8000) == "open", "an open port is open")
    check([inside("connect", host, 10) for host in ("far", "idle")] == [REFUSED] * 2, "closed ones are refused")
    check(visitor.datagram(lab.address("a"), 5353) == "b", "the UDP port answers")
    check_spilling()
    for zone in lab.DATA_ZONES:
        lab.run("start", zone)
    wait_until_healthy()


@pytest.mark.full
@pytest.mark.lab(Peers(), reusable=False)
def test_zone_loss():
    """Requests that have spilled into a lost zone are answered by the surviving one."""
    deploy_site("3")
    with requests_to("web"), ThreadPoolExecutor() as pool:
        slow = pool.submit(visitor.many, lab.address("a"), 8000, "GET /slow", 200, 20)
        time.sleep(1.5)
        cut = lab.cut("b")
        found = slow.result()
        check(set(found) == {"200a", "200b"}, f"no request fails: {found}")
        check(time.monotonic() - cut < 10, "the site does not stall")
        wait_until("b is lost", lambda: any("is lost" in each for each in lab.status()["problems"]))
    check(inside("connect", "far", 8000) == REFUSED, "a service of the lost zone is refused")
