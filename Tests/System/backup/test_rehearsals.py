"""A cluster that was recovered from a repository leaves the live one alone, until an admin confirms it."""

import threading
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import lab
import pytest
from checks import check, step
from timing import throughout, within
from volume_lab import enable_cluster_backup, fails, faults, keep_export, own_lab, shell, start_zones, tercet
from volume_stacks import IMAGE

pytestmark = pytest.mark.full

RECEIVER = lab.address("c"), 9100
# It is not a node, as a payment provider is not.
OUTSIDE = lab.host(2), 9101
URL = "http://{}:{}".format(*RECEIVER)


@contextmanager
def receiver(network="c", address=RECEIVER):
    """Listens in that network, and yields the list of the paths that were requested."""
    paths = []

    class Handler(BaseHTTPRequestHandler):
        def do_GET(self):
            self.rfile.read(int(self.headers.get("content-length", 0)))
            paths.append(self.path.partition("?")[0])
            self.send_response(204)
            self.end_headers()

        do_POST = do_GET

        def log_message(self, *_):
            pass

    with lab.restoring_network():
        lab.join_network(network)
        server = ThreadingHTTPServer(address, Handler)
    with server:
        threading.Thread(target=server.serve_forever).start()
        try:
            yield paths
        finally:
            server.shutdown()


def content(directory):
    """The directories' times also show a lock that has come and gone."""
    return set(shell(directory, "find . -printf '%p %C@\\n'; find . -type f -exec sha256sum {} +").splitlines())


def psql(statement, database="shop"):
    return tercet("db", "psql", database, "--", "-Atc", statement)


def job(path, labels):
    deploy = {"replicas": 0, "restart_policy": {"condition": "none"}, "labels": labels}
    return {"image": IMAGE, "command": ["sh", "-c", f"wget -O- {URL}/{path}; true"], "deploy": deploy}


def deploy_live_site(site):
    uptime = {"url": f"http://{lab.address('a')}:7480/metrics", "push": f"{URL}/push", "interval": "5s"}
    site.keys = {"deploy": {"labels": {f"tercet.uptime.home.{key}": value for key, value in uptime.items()}}}
    site.rest = {
        "x-databases": {"shop": {"zones": ["a", "b"], "password": "secret", "backup": dict(site.backup)}},
        "x-ingress": {},
        "services": {
            "mail": job("scheduled", {"swarm.cronjob.enable": "true", "swarm.cronjob.schedule": "*/20 * * * * *"}),
            "route": job("provider", {"tercet.job.after-ingress-move": "true"}),
        },
    }
    site.deploy(database="shop")
    site.wait_until_served()
    psql("CREATE TABLE notes AS SELECT 'live' AS text")
    tercet("backup", "create", site.volume)
    tercet("cluster", "settings", f"webhook={URL}/alert", f"heartbeat={URL}/heartbeat")


@own_lab
def test_rehearsal_changes_nothing(site):
    """The repositories stay the same byte for byte, and nobody is called. One command then starts everything."""
    with receiver():
        deploy_live_site(site)
        recover = "cluster", "recover", "--from", site.repository, *enable_cluster_backup(site.repository)
    lab.run("down")
    before = content(site.repository)
    start_zones()
    with receiver() as calls:
        check("tercet cluster confirm" in tercet(*recover, "--timeout", "90s"), "the recovery names the confirmation")
        site.wait_until_served()
        site.check_writes()
        within(40, "the status has one problem", lambda: faults() == {"recovery_unconfirmed"}, interval=1)

        step("The rehearsal takes writes, drills, a deploy and a switchover, and loses a manager")
        psql("INSERT INTO notes VALUES ('rehearsed')")
        for name in "shop", site.volume:
            fails("tercet cluster confirm", "backup", "create", name)
            tercet("backup", "verify", name)
        fails("tercet cluster confirm", "cluster", "backup", "create")
        fails("tercet cluster confirm", "alert", "test")
        site.deploy()
        tercet("db", "promote", "shop")
        lab.run("kill", "c")
        throughout(35, "nobody is called, also once a first backup is due", lambda: not calls)
        lab.run("start", "c")
        check(not list(lab.DIRECTORY.glob("b/postgres/shop/data/pg_wal/archive_status/*.ready")), "no WAL waits")
        changes = content(site.repository) ^ before
        check(not changes, f"the repositories are unchanged {sorted(changes)[:5]}")

        step("An admin confirms the recovery")
        tercet("cluster", "confirm", "--timeout", "120s")
        check("lastGoodBackup" in lab.status()["clusterBackup"], "the cluster has stored its export")
        expected = {"/heartbeat", "/push", "/scheduled", "/provider"}
        within(40, "the heartbeats and the jobs have begun", lambda: expected <= set(calls))
        tercet("alert", "test")
        psql("INSERT INTO notes VALUES ('confirmed')")
        tercet("backup", "restore", "shop", "--into", "proof")
        check(psql("TABLE notes", "proof").split() == ["live", "rehearsed", "confirmed"], "a restore has every row")
        tercet("backup", "verify", site.volume)


@own_lab
def test_rehearsal_reaches_no_outside_host(site):
    """A service has the live secrets, so it calls nobody until the confirmation. It still reaches the nodes."""
    get = "busybox timeout 2 wget -O-"
    calling = f"while busybox sleep 1; do {get} http://{OUTSIDE[0]}:{OUTSIDE[1]}/pay; {get} {URL}/node; done"
    site.rest = {"services": {"shop": {"image": IMAGE, "command": ["sh", "-c", calling], "init": True}}}
    site.deploy()
    site.wait_until_served()
    tercet("backup", "create", site.volume)
    recover = "cluster", "recover", "--from", site.repository, *enable_cluster_backup(site.repository)
    lab.run("down")
    start_zones()
    with receiver() as inside, receiver("net", OUTSIDE) as outside:
        tercet(*recover, "--timeout", "90s")
        site.wait_until_served()
        within(30, "the service has tried three times", lambda: len(inside) >= 3)
        check(not outside, f"no call has left the cluster {outside}")
        tercet("cluster", "confirm", "--timeout", "120s")
        within(20, "the calls begin", lambda: outside)


@own_lab
def test_import_starts_no_job_on_an_empty_database(site):
    """The stack waits for `cluster resume`, and its database can be restored meanwhile."""
    every_second = {"swarm.cronjob.enable": "true", "swarm.cronjob.schedule": "* * * * * *"}
    site.rest = {
        "x-databases": {"shop": {"zones": ["a", "b"], "password": "secret", "backup": dict(site.backup)}},
        "services": {"dump": job("dump", every_second)},
    }
    site.deploy()
    psql("CREATE TABLE notes AS SELECT 'live' AS text")
    for name in "shop", site.volume:
        tercet("backup", "create", name)
    source = keep_export(site.repository)
    lab.run("down")
    start_zones()
    with receiver() as calls:
        output = tercet("cluster", "import", *source)
        within(60, "the empty database has a primary", lambda: lab.status()["databases"][0].get("primary"))
        throughout(8, "the job does not run", lambda: not calls)
        check(f"tercet cluster resume {site.stack}" in output, f"the import names the next step: {output}")
        tercet("backup", "restore", "shop", "--in-place", "--confirm", "shop")
        check(psql("TABLE notes").split() == ["live"] and not calls, "the data is back before any run")
        tercet("cluster", "resume", site.stack)
        within(30, "the job runs", lambda: calls)
