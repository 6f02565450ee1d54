"""Tools that inspect or compare work as they do on Swarm."""

import json
import re
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import engines
import lab
import pytest
from checks import Failure, check, say, wait_until
from docker_clients import PROGRAMS, SOCKET, services
from engines import REGISTRY, WORK, Engines
from shop_cluster import stack_file

HERE = Path(__file__).parent
ANSIBLE = Path("/opt/tercet-ansible/bin")
IMAGE = f"{REGISTRY}/tools/web:1"
IDLE = ["sh", "-c", "exec httpd -f"]

pytestmark = [pytest.mark.full, pytest.mark.needs("swarm"), pytest.mark.lab(Engines())]


@pytest.fixture(autouse=True)
def image(running_lab):
    publish("1")


def publish(version):
    """Gives the tag a new build in the registry."""
    engines.build("a", IMAGE, version)
    lab.docker("a", "push", IMAGE)


def command(*arguments, on="a", client="29"):
    return [lab.SCRIPT, "exec", on, PROGRAMS[client], "--host", SOCKET, *map(str, arguments)]


def attempt(*arguments, **where):
    return subprocess.run(
        command(*arguments, **where), stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=180, check=False
    )


def docker(*arguments, **where):
    result = attempt(*arguments, **where)
    if result.returncode != 0:
        raise Failure(f"'docker {' '.join(map(str, arguments))}' has failed: {result.stdout[-900:]}{result.stderr}")
    return result.stdout.strip()


def create(name, *options, run=IDLE):
    quick = ["--stop-signal", "SIGKILL"] + ([] if "replicated-job" in options else ["--update-monitor", "200ms"])
    docker("service", "create", "--name", name, *quick, *options, IMAGE, *run)


def inspect(name):
    return json.loads(docker("service", "inspect", name))[0]


def container_of(service):
    """As scripts find it: the node and the container of a running task."""
    task = docker("service", "ps", "--quiet", "--filter", "desired-state=running", service).split()[0]
    found = docker("inspect", "--type", "task", "-f", "{{.NodeID}} {{.Status.ContainerStatus.ContainerID}}", task)
    return found.split()


def inside(service, script):
    node, container = container_of(service)
    return docker("exec", container, "sh", "-c", script, on=node)


def play(word):
    """Returns the names of the tasks that report a change."""
    settings = {
        "DOCKER_HOST": SOCKET,
        "LC_ALL": "C.UTF-8",
        "ANSIBLE_HOME": WORK / "ansible",
        "ANSIBLE_REMOTE_TEMP": WORK / "ansible/remote",
        "ANSIBLE_STDOUT_CALLBACK": "ansible.posix.json",
    }
    variables = {"image": IMAGE, "word": word, "node": "a", "ansible_python_interpreter": str(ANSIBLE / "python")}
    options = ["--inventory", "localhost,", "--connection", "local", "--extra-vars", json.dumps(variables)]
    environment = [f"{name}={value}" for name, value in settings.items()]
    playbook = [str(ANSIBLE / "ansible-playbook"), *options, str(HERE / "swarm-playbook.yml")]
    report = json.loads(lab.run("exec", "a", "env", *environment, *playbook, exit_codes=(0, 2)))
    results = {each["task"]["name"]: each["hosts"]["localhost"] for each in report["plays"][0]["tasks"]}
    failed = {name: result for name, result in results.items() if result.get("failed")}
    check(not failed, f"no task of the playbook fails {failed or ''}")
    for name, result in results.items():
        for part in result.get("results", [result]):
            if part.get("changes"):
                say(f"{name} {part.get('item', '')}: {part['changes']}")
    return {name for name, result in results.items() if result.get("changed")}


@pytest.mark.lab(Engines(), reusable=False)
def test_ansible():
    """A playbook with every Swarm module changes nothing in its second run, and reports a new value in its third."""
    if not ANSIBLE.exists():
        raise Failure("Ansible is missing; run: deploy/install swarm")
    used = set(re.findall(r"community\.docker\.(\w+)", (HERE / "swarm-playbook.yml").read_text()))
    modules = {each.stem for each in ANSIBLE.parent.glob("lib/*/site-packages/*/community/docker/plugins/modules/*.py")}
    of_swarm = {name for name in modules if re.match("docker_(swarm|stack|node|secret|config|network)", name)}
    check(used == of_swarm, f"the playbook uses every Swarm module {used ^ of_swarm or ''}")
    check("services" in play("one"), "the first run creates the services")
    changed = play("one")
    check(not changed, f"the second run changes nothing {changed or ''}")
    changed = play("two")
    check(changed == {"service with a variable", "stack with a variable"}, f"the third reports the value: {changed}")
    for service in "with-variable", "played_web":
        wait_until(f"{service} has it", lambda service=service: inside(service, "echo $WORD") == "two")


@pytest.mark.lab(Engines(), reusable=False)
def test_beside_swarm():
    """The answers differ from those of a real Swarm only where the manual says so."""
    lab.docker("a", "swarm", "init", "--advertise-addr", lab.address("a"))
    engine = f"unix://{lab.DIRECTORY}/a/docker/docker.sock"
    output = lab.run("exec", "a", "/usr/bin/python3", "-B", str(HERE / "swarm_comparison.py"), SOCKET, engine, IMAGE)
    result = json.loads(output)
    manual = (lab.ROOT / "deploy/docs/swarm-api.md").read_text().partition("## Answers that differ")[2]
    listed = [path for row in re.findall(r"(?m)^\| (`.*?) \|", manual) for path in re.findall("`(.+?)`", row)]
    unlisted = {}
    for path, values in result["differences"].items():
        say(f"{path}: {values[0]} here, {values[1]} in Swarm")
        if not any(f"{path}.".startswith(f"{each}.") for each in listed):
            unlisted[path] = values
    check(result["compared"] > 3000, f"{result['compared']} values are compared")
    check(not unlisted, f"the manual lists every difference {unlisted or ''}")


def test_shepherd():
    """Shepherd's commands: it updates each service to its own tag, and compares the images before and after."""

    def is_updated():
        tag = docker("service", "inspect", "tended", "-f", "{{.Spec.TaskTemplate.ContainerSpec.Image}}").split("@")[0]
        # Docker 29's client does not resolve the tag of an update, on Swarm either (docker/cli#7302).
        docker("service", "update", "tended", "--detach=false", f"--image={tag}", client="debian")
        fields = [f"{{{{.{part}.TaskTemplate.ContainerSpec.Image}}}}" for part in ("PreviousSpec", "Spec")]
        before, after = docker("service", "inspect", "tended", "-f", " ".join(fields)).split()
        return before != after

    create("tended")
    check(not is_updated(), "it finds no update")
    publish("2")
    check(is_updated() and inside("tended", "echo $VERSION") == "2", "it finds the new build, which then runs")
    check(not is_updated(), "and then none again")
    publish("3")
    docker("service", "update", "--no-resolve-image", "--image", IMAGE, "tended")
    wait_until("a tag without its digest is resolved again", lambda: inside("tended", "echo $VERSION") == "3")
    docker("service", "rm", "tended")


def test_rollback():
    """After an update and a scale, a rollback undoes the scale. The versions rise."""
    create("undone", "--env", "RELEASE=1")
    versions = [inspect("undone")["Version"]["Index"]]
    for step in ["update", "--env-add", "RELEASE=2", "undone"], ["scale", "undone=3"], ["rollback", "undone"]:
        docker("service", *step)
        versions.append(inspect("undone")["Version"]["Index"])
    check(versions == sorted(set(versions)), f"the versions rise: {versions}")
    wait_until("one task is left", lambda: len(services("docker-services")["undone"]["tasks"]) == 1)
    check(inside("undone", "echo $RELEASE") == "2", "it has the new release")
    lab.tercet("rollback", "docker-services/undone")
    shown = inspect("undone")["Spec"]["TaskTemplate"]["ContainerSpec"]["Env"]
    check(shown == ["RELEASE=1"], f"`tercet rollback` restores the release, and that is read back: {shown}")
    docker("service", "rm", "undone")


def test_pending_tasks():
    """`docker service ps` says why a service has no tasks."""
    create("homeless", "--detach", "--replicas", "2", "--constraint", "node.labels.absent==true")

    def rows():
        return docker("service", "ps", "--no-trunc", "--format", "{{.Name}} {{.CurrentState}} {{.Error}}", "homeless")

    wait_until("two tasks are pending", lambda: len(re.findall(r"\.\d Pending .*no suitable node", rows())) == 2)
    check("node.labels.absent" in rows(), f"the reason names the constraint: {rows()}")
    docker("service", "rm", "homeless")


def test_jobs_run():
    """An update runs a job again, and a scale runs a cron job."""

    def runs(name):
        return docker("service", "logs", "--raw", name).split().count("ran")

    create("once", "--mode", "replicated-job", run=["sh", "-c", "echo ran"])
    docker("service", "update", "once")
    wait_until("the job has run twice", lambda: runs("once") == 2)
    labels = ["--label", "swarm.cronjob.enable=true", "--label", "swarm.cronjob.schedule=0 4 1 1 *"]
    create("yearly", "--replicas", "0", "--restart-condition", "none", *labels, run=["sh", "-c", "echo ran"])
    docker("service", "scale", "yearly=1")
    wait_until("the cron job has run", lambda: runs("yearly") == 1)
    docker("service", "rm", "once", "yearly")


def test_prune():
    for name in "spare", "used":
        docker("network", "create", "--driver", "overlay", "--label", "pruned", name)
    create("user", "--network", "used", "--replicas", "0")
    check(docker("network", "prune", "--force", "--filter", "label=pruned").split()[-1:] == ["spare"], "one is pruned")
    docker("service", "rm", "user")
    docker("network", "rm", "used")


@pytest.mark.parametrize("way", ["tercet", "docker"])
def test_internal_network(way):
    """A container on an internal network alone reaches its neighbour on another node, and nothing else."""

    def service(node, *networks):
        page = "mkdir /www; echo served >/www/index.html; exec httpd -f -p 80 -h /www"
        placed = {"deploy": {"placement": {"constraints": [f"node.hostname=={node}"]}}}
        return {"image": IMAGE, "command": ["sh", "-c", page], "stop_signal": "SIGKILL", "networks": networks} | placed

    def fetch(name, url):
        return inside(f"{way}_{name}", f"busybox timeout 3 busybox wget -qO- {url} 2>&1 || true")

    parts = {"store": service("a", "back"), "web": service("b", "back", "default") | {"ports": ["8095:80"]}}
    file = stack_file(json.dumps({"version": "3.8", "services": parts, "networks": {"back": {"internal": True}}}))
    if way == "tercet":
        lab.tercet("deploy", "--stack", way, file)
    else:
        docker("stack", "deploy", "--detach=false", "-c", file, way)
    for one, other in ("store", "web"), ("web", "store"):
        for host in other, f"tasks.{other}":
            wait_until(f"{one} reaches {host}", lambda one=one, host=host: fetch(one, f"http://{host}") == "served", 20)
    for node in "ab":
        url = f"http://{lab.address(node)}:8095"
        wait_until(f"web reaches node {node}", lambda url=url: fetch("web", url) == "served", 20)
        check("refused" in fetch("store", url), "store is refused")
    check(docker("network", "inspect", "-f", "{{.Internal}}", f"{way}_back") == "true", "the network reads as internal")
    docker("stack", "rm", way)


@pytest.mark.lab(Engines(), reusable=False)
def test_portainer_agent():
    """The look-ups of the agent's docker.go: its container's address on an overlay, and its node's role."""
    lab.run("worker", "d", "b")
    docker("network", "create", "--driver", "overlay", "agents")
    create("agent", "--network", "agents", "--constraint", "node.hostname==a")
    _, container = container_of("agent")
    details = json.loads(docker("container", "inspect", container))[0]
    addresses = []
    for endpoint in details["NetworkSettings"]["Networks"].values():
        network = json.loads(docker("network", "inspect", endpoint["NetworkID"]))[0]
        if network["Scope"] == "swarm" and not network["Ingress"]:
            addresses.append(endpoint["IPAddress"])
    name = details["Config"]["Labels"]["com.docker.swarm.service.name"]
    found = inside("agent", f"busybox nslookup -type=a tasks.{name}.")
    check(len(addresses) == 1 and addresses[0] in found.split(), f"its peers find its address {addresses}: {found}")
    role = ["info", "--format", "{{.Name}} {{.Swarm.NodeID}} {{.Swarm.ControlAvailable}}"]
    check(docker(*role) == "a a true", "a is a manager")
    wait_until("d is a worker", lambda: docker(*role, on="d") == "d d false")


def test_events():
    """One manager streams the changes that are made through another, with its own engine's events."""
    file, began = WORK / "events", time.time()
    listening = command("events", "--since", int(began), "--until", int(began) + 120, "--format", "{{json .}}", on="b")
    with file.open("w") as output, subprocess.Popen(listening, stdin=subprocess.DEVNULL, stdout=output) as listener:

        def events():
            return [json.loads(line) for line in file.read_text().splitlines(keepends=True) if line.endswith("\n")]

        def expect(kind, action, attributes):
            def matches(event):
                is_kind = (event["Type"], event["Action"]) == (kind, action)
                return is_kind and attributes.items() <= event["Actor"]["Attributes"].items()

            wait_until(f"{kind} {action} {attributes} arrives", lambda: any(map(matches, events())), 20)

        try:
            for kind in "secret", "config":
                docker(kind, "create", "told", stack_file("text"))
                expect(kind, "create", {"name": "told"})
                docker(kind, "rm", "told")
                expect(kind, "remove", {"name": "told"})
            create("told", "--constraint", "node.hostname==b")
            expect("service", "create", {"name": "told"})
            expect("container", "start", {"com.docker.swarm.service.name": "told"})
            lab.tercet("scale", "docker-services/told=0")
            expect("service", "update", {"replicas.old": "1", "replicas.new": "0"})
            docker("node", "update", "--label-add", "told=1", "a")
            expect("node", "update", {"name": "a"})
            docker("service", "rm", "told")
            expect("service", "remove", {"name": "told"})
        finally:
            listener.terminate()
    window = ["--since", int(began), "--until", f"{time.time():.3f}", "--filter", "type=secret"]
    past = docker("events", *window, "--format", "{{.Action}}", on="b")
    check(past.split() == ["create", "remove"], f"a later client gets past events by its filter: {past}")
    docker("node", "update", "--label-rm", "told", "a")


def test_deploys_at_once():
    """Of two runs of `docker stack deploy` through different managers, one succeeds, and the stack has its file."""

    def deploy(zone, client, release):
        service = {"image": IMAGE, "environment": {"RELEASE": release}, "configs": ["page"], "deploy": {"replicas": 0}}
        parts = {f"part{number}": service for number in range(12)}
        configs = {"page": {"file": stack_file(release)}}
        file = stack_file(json.dumps({"version": "3.8", "services": parts, "configs": configs}))
        return attempt("stack", "deploy", "--resolve-image", "never", "-c", file, "raced", on=zone, client=client)

    for number in range(5):
        releases = [f"a{number}", f"b{number}"]
        with ThreadPoolExecutor() as pool:
            results = dict(zip(releases, pool.map(deploy, lab.DATA_ZONES, PROGRAMS, releases), strict=True))
        names = docker("stack", "services", "--quiet", "raced").split()
        found = set(docker("service", "inspect", "-f", "{{.Spec.TaskTemplate.ContainerSpec.Env}}", *names).split())
        page = docker("config", "inspect", "--pretty", "raced_page").split()[-1]
        errors = [each.stderr for each in results.values() if each.returncode]
        check(len(names) == 12 and found == {f"[RELEASE={page}]"}, f"one release is left: {found}, {page} {errors}")
        check(results[page].returncode == 0, "its deployment has succeeded")
    docker("stack", "rm", "raced")


def test_templates():
    """Both commands deploy a config with `template_driver`, and each task gets its rendering."""
    page = stack_file('{{ .Service.Name }} {{ env "WORD" }} {{ secret "key" }}')
    service = {"image": IMAGE, "command": IDLE, "stop_signal": "SIGKILL", "environment": {"WORD": "hello"}}
    stack = {
        "version": "3.8",
        "services": {"web": service | {"configs": ["page"], "secrets": ["key"]}},
        "configs": {"page": {"file": page, "template_driver": "golang"}},
        "secrets": {"key": {"file": stack_file("hunter22")}},
    }
    file = stack_file(json.dumps(stack))
    docker("stack", "deploy", "--detach=false", "-c", file, "one")
    lab.tercet("deploy", "--stack", "two", file)
    for name in "one", "two":
        check(inside(f"{name}_web", "cat /page") == f"{name}_web hello hunter22", f"stack {name} has its rendering")
        engines.remove(name)


NGINX = """
daemon off; master_process off; pid /dev/shm/pid; error_log stderr;
events {}
http {
  access_log off;
  client_body_temp_path /dev/shm/1; proxy_temp_path /dev/shm/2; fastcgi_temp_path /dev/shm/3;
  uwsgi_temp_path /dev/shm/4; scgi_temp_path /dev/shm/5;
  resolver 127.0.0.11 ipv6=off;
  server { listen 8000; location / { set $upstream back; proxy_pass http://$upstream/; } }
}
"""


def test_nginx():
    """On a node with ndots:2, nginx finds a service by its short name at 127.0.0.11."""
    common = {"image": IMAGE, "stop_signal": "SIGKILL", "deploy": {"placement": {"constraints": ["node.hostname==a"]}}}
    front = {"user": "1000", "volumes": ["/usr:/usr:ro"], "configs": ["nginx.conf"], "ports": ["8094:8000"]}
    front["command"] = ["/usr/sbin/nginx", "-e", "stderr", "-c", "/nginx.conf"]
    back = {"command": ["sh", "-c", "mkdir /www; echo behind >/www/index.html; exec httpd -f -p 80 -h /www"]}
    stack = {"services": {"front": common | front, "back": common | back}}
    stack["configs"] = {"nginx.conf": {"file": stack_file(NGINX)}}
    resolver = stack_file("nameserver 127.0.0.1\nsearch example.test\noptions ndots:2\n")
    lab.run("exec", "a", "mount", "--bind", resolver, "/etc/resolv.conf")
    try:
        lab.tercet("deploy", "--stack", "proxied", stack_file(json.dumps(stack)))
        wait_until("nginx reaches the service", lambda: engines.get("c", f"{lab.address('a')}:8094") == "behind", 20)
    finally:
        lab.run("exec", "a", "umount", "/etc/resolv.conf")
    engines.remove("proxied")
