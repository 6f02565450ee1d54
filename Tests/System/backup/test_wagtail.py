"""Wagtail's own project template, with the worker of django-tasks. Needs 'deploy/install wagtail'."""

import json
import re
import subprocess
from urllib.parse import urlencode

import lab
import pytest
from checks import check, step, wait_until
from routed_sites import ROOT, Visitor, issuer_override, visit, visiting
from volume_lab import keep_export, own_lab, start_zones, tercet

pytestmark = pytest.mark.full

HOST, PACKAGES = "cms.test", "/opt/tercet-wagtail"
MANAGE = f"{PACKAGES}/bin/python manage.py"

SETTINGS = """
from .base import INSTALLED_APPS, STORAGES
SECRET_KEY, ALLOWED_HOSTS, MEDIA_ROOT = "lab", ["cms.test"], "/media"
SECURE_PROXY_SSL_HEADER = ("HTTP_X_FORWARDED_PROTO", "https")
DATABASES = {"default": {"ENGINE": "django.db.backends.postgresql", "HOST": "db", "NAME": "cms", "USER": "cms",
                         "PASSWORD": "secret", "CONN_MAX_AGE": 600, "CONN_HEALTH_CHECKS": True}}
INSTALLED_APPS += ["django_tasks", "django_tasks.backends.database"]
TASKS = {"default": {"BACKEND": "django_tasks.backends.database.DatabaseBackend"}}
STORAGES["staticfiles"]["BACKEND"] = "django.contrib.staticfiles.storage.StaticFilesStorage"
WAGTAIL_ENABLE_UPDATE_CHECK, WAGTAIL_GRAVATAR_PROVIDER_URL = False, None
"""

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

# Version 2 shows a new column of the home page.
BUILD = f"""
mkdir project && cd project && {PACKAGES}/bin/wagtail start cms . && cat >cms/settings/local.py
mkdir tmp && ln -s usr/bin usr/lib usr/lib64 . && tar cf ../1.tar .
sed -i 's/^    pass$/    motto = models.TextField(db_default="migrated")/' home/models.py
echo '{{{{ page.motto }}}}' >home/templates/home/home_page.html
{MANAGE} makemigrations home --settings cms.settings.base --skip-checks && tar cf ../2.tar .
"""


def import_images(directory):
    for zone in lab.DATA_ZONES:
        for version in 1, 2:
            lab.docker(zone, "import", f"{directory}/{version}.tar", f"example/cms:{version}")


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
    """Uses Wagtail's admin. Its check of the origin needs the visitor's host and scheme."""

    def __init__(self, root):
        self.root, self.documents, token = root, {}, "t" * 32
        self.headers = {"Cookie": f"csrftoken={token}", "X-CSRFToken": token, "Origin": f"https://{HOST}"}
        form = urlencode({"username": "admin", "password": "secret"})
        cookie = self.post("/admin/login/", "application/x-www-form-urlencoded", form, 302).headers["set-cookie"]
        self.headers["Cookie"] += "; " + re.search(r"sessionid=\w+", cookie)[0]

    def post(self, path, kind, body, expect=200):
        headers = self.headers | {"Content-Type": kind}
        return visit(HOST, path, home(), self.root, method="POST", body=body.encode(), headers=headers, expect=expect)

    def upload(self, name):
        """Also checks the worker, and all earlier uploads."""
        done = count_tasks("true")
        form = f'--x\r\nContent-Disposition: form-data; name="files[]"; filename="{name}.txt"\r\n\r\n{name}\r\n--x--'
        answer = self.post("/admin/documents/multiple/add/", "multipart/form-data; boundary=x", form)
        self.documents[name] = f"/documents/{json.loads(answer.text)['doc_id']}/{name}.txt"
        wait_until("the worker has indexed it", lambda: count_tasks("status = 'SUCCEEDED'") > done)
        found = [visit(HOST, path, home(), self.root).text for path in self.documents.values()]
        check(found == list(self.documents), f"every upload is served: {found}")


@own_lab
def test_wagtail(site):
    """A route, a migration, a switchover, a drain, the loss of a zone, and then of all."""
    directory = site.repository
    (directory / "key").write_text(site.passphrase)
    subprocess.run(["sh", "-ec", BUILD], cwd=directory, input=SETTINGS, text=True, check=True)
    import_images(directory)
    lab.run("issuer", "up")
    (directory / "root.pem").write_bytes(ROOT.read_bytes())
    deploy(directory, 1)
    tercet("exec", "cms/web", "--", *f"{MANAGE} createsuperuser --noinput --username admin --email a@cms.test".split())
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
