"""The resources of feature level 12 that a release creates, and the checks that they outlive the upgrade."""

import os
import subprocess

import cluster
import lab
import released_shop as shop
from checks import check
from released_store import read
from released_tickets import service
from timing import within

STACK, HOST = "agency", "agency.example"
HEADER = "X-Purge-Method"
CONTEXT = shop.DIRECTORY / STACK


def idle(image, **keys):
    return {"image": image, "deploy": {"replicas": 0}} | keys


def privileged(image):
    return idle(image, cap_add=["NET_ADMIN"])


def commit(version):
    """Gives the build's context a new version."""
    CONTEXT.mkdir(exist_ok=True)
    (CONTEXT / "Dockerfile").write_text("FROM example/shop:1 AS site\nARG PIN\nCOPY version /\n")
    (CONTEXT / "version").write_text(str(version))
    environment = {name: value for name, value in os.environ.items() if not name.startswith("GIT_")}
    git = ["git", "-C", str(CONTEXT), "-c", "user.name=Ana", "-c", "user.email=ana@example.org"]
    for words in ["init", "--quiet"], ["add", "."], ["commit", "--quiet", "--message", f"Version {version}"]:
        subprocess.run([*git, *words], env=environment, check=True)


def stack_file(monitor="1s", **further):
    """`web` and `worker` share a build, so they update as a group. `monitor` is the worker's."""
    build = {"context": STACK, "target": "site", "args": {"PIN": "throw-away"}}
    shared = {"image": f"tercet.internal/{STACK}/site", "build": build}
    web = service(**shared, depends_on={"migrate": {"condition": "service_completed_successfully"}})
    web["deploy"]["update_config"]["order"] = "stop-first"
    worker = service(**shared)
    worker["deploy"]["update_config"]["monitor"] = monitor
    migrate = {"image": "example/shop:1", "entrypoint": ["/bin/sh", "-c", "exit 0"]}
    services = {"migrate": migrate, "web": web, "worker": worker, "varnish": idle("example/shop:1")} | further
    return shop.write_stack(STACK, services, **{"x-purger": {"cache": "varnish", "sites": [HOST], "headers": [HEADER]}})


def deploy(version, *options, **content):
    """Builds on node a."""
    commit(version)
    cluster.tercet("deploy", "--build", "--stack", STACK, stack_file(**content), *options, zone="a")


def versions():
    return [read(f"{STACK}/{name}", "/version") for name in ("web", "worker")]


def wait_for_version(version):
    within(90, f"both services run version {version}", lambda: versions() == [str(version)] * 2, interval=1)


def roll_back(version):
    cluster.tercet("rollback", "--stack", STACK)
    wait_for_version(version)


def builds():
    return {each["name"]: each.get("build") for each in shop.answer("ps", STACK)["services"]}


def create():
    """Two builds, an awaited job, a written order, and a purger that lists a header. Returns `builds`."""
    deploy(1)
    deploy(2)
    check(builds()[f"{STACK}/web"]["source"]["isClean"], "the build has a record")
    return builds()


def check_all(recorded):
    """`recorded`: the release's `builds`."""
    check(builds() == recorded, "the builds have the release's records")
    roll_back(1)
    deploy(3)
    wait_for_version(3)


class ReservedName:
    """An image's name that only the stored record reserves, because a plain deployer has removed its service."""

    STACK = "probe"
    IMAGE = f"tercet.internal/{STACK}/agent"

    def create(self):
        self.deployer = shop.add_operator("probe-ci", "deployer", "--stack", self.STACK)
        for tag in "12":
            lab.docker("a", "tag", "example/shop:1", f"{self.IMAGE}:{tag}")
        plain = {"web": idle("example/shop:1")}
        self.deploy(plain | {"agent": privileged(f"{self.IMAGE}:1")})
        self.deploy(plain, "--prune", "--home", self.deployer)
        names = [each["name"] for each in shop.answer("ps", self.STACK)["services"]]
        check(names == [f"{self.STACK}/web"], "the deployer has removed the privileged service")
        self.check_refused()

    def deploy(self, services, *options):
        file = shop.write_stack(self.STACK, services)
        cluster.tercet("deploy", "--stack", self.STACK, file, "--resolve-image", "never", *options)

    def push(self, tag, exit_code):
        arguments = "image", "push", f"{self.IMAGE}:{tag}", "--home", self.deployer
        return cluster.tercet(*arguments, zone="a", exit_codes=(exit_code,)).stderr

    def check_refused(self):
        message = self.push(1, exit_code=1)
        check(f"stack {self.STACK} has deployed it" in message, f"the name is reserved: {message.strip()}")

    def check(self):
        self.check_refused()
        self.push(2, exit_code=0)
