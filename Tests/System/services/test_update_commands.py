"""`tercet.before-update` and `tercet.after-update`. The test with Docker's client needs 'deploy/install swarm'."""

import json
import secrets
from concurrent.futures import ThreadPoolExecutor

import docker_clients
import lab
import pytest
from checks import check, wait_until
from shop_cluster import SHOP, Shop, fetch, remove, repeating, stack_file, tercet, wait_until_healthy

pytestmark = [pytest.mark.full, pytest.mark.lab(Shop())]

# Each command notes its start and its end in the shop's database.
SCRIPT = """
note() { psql "$DATABASE_URL" -Xqc "INSERT INTO $TABLE (text) VALUES ('$1 $SHOP_VERSION')"; }
psql "$DATABASE_URL" -Xqc "CREATE TABLE IF NOT EXISTS $TABLE (id serial, text text)"
note "$1"
busybox sleep "$2"
echo "the output of $1"
[ "$3" = 0 ] && note done
"""


class Site:
    """The stack `hooks`, which uses the shop's database."""

    def __init__(self):
        self.table = f"notes_{secrets.token_hex(4)}"

    def file(self, version, before="0 0", after="0 0", **labels):
        """A command's arguments are its seconds, and 0 for success."""
        hosts = ",".join(map(lab.address, lab.DATA_ZONES))
        url = f"host={hosts} port=5433 target_session_attrs=read-write dbname=shop user=shop password=shop"
        web = {
            "image": f"example/shop:{version}",
            "environment": {"DATABASE_URL": url, "TABLE": self.table},
            "ports": ["8093:8080"],
            "configs": [{"source": "script", "target": "/script"}],
            "stop_grace_period": "2s",
            "deploy": {
                "replicas": 2,
                "update_config": {"order": "start-first", "monitor": "1s"},
                "labels": {
                    "tercet.before-update": f"sh /script before {before}",
                    "tercet.after-update": f"sh /script after {after}",
                    **{f"tercet.{name}": value for name, value in labels.items()},
                },
            },
        }
        stack = {"version": "3.8", "services": {"web": web}, "configs": {"script": {"file": stack_file(SCRIPT)}}}
        return stack_file(json.dumps(stack))

    def deploy(self, *arguments, **options):
        return tercet("deploy", "--stack", "hooks", self.file(*arguments, **options))

    def notes(self):
        query = f"SELECT text FROM {self.table} ORDER BY id"
        return lab.tercet("db", "psql", "shop", "--", "--no-psqlrc", "-Atc", query).splitlines()


@pytest.fixture
def site(running_lab):
    shop = "deploy", "--stack", "shop", "-c", str(SHOP / "stack.yml")
    lab.tercet(*shop, "-c", stack_file("x-databases: {shop: {clients: [172.16.0.0/12]}}"))
    yield Site()
    remove("hooks")
    lab.tercet(*shop)


def runs(stage):
    output = lab.tercet("job", "history", f"hooks/web-{stage}-update", "--json")
    return [json.loads(line) for line in output.splitlines()]


def leader():
    return lab.status().get("leader", {}).get("zone")


def check_version(version):
    status, page, _ = fetch("a", 8093, "/ok")
    if status != 200 or f"version {version}" not in page:
        check(False, f"version {version} answers: {status} {page}")


def test_update_commands(site):
    """Both commands run once for each version. After a failure the old version serves, and deploy shows the output."""
    check(site.deploy(1)[0] == 0 and site.deploy(1)[0] == 0, "the first deploy succeeds, and so does its repetition")
    check(site.notes() == ["before 1", "done 1", "after 1", "done 1"], "each command has run once")
    with repeating(lambda: check_version(1), 0.1):
        code, output = site.deploy(2, before="1 1")
        check(code == 1 and "the output of before" in output, f"a failure ends with 1, and shows the output:\n{output}")
        check("`tercet job logs " in output, "it names the command for the rest")
        code, output = site.deploy(2, before="600 0", **{"job.time-limit": "3s"})
        check(code == 1 and "time limit" in output, "so does a command that exceeds its time limit")
    code, output = site.deploy(2, after="0 1", **{"backup-first": "shop"})
    check(code == 1 and "is updated, but" in output, "a failure after the update is reported as that")
    check_version(2)
    backup = lab.status()["databases"][0]["backup"]["lastGoodBackup"]
    run = runs("before")[-1]
    check(backup["id"] > run["index"] and backup["endedMilliseconds"] <= run["startedMilliseconds"], "backup first")
    check(site.deploy(2)[0] == 0 and site.notes()[-2:] == ["after 2", "done 2"], "the next deploy repeats only that")
    states = [each["state"] for each in runs("before")]
    check(states == ["succeeded", "failed", "failed", "succeeded"], f"the history has every run: {states}")


def test_failure_is_masked(site):
    """A failing command prints a secret, a password and an escape sequence. Only its log has them as they are."""
    token, password = secrets.token_hex(8), secrets.token_hex(8)
    script = r'printf "leak %s %s \033]0;title\007 end\n" "$(busybox cat /run/secrets/token)" "$PASSWORD"; exit 3'
    web = {
        "image": "example/shop:1",
        "environment": {"PASSWORD": password},
        "secrets": ["token"],
        "configs": [{"source": "script", "target": "/script"}],
        "deploy": {"labels": {"tercet.before-update": "sh /script"}},
    }
    stack = {
        "services": {"web": web},
        "secrets": {"token": {"file": stack_file(token)}},
        "configs": {"script": {"file": stack_file(script)}},
    }
    deploy, job = ["deploy", "--stack", "hooks", stack_file(json.dumps(stack))], "hooks/web-before-update"
    code, output = tercet(*deploy)
    check(code == 1 and r".1  leak *** *** \x1b]0;title\x07 end" in output, f"deploy shows it masked: {output!r}")
    for command in deploy, ["status"], ["ps", "--all"], ["log"], ["job", "history", job]:
        output = tercet(*command)[1] + tercet(*command, "--json")[1]
        leaks = [text for text in (token, password, "\x1b", "\x07", r"\u001b") if text in output]
        check("exit code 3" in output or command == ["log"], f"{command[0]} shows the failure")
        check(not leaks, f"{command[0]} leaks nothing: {leaks}")
    check(f"leak {token} {password} \x1b" in tercet("job", "logs", job)[1], "the log is unchanged")


def test_leader_dies(site):
    """The leader is killed during each command. Neither is skipped or started again."""
    site.deploy(1)
    with ThreadPoolExecutor(1) as pool:
        deploy = pool.submit(site.deploy, 2, before="10 0", after="10 0")
        for stage in "before", "after":
            wait_until(f"the command {stage} the update runs", lambda stage=stage: f"{stage} 2" in site.notes())
            killed = leader()
            lab.run("kill", killed)
            wait_until("another manager leads", lambda killed=killed: leader() not in (killed, None))
            lab.run("start", killed)
        code, output = deploy.result()
    check(code == 0, f"the deploy succeeds:\n{output}")
    check(site.notes()[4:] == ["before 2", "done 2", "after 2", "done 2"], "each command has run once")
    wait_until_healthy()


@pytest.mark.needs("swarm")
def test_through_docker(site):
    """`docker stack deploy` runs both commands, and fails with the first."""
    docker_clients.start_sshd()
    docker = docker_clients.Client("29")
    options = ["stack", "deploy", "--prune", "--detach=false", "--resolve-image", "never", "--compose-file"]
    docker(*options, site.file(1), "hooks")
    wait_until("both commands have run", lambda: site.notes() == ["before 1", "done 1", "after 1", "done 1"])
    result = docker.attempt(*options, site.file(2, before="0 1"), "hooks")
    check(result.returncode != 0 and "tercet.before-update" in result.stdout + result.stderr, "the client fails")
    check_version(1)
    # The previous version is then one whose command has failed, so the rollback has to run that command.
    docker.attempt(*options, site.file(2, before="1 1"), "hooks")
    count = len(runs("before"))
    docker.attempt("service", "rollback", "hooks_web")
    wait_until("the command has failed again", lambda: [each["state"] for each in runs("before")[count:]] == ["failed"])
    check_version(1)
    docker(*options, site.file(2), "hooks")
    wait_until("the corrected file is rolled out", lambda: site.notes()[-2:] == ["after 2", "done 2"])
    check_version(2)
    docker("service", "update", "--no-resolve-image", "--image", "example/shop:1", "hooks_web")
    wait_until("an update runs both", lambda: site.notes()[-4:] == ["before 1", "done 1", "after 1", "done 1"])
    wait_until("the last run has ended", lambda: runs("after")[-1]["state"] == "succeeded")
    notes = site.notes()
    docker("service", "rollback", "hooks_web")
    check_version(2)
    wait_until_healthy()
    check(site.notes() == notes, "a rollback to a version that has served runs none")
