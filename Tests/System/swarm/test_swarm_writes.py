"""Docker's clients change the cluster through the Swarm API. The full tests need 'deploy/install swarm'."""

import http.client
import json
import re
import shutil
import subprocess
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path

import cluster
import deploy_action
import docker_clients
import lab
import pytest
from checks import Failure, check, say, wait_until
from docker_clients import SOCKET, Client, services
from labs import Flavour
from shop_cluster import Shop, stack_file, wait_until_healthy

HERE = Path(__file__).parent
WORK = lab.DIRECTORY / "pipeline"
NOTES = """
version: "3.8"
services:
  web:
    image: example/shop:1
    command: [httpd, -f, -p, "8080", -h, /run/secrets]
    ports: ["8091:8080"]
    secrets: [{source: first, target: note}]
    stop_grace_period: 0s
    deploy: {update_config: {monitor: 200ms}, rollback_config: {monitor: 200ms}}
secrets:
  first: {external: true}
"""


@dataclass
class Pipeline(Flavour):
    def create(self, resources):
        lab.run("up")
        lab.join_network("net")
        root = WORK / "root"
        for directory in "bin", "www":
            (root / directory).mkdir(parents=True)
        shutil.copy("/bin/busybox", root / "bin")
        for name in "sh cat httpd".split():
            (root / "bin" / name).symlink_to("busybox")
        # curl needs this machine's dynamic loader, from a mounted /usr.
        for name in "lib", "lib64":
            (root / name).symlink_to(f"usr/{name}")
        subprocess.run(["tar", "-C", root, "-cf", WORK / "root.tar", "."], check=True)
        for zone in lab.DATA_ZONES:
            for tag in "latest", "2":
                lab.docker(zone, "import", f"--change=ENV TAG={tag}", str(WORK / "root.tar"), f"pipeline/web:{tag}")
        wait_until("all nodes are ready", cluster.are_nodes_ready)
        docker_clients.start_sshd()
        Client("debian")("network", "create", "--driver", "overlay", "public")


pytestmark = pytest.mark.lab(Pipeline())
docker_29 = pytest.mark.needs("swarm")


def fetch(zone, path="/", port=8080):
    connection = http.client.HTTPConnection(lab.address(zone), port, timeout=10)
    try:
        connection.request("GET", path)
        response = connection.getresponse()
        if response.status != 200:
            raise Failure(f"{path} in zone {zone}: {response.status}")
        return response.read().decode()
    except (OSError, http.client.HTTPException) as error:
        raise Failure(f"{path} in zone {zone}: {error!r}") from error
    finally:
        connection.close()


def create(docker, name, *options, command="echo hello from $HOSTNAME; exec httpd -f"):
    quick = ["--no-resolve-image", "--stop-signal", "SIGKILL"]
    if "replicated-job" not in options:
        quick += ["--update-monitor", "200ms"]
    return docker("service", "create", "--name", name, *quick, *options, "pipeline/web", "sh", "-c", command)


@pytest.mark.lab(Shop())
def test_deploy_update_remove():
    """Debian's client, at the sockets of two managers, changes the secret that a service serves."""

    def docker(zone, *arguments):
        return lab.docker(zone, "--host", SOCKET, *arguments)

    def wait_until_served(text):
        wait_until(f"both zones serve '{text}'", lambda: all(fetch(zone, "/note", 8091) == text for zone in "ab"))

    for name in "first", "second":
        docker("a", "secret", "create", name, stack_file(f"the {name} note"))
    docker("a", "stack", "deploy", "--resolve-image", "never", "--compose-file", stack_file(NOTES), "notes")
    wait_until_served("the first note")
    change = ["--secret-rm", "first", "--secret-add", "source=second,target=note"]
    docker("b", "service", "update", "--detach", *change, "notes_web")
    wait_until_served("the second note")
    docker("b", "service", "rollback", "--detach", "notes_web")
    wait_until_served("the first note")
    check("docker/b" in lab.tercet("log"), "the history names the manager")
    docker("a", "stack", "rm", "notes")
    check("notes_" not in docker("b", "service", "ls"), "the service is removed")
    docker("a", "secret", "rm", "first", "second")
    wait_until_healthy()


@pytest.mark.full
@pytest.mark.parametrize("version, manager", [("debian", "a"), pytest.param("29", "b", marks=docker_29)])
def test_stack_lifecycle(version, manager):
    """The database is declared once, and outlives deployments with --prune and the stack's removal."""
    docker, file = Client(version, manager), WORK / "stack.yml"
    shutil.copy(HERE / "pipeline-stack.yml", file)
    (WORK / "token").write_text("a secret")
    (WORK / "page").write_text("a config")
    if not lab.status()["databases"]:
        lab.tercet("deploy", "--detach=false", "--resolve-image", "never", "-c", str(file), "site")
        before = docker_clients.fingerprint("site")
        docker.deploy("site", file)
        check(docker_clients.fingerprint("site") == before, "Docker takes the stack over without a restart")
        docker("stack", "rm", "site")

    def request():
        if [fetch("a"), fetch("b", "/page")] != ["a secret", "a config"]:
            raise Failure("a page has other content")

    def wait_until_served():
        wait_until("both zones serve", lambda: not request())

    docker_clients.go_through_lifecycle(docker, "site", [file], "web", wait_until_served, request)
    check("site_" not in docker("secret", "ls") + docker("config", "ls"), "its secret and config are removed")
    check(f"docker/{manager}" in lab.tercet("log"), "the history names the manager")


@pytest.mark.full
@docker_29
def test_service_commands():
    """Services outside a stack, with secrets, jobs, logs and nodes."""
    old, new = Client("debian", "a"), Client("29", "b")
    (WORK / "key").write_text("hunter22")
    old("secret", "create", "--label", "team=web", "key", WORK / "key")
    new("config", "create", "notes", WORK / "key")
    check("team" in old("secret", "inspect", "key"), "a secret keeps its label")
    check("hunter22" in old("config", "inspect", "--pretty", "notes"), "root reads a config")
    create(old, "solo", "--replicas", "2", "--secret", "key", "--network", "public", "--env", "PASSWORD=hunter22")
    check("is used by" in new.attempt("secret", "rm", "key").stderr, "a secret in use stays")
    new("service", "update", "--env-add", "MORE=1", "--config-add", "notes", "solo")
    docker_clients.wait_until_converged("docker-services")
    seen = lab.tercet("exec", "docker-services_solo", "sh", "-c", "echo $PASSWORD $MORE $(cat /notes)")
    check(seen.split() == ["hunter22", "1", "hunter22"], "an update keeps the other values")

    def senders(docker):
        return sorted(re.findall(r"solo\.\d\.\w+@(\w) +\| hello", docker("service", "logs", "--timestamps", "solo")))

    for docker in old, new:
        wait_until("the logs have both nodes' running and ended tasks", lambda d=docker: senders(d) == list("aabb"), 30)
    follow = new.command("service", "logs", "--follow", "solo", seconds=60)
    with subprocess.Popen(follow, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, text=True) as follower:
        check(all("hello" in follower.stdout.readline() for _ in range(4)), "--follow shows the earlier lines")
        lab.tercet("exec", "docker-services_solo", "sh", "-c", "echo later >/proc/1/fd/1")
        check("later" in follower.stdout.readline(), "--follow stays open, and repeats no line")
        follower.terminate()

    create(new, "once", "--mode", "replicated-job", command="echo ran")
    check("Complete" in new("service", "ps", "once"), "the client has waited for the job")
    with pytest.raises(Failure, match="paused: run 1: failed"):
        create(old, "broken", "--mode", "replicated-job", "--restart-condition", "none", command="exit 3")
    with pytest.raises(Failure, match="GenericResources: Tercet does not support"):
        create(new, "gpu", "--generic-resource", "gpu=1")

    old("node", "update", "--label-add", "disk=ssd", "--availability", "drain", "b")
    check("disk=ssd" in lab.tercet("node", "ls") and "Drain" in new("node", "ls"), "b is labelled and drained")
    new("node", "update", "--label-rm", "disk", "--availability", "active", "b")
    new("service", "rm", "solo", "once", "broken")
    old("secret", "rm", "key")
    old("config", "rm", "notes")


@pytest.mark.full
@docker_29
def test_concurrent_writers():
    """Two pipelines deploy parts of one stack through different managers."""

    def deploy(zone):
        file = WORK / f"{zone}.json"
        parts = {f"{zone}{number}": {"image": "pipeline/web", "deploy": {"replicas": 0}} for number in range(8)}
        file.write_text(json.dumps({"version": "3.8", "services": parts}))
        Client("29", zone)("stack", "deploy", "--resolve-image", "never", "-c", file, "both")

    with ThreadPoolExecutor() as pool:
        list(pool.map(deploy, lab.DATA_ZONES))
    check(len(services("both")) == 16, "the stack has the services of both")
    Client("29")("stack", "rm", "--detach=false", "both")


@pytest.mark.full
@docker_29
def test_containers_only_read():
    """Root in a container may not write until its service has the label."""
    docker = Client("29")
    mounts = [f"--mount=type=bind,src={path},dst={path},ro" for path in ("/usr", "/run/docker.sock")]
    create(docker, "panel", "--constraint", "node.hostname==a", "--env", "PASSWORD=hunter22", *mounts)

    def curl(socket, method, path):
        options = ["--silent", "--output", "/dev/null", "--write-out", "%{http_code}", "--unix-socket", socket]
        body = ["--json", '{"Name": "from-panel", "Driver": "overlay"}'] if method == "POST" else []
        return ["/usr/bin/curl", *options, "--request", method, *body, f"http://docker{path}"]

    def from_task(method, path):
        return lab.tercet("exec", "docker-services/panel", *curl("/run/docker.sock", method, path))

    def documents():
        read = ["/usr/bin/curl", "--silent", "--fail", "--unix-socket", "/run/docker.sock"]
        urls = [f"http://docker/{path}" for path in ("services", "services/panel?insertDefaults=1", "tasks")]
        return lab.tercet("exec", "docker-services/panel", *read, *urls)

    docker("service", "update", "--detach", "--label-add", "team=web", "panel")
    masked = documents()
    check("PreviousSpec" in masked and "PASSWORD=***" in masked and "hunter22" not in masked, "a reader gets masks")
    answers = [from_task("GET", "/services"), from_task("POST", "/networks/create")]
    answers.append(from_task("GET", "/services/panel/logs?stdout=1"))
    check(answers == ["200", "403", "403"], f"a task reads services, and neither writes nor reads logs: {answers}")
    docker("service", "update", "--detach", "--label-add", "tercet.swarm-api=write", "panel")
    check(from_task("POST", "/networks/create") == "201", "with the label it writes")
    check("PASSWORD=hunter22" in documents(), "and sees the values")
    check("docker/a/panel" in lab.tercet("log"), "the history names the service")
    options = ["--rm", "--pid=host", "--network=none", "-v=/usr:/usr:ro", f"-v={SOCKET.removeprefix('unix://')}:/s"]
    answer = lab.docker("a", "run", *options, "pipeline/web", *curl("/s", "DELETE", "/networks/from-panel"))
    check(answer == "403", "another container does not, even in the host's PID namespace")
    docker("network", "rm", "from-panel")
    docker("service", "rm", "panel")


@pytest.mark.full
def test_python_sdk():
    check(lab.run("exec", "a", "/usr/bin/python3", str(HERE / "sdk_client.py")) == "done\n", "the SDK has finished")


# Public stack files

UNORDERED = {"networks", "ports", "mounts", "aliases", "addedCapabilities", "droppedCapabilities", "extraHosts"}


def deployed(stack, file):
    """The stack's stored services, as values by service and key."""
    home = lab.DIRECTORY / "cluster/operator"
    login = ["--cacert", home / "authority.pem", "--cert", home / "operator.pem", "--key", home / "operator.key"]
    url = f"https://{lab.address('a')}:7443/v1/stacks/{stack}"
    answer = json.loads(lab.run("exec", "c", "curl", "--silent", "--show-error", *map(str, login), url))
    if "error" in answer and answer["error"]["code"] != "notFound":
        raise Failure(answer)
    values = {}
    for service in answer.get("services", []):
        # The cluster assigns these numbers in the order in which the services arrive.
        for port in service["template"]["ports"]:
            if port["published"] >= 30000 and str(port["published"]) not in file.read_text():
                port["published"] = "assigned"
        for key, value in {**service.pop("template"), **service.pop("endpoint", {}), **service}.items():
            values[service["name"], key] = sorted(map(json.dumps, value)) if key in UNORDERED else value
    return values


def deploy_with_docker(file, stack, variables):
    """Creates what the file expects to exist. False if the client rejects the file, or it would split a volume."""
    docker = Client("29")
    for _ in range(30):
        result = docker.attempt("stack", "deploy", "--resolve-image=never", "-c", file, stack, variables=variables)
        if result.returncode == 0:
            return True
        if found := re.search(r'network "(.+)" is declared as external, but could not be found', result.stderr):
            docker("network", "create", "--driver", "overlay", found[1])
        elif found := re.search(r"(secret|config) not found: (\S+)", result.stderr):
            docker(found[1], "create", found[2], file)
        elif (found := re.search(r"open (\S+): no such file", result.stderr)) and Path(found[1]).is_relative_to(WORK):
            Path(found[1]).parent.mkdir(parents=True, exist_ok=True)
            Path(found[1]).write_text("A=placeholder\n")
        elif "would see different files in volume" in result.stderr:
            say(f"{file.name} has replicas with one volume: {result.stderr.strip()}")
            docker("stack", "rm", stack)
            return False
        elif "Error response from daemon" in result.stderr:
            break
        else:
            say(f"Docker rejects {file.name}: {result.stderr.strip()}")
            return False
    raise Failure(f"{file.name}: {result.stderr}")


def create_bound_paths(values):
    """`tercet deploy` refuses a bind mount from the stack file's directory if no node has the path."""
    mounts = [json.loads(each) for (_, key), value in values.items() if key == "mounts" for each in value]
    for path in (Path(each.get("source", "")) for each in mounts):
        if path.is_relative_to(WORK) and not path.exists():
            path.mkdir(parents=True)


@pytest.fixture
def public_stacks(pytestconfig):
    return shutil.copytree(pytestconfig.option.public_stacks, WORK / "public/stacks")


@pytest.mark.full
@pytest.mark.lab(Pipeline(), reusable=False)
@docker_29
def test_same_services(public_stacks):
    """Both commands store the same services for each file. The nodes are drained, so nothing is pulled or run."""
    for zone in lab.DATA_ZONES:
        lab.tercet("drain", "-d", zone)
    differences, compared = set(), 0
    for file in sorted(public_stacks.glob("*.yml")):
        stack, listing = file.stem.replace(".", "-"), file.with_suffix(".env")
        lines = listing.read_text().splitlines() if listing.exists() else []
        variables = dict(line.split("=", 1) for line in lines if "=" in line)
        if not deploy_with_docker(file, stack, variables):
            continue
        by_docker = deployed(stack, file)
        create_bound_paths(by_docker)
        Client("29")("stack", "rm", stack)
        command = ["env", *map("=".join, variables.items()), "tercet", "deploy", "-d", "--resolve-image=never"]
        lab.run("exec", "c", *command, "-c", str(file), stack)
        by_tercet = deployed(stack, file)
        for key in sorted(by_docker.keys() | by_tercet.keys()):
            if by_docker.get(key) != by_tercet.get(key):
                differences.add((file.name, *key))
                say(f"{file.name} {key}: {by_docker.get(key)} by Docker, {by_tercet.get(key)} by tercet")
        lab.tercet("remove", "--yes", stack)
        compared += 1
    check(compared and not differences, f"{compared} files give the same services {differences or ''}")


@pytest.mark.full
@docker_29
def test_named_deployer():
    """cookieplone's deploy action works with the guide's key, and its user gets no more than the operator's role."""
    user, docker = deploy_action.USER, deploy_action.docker

    def is_refused(reason, *arguments):
        result = docker.attempt(*arguments)
        check(result.returncode != 0 and reason in result.stderr, f"{arguments[:2]}: {result.stderr.strip()}")

    web = {
        "image": "pipeline/web:${STACK_PARAM:-latest}",
        "command": ["sh", "-c", "echo $$TAG | cat - /note >/www/index.html; echo up; exec httpd -f -h /www"],
        "ports": ["8092:80"],
        "configs": ["note"],
        "stop_signal": "SIGKILL",
        "deploy": {"update_config": {"monitor": "200ms"}},
    }
    (WORK / "note").write_text("note")
    file = WORK / "named.yml"
    file.write_text(json.dumps({"version": "3.8", "services": {"web": web}, "configs": {"note": {"file": "note"}}}))
    deploy_action.add_user()
    is_refused("may only read", "stack", "deploy", "--resolve-image=never", "-c", file, "named")
    lab.tercet("operator", "role", user, "deployer", "--stack", "named")
    for tag in "latest", "2":
        deploy_action.run("named", file, STACK_PARAM=tag)
        wait_until(f"version {tag} serves", lambda tag=tag: fetch("a", port=8092) == f"{tag}\nnote")
    check(f"operator/{user}" in lab.tercet("log", "--json"), "the history names the user")
    docker("service", "scale", "named_web=2")
    check("| up" in docker("service", "logs", "named_web"), "the user reads the stack's logs")
    check("Server" in docker("version"), "the engine tells its version")
    is_refused("none of its stacks", "stack", "deploy", "--resolve-image=never", "-c", file, "other")
    is_refused("privileged", "service", "update", "--mount-add", f"type=bind,src={WORK},dst=/host", "named_web")
    is_refused("privileged", "create", "pipeline/web", "sh")
    is_refused("privileged", "events", "--until", "0s")
    docker("stack", "rm", "named")
    check(not services("named"), "the user has removed the stack")
    lab.tercet("operator", "revoke", user)
    is_refused("revoked", "stack", "deploy", "--resolve-image=never", "-c", file, "named")
    is_refused("revoked", "ps")
