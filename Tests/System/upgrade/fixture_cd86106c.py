"""The steps by which cd86106c writes its fixture: those of dd7e7e40, and the resources of feature level 10."""

import cluster
import fixture
import fixture_b186140c as level_8
import fixture_dd7e7e40 as level_9
import fixture_fad56e5 as level_7
import released_edge as edge
import released_shop as shop
from release import RELEASES

RELEASE = RELEASES["cd86106c"]
STACK, VOLUME = "wiki", "wiki/uploads"
BACKUP = {"repository": "/var/backups/tercet", "passphrase_secret": "key", "schedule": "0 4 29 2 *", "drill": "never"}


def start():
    """The shop on three managers and a worker, and a maintenance run that stops at its second node."""
    level_7.start(RELEASE)


def level_8_before_snapshot():
    """An ingress, a certificate, jobs on events, Docker's objects, and a failover."""
    level_8.level_8_before_snapshot(RELEASE)


def deploy_wiki(routes, extensions):
    web = {
        "image": "example/shop:1",
        "user": "0",
        "volumes": ["uploads:/data"],
        "stop_grace_period": "1s",
        "deploy": {"labels": edge.route_labels(routes), "placement": {"constraints": ["node.hostname == a"]}},
    }
    database = {
        "zones": ["a"],
        "password": "throw-away",
        "locale": "de-DE",
        "extensions": extensions,
        "roles": {"reports": {"password": "throw-away"}},
        "backup": BACKUP,
    }
    sections = {
        "configs": {"issuer": edge.issuer_config()},
        "secrets": {"key": {"content": "a throw-away passphrase"}},
        "volumes": {"uploads": {"x-backup": BACKUP | {"database": STACK}}},
        "x-databases": {STACK: database},
    }
    cluster.tercet("deploy", "--stack", STACK, shop.write_stack(STACK, {"web": web}, **sections))


def level_10_before_snapshot():
    """A route, a database with a locale, an extension and a role, and a volume that is restored together with it."""
    deploy_wiki("wiki.shop.test:8080", ["pg_trgm"])
    cluster.tercet("exec", f"{STACK}/web", "sh", "-c", "echo uploaded >/data/note")
    for name in STACK, VOLUME:
        cluster.tercet("backup", "create", name)
    cluster.tercet("backup", "restore", VOLUME, "--in-place", "--confirm", VOLUME)
    shop.wait_until_healthy()


def level_10_after_snapshot():
    """A further route, extension and backup."""
    deploy_wiki("wiki.shop.test:8080,wiki.shop.test/api:8080", ["citext", "pg_trgm"])
    cluster.tercet("backup", "create", VOLUME)


def save():
    """The fixture is saved."""
    level_9.save(RELEASE)


STEPS = [
    start,
    level_9.record_machines,
    level_9.level_9_before_snapshot,
    level_9.replace_data,
    level_7.create_resources,
    level_8_before_snapshot,
    level_10_before_snapshot,
    level_7.before_snapshot,
    fixture.fill_log,
    level_10_after_snapshot,
    level_9.level_9_after_snapshot,
    level_8.level_8_after_snapshot,
    level_7.after_snapshot,
    save,
]
