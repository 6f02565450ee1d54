"""Ports with an address, relative bind mounts and the limit of open files."""

import json
import resource
import subprocess

import cluster
import engines
import lab
import pytest
from checks import check, wait_until
from engines import WORK, Engines

pytestmark = [pytest.mark.full, pytest.mark.lab(Engines())]

IMAGE = "habits/web:1"


@pytest.fixture(autouse=True)
def stack(running_lab):
    for zone in lab.DATA_ZONES:
        if not lab.docker(zone, "images", "--quiet", IMAGE):
            engines.build(zone, IMAGE, "habits")
    yield
    engines.remove("habits")


def submit(command, *options, exit_codes=(0,), mode="global", **keys):
    web = {
        "image": IMAGE,
        "command": ["sh", "-c", "mkdir /www; ulimit -n >/www/index.html; exec httpd -f -p 8000 -h /www"],
        "stop_signal": "SIGKILL",
        "deploy": {"mode": mode, "update_config": {"monitor": "100ms", "parallelism": 0}},
        **keys,
    }
    file = WORK / "habits.yml"
    file.write_text(json.dumps({"services": {"web": web}}))
    options += ("--resolve-image", "never")
    return cluster.tercet(command, "--stack", "habits", str(file), *options, exit_codes=exit_codes).stderr


def page(zone, host, port):
    """Empty if the port is closed."""
    return lab.run("exec", zone, "curl", "-s", "-m", "3", f"{host}:{port}", exit_codes=(0, 7)).strip()


def test_port_addresses():
    """A port is open only on its address, also on a node without the task."""
    a, b = lab.address("a"), lab.address("b")
    submit("deploy", mode="replicated", ports=["9090:8000"])
    wait_until("the port is open to other machines", lambda: page("c", a, 9090))
    on_host = {"target": 8000, "published": 9092, "host_ip": "127.0.0.1", "mode": "host"}
    keys = {"mode": "replicated", "ports": ["127.0.0.1:9090:8000", f"{a}:9091:8000", on_host]}
    planned, deployed = submit("plan", exit_codes=(2,), **keys), submit("deploy", **keys)
    wait_until("each node has it on its loopback", lambda: all(page(zone, "127.0.0.1", 9090) for zone in "ab"))
    check(not any(page("c", host, port) for host in (a, b) for port in (9090, 9092)), "no other machine reaches it")
    check(any(page(zone, "127.0.0.1", 9092) for zone in "ab"), "the task's node has the host port")
    check(page("c", a, 9091) and not page("c", b, 9091), "a node's address is bound on that node alone")
    check(all("now bound only to 127.0.0.1" in text for text in (planned, deployed)), "plan and deploy say so")
    findings = json.loads(cluster.tercet("doctor", "--json", exit_codes=(0, 1)).stdout)["findings"]
    check(all(each["level"] == "ok" for each in findings if each["check"] == "published"), "the doctor accepts it")


def test_relative_bind():
    """A path that no node has is refused while the site serves on."""
    keys = {"ports": ["9090:8000"], "volumes": ["./static:/static:ro"]}
    submit("deploy", ports=keys["ports"])
    before = lab.docker("a", "ps", "--quiet")
    for command in ("plan", "deploy"):
        error = submit(command, exit_codes=(1,), **keys)
        check(f"{WORK}/static, which does not exist on a, b" in error, f"{command} refuses it: {error}")
    check(lab.docker("a", "ps", "--quiet") == before and page("c", lab.address("a"), 9090), "the task serves on")
    (WORK / "static").mkdir()
    check("static" not in submit("deploy", **keys), "a path that the nodes have is mounted without a warning")


def test_open_files():
    """The limit does not depend on containerd's, which Docker 29 lowers to 1,024."""
    submit("deploy", ports=["9090:8000"])
    container = lab.docker("a", "ps", "--quiet", "--filter", "name=habits_web").strip()
    may_raise = subprocess.run(["sh", "-c", "ulimit -n 524288"], capture_output=True, check=False).returncode == 0
    limit = 524288 if may_raise else resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    asked = json.loads(lab.docker("a", "inspect", container))[0]["HostConfig"]["Ulimits"]
    check(asked == [{"Name": "nofile", "Soft": limit, "Hard": limit}], f"the container asks for its limit: {asked}")
    check(page("c", lab.address("a"), 9090) == str(limit), "its program has it")
    submit("deploy", ports=["9090:8000"], ulimits={"nofile": 2000})
    check(page("c", lab.address("a"), 9090) == "2000", "the stack file's limit wins")
