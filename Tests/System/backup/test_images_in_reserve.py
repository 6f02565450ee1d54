"""A site on a volume keeps serving through images that cannot run, and outlives its registry login and its node."""

import threading
from contextlib import contextmanager

import lab
import private_registry as registry
import pytest
from checks import check, step
from private_registry import FOREIGN
from timing import within
from volume_lab import own_lab, problems, shared_lab, tercet

pytestmark = pytest.mark.full


@pytest.fixture(autouse=True)
def login(running_lab, monkeypatch):
    registry.start()
    monkeypatch.setenv("DOCKER_CONFIG", str(registry.WORK))


@contextmanager
def without_failed_visit(site):
    done, results = threading.Event(), []

    def visit():
        while not done.wait(0.1):
            results.append(site.write())

    thread = threading.Thread(target=visit)
    thread.start()
    try:
        yield
    finally:
        done.set()
        thread.join()
        print(f"{results.count(False)} of {len(results)} visits failed")
    check(results and all(results), "no visit failed")


@shared_lab
def test_foreign_architecture(site):
    """An image that the nodes cannot run is refused, wherever it comes from, and the old task never stops."""
    site.deploy()
    within(60, "the site is served", site.write)
    node = site.node()
    before = site.containers(node)
    pulled, digest = registry.publish("foreign:1", "foreign", FOREIGN)
    present = [registry.build(zone, f"{registry.HOST}/present:1", "foreign", FOREIGN) for zone in lab.DATA_ZONES][0]
    with without_failed_visit(site):
        for image in pulled, f"{pulled}@{digest}", present:
            site.keys = {"image": image}
            output = site.deploy("--with-registry-auth", exit_code=1)
            check(f"linux/{FOREIGN}" in output and "nothing was changed" in output, f"{image} is refused: {output}")
        tercet("plan", "--stack", site.stack, site.file(), exit_code=1)

        step("A push is refused, or else the deploy after it")
        site.keys = {"image": registry.build("a", f"{registry.HOST}/pushed:1", "foreign", FOREIGN)}
        lab.run("exec", "a", "tercet", "image", "push", site.keys["image"], exit_codes=(0, 1))
        check(f"linux/{FOREIGN}" in site.deploy(exit_code=1), "the pushed image is refused")

        step("Without the command's check, the nodes refuse it")
        for image in present, pulled:
            site.keys = {"image": image}
            output = site.deploy("--with-registry-auth", "--resolve-image", "never", exit_code=4)
            check(f"linux/{FOREIGN}" in output, f"the update pauses, and names the architecture: {output}")
    check(site.containers(node) == before, "the first container still runs")


@own_lab
def test_expired_login_and_lost_node(site):
    """`release --restore` runs the service, and can roll it back, although the registry refuses the stored login."""
    for version in "12":
        # A stop-first update would bring the image to every node by itself.
        site.keys = {"deploy": {"update_config": {"order": "start-first"}}}
        site.keys["image"] = registry.publish(f"store:{version}", version)[0]
        site.deploy("--with-registry-auth")
    registry.admit("another")
    site.wait_until_served()
    with site.under_writes():
        saved, old = list(site.acknowledged), site.node()
        tercet("backup", "create", site.volume)
        lab.crash(old)
        within(60, "the node is lost", lambda: "service_pinned" in problems(), interval=0.5)
        tercet("release", site.service, "--restore", "--yes", "--timeout", "60s")
        site.wait_until_served(30)
    site.check_writes(expected=saved)
    tercet("rollback", site.service)
    check(tercet("exec", site.service, "sh", "-c", "echo $VERSION").strip() == "1", "the former version runs too")
