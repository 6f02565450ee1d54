"""The resources of feature level 9 that a release creates, and the checks that they outlive the upgrade."""

import json

import cluster
import lab
import released_edge as edge
import released_shop as shop
from checks import check
from sessions import NAME

STACK = "store"
SERVICE, VOLUME = f"{STACK}/files", f"{STACK}/data"
NOTE = "backed up by the release"

SECTIONS = {
    "networks": {"back": {"internal": True}},
    "secrets": {"key": {"content": "a throw-away passphrase"}},
    "configs": {"page": {"content": "{{ .Service.Name }}", "template_driver": "golang"}},
    "volumes": {
        "data": {
            "x-backup": {
                "repository": "/var/backups/tercet",
                "passphrase_secret": "key",
                "schedule": "0 4 29 2 *",
                "drill": "never",
                "check": ["busybox", "test", "-s", "/data/note"],
            }
        }
    },
}


def deploy(version):
    common = {"networks": ["back"], "stop_grace_period": "1s"}
    commands = {f"tercet.{stage}-update": "busybox true" for stage in ("before", "after")}
    files = {
        "image": "example/shop:1",
        "user": "0",
        "volumes": ["data:/data"],
        "deploy": {"placement": {"constraints": ["node.role == manager"]}},
    }
    web = {
        "image": f"example/shop:{version}",
        "configs": ["page"],
        "deploy": {"labels": commands, "update_config": {"monitor": "1s"}},
    }
    services = {"files": common | files, "web": common | web}
    cluster.tercet("deploy", "--stack", STACK, shop.write_stack(STACK, services, **SECTIONS))


def create():
    """A volume with a backup, a drill and a move; update commands, a template and an internal network."""
    deploy(1)
    write(NOTE)
    cluster.tercet("backup", "create", VOLUME)
    cluster.tercet("backup", "verify", VOLUME)
    move()


def write(text):
    cluster.tercet("exec", SERVICE, "sh", "-c", f"printf '{text}' >/data/note")


def read(service=SERVICE, path="/data/note"):
    return cluster.tercet("exec", service, "busybox", "cat", path).stdout


def holder():
    return next(each for each in shop.answer("status")["volumes"] if each["name"] == VOLUME)["nodes"][0]


def move():
    target, note = lab.other(holder()), read()
    cluster.tercet("move", SERVICE, target)
    check(holder() == target and read() == note, f"the volume has moved to {target}")


def restore(*options):
    write("written later")
    cluster.tercet("backup", "restore", VOLUME, "--in-place", "--confirm", VOLUME, *options)
    shop.wait_until_healthy()
    check(read() == NOTE, "the release's backup of the volume restores")


def backups(name):
    """With the values of their tags or annotations."""
    keys = "label", "stanza", "cluster", "own", "passedDrill"
    return [{key: each.get(key) for key in keys} for each in shop.lines("backup", "ls", name)]


def swarm_document():
    return json.loads(edge.docker("service", "inspect", edge.SOLO))[0]["Spec"]


def query(database, statement, *options):
    return cluster.tercet("db", "psql", database, *options, "--", "--no-psqlrc", "-Atc", statement).stdout.strip()


class Store:
    backups = None

    def create(self):
        create()
        query(NAME, f"CREATE TABLE released AS SELECT '{NOTE}' AS note")
        shop.back_up()
        cluster.tercet("backup", "verify", NAME)
        self.backups = {name: backups(name) for name in (NAME, VOLUME)}
        for name, listed in self.backups.items():
            check(any(all(each.values()) for each in listed), f"a backup of {name} names its cluster and its drill")
        self.document = swarm_document()

    def check(self):
        for name, listed in self.backups.items():
            # Each switchover is followed by a further backup.
            found = backups(name)
            changed = [each for each in listed if each not in found]
            check(not changed, f"the backups of {name} are listed as the release listed them {changed or ''}")
        check(swarm_document() == self.document, "Docker's client reads the service that it wrote")
        write("backed up after the upgrade")
        cluster.tercet("backup", "create", VOLUME)
        check(len({each["stanza"] for each in backups(VOLUME)}) == 1, "a new backup continues the volume's history")
        restore("--backup", self.backups[VOLUME][0]["label"])
        move()
        self.check_update()
        self.check_database()

    def check_update(self):
        deploy(2)
        for stage in "before", "after":
            runs = shop.lines("job", "history", f"{STACK}/web-{stage}-update")
            check([each["state"] for each in runs] == ["succeeded"] * 2, f"the command {stage} an update runs again")
        check(read(f"{STACK}/web", "/page") == f"{STACK}_web", "the new task has its rendered template")
        (network,) = json.loads(edge.docker("network", "inspect", f"{STACK}_back"))
        check(network["Internal"], "its network is still internal")

    def check_database(self):
        label = next(each["label"] for each in self.backups[NAME] if each["passedDrill"])
        cluster.tercet("backup", "restore", NAME, "--backup", label, "--into", "earlier")
        check(query("earlier", "SELECT note FROM released") == NOTE, "the release's backup of the database restores")
        cluster.tercet("db", "remove", "earlier", "--confirm", "earlier")
