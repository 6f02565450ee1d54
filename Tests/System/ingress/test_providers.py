"""The override files of deploy/providers, as they are shipped, on a lab with stand-ins for the providers."""

import json
import re
import shutil
import subprocess
from contextlib import ExitStack
from pathlib import Path

import lab
import pytest
from checks import Failure, check, wait_until
from labs import Flavour
from provider_apis import IPV4, PUBLIC, SERVER_IDS, TOKEN, Cloudflare, HetznerCloud, HetznerRobot
from provider_runs import DIRECTORY
from provider_servers import Knot, Route53, moto
from shop_cluster import add_operator, logs, new_path, refused, stack_file

IMAGE = "python:3.13-alpine"
# The address of the lab's bridge.
HOST = lab.host(2)

STACK = f"""
services:
  web:
    image: {IMAGE}
    command: [httpd, -f, -p, "8080"]
    ports: ["8090:8080"]
    stop_grace_period: 1s
    deploy: {{mode: global}}
"""
ADDRESS = f"x-ingress: {{address: {IPV4}/32}}\n"
SHORT_DELAY = "x-ingress: {propagation_delay: 1s}\n"


def import_image():
    """Debian's Python with its standard library alone, and a web server."""
    root = new_path("image")
    program = Path("/usr/bin/python3").resolve()
    library = Path("/usr/lib") / program.name
    shutil.copytree(library, f"{root}{library}", ignore=shutil.ignore_patterns("config-*", "test", "sitecustomize.*"))
    linked = subprocess.run(["ldd", program, *library.glob("lib-dynload/*.so")], capture_output=True, text=True).stdout
    for file in {program, *re.findall(r"(/\S+) \(0x", linked)}:
        Path(f"{root}{file}").parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(file, f"{root}{file}")
    (root / "usr/bin/python3").symlink_to(program.name)
    shutil.copy(shutil.which("busybox"), root / "usr/bin/httpd")
    for zone in lab.DATA_ZONES:
        lab.run("exec", zone, "sh", "-c", f"tar -C {root} -c . | docker import -c 'ENV PATH=/usr/bin' - {IMAGE}")


class LabelledNodes(Flavour):
    def create(self, resources):
        lab.run("up")
        lab.join_network("net")
        import_image()
        for node in lab.DATA_ZONES:
            lab.tercet("node", "label", node, f"public-ip={PUBLIC[node]}", f"hcloud-server-id={SERVER_IDS[node]}")


pytestmark = [pytest.mark.full, pytest.mark.lab(LabelledNodes())]


@pytest.fixture
def provider(request, running_lab):
    with ExitStack() as resources:
        if request.param is Route53:
            resources.enter_context(moto(HOST))
        stand_in = resources.enter_context(request.param(HOST))
        # Robot's is longer than the timeout of an ordinary call.
        stand_in.switch_seconds, stand_in.pending_seconds = 12, 4
        yield stand_in


def on(*kinds):
    return pytest.mark.parametrize("provider", kinds, indirect=True, ids=[kind.name for kind in kinds])


def holder():
    return lab.status()["ingresses"][0].get("holder")


def wait_until_settled(provider):
    def is_settled():
        status = lab.status()
        if status["problems"]:
            raise Failure("; ".join(status["problems"]))
        (ingress,), (job,) = status["ingresses"], status["jobs"]
        is_idle = not ingress.get("handoverFrom") and not job["active"] and job["last"]["state"] == "succeeded"
        return is_idle and not any("obstacle" in node for node in ingress["nodes"])

    wait_until("the job has succeeded, and both nodes are fit", is_settled, seconds=120)
    check(provider.holder() == holder(), "the provider names the holder")


def deploy(provider):
    lab.tercet("secret", "create", provider.name, stack_file(provider.credentials))
    stack = STACK + (ADDRESS if isinstance(provider, HetznerCloud | HetznerRobot) else "")
    variables = stack_file("".join(f"{name}={value}\n" for name, value in provider.variables.items()))
    files = "--env-file", variables, "-c", stack_file(stack), "-c", str(DIRECTORY / f"{provider.name}.yml")
    output = lab.tercet("plan", *files, "--resolve-image", "never", "site", exit_codes=(2,))
    check(re.search(r"propagation_delay|rate_limit", output), f"the file's ingress settings apply:\n{output}")
    arguments = *files, "-c", stack_file(SHORT_DELAY), "--resolve-image", "never", "site"
    lab.tercet("deploy", *arguments)
    wait_until_settled(provider)
    return arguments


def remove(provider):
    lab.tercet("remove", "--yes", "site")
    wait_until("the stack is gone", lambda: not lab.status()["services"])
    lab.tercet("secret", "rm", provider.name)


@on(HetznerCloud, HetznerRobot, Route53, Cloudflare, Knot)
def test_provider_follows_a_move(provider):
    deploy(provider)
    target = lab.other(holder())
    lab.show("exec", "c", "tercet", "ingress", "move", "site", target)
    check(provider.holder() == target, f"the provider names {target} when the move ends")
    wait_until_settled(provider)
    runs = map(json.loads, lab.tercet("job", "history", "site/ingress-provider", "--json").splitlines())
    check([len(run["tasks"]) for run in runs] == [1, 1], "each run took one attempt")
    output = lab.tercet("job", "logs", "site/ingress-provider")
    check("confirmed: " in output, f"the job reports the change:\n{output}")
    check(TOKEN not in output + logs(), "no log has the token")
    remove(provider)


@on(Cloudflare)
def test_token_is_withheld(provider):
    """A plain deployer deploys the stack with its job, and cannot get at the token."""
    arguments = deploy(provider)
    lab.tercet("authority", "import", str(lab.DIRECTORY / "cluster/authority"))
    home = add_operator("ci", "deployer", "--stack", "site")
    check("is as the file says" in lab.tercet("plan", *arguments, "--home", str(home)), "its plan is empty")
    release = stack_file("services: {web: {deploy: {labels: {version: '2'}}}}")
    lab.tercet("deploy", *arguments, "-c", release, "--home", str(home))
    for change in "web: {secrets: [provider-credentials]}", "ingress-provider: {command: [python3, -V]}":
        override = stack_file(f"services: {{{change}}}")
        refused("is only for the job that follows the ingress", "deploy", *arguments, "-c", override, home=home)
    remove(provider)


@on(HetznerCloud)
def test_refusal_and_failover(provider):
    """A refusal fails the move with the provider's reason, and the address follows a zone's loss."""
    deploy(provider)
    provider.fail(provider.error(403, "token_readonly"), times=3, method="POST")
    refused("create a token with the permission Read & Write", "ingress", "move", "site", lab.other(holder()))
    # The rate limit puts the fourth attempt off for two minutes.
    lab.tercet("job", "stop", "site/ingress-provider")
    lab.tercet("job", "run", "site/ingress-provider")
    wait_until_settled(provider)
    lost = holder()
    lab.cut(lost)
    wait_until("the address is on the other server", lambda: provider.holder() == lab.other(lost), seconds=30)
    lab.run("heal")
    wait_until_settled(provider)
    remove(provider)
