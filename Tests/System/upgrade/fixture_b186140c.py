"""The steps by which b186140c writes its fixture: those of fad56e5, and the resources of feature level 8."""

import cluster
import fixture_fad56e5 as level_7
import lab
import released_edge as edge
import released_resources as office
import released_shop as shop
from checks import check
from fixture import api, fill_log
from release import RELEASES
from sessions import NAME
from timing import within

RELEASE = RELEASES["b186140c"]


def start():
    """The shop on three managers and a worker, and a maintenance run that stops at its second node."""
    level_7.start(RELEASE)


def level_8_before_snapshot(release=RELEASE):
    """An ingress, a certificate, jobs on events, Docker's objects, and a failover."""
    edge.deploy(release)
    edge.create_with_docker()
    cluster.tercet("run", "--entrypoint", "busybox", f"{office.STACK}/reader", "--", "true")
    fail_over()


def fail_over():
    """Only Postgres hangs, so that the tasks stay where they are."""
    old = cluster.database()["primary"]
    lab.run("postgres", old, "freeze")
    within(60, "the secondary is promoted", lambda: cluster.database().get("primary") == lab.other(old), interval=0.5)
    lab.run("postgres", old, "thaw")
    cluster.wait_until_replicated(120)


def level_8_after_snapshot():
    """One more change of each of these, and a restart, a pause and a copy of the database."""
    edge.renew()
    edge.move()
    edge.docker("service", "update", "--detach", "--label-add", "edited=after", edge.SOLO)
    edge.docker("config", "create", "--label", "made=after", "notes", shop.FILE)
    edge.docker("create", "--name", "second", "--network", edge.NETWORK, "example/shop:1")
    cluster.tercet("db", "restart", NAME)
    cluster.tercet("db", "pause", NAME)
    cluster.tercet("db", "resume", NAME)
    cluster.tercet("db", "reinit", NAME, cluster.database()["secondary"])
    cluster.wait_until_replicated(120)


def save(release=RELEASE):
    """The fixture is saved."""
    check(api("export?sealed=1").get("sealed"), "a manager seals the export")
    level_7.save(release)


STEPS = [
    start,
    level_7.create_resources,
    level_8_before_snapshot,
    level_7.before_snapshot,
    fill_log,
    level_8_after_snapshot,
    level_7.after_snapshot,
    save,
]
