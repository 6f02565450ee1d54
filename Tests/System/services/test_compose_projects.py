"""A Compose project does what it does under Compose, or says how it differs. Needs 'deploy/install compose'."""

import json
import shutil
from pathlib import Path

import cluster
import engines
import lab
import pytest
from checks import Failure, check, wait_until
from engines import WORK, Engines

pytestmark = [pytest.mark.full, pytest.mark.lab(Engines())]

COMPOSE = Path("/opt/tercet-compose/bin/docker-compose")
PROJECT = WORK / "project"
FILE = PROJECT / "compose.yml"
COMPLETED = {"condition": "service_completed_successfully"}


@pytest.fixture(autouse=True)
def project(running_lab):
    for zone in lab.DATA_ZONES:
        for version in "123":
            if not lab.docker(zone, "images", "--quiet", f"project/app:{version}"):
                engines.build(zone, f"project/app:{version}", version)
    PROJECT.mkdir()
    yield
    shutil.rmtree(PROJECT)
    if any(service["name"].startswith("project/") for service in lab.status()["services"]):
        engines.remove("project")


def write(services, **rest):
    FILE.write_text(json.dumps({"services": services, **rest}))


def submit(command, *options, exit_codes=(0,)):
    limit = ("--timeout", "90s") if command == "deploy" else ()
    return cluster.tercet(command, str(FILE), "--resolve-image", "never", *limit, *options, exit_codes=exit_codes)


def failed_deploy():
    result = submit("deploy", exit_codes=(1,))
    return result.stdout + result.stderr


def compose(*arguments):
    if not COMPOSE.exists():
        raise Failure("Docker Compose is missing; run: deploy/install compose")
    return lab.run("exec", "a", str(COMPOSE), "--file", str(FILE), "--project-name", "reference", *arguments)


def planned(*options):
    """The keys of each new service, and the warnings."""
    result = submit("plan", "--json", *options, exit_codes=(2,))
    changes = [change for change in json.loads(result.stdout)["changes"] if change["kind"] == "service"]
    return {change["name"]: {key["key"]: key["new"] for key in change["keys"]} for change in changes}, result.stderr


def server(version, before="", **keys):
    script = f"{before}mkdir /www; echo $$VERSION >/www/index.html; exec httpd -f -p 8000 -h /www"
    return {
        "image": f"project/app:{version}",
        "command": ["sh", "-c", script],
        "stop_signal": "SIGKILL",
        "deploy": {"update_config": {"monitor": "100ms", "order": "start-first"}},
        **keys,
    }


def write_site(version, migration, **keys):
    migrate = {"image": f"project/app:{version}", "command": ["sh", "-c", migration], **keys}
    write({"migrate": migrate, "web": server(version, ports=["9090:8000"], depends_on={"migrate": COMPLETED})})


def served():
    return lab.run("exec", "c", "curl", "-s", "-m", "3", f"{lab.address('a')}:9090", exit_codes=(0, 7, 52, 56)).strip()


def images(service):
    """Those of the service's containers, running or not."""
    listing = ("ps", "--all", "--format", "{{.Image}}", "--filter", f"name=project_{service}")
    return {image for zone in lab.DATA_ZONES for image in lab.docker(zone, *listing).split()}


def runs(job="migrate"):
    return [json.loads(line)["state"] for line in lab.tercet("job", "history", f"project/{job}", "--json").splitlines()]


def test_failing_migration():
    """No version starts before its migration has succeeded, and the version before it serves on."""
    write_site(1, "echo no such table; exit 3")
    error = failed_deploy()
    check("no such table" in error and not images("web"), f"the first version does not start: {error}")
    write_site(1, "true")
    submit("deploy")
    submit("deploy")
    check(served() == "1" and sorted(runs()) == ["failed", "succeeded"], f"a fix runs once, and serves: {runs()}")
    write_site(2, "echo no such column; exit 3")
    for attempt in (2, 3):
        error = failed_deploy()
        check("no such column" in error and runs().count("failed") == attempt, f"each deploy tries it once: {error}")
        check(served() == "1" and images("web") == {"project/app:1"}, "the old version serves on")
    cluster.tercet("rollback", "--stack", "project")
    check(served() == "1" and len(runs()) == 4, f"a rollback runs no migration: {runs()}")
    write_site(3, "true")
    submit("deploy")
    check(served() == "3", "the next version serves")


def test_former_service():
    """A migration that runs as an ordinary service becomes a job, and the plan says so."""
    write_site(1, "busybox sleep 600", stop_signal="SIGKILL")
    services = json.loads(FILE.read_text())["services"]
    del services["web"]["depends_on"]
    write(services)
    submit("deploy")
    write_site(2, "true")
    plan = submit("plan", exit_codes=(2,)).stdout
    check("runs to completion before any new version of web" in " ".join(plan.split()), f"the plan says so: {plan}")
    submit("deploy")
    check(served() == "2" and runs() == ["succeeded"], "it runs once, and the new version serves")
    wait_until("its former task is gone", lambda: images("migrate") == {"project/app:2"})
    submit("plan")


def test_chain_behind_a_slow_database():
    """The first attempt of each job succeeds, because it starts after everything that it depends on."""
    probe = {"test": "wget -qO- 127.0.0.1:8000", "interval": "1s", "start_period": "60s"}
    job = {"image": "project/app:1", "command": "wget -qO- db:8000"}
    write(
        {
            "db": server(1, before="busybox sleep 5; ", healthcheck=probe),
            "migrate": {**job, "restart": "no", "depends_on": {"db": {"condition": "service_healthy"}}},
            "seed": {**job, "restart": "on-failure", "depends_on": {"migrate": COMPLETED}},
            "web": server(1, ports=["9090:8000"], depends_on={"seed": COMPLETED}),
        }
    )
    warnings = submit("deploy").stderr
    check("depends_on" not in warnings, f"each condition holds, so none warns: {warnings}")
    check(served() == "1" and runs("migrate") == runs("seed") == ["succeeded"], "each job has run once")


def test_profiles():
    """The same services are active as under Compose, and forgetting the flag removes none."""
    write({"web": server(1), "worker": server(1, profiles=["work"]), "debug": server(1, profiles=["dev", "work2"])})
    (PROJECT / "profiles.env").write_text("COMPOSE_PROFILES=work,dev\n")
    variable = ("--env-file", str(PROJECT / "profiles.env"))
    for options in [(), ("--profile", "work"), ("--profile", "*"), variable, (*variable, "--profile", "work2")]:
        expected = set(compose(*options, "config", "--services").split())
        check(set(planned(*options)[0]) == expected, f"{options} selects {expected}")
    submit("deploy", "--profile", "work")
    check("pass --profile work" in submit("deploy", exit_codes=(1,)).stderr, "a deploy without the profile is refused")


def test_variable_rules(monkeypatch):
    """Files that Swarm would read differently are refused, and with the key a container gets Compose's values."""
    monkeypatch.setenv("TOKEN", "hush-workstation")
    (PROJECT / ".env").write_text("DEBUG=hush-off\n")
    (PROJECT / "web.env").write_text('QUOTED="hush-a b" # note\nSETTINGS=hush-${DEBUG}\n')
    environment = {"DEBUG": "${DEBUG:-true}", "TOKEN": "", "JSON": '${DEBUG:-{"b":1}}'}
    services = {"web": {**server(1), "env_file": "web.env", "environment": environment}}
    write(services)
    refusal = failed_deploy()
    names = [*environment, "QUOTED", "SETTINGS"]
    check(all(f"`{name}`" in refusal for name in names), f"the refusal names each variable: {refusal}")
    check("x-variable-rules: compose" in refusal and "hush" not in refusal, "it has the edit, and no value")

    write(services, **{"x-variable-rules": "compose"})
    keys, warnings = planned()
    check("hush" not in f"{keys}{warnings}", f"the plan shows no value: {keys}")
    result = submit("deploy")
    check("hush" not in result.stdout + result.stderr, "the deploy shows no value")
    expected = json.loads(compose("config", "--format", "json"))["services"]["web"]["environment"]
    listing = cluster.tercet("exec", "project/web", "busybox", "env").stdout
    found = dict(line.split("=", 1) for line in listing.splitlines())
    check({name: found[name] for name in names} == expected, f"the container has {expected}: {found}")


def test_traefik_provider():
    """Traefik's Docker provider gets a warning with both remedies."""
    write({"proxy": {"image": "project/app:1", "command": ["--providers.docker"]}})
    warnings = planned()[1]
    check("--providers.swarm" in warnings and "tercet.route" in warnings, f"the plan warns: {warnings}")


KEYS = {
    "entrypoint": ["sh", "-c"],
    "command": "'exec httpd -f -p 8000'",
    "environment": {"A": "b c", "B": 1},
    "user": "1000:1000",
    "working_dir": "/bin",
    "hostname": "own",
    "healthcheck": {"test": "true", "interval": "1s", "timeout": "2s", "retries": 4, "start_period": "1m30s"},
    "stop_signal": "SIGKILL",
    "read_only": True,
    "tmpfs": ["/run:size=1m"],
    "cap_add": ["CAP_NET_ADMIN"],
    "cap_drop": ["CAP_CHOWN"],
    "sysctls": {"net.core.somaxconn": 99},
    "ulimits": {"nofile": {"soft": 100, "hard": 200}},
    "extra_hosts": ["other=192.0.2.1"],
    "logging": {"driver": "json-file", "options": {"max-size": "1m", "max-file": "2"}},
    "shm_size": "9m",
    "group_add": ["2000"],
    "tty": True,
    "stdin_open": True,
    "oom_score_adj": 300,
    "security_opt": ["no-new-privileges:true"],
    "deploy": {"resources": {"limits": {"cpus": "0.5", "memory": "64m", "pids": 50}}},
}
COMPARED = {
    "Config": "Entrypoint Cmd User WorkingDir Hostname Healthcheck StopSignal Tty OpenStdin",
    "HostConfig": "ReadonlyRootfs Tmpfs CapAdd CapDrop Sysctls Ulimits ExtraHosts LogConfig ShmSize GroupAdd "
    "OomScoreAdj SecurityOpt NanoCpus Memory PidsLimit",
}


def test_container_keys():
    """Compose and Tercet ask the engine for the same container."""
    write({"web": {"image": "project/app:1", **KEYS}})
    compose("create")
    try:
        expected = json.loads(lab.docker("a", "inspect", "reference-web-1"))[0]
    finally:
        compose("down")
    submit("deploy")
    listing = ("ps", "--quiet", "--filter", "name=project_web")
    zone, container = next((zone, found) for zone in lab.DATA_ZONES if (found := lab.docker(zone, *listing).strip()))
    actual = json.loads(lab.docker(zone, "inspect", container))[0]
    differences = {
        key: (actual[part].get(key), expected[part][key])
        for part, keys in COMPARED.items()
        for key in keys.split()
        if actual[part].get(key) != expected[part][key]
    }
    check(not differences, f"the settings are equal: {differences}")
    check(set(expected["Config"]["Env"]) <= set(actual["Config"]["Env"]), "the container has Compose's variables")
