"""The logs of ended tasks, and the record of failed requests."""

import json
import subprocess
import time
from datetime import UTC, datetime
from functools import partial
from pathlib import Path

import cluster
import lab
import pytest
import python_image
from checks import check, step, wait_until
from labs import Flavour
from routed_sites import issuer_override, visit
from shop_cluster import ADMIN, add_operator, fetch, refused, stack_file, tercet


class FailingSite(Flavour):
    def create(self, resources):
        lab.run("up")
        lab.join_network("net")
        lab.tercet("authority", "import", str(lab.DIRECTORY / "cluster/authority"))
        python_image.build("example/failing:1", [Path(__file__).with_name("failing_app.py")], lab.DATA_ZONES)
        wait_until("all nodes are ready", cluster.are_nodes_ready)


pytestmark = [pytest.mark.full, pytest.mark.lab(FailingSite())]


def deploy(stack, port, *files, name="web", version=1, **keys):
    """One task on node a."""
    web = {
        "image": "example/failing:1",
        "command": ["/usr/bin/python3", "/failing_app.py"],
        "environment": {"VERSION": str(version)},
        "volumes": ["/usr:/usr:ro"],
        "ports": [f"{port}:8000"],
        "stop_signal": "SIGKILL",
        "deploy": {"placement": {"constraints": ["node.hostname == a"]}, "update_config": {"monitor": "100ms"}},
    }
    files = stack_file(json.dumps({"services": {name: web | keys}})), *files
    lab.tercet("deploy", "--prune", "--stack", stack, *(f"--compose-file={each}" for each in files))
    for zone in lab.DATA_ZONES:
        wait_until(f"{stack} answers at {zone}", lambda zone=zone: fetch(zone, port, "/")[0] == 200)


def wait_until_replaced(stack):
    listing = ("ps", "--all", "--quiet", "--filter", f"name={stack}_")
    wait_until("the former container is gone", lambda: len(lab.docker("a", *listing).split()) == 1)


def restart_daemon():
    lab.run("kill", "a")
    lab.run("start", "a")
    wait_until("node a answers", lambda: fetch("a", 7480, "/healthz"))
    wait_until("all nodes are ready", cluster.are_nodes_ready)


def now():
    return datetime.now(UTC).isoformat()


def logged(stack, *options):
    """The first two words of each line."""
    return [" ".join(line.split()[3:5]) for line in lab.tercet("logs", f"{stack}/web", *options).splitlines()]


def failed_requests(stack):
    return [json.loads(line) for line in lab.tercet("logs", f"{stack}/web", "--failed-requests", "--json").splitlines()]


def recorded(stack, path):
    wait_until(f"{path} is recorded", lambda: any(each["path"] == path for each in failed_requests(stack)), 20)
    return [each for each in failed_requests(stack) if each["path"] == path]


def check_removal(stack, pattern, secret):
    def files():
        return list(lab.DIRECTORY.glob(f"?/tercet/{pattern}"))

    check(files() and not any(secret in each.read_bytes() for each in files()), "the files are encrypted")
    lab.tercet("remove", "--yes", stack)
    wait_until("they are removed with the stack", lambda: not files())


@pytest.mark.parametrize("driver", ["json-file", "local"])
def test_old_error_after_deploy(driver):
    """An error that an hour's lines have followed outlasts its task, also from Docker's rotated files."""
    deploy("old", 8081, logging={"driver": driver, "options": {"max-size": "500k", "max-file": "9"}})
    fetch("a", 8081, "/log/ERROR/1")
    wait_until("the error is logged", lambda: logged("old"))
    afterwards = now()
    for batch in range(6):
        fetch("a", 8081, f"/log/visit{batch}/2500")
    deploy("old", 8081, version=2)
    wait_until_replaced("old")
    lines = logged("old", "--since", "2h")
    check("ERROR 0" in lines, f"the error is among the {len(lines)} lines")
    visits = [f"visit{batch} {number}" for batch in range(6) for number in range(2500)]
    check(lines[1:] == visits, f"each line is there once {sorted(set(lines[1:]) ^ set(visits))[:20] or ''}")
    check(logged("old") == lines[-1000:], "the last 1,000 are the default")
    deploy("old", 8084, name="renamed")
    restart_daemon()
    refused("add --since", "logs", "old/web")
    check(logged("old", "--since", "2h", "--until", afterwards) == ["ERROR 0"], "it outlasts a rename and a restart")
    check_removal("old", "tasks-*/*.segment", b"visit0")


def test_bad_gateway():
    """A 502 of HAProxy is in the service's log, for those who may read that."""
    deploy("gateway", 8082)
    task = json.loads(lab.tercet("ps", "gateway", "--json"))["services"][0]["tasks"][0]["id"]
    fetch("b", 8082, "/log/hello/1")
    check(fetch("b", 8082, "/close/cart?token=opensesame", "POST")[0] == 502, "the visitor gets a 502")
    wait_until("the log has the request", lambda: "/close/cart" in tercet("logs", "gateway/web")[1], 20)
    log = cluster.tercet("logs", "gateway/web")
    check(f"task {task} closed the connection" in log.stderr, f"it names the cause: {log.stderr}")
    check(logged("gateway") == ["hello 0"], "standard output has only the container's lines")
    check("/close" not in tercet("logs", "gateway/web", "--json")[1], "--json is as it was")
    found = [(each["host"], each["status"], each["task"]) for each in recorded("gateway", "/close/cart")]
    check(found == [("shop.example", 502, task)], f"one node has recorded it, without its query: {found}")

    step("other operators")
    arguments = ("logs", "gateway/web", "--failed-requests")
    refused("may not use stack gateway", *arguments, home=add_operator("blogger", "deployer", "--stack", "blog"))
    refused("viewer", *arguments, home=add_operator("watcher", "viewer"))
    check("/close" in tercet(*arguments, home=add_operator("owner", "deployer", "--stack", "gateway"))[1], "its own")

    step("a flood")
    began = time.monotonic()
    for _ in range(400):
        fetch("a", 8082, "/status/500")
    limit = 103 + 2 * (time.monotonic() - began)
    fetch("a", 8082, "/close/rare", "POST")
    recorded("gateway", "/close/rare")
    flood = recorded("gateway", "/status/500")
    omitted = sum(each["omitted"] for each in flood)
    check(len(flood) <= limit and omitted, f"{len(flood)} are recorded, and {omitted} only counted")

    step("a restart, and a service without tasks")
    restart_daemon()
    followed = lab.DIRECTORY / "followed"
    command = [lab.program("tercet"), *arguments, "--follow", "--home", ADMIN]
    with followed.open("w") as output, subprocess.Popen(command, stdout=output) as follower:
        try:
            wait_until("the records are kept", lambda: "/close/cart" in followed.read_text())
            lab.tercet("scale", "gateway/web=0")
            wait_until("the visitor gets a 503", lambda: fetch("a", 8082, "/none")[0] == 503)
            wait_until("--follow shows it", lambda: "no task was ready" in followed.read_text(), 20)
        finally:
            follower.kill()
    check(followed.read_text().count("/close/cart") == 1, "--follow repeats nothing")
    check_removal("gateway", "requests-*/*", b"/close")


def test_routed_host():
    """Requests by HTTPS and those between services are recorded too."""
    lab.run("issuer", "up")
    deploy("routed", 8083, issuer_override("web"), deploy={"labels": {"tercet.route": "www.site.test:8000"}})
    wait_until("the host is served", lambda: visit("www.site.test"), 90)
    visit("www.site.test", "/close/https", method="POST", expect=502)
    check([each["host"] for each in recorded("routed", "/close/https")] == ["www.site.test"], "it has the host")
    lab.tercet("exec", "routed/web", "/usr/bin/curl", "-s", "--noproxy", "*", "http://web:8000/status/500")
    check([each["host"] for each in recorded("routed", "/status/500")] == ["web:8000"], "it has the service's name")

    step("no task")
    lab.tercet("scale", "routed/web=0")
    for zone in lab.DATA_ZONES:
        wait_until(f"{zone} answers 503", partial(visit, "www.site.test", at=zone, expect=503))
        visit("www.site.test", f"/none/{zone}", zone, expect=503)
        found = [(each["host"], each["status"], each["cause"]) for each in recorded("routed", f"/none/{zone}")]
        check(found == [("www.site.test", 503, "noTask")], f"the route's own 503 is recorded once: {found}")
    lab.tercet("remove", "--yes", "routed")


def test_stack_logs():
    """A stack's services are merged by time, an unreadable log is named, and a rotation does not end --follow."""

    def service(node, port, **keys):
        return {
            "image": "example/failing:1",
            "command": ["/usr/bin/python3", "/failing_app.py"],
            "volumes": ["/usr:/usr:ro"],
            "ports": [f"{port}:8000"],
            "stop_signal": "SIGKILL",
            "deploy": {"placement": {"constraints": [f"node.hostname == {node}"]}},
        } | keys

    rotating = {"options": {"max-size": "20k", "max-file": "5"}}
    services = {
        "one": service("a", 8091, logging=rotating),
        "two": service("a", 8092),
        "three": service("b", 8093),
        "mute": service("b", 8094, logging={"driver": "none"}),
    }
    lab.tercet("deploy", "--stack", "many", stack_file(json.dumps({"services": services})))
    order = [("one", 8091), ("three", 8093), ("two", 8092), ("one", 8091), ("three", 8093)]
    for count, (_, port) in enumerate(order, 1):
        wait_until(f"port {port} answers", lambda port=port: fetch("a", port, "/")[0] == 200)
        fetch("a", port, "/log/turn/1")
        wait_until("the line is logged", lambda count=count: tercet("logs", "many")[1].count(" turn 0 ") == count)
        if count == 3:
            third = now()
    result = cluster.tercet("logs", "many", exit_codes=(1,))
    shown = [line.split()[2] for line in result.stdout.splitlines()]
    check(shown == [name for name, _ in order], f"the lines are in the order of their time: {shown}")
    check("lines of b are missing: task " in result.stderr, f"the unreadable log is named: {result.stderr}")
    early = cluster.tercet("logs", "many", "--since", "1h", "--until", third, "--json", exit_codes=(1,)).stdout
    names = [json.loads(line)["service"] for line in early.splitlines()]
    check(names == ["many/one", "many/three", "many/two"], f"--until ends the lines: {names}")
    with cluster.following("logs", "many", "--follow") as output:
        wait_until("the follower names the unreadable log", lambda: "lines of b are missing: task " in output())
        # Each batch is most of a file.
        for batch in range(8):
            fetch("a", 8091, f"/log/batch{batch}/80")
            wait_until(f"batch {batch} has come", lambda batch=batch: output().count(f" batch{batch} ") == 80)
    refused("needs a deployer", "logs", "many", home=add_operator("vera", "viewer"))
    lab.tercet("remove", "--yes", "many")
