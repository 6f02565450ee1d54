"""The dimensions of `deploy/bench/growth`. Each prepares the cluster for a size, yields its cases, and cleans up."""

import json
import shutil
import tarfile
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass, replace
from datetime import UTC, datetime
from typing import Any

import lab
from checks import Failure, wait_until
from cluster import DOOR_PORT
from growth_meter import Case, Command, run

STACK = "growth"
IMAGE = "bench/busybox:1"
FILES = lab.DIRECTORY / "growth"
SWARM_SOCKET = "/run/tercet/swarm.sock"

Document = dict[str, Any]


def prepare_lab() -> None:
    busybox = shutil.which("busybox")
    if not busybox:
        raise Failure("busybox is missing; run: deploy/install lab")
    FILES.mkdir()
    with tarfile.open(FILES / "image.tar", "w", dereference=True) as archive:
        archive.add(busybox, "busybox")
    for zone in lab.DATA_ZONES:
        lab.docker(zone, "import", str(FILES / "image.tar"), IMAGE)


def write(name: str, text: str) -> str:
    (FILES / name).write_text(text)
    return str(FILES / name)


# Commands


def tercet(*arguments: str) -> Command:
    return Command([lab.program("tercet"), *arguments])


def plan(file: str) -> Command:
    return replace(tercet("plan", file, "--stack", STACK, "--resolve-image", "never"), exit_codes=(0, 2))


def deploy(file: str) -> Command:
    return tercet("deploy", file, "--stack", STACK, "--resolve-image", "never")


def remove() -> Command:
    return tercet("remove", STACK, "--yes")


def swarm_docker(*arguments: str, zone: str = "a") -> Command:
    return Command(["docker", "--host", f"unix://{SWARM_SOCKET}", *arguments], zone)


def curl(*arguments: str, zone: str = "c") -> Command:
    return Command(["curl", "--silent", "--show-error", "--fail-with-body", "--noproxy", "*", *arguments], zone)


def swarm_request(path: str, *options: str) -> Command:
    return curl("--unix-socket", SWARM_SOCKET, *options, f"http://localhost{path}", zone="a")


def command_case(line: str, exit_codes: tuple[int, ...] = (0,)) -> Case:
    return Case(f"tercet {line}", replace(tercet(*line.split()), exit_codes=exit_codes))


def docker_case(line: str) -> Case:
    return Case(f"docker {line}", swarm_docker(*line.split()))


def swarm_case(path: str) -> Case:
    return Case(f"Swarm GET {path}", swarm_request(path))


def api_case(path: str) -> Case:
    home = lab.DIRECTORY / "cluster/operator"
    identity = ["--cacert", f"{home}/authority.pem", "--cert", f"{home}/operator.pem", "--key", f"{home}/operator.key"]
    return Case(f"GET {path}", curl(*identity, f"https://{lab.address('a')}:7443{path}"))


def endpoint_url(path: str) -> str:
    return f"http://{lab.address('a')}:{DOOR_PORT}{path}"


# Stacks


def service(replicas: int, labels: dict[str, str] | None = None, **keys: Any) -> Document:
    update = {"monitor": "0s", "parallelism": 0}
    return {
        "image": IMAGE,
        "command": ["/busybox", "sleep", "1d"],
        "stop_signal": "SIGKILL",
        "deploy": {"replicas": replicas, "labels": labels or {}, "update_config": update},
    } | keys


def stack_of_services(size: int, replicas: int) -> Document:
    environment = {f"SETTING_{index}": f"value {index}" for index in range(10)}
    return {"services": {f"s{n}": service(2 * replicas, environment=environment) for n in range(size)}}


def spread(key: str, values: list[str], replicas: int) -> Document:
    """One service has half of the values, and the other services have five each. So both kinds of list grow."""
    half = len(values) // 2
    groups = [values[:half]] + [values[first : first + 5] for first in range(half, len(values), 5)]
    return {f"s{n}": service(replicas) | {key: group} for n, group in enumerate(groups)}


def stack_of_files(kind: str, size: int, replicas: int) -> Document:
    files = {f"f{n}": {"file": write(f"f{n}", f"the content of file {n:032}")} for n in range(size)}
    return {"services": spread(kind, list(files), replicas), kind: files}


def stack_of_volumes(size: int, replicas: int) -> Document:
    mounts = [f"v{n}:/data/{n}" for n in range(size)]
    return {"services": spread("volumes", mounts, replicas), "volumes": {f"v{n}": {} for n in range(size)}}


def stack_of_variables(size: int, replicas: int) -> Document:
    return {"services": spread("environment", [f"SETTING_{n}=value {n}" for n in range(size)], replicas)}


def stack_of_labels(size: int, replicas: int) -> Document:
    labels = {f"org.example.label-{n}": f"value {n}" for n in range(size // 2)}
    return {"services": {"s0": service(replicas, labels) | {"labels": labels}}}


def stack_of_routes(size: int, replicas: int) -> Document:
    """Names under .test stay self-signed, so no issuer is asked."""
    return {"services": {f"s{n}": service(replicas, {"tercet.route": f"s{n}.growth.test:80"}) for n in range(size)}}


def stack_of_jobs(size: int, _: int) -> Document:
    labels = {"swarm.cronjob.enable": "true", "swarm.cronjob.schedule": "0 0 29 2 *"}
    return {"services": {f"s{n}": service(0, labels) for n in range(size)}}


def new_version(stack: Document) -> Document:
    return stack | {"services": {name: each | {"working_dir": "/new"} for name, each in stack["services"].items()}}


@contextmanager
def deployed(file: str) -> Iterator[None]:
    try:
        run(deploy(file))
        yield
    finally:
        # A failed case may have left the stack removed.
        run(replace(remove(), exit_codes=(0, 1)))


def stack_cases(make: Callable[[int, int], Document], size: int, *special: Case) -> Iterator[Case]:
    """The plans place tasks. The deployed services have no replicas, so that no container starts."""
    file = write("stack.yml", json.dumps(make(size, 0), indent=1))
    changed = write("changed.yml", json.dumps(new_version(make(size, 0)), indent=1))
    with_tasks = write("with-tasks.yml", json.dumps(new_version(make(size, 1)), indent=1))
    yield Case("tercet plan, new stack", plan(with_tasks))
    yield Case("tercet deploy, new stack", deploy(file), undo=remove())
    with deployed(file):
        yield Case("tercet plan, new version", plan(with_tasks))
        yield Case("tercet deploy, no change", deploy(file))
        yield command_case("status", exit_codes=(0, 1))
        yield command_case(f"inspect {STACK}")
        yield swarm_case("/services")
        yield from special
        yield Case("tercet deploy, new version", deploy(changed), undo=deploy(file))
        yield Case("tercet remove", remove(), undo=deploy(file))


def services(size: int) -> Iterator[Case]:
    commands = ["ls", "ps", "top --once", "node ls", "image ls", "operation ls", f"restart {STACK}/s0"]
    routes = ["status", "services", "nodes", "operations", "monitoring", "usage", "export", f"stacks/{STACK}"]
    calls = ["/info", "/nodes", "/networks", "/tasks", "/services?status=true", f"/services/{STACK}_s0"]
    update = ["service", "update", "--detach", f"{STACK}_s0"]
    return stack_cases(
        stack_of_services,
        size,
        *map(command_case, commands),
        *(api_case(f"/v1/{route}") for route in routes),
        Case("GET /metrics", curl(endpoint_url("/metrics"))),
        *map(swarm_case, calls),
        *map(docker_case, ["service ls", "stack ls", f"stack services {STACK}"]),
        Case(
            "docker service update",
            swarm_docker(*update, "--env-add", "ADDED=1"),
            undo=swarm_docker(*update, "--env-rm", "ADDED"),
        ),
    )


def files(kind: str, size: int) -> Iterator[Case]:
    create = tercet(kind, "create", "added", write("added", "the content of one more file"))
    return stack_cases(
        lambda size, replicas: stack_of_files(f"{kind}s", size, replicas),
        size,
        command_case(f"{kind} ls"),
        api_case("/v1/secrets"),
        swarm_case(f"/{kind}s"),
        Case(f"tercet {kind} create", create, undo=tercet(kind, "remove", "added")),
    )


def volumes(size: int) -> Iterator[Case]:
    return stack_cases(stack_of_volumes, size, command_case("volume ls"), api_case("/v1/volumes"))


def routes(size: int) -> Iterator[Case]:
    return stack_cases(stack_of_routes, size, command_case("certificate ls"), command_case("uptime", (0, 1)))


def jobs(size: int) -> Iterator[Case]:
    return stack_cases(stack_of_jobs, size, command_case("job ls"), command_case(f"job history {STACK}/s0"))


def tasks(size: int) -> Iterator[Case]:
    """Apart from the log's writer, only this dimension starts containers."""
    stack = {"services": {"s0": service(size)}}
    with deployed(write("stack.yml", json.dumps(stack))):
        yield Case("tercet plan, new version", plan(write("changed.yml", json.dumps(new_version(stack)))))
        yield command_case("status", exit_codes=(0, 1))
        yield from map(command_case, ["ps", "top --once", f"logs {STACK}", f"exec {STACK}/s0 -- /busybox true"])
        yield swarm_case("/tasks")
        yield docker_case(f"service ps {STACK}_s0")
        yield Case("tercet scale to 0", tercet("scale", f"{STACK}/s0=0"), undo=tercet("scale", f"{STACK}/s0={size}"))


def swarm_stacks(size: int) -> Iterator[Case]:
    """Docker's client writes each service with a request of its own."""
    # Docker 20.10 needs the version.
    stack: Document = stack_of_services(size, 0) | {"version": "3.8"}
    for each in stack["services"].values():
        # In Swarm's API, zero stands for the default time.
        each["deploy"]["update_config"]["monitor"] = "1ms"
    first, changed = (
        swarm_docker("stack", "deploy", "--resolve-image", "never", "--compose-file", file, STACK)
        for file in (write("stack.yml", json.dumps(stack)), write("changed.yml", json.dumps(new_version(stack))))
    )
    removal = swarm_docker("stack", "rm", STACK)
    try:
        yield Case("docker stack deploy, new stack", first, undo=removal)
        run(first)
        yield Case("docker stack deploy, no change", first)
        yield Case("docker stack deploy, new version", changed, undo=first)
        yield Case("docker stack rm", removal, undo=first)
    finally:
        run(replace(removal, exit_codes=(0, 1)))


# Databases


@contextmanager
def deployed_databases(names: list[str], **keys: Any) -> Iterator[str]:
    """Yields the stack file. Each database has one server, in zone a."""
    entry = {"zones": ["a"], "password": "growth-password"} | keys
    file = write("stack.yml", json.dumps({"x-databases": {name: entry for name in names}}))
    try:
        # Creating the databases may take longer than a case may.
        lab.tercet(*deploy(file).arguments[1:])
        yield file
    finally:
        # A stack that holds a database cannot be removed.
        for name in names:
            run(replace(tercet("db", "remove", name, "--confirm", name), exit_codes=(0, 1)))
        run(replace(remove(), exit_codes=(0, 1)))


def databases(size: int) -> Iterator[Case]:
    names = [f"db{size}n{n}" for n in range(size)]
    with deployed_databases(names) as file:
        yield from map(command_case, ["db ls", "db status"])
        yield Case("tercet db activity", tercet("db", "activity", names[0]))
        yield command_case("status", exit_codes=(0, 1))
        yield Case("tercet plan, no change", plan(file))
        yield Case("tercet deploy, no change", deploy(file))


def backups(size: int) -> Iterator[Case]:
    """Each size has a database of its own, because the backups of a removed database stay."""
    name = f"saved{size}"
    backup = {"repository": str(lab.DIRECTORY / "backups/tercet"), "schedule": "@yearly", "drill": "never"}
    with deployed_databases([name], backup=backup):
        for _ in range(size):
            lab.tercet("backup", "create", name)
        yield Case("tercet backup ls", tercet("backup", "ls", name))


# Purges


def purges(key: str, values: list[str], options: list[str], file_option: str) -> Iterator[Case]:
    yield Case("tercet purge", tercet("purge", *(word for value in values for word in [*options, value])))
    yield Case(f"tercet purge {file_option}", tercet("purge", file_option, write("purges", "\n".join(values))))
    batch = write("batch.json", json.dumps({key: values}))
    yield Case("POST /v1/purge", curl("--data-binary", f"@{batch}", endpoint_url("/v1/purge")))
    yield Case("tercet cache log", tercet("cache", "log"))


def urls(size: int) -> Iterator[Case]:
    return purges("urls", [f"https://www.growth.test/page/{n}" for n in range(size)], [], "--file")


def keys(size: int) -> Iterator[Case]:
    return purges("keys", [f"key-{n}" for n in range(size)], ["--key"], "--key-file")


# Logs


def events(size: int) -> Iterator[Case]:
    began = time.time()
    for number in range(size // 2):
        config = json.dumps({"Name": f"event-{number}", "Data": "eA=="})
        run(swarm_request("/configs/create", "--header", "Content-Type: application/json", "--data", config))
        run(swarm_request(f"/configs/event-{number}", "--request", "DELETE"))
    yield Case("tercet log", tercet("log", "--limit", str(size)))
    yield api_case("/v1/history")
    yield Case("docker events", swarm_docker("events", "--since", f"{began:.3f}", "--until", f"{time.time():.3f}"))


def logs(size: int) -> Iterator[Case]:
    """A task in zone a writes one line, and then two halves of lines of 100 bytes. The pauses separate them in time."""
    half = f"/busybox sleep 2; /busybox yes {'x' * 99} | /busybox head -n {size // 2}"
    writer = service(1, command=["/busybox", "sh", "-c", f"echo first; {half}; {half}; exec /busybox sleep 1d"])
    writer["logging"] = {"driver": "json-file", "options": {"max-size": "1g"}}
    writer["deploy"]["placement"] = {"constraints": ["node.zone == a"]}
    with deployed(write("stack.yml", json.dumps({"services": {"s0": writer}}))):
        container = lab.docker("a", "ps", "--quiet", "--filter", f"name={STACK}_s0").strip()
        docker_logs = ["docker", "--host", f"unix://{lab.DIRECTORY}/a/docker/docker.sock", "logs", container]
        wait_until("the log is written", lambda: run(Command(docker_logs, "a")).lines == size + 1)
        stamps = lab.run("exec", "a", "sh", "-c", f"docker logs -t {container} | sed -n '1p;{size // 2 + 1}p'")
        first, middle = (int(datetime.fromisoformat(line.split()[0]).timestamp()) for line in stamps.splitlines())
        before_all, after_first, after_middle = (
            datetime.fromtimestamp(second, UTC).strftime("%Y-%m-%dT%H:%M:%SZ")
            for second in (first - 1, first + 1, middle + 1)
        )
        # Each part has --since, which leaves out the ended task of the run at the other size.
        parts = {
            "all": (["--since", before_all], size + 1),
            "--since the middle": (["--since", after_middle], size // 2),
            "--until the middle": (["--since", before_all, "--until", after_middle], size // 2 + 1),
            "--until the first line": (["--since", before_all, "--until", after_first], 1),
            "--tail 100": (["--since", before_all, "--tail", "100"], 100),
        }
        for part, (options, lines) in parts.items():
            yield Case(f"docker logs, {part}", Command(docker_logs + options, "a"), log_lines=lines)
            # For a few lines, the times are those of starting the programs.
            reference = f"docker logs, {part}" if lines > 100 else None
            for place, zone in ("local", "a"), ("remote", "b"):
                own = tercet("logs", f"{STACK}/s0", "--manager", zone, *options)
                readers = {"tercet logs": replace(own, zone=zone)}
                if "--until" not in options:
                    readers["docker service logs"] = swarm_docker("service", "logs", f"{STACK}_s0", *options, zone=zone)
                for reader, command in readers.items():
                    yield Case(f"{reader}, {place}, {part}", command, log_lines=lines, reference=reference)


@dataclass(frozen=True)
class Dimension:
    usual_size: int
    cases: Callable[[int], Iterator[Case]]


# The logs come first: memory that the managers have kept from a large stack would hide a reader's growth.
DIMENSIONS = {
    "logs": Dimension(20_000, logs),
    "events": Dimension(20, events),
    "tasks": Dimension(2, tasks),
    "services": Dimension(20, services),
    "secrets": Dimension(100, lambda size: files("secret", size)),
    "configs": Dimension(100, lambda size: files("config", size)),
    "variables": Dimension(500, lambda size: stack_cases(stack_of_variables, size)),
    "labels": Dimension(500, lambda size: stack_cases(stack_of_labels, size)),
    "jobs": Dimension(20, jobs),
    "routes": Dimension(20, routes),
    "volumes": Dimension(100, volumes),
    "urls": Dimension(500, urls),
    "keys": Dimension(500, keys),
    "swarm": Dimension(20, swarm_stacks),
    "databases": Dimension(1, databases),
    "backups": Dimension(1, backups),
}
