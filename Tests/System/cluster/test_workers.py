"""A worker's life, and the replacement of a manager by a token."""

import json

import lab
import pytest
from api_routes import check_routes
from checks import check, wait_until
from shop_cluster import (
    ADMIN,
    Shop,
    api,
    containers,
    fetch,
    join_worker,
    logs,
    new_path,
    node,
    refused,
    stack_file,
    token,
    wait_until_healthy,
)

pytestmark = pytest.mark.lab(Shop())


def found_in_memory(machine, *texts):
    """Returns the texts that the daemon's heap holds. A page that the daemon unmaps meanwhile cannot be read."""
    program = (
        "import errno, mmap, os, re, subprocess, sys\n"
        "pid = int(subprocess.check_output(['pgrep', '-ox', 'tercetd']))\n"
        "memory = os.open(f'/proc/{pid}/mem', os.O_RDONLY)\n"
        "def page(address):\n"
        "    try: return os.pread(memory, mmap.PAGESIZE, address)\n"
        "    except OSError as error:\n"
        "        if error.errno != errno.EIO: raise\n"
        "        return b''\n"
        "for start, end in re.findall(r'^(\\w+)-(\\w+) rw-p', open(f'/proc/{pid}/maps').read(), re.M):\n"
        "    pages = range(int(start, 16), int(end, 16), mmap.PAGESIZE)\n"
        "    region = b''.join(map(page, pages))\n"
        "    for text in sys.argv[1:]:\n"
        "        if text.encode() in region: print(text)\n"
    )
    return set(lab.run("exec", machine, "/usr/bin/python3", "-c", program, *texts).splitlines())


def check_secrets():
    files = {role: new_path(role) for role in ("worker", "manager")}
    text = "services:\n"
    for role, file in files.items():
        file.write_text(f"the secret of {file.name}")
        text += (
            f"  {role}:\n    image: example/shop:1\n    command: [httpd, -f, -p, '80']\n    stop_grace_period: 0s\n"
            f"    secrets: [{role}]\n    deploy: {{placement: {{constraints: [node.role == {role}]}}}}\n"
        )
    text += "secrets:\n" + "".join(f"  {role}: {{file: {file}}}\n" for role, file in files.items())
    lab.tercet("deploy", "--stack", "two", stack_file(text))
    own, other = (file.read_text() for file in files.values())
    check(own in lab.tercet("exec", "two/worker", "--", "head", "/run/secrets/worker"), "its task has its secret")
    check(found_in_memory("d", own, other) == {own}, "the worker's memory has that secret and no other")
    lab.tercet("remove", "-y", "two")


@pytest.mark.lab(Shop(), reusable=False)
def test_worker_runs_a_task():
    """A worker joins by a token, and runs a task that is meant for workers."""
    join_worker("e", "a")
    check(len(lab.status()["managers"]) == 3, "it is not a manager")
    service = {"image": "example/shop:1", "command": ["httpd", "-f", "-p", "80"]}
    service["deploy"] = {"placement": {"constraints": ["node.role == worker"]}, "update_config": {"monitor": "200ms"}}
    lab.tercet("deploy", "--stack", "work", stack_file(json.dumps({"services": {"web": service}})))
    check(containers("e", "work_web"), "the task runs on it")


@pytest.mark.full
def test_worker():
    """A worker joins, serves, is lost, returns and is removed. No other test uses its machine."""
    join_worker("d", "a")
    directory = lab.DIRECTORY / "cluster/d"
    check(len(lab.status()["managers"]) == 3, "it is not a manager")
    # An earlier test may have left both tasks in zone a, and new ones would then go to zone b.
    lab.tercet("scale", "shop/web=1")
    lab.tercet("scale", "shop/web=4")
    check(containers("d", "shop_web"), "it runs a task of the shop")
    word = new_path("word").name.replace("-", "")
    wait_until("zone b has the page cached", lambda: "HIT" in fetch("b", 6081, "/")[2].get("X-Cache", "").upper())
    fetch("d", 8080, f"/add?text={word}", "POST")
    for machine in "b", "d":
        wait_until(f"its task's edit is purged in {machine}", lambda at=machine: word in fetch(at, 6081, "/")[1])
    wait_until("top shows its task", lambda: '"node":"d"' in "".join(lab.tercet("top", "--json").split()))
    lab.tercet("logs", "shop/web")
    check_secrets()
    check_routes("worker", directory, "worker")
    check(api(ADMIN, "operator", "POST", "/v1/intents", at="d") == 404, "it takes no intents")

    before = containers("d")
    lab.run("kill", "d")
    lab.run("start", "d")
    wait_until_healthy()
    wait_until("it has the state again", lambda: logs("d").count("has the cluster's state") >= 2)
    check(containers("d") == before or "d is lost" in lab.tercet("log"), "a restart of its daemon keeps its containers")

    lab.run("cut", "d")
    wait_until("it is lost", lambda: node("d")["health"] == "lost")
    wait_until("a and b run four tasks", lambda: len(containers("a", "shop_web") + containers("b", "shop_web")) == 4)
    # Until its replacement serves, a task stays if its node returns.
    wait_until("its tasks are removed", lambda: '"node":"d"' not in "".join(lab.tercet("ps", "--json").split()))
    lab.run("heal")
    wait_until("it is back and stops what was replaced", lambda: node("d")["health"] == "ready" and not containers("d"))
    lab.tercet("scale", "shop/web=6")
    check(containers("d"), "it takes tasks again")

    lab.run("cut", "d")
    wait_until("it is lost again", lambda: node("d")["health"] == "lost")
    lab.tercet("node", "remove", "d")
    check(node("d") is None, "it is removed")
    lab.run("heal")
    wait_until("when it returns, it stops its containers", lambda: not containers("d"))
    check(api(directory, "worker", "GET", "/v1/membership") == 403, "its certificate is revoked")
    wait_until("its link is refused, and that is logged", lambda: "reason=removed" in logs())
    check(node("d") is None, "it has not joined again")
    lab.run("crash", "d")
    lab.tercet("scale", "shop/web=2")
    wait_until_healthy()


@pytest.mark.full
@pytest.mark.lab(Shop(), reusable=False)
def test_replacement():
    """A token replaces a manager at a new address, and the client learns it."""
    lab.run("machine", "f")
    text = token("token", "create", "manager", "--replace", "c")
    join = ["join", text, "--witness", "--directory", str(lab.DIRECTORY / "cluster/f"), "--no-start"]
    join += ["--data-directory", str(lab.DIRECTORY / "f/tercet"), "--zone", "c"]
    refused("--name c --zone c", *join, "--name", "other", on="f")
    lab.run("exec", "f", "tercet", *join, "--name", "c")
    lab.run("stop", "c")
    lab.run("start", "f")
    wait_until("the new manager votes", lambda: [each["id"] for each in lab.status()["managers"]] == [1, 2, 4])
    wait_until_healthy()
    answer = json.loads(lab.tercet("status", "--json", "--manager", "c"))
    check(answer["answeredBy"] == "c", "the client reaches it at its new address")
    check(lab.address("f") not in (ADMIN / "operator.yaml").read_text(), "operator.yaml is as it was")
    check(api(lab.DIRECTORY / "cluster/c", "manager", "GET", "/v1/status") == 403, "the old certificate is refused")
