"""Versions that do not work, deployed under a visitor's load.

Most of a story is waiting, so all run at the same time, each in a stack of its own.
"""

import json
import os
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager

import lab
import pytest
from checks import Failure, check, wait_until
from labs import Flavour
from shop_cluster import SHOP, fetch, repeating, stack_file, tercet

PAUSED, ROLLED_BACK = 4, 3
HEALTH_CHECK = {"test": ["CMD", "wget", "-qO/dev/null", "http://127.0.0.1:8080/"], "interval": "5s", "retries": 5}
CRASH = "echo no such module; exit 7"


def listen(address):
    return f"echo $$VERSION >/www/index.html; exec httpd -f -h /www -p {address}"


class Site:
    """A service with one replica and, unless a story sets others, the default update settings."""

    def __init__(self, name, port):
        self.name, self.port = name, port
        self.settings = {"ports": [f"{port}:8080"]}

    def run(self, verb, version, command, *options):
        web = {
            "image": "example/shop:1",
            "command": ["sh", "-c", command],
            "environment": {"VERSION": version},
            "tmpfs": ["/www"],
            "stop_grace_period": "1s",
        }
        file = stack_file(json.dumps({"services": {"web": web | self.settings}}))
        return tercet(verb, "--stack", self.name, file, *options)

    def deploy(self, version, command, code=0, says=(), seconds=120):
        start = time.monotonic()
        found, output = self.run("deploy", version, command, "--timeout", f"{seconds}s")
        last = output.strip().splitlines()[-1]
        is_right = found == code and all(each in last for each in says)
        took = time.monotonic() - start
        check(is_right, f"{self.name}: {version} ends with {found} after {took:.0f} s: {last if is_right else output}")

    def start(self, **settings):
        self.settings |= settings
        self.deploy("first", listen(8080))
        self.wait_for("first")

    def visit(self, version="first"):
        status, page, _ = fetch("a", self.port, "/")
        if (status, page.strip()) != (200, version):
            raise Failure(f"{self.name} answers {status} {page[:80]}")
        return True

    def wait_for(self, version):
        wait_until(f"{self.name}: {version} answers", lambda: self.visit(version), seconds=30)

    def status(self):
        services = json.loads(lab.tercet("ps", self.name, "--json"))["services"]
        return next(each for each in services if each["name"] == f"{self.name}/web")

    @contextmanager
    def interrupted(self, seconds):
        """The first version returns by itself, and a visitor misses it for at most so long."""
        failures = []

        def visit():
            try:
                self.visit()
            except Failure:
                failures.append(time.monotonic())

        with repeating(visit, 0.5):
            yield
            self.wait_for("first")
        outage = failures[-1] - failures[0] if failures else 0
        check(outage < seconds, f"{self.name}: visits failed for {outage:.0f} s")


def loopback(site):
    site.start()
    with site.interrupted(120):
        site.deploy("second", listen("127.0.0.1:8080"), PAUSED, ["listens on 127.0.0.1:8080", "former version"])
    before = site.status()
    check(before["rollout"]["phase"] == "paused", "the update stays paused")
    with repeating(site.visit, 0.5):
        lab.tercet("rollback", f"{site.name}/web")
    check(site.status()["tasks"][0]["id"] == before["tasks"][0]["id"], "a rollback keeps the task")


def loopback_with_health_check(site):
    site.start(healthcheck=HEALTH_CHECK)
    with site.interrupted(120):
        site.deploy("second", listen("127.0.0.1:8080"), PAUSED, ["listens on 127.0.0.1:8080"])


def other_port_with_rollback(site):
    site.start(deploy={"update_config": {"failure_action": "rollback"}})
    with site.interrupted(120):
        site.deploy("second", listen("0.0.0.0:3000"), ROLLED_BACK, ["listens on 0.0.0.0:3000"], seconds=150)


def start_first(site):
    site.start(deploy={"update_config": {"order": "start-first"}})
    check("downtime" not in site.run("plan", "second", CRASH)[1], "the plan announces no downtime")
    with repeating(site.visit, 0.5):
        site.deploy("second", listen(3000), PAUSED, ["listens on", ":3000"])


def behind_a_proxy(site):
    labels = {"traefik.http.services.web.loadbalancer.server.port": "8080"}
    site.settings = {"healthcheck": HEALTH_CHECK, "deploy": {"labels": labels}}
    site.deploy("first", listen(8080))
    site.deploy("second", listen("127.0.0.1:8080"), PAUSED, ["listens on 127.0.0.1:8080"])
    wait_until("the first version is ready", lambda: site.status()["serving"] == 1)


def two_bad_versions(site):
    site.start()
    for version in "second", "third":
        with site.interrupted(40):
            site.deploy(version, CRASH, PAUSED, ["exit code 7"])
    output = site.run("plan", "fourth", CRASH)[1]
    check("downtime" in output, f"the plan announces downtime: {output}")


def migration(site):
    site.start(deploy={"labels": {"tercet.before-update": "date"}})
    site.deploy("second", CRASH, PAUSED, ["does not start again", "tercet.before-update"])
    tasks = {}

    def has_restarted():
        tasks.update({each["id"]: each["wanted"] for each in site.status()["tasks"]})
        return len(tasks) > 1

    wait_until("the task is restarted", has_restarted)
    check(all(tasks.values()), "only the new version starts")
    lab.tercet("rollback", f"{site.name}/web")
    site.wait_for("first")


def slow_starter(site):
    site.start()
    site.deploy("second", f"busybox sleep 90; {listen(8080)}", seconds=170)
    site.wait_for("second")


def slow_starter_with_metrics(site):
    metrics = "httpd -h /www -p 9100"
    site.deploy("first", f"{metrics}; {listen(8080)}")
    # Nodes read a container's sockets every 10 s.
    time.sleep(15)
    site.deploy("second", f"{metrics}; busybox sleep 90; {listen(8080)}", seconds=170)
    site.wait_for("second")


def first_version_crashes(site):
    site.deploy("first", CRASH, PAUSED, ["keeps failing", "no such module"], seconds=90)


def first_version_on_loopback(site):
    site.deploy("first", listen("127.0.0.1:8080"), PAUSED, ["listens on 127.0.0.1:8080"])


STORIES = [
    loopback,
    loopback_with_health_check,
    other_port_with_rollback,
    start_first,
    behind_a_proxy,
    two_bad_versions,
    migration,
    slow_starter,
    slow_starter_with_metrics,
    first_version_crashes,
    first_version_on_loopback,
]


class ShopImages(Flavour):
    def create(self, resources):
        os.environ["TERCET_LAB_TOLERANCE"] = lab.DEFAULT_TOLERANCE
        lab.run("up")
        lab.join_network("net")
        for zone in lab.DATA_ZONES:
            lab.run("exec", zone, str(SHOP / "build-image"))


@pytest.mark.full
@pytest.mark.lab(ShopImages(), reusable=False)
def test_bad_versions(running_lab):
    """A bad update fails within two minutes and says why, and the former version serves again."""
    with ThreadPoolExecutor(len(STORIES)) as pool:
        results = {
            story.__name__: pool.submit(story, Site(story.__name__.replace("_", "-"), port))
            for port, story in enumerate(STORIES, 8101)
        }
    failures = "".join(f"\n{name}: {each.exception()}" for name, each in results.items() if each.exception())
    check(not failures, f"all {len(STORIES)} stories end well{failures}")
