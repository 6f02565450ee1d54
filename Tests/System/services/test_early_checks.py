"""Tasks that are ready before Docker's first health check."""

import json
from concurrent.futures import ThreadPoolExecutor

import lab
import pytest
from checks import Failure, check, wait_until
from shop_cluster import fetch, repeating
from test_bad_versions import PAUSED, ROLLED_BACK, ShopImages, Site, listen

# Its first run hangs until it is killed, and its later runs pass.
HANGS_ONCE = "test -e /www/tried || { : >/www/tried; exec busybox sleep 600; }"
PAGE = ["CMD", "wget", "-qO/dev/null", "http://127.0.0.1:8080/"]
# It serves for 8 s, and then goes on with the rest of the line.
SERVES_BRIEFLY = "echo $$VERSION >/www/index.html; httpd -h /www -p 8080; busybox sleep 8; "
# Each run of its check notes the shell that it had.
OWN_CHECK = """FROM example/shop:1
SHELL ["/bin/busybox", "env", "CHECK_SHELL=image", "sh", "-c"]
HEALTHCHECK --interval=40s CMD echo ${CHECK_SHELL:-default} >>/www/runs
"""


def health_of_containers(site):
    found = [lab.docker(zone, "ps", "--filter", f"name={site.name}_web", "--format", "{{.Status}}") for zone in "ab"]
    return [line.partition("(")[2].rstrip(")") for lines in found for line in lines.splitlines()]


def serving_tasks(site):
    return {each["id"] for each in site.status()["tasks"] if each["phase"] == "serving"}


def restart():
    """A task serves from its first early pass, also through a restart of tercetd."""
    site = Site("early", 8101)
    site.settings["healthcheck"] = {"test": ["CMD-SHELL", HANGS_ONCE], "interval": "10m", "timeout": "2s"}
    site.deploy("first", listen(8080), seconds=40)
    site.wait_for("first")
    check(health_of_containers(site) == ["health: starting"], "the task serves before Docker's first check")
    with repeating(site.visit, 0.05):
        for zone in lab.DATA_ZONES:
            lab.run("kill", zone)
            lab.run("start", zone)
            wait_until("the task is ready after the restart", lambda: site.status()["converged"], seconds=30)


def image_check():
    """An image's own check runs early too, and in the same shell as Docker's."""
    build = 'printf %s "$1" | DOCKER_BUILDKIT=0 docker build -t example/shop:checked -'
    for zone in lab.DATA_ZONES:
        lab.run("exec", zone, "sh", "-c", build, "sh", OWN_CHECK)
    site = Site("image", 8102)
    site.start(image="example/shop:checked")
    wait_until("Docker's own check passes", lambda: health_of_containers(site) == ["healthy"], seconds=90)
    found = {zone: lab.docker(zone, "ps", "-q", "--filter", "name=image_web").strip() for zone in lab.DATA_ZONES}
    zone, container = next(each for each in found.items() if each[1])
    shells = lab.docker(zone, "exec", container, "busybox", "cat", "/www/runs").split()
    regular = json.loads(lab.docker(zone, "inspect", "--format", "{{json .State.Health.Log}}", container))
    check(len(shells) > len(regular) and len(set(shells)) == 1, f"it ran early, and in Docker's shell: {shells}")


def good_update():
    """All new tasks serve before Docker's first check, beside the last old one, and no request fails."""
    site = Site("good", 8103)
    update = {"order": "start-first"}
    site.start(healthcheck={"test": PAGE, "interval": "5s"}, deploy={"replicas": 3, "update_config": update})
    former = serving_tasks(site)
    site.settings["healthcheck"]["interval"] = "8m"

    def visit():
        if (status := fetch("a", site.port, "/")[0]) != 200:
            raise Failure(f"{site.name} answers {status}")

    with repeating(visit, 0.1):
        code, output = site.run("deploy", "second", listen(8080), "--detach")
        check(code == 0, f"the update is accepted: {output}")
        wait_until("all new tasks serve", lambda: len(serving_tasks(site) - former) == 3, seconds=180)
        wait_until("one old task is left", lambda: len(serving_tasks(site) & former) == 1, seconds=60)
    rollout = site.status()["rollout"]
    check(rollout["phase"] == "updating" and "stays under watch" in rollout["reason"], f"it is unfinished: {rollout}")


def false_start(name, port, ending, replicas, action, code, cause):
    """A version that breaks before Docker's first check fails its update, and an old task serves throughout."""
    site = Site(name, port)
    update = {"order": "start-first", "failure_action": action}
    site.start(healthcheck={"test": PAGE, "interval": "5s"}, deploy={"replicas": replicas, "update_config": update})
    former = serving_tasks(site)
    site.settings["healthcheck"]["interval"] = "5m"
    site.deploy("bad", SERVES_BRIEFLY + ending, code, [cause])
    check(serving_tasks(site) & former, f"{name}: a task of the former version has stayed")

    def is_restored():
        tasks = site.status()["tasks"]
        revisions = {each["revision"] for each in tasks}
        return len(revisions) == 1 and [each["phase"] for each in tasks] == ["serving"] * replicas

    wait_until(f"{name}: the former version has all its tasks", is_restored, seconds=90)
    site.wait_for("first")


@pytest.mark.full
@pytest.mark.lab(ShopImages(), reusable=False)
def test_early_checks(running_lab):
    """Most of a story is waiting, so they run at the same time, each in a stack of its own."""
    restart()
    breaks, fails = "rm /www/index.html; exec busybox sleep 600", "its health check fails"
    with ThreadPoolExecutor(5) as pool:
        stories = [
            pool.submit(image_check),
            pool.submit(good_update),
            pool.submit(false_start, "rolls-back", 8104, breaks, 3, "rollback", ROLLED_BACK, fails),
            pool.submit(false_start, "pauses", 8105, breaks, 3, "pause", PAUSED, fails),
            pool.submit(false_start, "crashes", 8106, "exit 7", 1, "pause", PAUSED, "exit code 7"),
        ]
    for story in stories:
        story.result()
