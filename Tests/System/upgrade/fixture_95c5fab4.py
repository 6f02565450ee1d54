"""The steps by which 95c5fab4 writes its fixture: those of cd86106c, and the resources of feature level 11."""

import json
import shutil
from pathlib import Path

import cluster
import fixture
import fixture_b186140c as level_8
import fixture_cd86106c as level_10
import fixture_dd7e7e40 as level_9
import fixture_fad56e5 as level_7
import lab
import released_edge as edge
import released_exports as exports
import released_resources as office
import released_shop as shop
from checks import check
from fixture import api
from release import RELEASES
from released_tickets import ALIAS, HOST, STACK, Tickets, routed_service, service
from timing import within

RELEASE = RELEASES["95c5fab4"]
LATE_HOST = "late.shop.test"
# Nothing listens there, so no alert leaves its zone.
RECEIVER = "127.0.0.1:9"
FAILING = {"entrypoint": ["/bin/sh", "-c", "exit 1"]}

tickets = Tickets()


def recover_empty_cluster(release=RELEASE):
    """Only a cluster without stacks can be a rehearsal, so the new one recovers from its own export."""
    shop.start_empty(release)
    exports.enable()
    cluster.tercet("cluster", "recover", "--from", exports.REPOSITORY, *exports.PASSPHRASE_OPTION)
    check(api("status").get("rehearsal"), "the cluster is a rehearsal")
    cluster.tercet("cluster", "confirm")
    # An export after each of the next steps would only lengthen the log.
    cluster.tercet("cluster", "backup", "disable")


def start():
    """The shop on three managers and a worker, and a maintenance run that stops at its second node."""
    shop.deploy()
    level_7.fail_maintenance()


def level_8_before_snapshot():
    """An ingress, a certificate, jobs on events, Docker's objects, and a failover."""
    level_8.level_8_before_snapshot(RELEASE)


def wait_for(summary):
    def is_recorded():
        return any(summary in each["summary"] for each in shop.history())

    within(90, f"the history says '{summary}'", is_recorded, interval=1)


def create_tickets():
    """A route with options, a port on one address, a second login, a replaced password, and two refused rollbacks."""
    tickets.services["archive"] = service(volumes=["files:/data"])
    tickets.services["reader"] = service(volumes=["files:/data:ro"])
    tickets.services["reports"] = service()
    tickets.create()
    tickets.password = "the-next-throw-away"
    tickets.services["reader"] = service("b")
    tickets.deploy()
    for name, reason in ("mailer", "no longer accepts"), ("reader", "separate, empty"):
        message = cluster.tercet("rollback", f"{STACK}/{name}", exit_codes=(1,)).stderr
        check(reason in message, f"the rollback is refused: {message.strip()}")
    cluster.tercet("db", "adopt", STACK, exit_codes=(1,))


def add_late_host():
    """A host's order fails until its name leads to the cluster."""
    lab.run("issuer", "point", "c")
    tickets.services["web"] = routed_service(HOST, ALIAS, LATE_HOST)
    tickets.deploy("--detach")
    wait_for(f"{LATE_HOST}: the order failed")
    lab.run("issuer", "point", "a")
    # The managers reach no name server. Each zone has its own /etc.
    for zone in "abc":
        lab.run("exec", zone, "sh", "-c", f"echo {lab.address('a')} {LATE_HOST} >>/etc/hosts")
    wait_for("its domains lead to the cluster")
    within(90, "it is issued", lambda: edge.certificate(f"{STACK}/{LATE_HOST}")["state"] == "issued", interval=1)


def level_11_before_snapshot():
    """A key with an end, every setting, the cluster's backup, a spare certificate, a handover and a paused rollout."""
    grant = "--role", "deployer", "--stack", office.STACK
    shop.join("ci-second", shop.answer("operator", "add", "ci", *grant, "--expires", "400d")["token"])
    exports.change_settings(
        tolerance="2s",
        webhook=f"http://{RECEIVER}/throw-away",
        sentry=f"http://throw-away@{RECEIVER}/1",
        heartbeat=f"http://{RECEIVER}/heartbeat",
        mailServer=f"smtp://{RECEIVER}",
        mailUser="tercet@shop.test",
        mailPassword="throw-away-mail",
        mailFrom="cluster@shop.test",
        mailTo="admin@shop.test",
        accessLog="stdout",
        trustedProxies="127.0.0.0/8,192.0.2.0/24",
        proxyProtocolFrom="192.0.2.5",
    )
    # No node fits the renamed service, so `web` keeps its routes.
    del tickets.services["web"]
    tickets.services["front"] = routed_service(HOST, ALIAS, node="missing")
    tickets.services["reports"] = service(**FAILING)
    tickets.deploy("--prune", "--detach")
    within(90, "the update of reports is paused", lambda: rollout("reports")["phase"] == "paused", interval=1)
    exports.enable("--retention", "2")
    cluster.tercet("cluster", "backup", "verify")


def rollout(name):
    return next(each for each in api("services")["services"] if each["name"] == f"{STACK}/{name}")["rollout"]


def fill_log():
    """A large stack comes and goes until a snapshot is due, and manager c is cut off until it has made one."""
    fixture.make_snapshot_due()
    # The snapshot needs 5 s without an entry, and each of the four databases records its position every 10 s.
    lab.run("cut", "c", "--for", "7")
    fixture.wait_for_snapshot()


def level_11_after_snapshot():
    """The handover and the rollout end, a failed update takes a password back, and a key and settings change."""
    tickets.services |= {"front": routed_service(HOST, ALIAS), "reports": service(image="example/shop:2")}
    tickets.deploy("--prune")
    tickets.password, tickets.services["mailer"] = "the-failed-throw-away", FAILING
    tickets.deploy(exit_code=3)
    (operator,) = [each for each in api("access")["operators"] if each["name"] == "ci"]
    (key,) = [each["id"] for each in operator["certificates"] if each["untilRevoked"]]
    cluster.tercet("operator", "revoke", "ci", "--key", key)
    exports.change_settings(tolerance="1s", accessLog="")


def save(release=RELEASE):
    """The fixture is saved."""
    exports.wait_until_stored()
    # These two take longer than the log rests.
    exports.seal()
    listed = exports.listed()
    level_9.save(release)
    target = fixture.directory(release)
    backup = json.loads((target / "status.json").read_text())["clusterBackup"]
    is_last = backup["lastBackup"]["startedMilliseconds"] == listed[-1]["startedMilliseconds"]
    check(is_last and "pendingSinceMilliseconds" not in backup, "the newest export still has every change")
    (target / "exports.json").write_text(json.dumps(listed, indent=1, sort_keys=True) + "\n")
    shutil.copyfile(exports.SEALED, target / "sealed.export")
    shutil.copyfile(exports.PASSPHRASE_FILE, target / "throw-away-keys/passphrase.txt")
    repository = lab.DIRECTORY / "backups/tercet/_cluster"
    # Git keeps no empty directories, and restic reads the repository without them.
    for file in filter(Path.is_file, repository.rglob("*")):
        copy = target / "repository/_cluster" / file.relative_to(repository)
        copy.parent.mkdir(parents=True, exist_ok=True)
        shutil.copyfile(file, copy)
    fixture.check_contents(release, target)


STEPS = [
    recover_empty_cluster,
    start,
    level_9.record_machines,
    level_9.level_9_before_snapshot,
    level_9.replace_data,
    level_7.create_resources,
    level_8_before_snapshot,
    level_10.level_10_before_snapshot,
    create_tickets,
    add_late_host,
    level_7.before_snapshot,
    level_11_before_snapshot,
    fill_log,
    level_11_after_snapshot,
    level_10.level_10_after_snapshot,
    level_9.level_9_after_snapshot,
    level_8.level_8_after_snapshot,
    level_7.after_snapshot,
    save,
]
