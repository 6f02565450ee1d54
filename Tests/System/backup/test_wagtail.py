"""Wagtail's own project template, with the worker of django-tasks. Needs 'deploy/install wagtail'."""

import lab
import pytest
from checks import check, step, wait_until
from routed_sites import ROOT, Visitor, issuer_override, visit, visiting
from volume_lab import keep_export, own_lab, start_zones, tercet
from wagtail_project import HOST, MANAGE, PACKAGES, Admin, build_images, import_images

pytestmark = pytest.mark.full

# The containers get Python and its packages from the machine.
STACK = """
x-app: &app
  image: example/cms:{version}
  environment: [DJANGO_SETTINGS_MODULE=cms.settings.production, DJANGO_SUPERUSER_PASSWORD=secret]
  volumes: [media:/media, /usr:/usr:ro, {packages}:{packages}:ro]
x-backups: &backups {{repository: {directory}, passphrase_secret: key, schedule: "@yearly", drill: never}}
services:
  web:
    <<: *app
    command: {packages}/bin/gunicorn --preload --bind :8000 --threads 4 cms.wsgi
    healthcheck: {{test: [CMD, bash, -c, ": </dev/tcp/127.0.0.1/8000"], interval: 2s, start_period: 2m}}
    deploy:
      update_config: {{order: start-first}}
      labels: {{tercet.route: "cms.test:8000", tercet.before-update: {manage} migrate}}
  worker:
    <<: *app
    command: {manage} db_worker --interval 0.2
x-databases:
  cms: {{zones: [a, b], service: db, password: secret, backup: *backups}}
volumes:
  media: {{x-backup: {{<<: *backups, database: cms}}}}
secrets:
  key: {{file: {directory}/key}}
"""


def deploy(directory, version):
    file = directory / "stack.yml"
    file.write_text(STACK.format(version=version, directory=directory, packages=PACKAGES, manage=MANAGE))
    tercet("deploy", "--stack", "cms", "-c", file, "-c", issuer_override("web"))


def home():
    return lab.status()["volumes"][0]["nodes"][0]


def make_primary(zone):
    wait_until("the database is replicated", lambda: lab.status()["databases"][0]["replicated"])
    if lab.status()["databases"][0]["primary"] != zone:
        tercet("db", "promote", "cms")


def count_tasks(condition):
    query = f"SELECT count(*) FROM django_tasks_database_dbtaskresult WHERE {condition}"
    return int(lab.tercet("db", "psql", "cms", "--", "--no-psqlrc", "-Atc", query))


class Editor:
    def __init__(self, root):
        self.root, self.documents = root, {}
        self.admin = Admin(root, home())

    def upload(self, name):
        """Also checks the worker, and all earlier uploads."""
        done = count_tasks("true")
        self.documents[name] = self.admin.upload(home(), name, text=name)
        wait_until("the worker has indexed it", lambda: count_tasks("status = 'SUCCEEDED'") > done)
        found = [visit(HOST, path, home(), self.root).text for path in self.documents.values()]
        check(found == list(self.documents), f"every upload is served: {found}")


@own_lab
def test_wagtail(site):
    """A route, a migration, a switchover, a drain, the loss of a zone, and then of all."""
    directory = site.repository
    (directory / "key").write_text(site.passphrase)
    build_images(directory)
    lab.run("issuer", "up")
    (directory / "root.pem").write_bytes(ROOT.read_bytes())
    deploy(directory, 1)
    editor = Editor(directory / "root.pem")
    editor.upload("first")
    # The recovery replays all that follows.
    wait_until("the database is backed up", lambda: "lastGoodBackup" in lab.status()["databases"][0]["backup"], 180)

    step("a migration and a switchover")
    with visiting(HOST, kinds=(Visitor,), pause=0.3):
        deploy(directory, 2)
        check(visit(HOST).text == "migrated\n", "the page has the new column")
        make_primary("b")
        editor.upload("switched")
    log = tercet("logs", "cms/worker")
    check("Traceback" not in log, f"the worker has never crashed{log[-2000:] if 'Traceback' in log else ''}")

    step("a drain of the node with the uploads")
    drained = home()
    make_primary(drained)
    tercet("node", "drain", drained, "--move-volumes")
    check(home() != drained, "the uploads have moved")
    editor.upload("drained")
    tercet("node", "activate", drained)

    step("the loss of the primary's zone")
    make_primary(drained)
    wait_until("the database is replicated", lambda: lab.status()["databases"][0]["replicated"])
    lab.crash(drained)
    wait_until("the site is served", lambda: visit(HOST, at=lab.other(drained)), 30)
    editor.upload("alone")

    step("the loss of all zones")
    wait_until("the uploads are backed up", lambda: tercet("backup", "create", "cms/media"))
    export = keep_export(directory)
    lab.run("down")
    start_zones()
    import_images(directory)
    tercet("cluster", "recover", *export)
    editor.upload("recovered")
