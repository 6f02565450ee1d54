"""Real Plone sites that keep their data in a volume: recovery on a new cluster, and the way into a managed database."""

import base64
import http.client
import json
import secrets
import subprocess
import threading
from dataclasses import dataclass
from pathlib import Path

import lab
import pytest
from backed_up import meanwhile, repository
from checks import Failure, check, step
from client import text_file, unique_word
from labs import Flavour
from timing import throughout, within
from volume_lab import PORT, Store, keep_export, own_lab, problems, start_zones, tercet

pytestmark = pytest.mark.full

FILES = Path(__file__).with_name("zeo")
IMAGE = "example/plone-backend:1"
PYTHON = "/opt/tercet-site/bin/python"
POSTGRES = "/opt/tercet-postgres-14"
PASSWORD = "the-admin-password"


def start_plone_zones():
    lab.run("up")
    lab.join_network("net")
    for zone in lab.DATA_ZONES:
        lab.run("exec", zone, str(lab.EXAMPLES / "plone/build-images"), "backend")


@dataclass
class WithPloneImage(Flavour):
    needs = ("site",)

    def create(self, resources):
        path = repository(resources)
        start_plone_zones()
        return path


plone_lab = pytest.mark.lab(WithPloneImage(), reusable=False)


def service(*command, volumes=(), **environment):
    """The example's image, with ZEO and this directory's files."""
    packages = next(Path("/opt/tercet-zeo/lib").glob("python*/site-packages"), None)
    check(packages, "ZEO is installed (deploy/install site)")
    settings = {
        "PYTHONPATH": "/app:/packages",
        "ADMIN_PASSWORD": PASSWORD,
        "ZEO_ADDRESS": "zeo:8100",
        "ZODB_CACHE_SIZE": "5000",
        "RELSTORAGE_KEEP_HISTORY": "false",
        "RELSTORAGE_CACHE_LOCAL_MB": "10",
        "RELSTORAGE_BLOB_CACHE_SIZE": "100mb",
    }
    return {
        "image": IMAGE,
        "command": command,
        "environment": settings | environment,
        "volumes": [f"{packages}:/packages:ro", *volumes],
        "configs": [{"source": path.stem, "target": f"/site/{path.name}"} for path in configs()],
    }


def configs():
    return [*sorted(FILES.glob("*.*")), lab.EXAMPLES / "zeo/zodbconvert.conf"]


def backend(configuration, replicas=1, **environment):
    check_page = ["CMD", "wget", "-qO/dev/null", "http://127.0.0.1:8080/Plone"]
    return service(PYTHON, "/site/serve_plone.py", configuration, **environment) | {
        "ports": ["8080:8080"],
        "healthcheck": {"test": check_page, "interval": "5s", "timeout": "30s", "start_period": "10m"},
        "deploy": {"replicas": replicas},
    }


def zeo():
    start = f"mkdir -p /data/filestorage && exec {PYTHON} -m ZEO.runzeo -C /site/zeo.conf"
    return service("sh", "-c", start, volumes=["data:/data"])


def deploy(services, *options, volume=None, **rest):
    file = lab.DIRECTORY / "plone.yml"
    defined = {path.stem: {"file": str(path)} for path in configs()}
    file.write_text(json.dumps({"services": services, "volumes": {"data": volume or {}}, "configs": defined} | rest))
    tercet("deploy", "--stack", "plone", file, *options, seconds=900)


def database(**keys):
    return {"x-databases": {"plone": {"zones": ["a", "b"], "password": "secret", "profile": "relstorage"} | keys}}


class Content:
    """Pages and files, with what each must show. An entry is made when Plone has acknowledged it."""

    def __init__(self):
        self.saved = []

    def call(self, method, path, body=None, accept="application/json"):
        login = base64.b64encode(f"admin:{PASSWORD}".encode()).decode()
        headers = {"Accept": accept, "Content-Type": "application/json", "Authorization": f"Basic {login}"}
        connection = http.client.HTTPConnection(lab.address("a"), 8080, timeout=120)
        connection.request(method, f"/Plone{path}", body and json.dumps(body), headers)
        response = connection.getresponse()
        text = response.read().decode()
        connection.close()
        if response.status >= 300:
            raise Failure(f"{method} {path}: {response.status} {text[:200]}")
        return text

    def add(self):
        page, file, title, text = unique_word(), unique_word(), unique_word(), secrets.token_hex(100_000)
        self.call("POST", "/++api++", {"@type": "Document", "id": page, "title": "New"})
        self.call("PATCH", f"/++api++/{page}", {"title": title})
        self.call("POST", "/++api++", {"@type": "File", "id": file, "title": "File", "file": text_file(text)})
        self.saved += [(f"/{page}", title), (f"/{file}/@@download/file", text)]

    def check(self, count=None):
        expected = self.saved[:count]
        wrong = [path for path, text in expected if text not in self.call("GET", path, accept="*/*")]
        check(expected and not wrong, f"all {len(expected)} pages and files open ({wrong})")

    def check_all_files_open(self):
        """A FileStorage that is ahead of its blobs fails here."""
        found = json.loads(self.call("GET", "/++api++/@search?portal_type=File&b_size=10000"))["items"]
        names = [item["@id"].rpartition("/")[2] for item in found]
        sizes = {len(self.call("GET", f"/{name}/@@download/file", accept="*/*")) for name in names}
        check(sizes == {200_000}, f"each of the site's {len(names)} files has its blob")


def running_containers():
    return [name for zone in lab.DATA_ZONES for name in lab.docker(zone, "ps", "--format", "{{.Names}}").split()]


@plone_lab
def test_zeo_plone_recovered(site):
    """A ZEO Plone is backed up under edits and uploads, and one command brings it back on a new cluster."""
    script = f'found=$$({PYTHON} -m ZODB.scripts.fsrefs /data/filestorage/Data.fs); echo "$$found"; test -z "$$found"'
    fsrefs = ["sh", "-ec", script]
    backup = {"repository": str(site), "passphrase": "some words", "profile": "zodb", "check": fsrefs}
    deploy({"zeo": zeo(), "backend": backend("/site/zope.conf")}, volume={"x-backup": backup})
    content, done = Content(), threading.Event()

    def edit():
        while not done.is_set():
            content.add()

    with meanwhile(edit):
        try:
            within(300, "some content is saved", lambda: len(content.saved) >= 10)
            tercet("backup", "create", "plone/data")
            before = len(content.saved)
            tercet("backup", "create", "plone/data", "--full")
            check(len(content.saved) > before, "edits went on during the backup")
        finally:
            done.set()
    tercet("backup", "verify", "plone/data")
    source = keep_export(site)
    step("All zones lose power, and their disks")
    lab.run("down")
    start_plone_zones()
    tercet("cluster", "recover", *source, seconds=900)
    content.check(before)
    content.check_all_files_open()
    content.add()
    tercet("backup", "create", "plone/data")


@own_lab
def test_recovery_is_repeated(site):
    """A repeated command follows the running recovery, and restores nothing twice."""
    site.rest = {"x-databases": {"shop": {"zones": ["a", "b"], "password": "secret", "backup": dict(site.backup)}}}
    site.deploy()
    site.wait_until_served()
    tercet("db", "psql", "shop", "--", "-c", "CREATE TABLE notes AS SELECT 'kept' AS text")
    for name in "shop", site.volume:
        tercet("backup", "create", name)
    source = keep_export(site.repository)
    lab.run("down")
    start_zones()
    command = [lab.program("tercet"), "cluster", "recover", *source, "--home", lab.DIRECTORY / "cluster/operator"]
    with subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True) as first:
        check(any("restoring database" in line for line in first.stderr), "the recovery has come to the database")
        first.kill()
    check(not running_containers() and "restore_awaited" in problems(), "nothing runs yet, and the status says why")
    tercet("cluster", "recover", *source)
    site.wait_until_served()
    tercet("cluster", "recover", *source)
    site.check_writes()
    check("kept" in tercet("db", "psql", "shop", "--", "-c", "TABLE notes"), "the database is back")


@own_lab
def test_import_waits_for_volume(site):
    """After `cluster import`, two services wait for their volumes. One volume is restored, and one starts over."""
    emptied = Store(site.repository, PORT + 1)
    first_labels = {}
    for store in site, emptied:
        store.deploy()
        store.wait_until_served()
        tercet("backup", "create", store.volume)
        first_labels[store] = store.labels()[0]
    source = keep_export(site.repository)
    lab.run("down")
    start_zones()
    tercet("cluster", "import", *source)
    throughout(5, "neither store starts", lambda: not running_containers())
    status = lab.status()
    check(status["visitors"]["state"] != "ready" and "restore_awaited" in problems(), "the status says so")
    site.restore()
    tercet("backup", "create", emptied.volume, "--start-over")
    emptied.acknowledged.clear()
    for store, label in first_labels.items():
        store.wait_until_served()
        store.check_writes()
        tercet("backup", "create", store.volume)
        check(store.labels()[0] == label, "the old cluster's backup is kept")


def check_survives_a_zone(content):
    content.check()
    within(120, "the database is replicated", lambda: lab.status()["databases"][0]["replicated"], interval=1)
    step("The primary's zone is lost")
    lost = lab.status()["databases"][0]["primary"]
    lab.crash(lost)
    within(60, "the other zone takes over", lambda: lab.status()["databases"][0].get("primary") == lab.other(lost))
    lab.run("start", lost)
    # A new container has no cache of blobs.
    tercet("restart", "plone/backend", seconds=900)
    content.check()


@plone_lab
def test_zeo_into_database(site):
    """The recipe of guide/migrating.md for a ZEO site."""
    deploy({"zeo": zeo(), "backend": backend("/site/zope.conf")})
    content = Content()
    for _ in range(3):
        content.add()
    dsn = {"RELSTORAGE_DSN": "host=db dbname=plone user=plone password=secret"}
    deploy({"zeo": zeo(), "backend": backend("/site/zope.conf", replicas=0, **dsn)}, **database(service="db"))
    tercet("run", "plone/backend", "--", "/opt/tercet-site/bin/zodbconvert", "/site/zodbconvert.conf", seconds=900)
    deploy({"backend": backend("/app/zope.conf", **dsn)}, "--prune", **database(service="db"))
    check_survives_a_zone(content)


@plone_lab
@pytest.mark.needs("postgres14")
def test_postgres_container_into_database(site):
    """The recipe of guide/migrating.md for cookieplone's Postgres 14 container."""
    start = (
        f"export PATH={POSTGRES}/bin:$$PATH PGDATA=/data/pg; initdb -U plone -E UTF8 -A trust &&"
        " echo host all all all trust >>$$PGDATA/pg_hba.conf && echo CREATE DATABASE plone | postgres --single postgres"
        " && exec postgres -h '*' -k /tmp"
    )
    libraries = next(Path("/usr/lib").glob("*-linux-gnu"))
    mounts = ["data:/data", f"{POSTGRES}:{POSTGRES}:ro", f"{libraries}:{libraries}:ro"]
    old = service("sh", "-c", start, volumes=mounts)
    dsn = {"RELSTORAGE_DSN": "host=db dbname=plone user=plone password=secret"}
    deploy({"db": old, "backend": backend("/app/zope.conf", **dsn)})
    content = Content()
    for _ in range(3):
        content.add()
    deploy({"db": old, "backend": backend("/app/zope.conf", replicas=0, **dsn)}, **database())
    dump = f"tercet exec plone/db -- {POSTGRES}/bin/pg_dump -h /tmp -U plone -Fc plone >{site}/plone.dump"
    lab.run("exec", "c", "sh", "-ec", dump)
    tercet("db", "import", "plone", site / "plone.dump")
    tercet("scale", "plone/db=0")
    deploy({"db": old, "backend": backend("/app/zope.conf", **dsn)}, "--prune", **database(service="db"))
    check_survives_a_zone(content)
