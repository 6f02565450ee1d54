"""A deploy succeeds or fails as one, and tells a deployer nothing about another stack."""

import json
import re
from pathlib import Path

import lab
import pytest
from checks import check, wait_until
from labs import Flavour
from shop_cluster import SHOP, add_operator, fetch, new_path, stack_file, tercet

PORT, ROLLED_BACK, CHANGES = 8091, 3, 2
SERVE = "echo $$VERSION >/www/index.html; httpd -h /www -p 8080"


class Builds(Flavour):
    def create(self, resources: object) -> None:
        lab.run("up")
        lab.join_network("net")
        lab.tercet("authority", "import", str(lab.DIRECTORY / "cluster/authority"))
        for zone in lab.DATA_ZONES:
            lab.run("exec", zone, str(SHOP / "build-image"))
            for version in "123":
                lab.docker(zone, "tag", "example/shop:1", f"example/site:{version}")


pytestmark = [pytest.mark.full, pytest.mark.lab(Builds(), reusable=True), pytest.mark.usefixtures("running_lab")]


def deploy(version: str, lifetime: int = 86400) -> tuple[int, str]:
    """The worker's update ends after a second, long before that of web."""

    def service(monitor: str) -> dict[str, object]:
        return {
            "image": f"example/site:{version}",
            "command": ["sh", "-c", f"{SERVE}; sleep {lifetime}; exit 7"],
            "environment": {"VERSION": version},
            "tmpfs": ["/www"],
            "stop_grace_period": "0s",
            "deploy": {
                "update_config": {"monitor": monitor, "failure_action": "rollback"},
                "rollback_config": {"monitor": "1s"},
            },
        }

    services = {"web": service("12s") | {"ports": [f"{PORT}:8080"]}, "worker": service("1s")}
    result: tuple[int, str] = tercet("deploy", "--stack", "site", stack_file(json.dumps({"services": services})))
    return result


def check_version(version: str) -> None:
    services = json.loads(lab.tercet("ps", "site", "--json"))["services"]
    images = [task["image"] for service in services for task in service["tasks"]]
    check(images == [f"example/site:{version}"] * 2, f"both services run version {version}: {images}")
    check(fetch("a", PORT, "/")[1].strip() == version, f"version {version} answers")


def test_shared_build() -> None:
    """Web and worker return together from a build that crashes after 8 s, and at `rollback --stack`."""
    check(deploy("1")[0] == 0, "the first version is deployed")
    code, output = deploy("2", lifetime=8)
    error = output.strip().splitlines()[-1]
    check(code == ROLLED_BACK and "site/web: " in error and "site/worker: " in error, f"both are named: {error}")
    check_version("1")

    code, output = tercet("rollback", "--stack", "site")
    check(code == 1 and "no earlier version" in output, f"nothing is left to roll back: {output}")
    check(deploy("3")[0] == 0, "a working version is deployed")
    code, output = tercet("rollback", "--stack", "site")
    check(code == 0, f"the stack is rolled back: {output}")
    check_version("1")


def deploy_config(stack: str, text: str) -> tuple[int, str]:
    """A site that crashes unless its config is good, and a cron job that prints the same config."""
    config = new_path("settings")
    config.write_text(text)
    common = {"image": "example/site:1", "configs": ["settings"], "stop_grace_period": "0s"}
    web = {
        "command": ["sh", "-c", 'case $$(cat /settings) in good*) sleep 86400;; esac; exit 7'],
        "deploy": {
            "update_config": {"monitor": "5s", "failure_action": "rollback"},
            "rollback_config": {"monitor": "1s"},
        },
    }
    labels = {"swarm.cronjob.enable": "true", "swarm.cronjob.schedule": "@yearly"}
    tidy = {
        "command": ["sh", "-c", "cat /settings"],
        "deploy": {"replicas": 0, "labels": labels, "restart_policy": {"condition": "none"}},
    }
    file = {"services": {"web": common | web, "tidy": common | tidy}, "configs": {"settings": {"file": str(config)}}}
    result: tuple[int, str] = tercet("deploy", "--stack", stack, stack_file(json.dumps(file)))
    return result


def test_reverted_file() -> None:
    """A deploy of the reverted file ends the problem of a rollback, and its alert."""

    def is_reported() -> bool:
        problems = json.loads(tercet("status", "--json")[1])["problemDetails"]
        return any(each["code"] == "rollout_rolled_back" and "reverted/" in each["message"] for each in problems)

    def has_alert() -> bool:
        return "reverted/web" in tercet("alert", "ls", "--open")[1]

    check(deploy_config("reverted", "good")[0] == 0, "the first version is deployed")
    check(deploy_config("reverted", "broken")[0] == ROLLED_BACK, "the second is rolled back")
    check(is_reported(), "the rollback is a problem")
    wait_until("it has an alert", has_alert)
    code, output = deploy_config("reverted", "good")
    check(code == 0, f"the reverted file is deployed: {output}")
    check(not is_reported(), "the problem has ended")
    wait_until("the alert has ended", lambda: not has_alert())
    lab.tercet("remove", "--yes", "reverted")


def test_job_returns() -> None:
    """A cron job returns with the site whose broken config it shares, does not run for that, and is named."""
    check(deploy_config("wiki", "good settings")[0] == 0, "the first version is deployed")
    code, output = deploy_config("wiki", "broken settings")
    check(code == ROLLED_BACK, f"the second is rolled back: {output}")
    check(lab.tercet("job", "history", "wiki/tidy", "--json").strip() == "", "no run has started")
    run = tercet("job", "run", "wiki/tidy")[1] + tercet("logs", "wiki/tidy")[1]
    check("good settings" in run and "broken" not in run, f"the job has the former config: {run}")
    check("job wiki/tidy has returned" in output.strip().splitlines()[-1], f"the deploy names the job: {output}")
    check("job wiki/tidy returns with wiki/web" in lab.tercet("log"), "the history names the job")
    lab.tercet("remove", "--yes", "wiki")


def test_plan_confirms_no_password(monkeypatch: pytest.MonkeyPatch) -> None:
    """A plain deployer's plan is the same for a right and a wrong guess of another stack's database password."""
    right, wrong = "plum-4711", "pear-0815"
    vault = {
        "services": {"web": {"image": "example/site:1", "environment": {"DB": right}, "deploy": {"replicas": 0}}},
        "x-databases": {"vault": {"zones": ["a"], "password": right}},
    }
    lab.tercet("deploy", "--stack", "vault", stack_file(json.dumps(vault)), "--detach")
    deployer: Path = add_operator("guess-ci", "deployer", "--stack", "guess")

    def file(guess: str, password: str) -> str:
        web = {
            "image": "example/site:1",
            "command": ["echo", guess],
            "environment": {"NOTE": guess},
            "labels": {"note": f"a {guess} b"},
            # The forecast repeats a constraint, and these marks make it look like a program's output.
            "deploy": {"replicas": 1, "placement": {"constraints": [f"node.labels.x == \ufff9{guess}\ufffb"]}},
        }
        own = {"own": {"zones": ["a"], "password": password}}
        result: str = stack_file(json.dumps({"services": {"web": web}, "x-databases": own}))
        return result

    def plan(guess: str, *options: str) -> str:
        code, output = tercet("plan", "--stack", "guess", file(guess, "next"), *options, home=deployer)
        check(code == CHANGES and guess in output, f"the plan shows the value: {output}")
        return str(output).replace(guess, "GUESS")

    def plan_after_deploy(guess: str) -> str:
        """With the guess as the former password of the deployer's own database."""
        code, output = tercet("deploy", "--stack", "guess", file(guess, guess), "--detach", home=deployer)
        check(code == 0, f"the deployer's own stack is deployed: {output}")
        output = tercet("plan", "--stack", "guess", file(guess, "next"), home=deployer)[1]
        return str(output).replace(guess, "GUESS")

    check(plan(right) == plan(wrong), "the text is the same")
    check(plan(right, "--json") == plan(wrong, "--json"), "the JSON is the same")

    # A variable's value is hidden, whether or not a database has it.
    masked = []
    for guess in (right, wrong):
        monkeypatch.setenv("DB_PASSWORD", guess)
        masked.append(tercet("plan", "--stack", "guess", file("${DB_PASSWORD}", "next"), home=deployer)[1])
        masked[-1] = masked[-1].replace(guess, "GUESS")
    monkeypatch.delenv("DB_PASSWORD")
    is_hidden = re.search(r"environment\.NOTE: +\(hidden\)", masked[0]) is not None
    check(is_hidden and masked[0] == masked[1], f"both are hidden: {masked}")

    first, second = plan_after_deploy(right), plan_after_deploy(wrong)
    check(first == second, f"a change of its own password reads the same: {first} {second}")
