"""Ended tasks, single starts, one-off containers, failing pulls and nodes, Swarm's labels and Docker's pruning."""

import json
import os
import pty
import secrets
import subprocess
import sys
import tarfile
import time
from pathlib import Path

import cluster
import engines
import lab
import pytest
from checks import check, step, wait_until
from engines import REGISTRY, WORK, Engines, document
from timing import throughout

pytestmark = [pytest.mark.full, pytest.mark.lab(Engines())]

IMAGE = "tasks/box:1"
FLAKY = f"{lab.address('c')}:5001"
SWARM = ("--host", "unix:///run/tercet/swarm.sock")
ON_A = {"constraints": ["node.hostname == a"]}
QUICK = {"monitor": "100ms", "parallelism": 0}
SERVER = "mkdir /www; echo $$VERSION >/www/index.html; exec httpd -f -p 80 -h /www"
# Postgres answers a request for TLS with one letter.
ASK_DATABASE = r"printf '\000\000\000\010\004\322\026\057' | nc -w 3 db 5432 | head -c 1"


def build(zone, name, version):
    """An image with all of busybox's commands, and a layer that no other image has."""
    archive = WORK / "box.tar"
    with tarfile.open(archive, "w") as tar:
        tar.add("/bin/busybox", "bin/busybox", recursive=False)
        names = subprocess.run(["/bin/busybox", "--list"], capture_output=True, text=True, check=True).stdout.split()
        for each in {*names, secrets.token_hex(8)} - {"busybox"}:
            link = tarfile.TarInfo(f"bin/{each}")
            link.type, link.linkname = tarfile.SYMTYPE, "busybox"
            tar.addfile(link)
    return lab.docker(zone, "import", "--change", f"ENV PATH=/bin VERSION={version}", str(archive), name).strip()


def publish(repository, version):
    """Leaves the image in the registry only, and returns its name there."""
    name = f"{REGISTRY}/{repository}"
    build("b", name, version)
    lab.docker("b", "push", name)
    lab.docker("b", "rmi", name)
    return name


@pytest.fixture(autouse=True)
def image(running_lab):
    for zone in lab.DATA_ZONES:
        if not lab.docker(zone, "images", "--quiet", IMAGE):
            build(zone, IMAGE, "box")


def service(line, image=IMAGE, deploy=None, **keys):
    settings = {"update_config": QUICK, "rollback_config": QUICK, **(deploy or {})}
    return {"image": image, "command": ["sh", "-c", line], "stop_signal": "SIGKILL", "deploy": settings, **keys}


def deploy(stack, services, *options, exit_codes=(0,), **sections):
    file = WORK / f"{stack}.yml"
    file.write_text(json.dumps({"services": services, **sections}))
    return cluster.tercet("deploy", "--stack", stack, str(file), *options, exit_codes=exit_codes)


def tasks(name):
    return next(each["tasks"] for each in document("ps", name.split("/")[0])["services"] if each["name"] == name)


def ended(name):
    return [each for each in document("ps", name.split("/")[0], "--all")["ended"] if each["service"] == name]


def containers(name, zones=lab.DATA_ZONES):
    listing = ("ps", "--all", "--quiet", "--filter", f"name={name}")
    return [each for zone in zones for each in lab.docker(zone, *listing).split()]


def problems():
    return lab.tercet("status")


def restart_daemon(zone, between=lambda: None):
    lab.run("kill", zone)
    between()
    lab.run("start", zone)
    wait_until("all nodes are ready", cluster.are_nodes_ready)


def test_ended_tasks():
    """A slot's last five tasks keep their output and result through a prune and a restart, and block no volume."""
    (WORK / "key").write_text("opensesame-4711")
    # A leader that is younger than the window grants one more attempt.
    again = {"restart_policy": {"delay": "100ms", "max_attempts": 6, "window": "0s"}, "placement": ON_A}
    never = {"restart_policy": {"condition": "none"}, "resources": {"limits": {"memory": "8M"}}}
    crash = "echo >>/data/n; echo run $$(wc -l </data/n); cat /run/secrets/key; echo; echo second; echo last; exit 3"
    health = {"test": ["CMD-SHELL", "echo no route to db; test -e /ok"], "interval": "300ms", "retries": 2}
    policy = {"update_config": {"failure_action": "rollback", "monitor": "100ms"}}
    services = {
        "crash": service(crash, deploy=again, volumes=["data:/data"], secrets=["key"]),
        # Of a container that ends at once, the engine may miss that it ran out of memory.
        "hungry": service("tail /dev/zero; code=$$?; sleep 2; exit $$code", deploy=never),
        "web": service("touch /ok; sleep 600", deploy=policy, healthcheck=health),
    }
    sections = {"volumes": {"data": {}}, "secrets": {"key": {"file": str(WORK / "key")}}}
    deploy("ended", services, "--detach", **sections)
    wait_until("the seventh task has failed", lambda: "run 7" in lab.tercet("logs", "ended/crash"), 180)
    wait_until("the hungry task has ended", lambda: ended("ended/hungry"))
    wait_until("web serves", lambda: [each["phase"] for each in tasks("ended/web")] == ["serving"])
    services["web"]["command"][2] = "echo new version; sleep 600"
    deploy("ended", services, "--detach", **sections)
    wait_until("web is rolled back", lambda: "rolled back: its health check fails" in problems())

    def check_history():
        failures = ended("ended/crash")
        check([(each["state"], each["exitCode"]) for each in failures] == [("failed", 3)] * 5, f"five: {failures}")
        log = lab.tercet("logs", "ended/crash")
        check([f"run {n}\n" in log for n in range(1, 8)] == [False] * 2 + [True] * 5, f"their output:\n{log}")
        check(log.count("failed: exit code 3") == 5, "the log has their exit codes")
        log = lab.tercet("logs", "ended/crash", "--since", "1h")
        check("run 1\n" in log and log.count("failed: exit code 3") == 7, f"--since has all seven:\n{log}")
        check("exit code 137, out of memory" in lab.tercet("logs", "ended/hungry"), "the log names the OOM kill")
        log, table = lab.tercet("logs", "ended/web"), lab.tercet("ps", "ended", "--all")
        check("new version" in log and "no route to db" in log, f"the rolled back task's output and check:\n{log}")
        check("no route to db" in table and "out of memory" in table, f"ps --all has the reasons:\n{table}")
        table = lab.docker("b", *SWARM, "service", "ps", "--no-trunc", "ended_crash")
        check(table.count("exit code 3") >= 5, f"docker service ps has them:\n{table}")
        listed = lab.docker("b", *SWARM, "service", "ps", "--quiet", "ended_crash").split()
        found = lab.docker("b", *SWARM, "inspect", "--type", "task", "--format", "{{.ID}}", *listed).split()
        check(found == listed, "docker inspect finds each")

    check_history()
    step("a prune and a restart")
    for zone in lab.DATA_ZONES:
        restart_daemon(zone, lambda zone=zone: lab.docker(zone, "container", "prune", "--force"))
    wait_until("the OOM kill is reported", lambda: "out of memory" in lab.tercet("ps", "ended"))
    check_history()
    files = [each for zone in lab.DATA_ZONES for each in (lab.DIRECTORY / zone / "tercet").glob("tasks-*/*")]
    check(files and not any(b"opensesame" in each.read_bytes() for each in files), "the files are encrypted")
    engines.remove("ended")
    lab.docker("a", "volume", "rm", "ended_data")
    wait_until("the stack's history is gone", lambda: not list(lab.DIRECTORY.glob("?/tercet/tasks-*/*")), 20)


def test_single_start():
    """Neither a removed container, nor a restart of tercetd, nor a reboot repeats a task that starts once."""
    out = WORK / "starts"
    out.mkdir(exist_ok=True)

    def once(name, rest, **settings):
        policy = {"restart_policy": {"condition": "none"}, "placement": ON_A, **settings}
        return service(f"echo >>/out/{name}; {rest}", deploy=policy, volumes=[f"{out}:/out"])

    def phases(name):
        return [each["phase"] for each in tasks(f"once/{name}")]

    def started_once():
        return {each.name: each.read_text() for each in out.iterdir()} == dict.fromkeys(services, "\n")

    ends = "until test -e /end; do sleep 0.1; done"
    services = {
        "removed": once("removed", "sleep 600"),
        "job": once("job", "sleep 600", mode="replicated-job"),
        "pruned": once("pruned", ends),
        "rebooted": once("rebooted", "sleep 600", placement={}),
    }
    deploy("once", services, "--detach")
    wait_until("all have started", started_once)

    step("docker rm -f, and a prune just after the end")
    lab.docker("a", "rm", "--force", *containers("once_removed"))
    wait_until("the removed task has failed", lambda: phases("removed") == ["failed"], 20)
    lab.docker("a", "exec", *containers("once_pruned"), "touch", "/end")
    wait_until("the other has completed", lambda: phases("pruned") == ["completed"], 20)

    def remove_containers():
        lab.docker("a", "rm", "--force", *containers("once_job"))
        lab.docker("a", "container", "prune", "--force")

    restart_daemon("a", remove_containers)
    wait_until("the job has failed", lambda: phases("job") == ["failed"], 20)
    check(phases("pruned") == ["completed"] and started_once(), "each keeps its result")

    step("a reboot")
    zone = tasks("once/rebooted")[0]["node"]
    lab.crash(zone)
    wait_until("the node is lost", lambda: f"node {zone} in zone {zone} is lost" in problems())
    throughout(3, "no task starts elsewhere", started_once)
    lab.run("start", zone)
    wait_until("the interrupted task has failed", lambda: phases("rebooted") == ["failed"])
    wait_until("all nodes are ready", cluster.are_nodes_ready)
    throughout(2, "no task starts again", started_once)
    engines.remove("once")


def test_one_off_containers():
    """`tercet run` and `docker run --network` reach the stack's services and its database, and get no traffic."""
    (WORK / "key").write_text("opensesame-4711")
    services = {
        "web": service(SERVER, networks=["inner"], ports=["8080:80"]),
        "tool": service("true", deploy={"replicas": 0}, networks=["inner"], secrets=["key"], environment={"A": "1"}),
        "apart": service(SERVER, volumes=["files:/data"]),
        "db": {"image": "postgres", "networks": ["inner"]},
    }
    database = {"zones": ["a", "b"], "service": "db", "password": "lab"}
    sections = {"networks": {"inner": {"attachable": True}}, "secrets": {"key": {"file": str(WORK / "key")}}}
    deploy("shop", services, **sections, volumes={"files": {}}, **{"x-databases": {"shop": database}})
    probe = f"wget -qO- http://web/; {ASK_DATABASE}; echo; wget -T 2 -qO- http://apart/ || echo isolated"

    step("tercet run")
    line = f"echo $A $B $(cat /run/secrets/key); {probe}; echo problem >&2; exit 7"
    done = cluster.tercet("run", "-e", "B=2", "shop/tool", "--", "sh", "-c", line, exit_codes=(7,))
    check(done.stdout.split() == ["1", "2", "opensesame-4711", "box", "S", "isolated"], f"it has all: {done}")
    check(done.stderr.endswith("problem\n") and not containers("shop_tool"), "its errors arrive, and it is removed")
    check("run a one-off container of shop/tool" in lab.tercet("log"), "it is in the history")
    check("no service" in cluster.tercet("run", "shop/none", "true", exit_codes=(1,)).stderr, "a typo is refused")
    check("missing" in cluster.tercet("run", "shop/tool", "missing", exit_codes=(1,)).stderr, "so is a bad command")
    check("name a command" in cluster.tercet("run", "shop/apart", exit_codes=(1,)).stderr, "and a second writer")
    run = [lab.SCRIPT, "exec", "c", "tercet", "run"]
    data = secrets.token_bytes(2 << 20)
    piped = subprocess.run([*run, "-i", "shop/tool", "cat"], input=data, capture_output=True, timeout=60, check=True)
    check(piped.stdout == data, "standard input passes through")
    outer, inner = pty.openpty()
    shell = [*run, "shop/tool", "--", "sh", "-c", "test -t 0 && echo ready && read code; exit $code"]
    with subprocess.Popen(shell, stdin=inner, stdout=inner) as process:
        os.close(inner)
        check(b"ready" in os.read(outer, 100), "on a terminal it gets one")
        os.write(outer, b"5\r")
        check(process.wait(timeout=30) == 5, "and reads from it")
    os.close(outer)

    step("no traffic, and clean-up")
    other = ["--node", "a", "-e", "VERSION=one-off", "shop/web"]
    with subprocess.Popen([*run, *other], stdin=subprocess.DEVNULL) as process:
        wait_until("a second server runs", lambda: lab.docker("a", "ps", "--quiet", "--filter", "name=shop_web.run"))
        line = "for i in $(seq 10); do wget -qO- http://web/; wget -qO- http://tasks.web/; done"
        pages = lab.tercet("run", "--node", "a", "shop/tool", "sh", "-c", line).split()
        pages += [engines.get("c", f"{lab.address('a')}:8080") for _ in range(4)]
        check(set(pages) == {"box"} and len(pages) == 24, "it gets no request")
        restart_daemon("a")
        check(process.wait(timeout=30) == 1, "its client fails with the node's tercetd")
    wait_until("the abandoned container is removed", lambda: not containers("shop_web.run"), 30)
    killed = "exec 3< <(exec tercet run shop/web sh -c 'echo up; sleep 600'); head -n 1 <&3; kill -KILL $!"
    check(lab.run("exec", "c", "bash", "-c", killed) == "up\n", "a client is killed during its command")
    wait_until("its container is removed", lambda: not containers("shop_web.run"), 30)

    step("docker run --network")
    # With resolver settings of its own, a container's queries pass through Docker's resolver.
    for options in [], ["--dns-option", "timeout:3"]:
        answer = lab.docker("b", *SWARM, "run", "--rm", *options, "--network", "shop_inner", IMAGE, "sh", "-c", probe)
        check(answer.split() == ["box", "S", "isolated"], f"it reaches its network, and no other: {answer}")
    check(lab.docker("b", *SWARM, "run", "--rm", IMAGE, "echo", "plain") == "plain\n", "other containers run as before")
    wait_until("all addresses are released", lambda: sum(n["tasks"] for n in lab.status()["network"]["nodes"]) == 2, 50)
    lab.tercet("db", "remove", "shop", "--confirm", "shop")
    engines.remove("shop")


def test_failing_pulls():
    """A registry's short outage and one node's full disk do not stop a rollout, and a missing image does."""
    trigger = WORK / "outage"
    script = Path(__file__).with_name("flaky_registry.py")
    engines.start("c", "flaky", f"{sys.executable} {script} {lab.address('c')} 5001 {REGISTRY} {trigger}")
    wait_until("the registry answers", lambda: engines.get("a", f"{FLAKY}/v2/"))

    def roll_out(version, *options, order="start-first", exit_codes=(0,)):
        settings = {"replicas": 2, "update_config": {**QUICK, "order": order}}
        web = service(SERVER, f"{FLAKY}/flaky:{version}", settings)
        return deploy("flaky", {"web": web}, *options, exit_codes=exit_codes)

    for version in "12345":
        publish(f"flaky:{version}", version)
    roll_out("1")
    for version, options in ("2", ["--resolve-image", "never"]), ("3", []):
        trigger.touch()
        warnings = roll_out(version, *options).stderr
        check(not trigger.exists() and "warning" not in warnings, f"version {version} outlasts the outage {warnings}")
        check(sorted(each["node"] for each in tasks("flaky/web")) == ["a", "b"], "no task has moved")

    step("a missing image")
    began = time.monotonic()
    roll_out("none", "--resolve-image", "never", exit_codes=(4,))
    check(time.monotonic() - began < 14 and "node_failing" not in problems(), "it fails at once, and no node is blamed")

    step("a full disk")
    # The classic image store downloads layers into this directory.
    downloads = str(lab.DIRECTORY / "b/docker/data/tmp")
    lab.run("exec", "b", "mount", "-t", "tmpfs", "-o", "size=4k", "full", downloads)
    for version, order in ("4", "stop-first"), ("5", "start-first"):
        roll_out(version, order=order)
        check([each["node"] for each in tasks("flaky/web")] == ["a", "a"], f"a {order} update avoids b")
    status = problems()
    check("node_failing" in status and "the disk is full" in status, f"b is reported:\n{status}")
    lab.run("exec", "b", "umount", downloads)
    wait_until("the problem ends with its cause", lambda: "node_failing" not in problems(), 30)
    engines.remove("flaky")


def test_swarm_labels():
    """A container's labels have the Swarm API's IDs, and reach a log driver."""
    logging = {"driver": "json-file", "options": {"labels": "com.docker.swarm.service.name"}}
    deploy("named", {"web": service("echo hello; sleep 600", deploy={"placement": ON_A}, logging=logging)})
    container = lab.docker("a", "ps", "--quiet", "--filter", "label=com.docker.stack.namespace=named").strip()
    labels = json.loads(lab.docker("a", "inspect", container))[0]["Config"]["Labels"]
    task = json.loads(lab.docker("a", *SWARM, "inspect", "--type", "task", labels["com.docker.swarm.task.id"]))[0]
    expected = {
        "node.id": task["NodeID"],
        "service.id": task["ServiceID"],
        "service.name": "named_web",
        "task": "",
        "task.id": task["ID"],
        "task.name": f"named_web.1.{task['ID']}",
    }
    found = {name.removeprefix("com.docker.swarm."): value for name, value in labels.items() if ".swarm." in name}
    check(found == expected, f"the labels are Swarm's: {found}")
    check("service.name=named_web hello" in lab.docker("a", "logs", "--details", container), "the log has the label")
    engines.remove("named")


def test_docker_prune():
    """The images for a rollback and a failover stay, pulled or built, until no service needs them."""

    def present(zone):
        return set(lab.docker(zone, "images", "--all", "--quiet", "--no-trunc").split())

    def versions(zone):
        form = "{{range .Config.Env}}{{.}} {{end}}"
        words = lab.docker(zone, "image", "inspect", "--format", form, *present(zone)).split()
        return {word.removeprefix("VERSION=") for word in words} & {"pulled1", "pulled2", "built1", "built2"}

    def is_protected():
        return all(len(containers("tercet-retained-", [zone])) == 4 for zone in lab.DATA_ZONES)

    for number in "12":
        pulled = publish("kept:1", f"pulled{number}")
        for zone in lab.DATA_ZONES:
            build(zone, "tasks/kept:1", f"built{number}")
        images = {"pulled": pulled, "built": "tasks/kept:1"}
        deploy("kept", {name: service("sleep 600", image) for name, image in images.items()})
    wait_until("both nodes hold four images", is_protected, 30)
    # The first three are the hourly jobs of cookieplone's nodes.
    for command in "container prune", "image prune", "volume prune", "system prune", "image prune --all":
        if command.endswith("--all"):
            wait_until("the images are held again", is_protected, 45)
        for zone in lab.DATA_ZONES:
            lab.docker(zone, *command.split(), "--force")
        check(all(len(versions(zone)) == 4 for zone in lab.DATA_ZONES), f"all images survive docker {command}")
    check(all(lab.docker(zone, "images", "--quiet", "tasks/kept:1") for zone in lab.DATA_ZONES), "so does their name")
    lab.tercet("rollback", "kept/built")
    check(lab.tercet("exec", "kept/built", "sh", "-c", "echo $VERSION") == "built1\n", "a rollback finds its build")

    engines.remove("kept")

    def is_released():
        return not any("tercet.invalid" in lab.docker(zone, "images") for zone in lab.DATA_ZONES)

    wait_until("the images are released", lambda: not containers("tercet-retained-") and is_released(), 20)
    check(all({"built1", "built2"} <= versions(zone) for zone in lab.DATA_ZONES), "the operator's builds stay")
