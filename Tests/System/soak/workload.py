"""A year of a site's work, in rounds of equal content."""

import json
import threading
import time
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from functools import partial

import lab
import soak_stacks as stacks
from checks import Failure, say, wait_until
from routed_sites import visit
from shop_cluster import fetch
from soak_clients import Pool, receiver
from soak_stacks import DATABASE, HOST, JOBS, REPORTS, UPLOADS
from soak_uploads import Uploads
from timing import throughout
from tls_proxy import issuer, renew

UPDATED_STACKS = 3
UPDATES = 8
RUNS = 13
BACKUPS = 3
PURGES = 25_000
PURGES_AT_ONCE = 5_000
# An operation may be refused while the cluster's own is under way, such as the backup after a failover.
PATIENCE_SECONDS = 300


def tercet(*arguments):
    return lab.tercet_outside(*arguments, "--timeout", "90s")


def write(name, stack):
    file = lab.DIRECTORY / f"soak-{name.partition('-')[0]}.yml"
    file.write_text(json.dumps(stack))
    return str(file)


def deploy(name, stack):
    tercet("deploy", "--stack", name, write(name, stack))


def build_and_deploy(name, stack):
    """With the classic builder in zone a, because nothing prunes BuildKit's cache."""
    command = ["env", "DOCKER_BUILDKIT=0", "tercet", "deploy", "--build", "--timeout", "90s"]
    lab.run("exec", "a", *command, "--stack", name, write(name, stack))


def remove(name):
    if name in lab.status()["stacks"]:
        lab.tercet_outside("remove", "--yes", name)


def delete_volume(name):
    """Tercet leaves that to the operator. Docker refuses until the stack's container is gone."""
    return all(lab.docker(zone, "volume", "rm", "--force", name) for zone in lab.DATA_ZONES)


def get(zone, port, path):
    status = fetch(zone, port, path)[0]
    if status != 200:
        raise Failure(f"GET {path} in zone {zone}: status {status}")


def database():
    return lab.status()["databases"][0]


def is_settled():
    status = lab.status()
    unsettled = [
        *(each["name"] for each in status["nodes"] if each["health"] != "ready"),
        *(each["name"] for each in status["services"] if not each["converged"]),
        *(each["summary"] for each in status["databases"] if not each["replicated"]),
        *(f"cache {each['name']}" for each in status["caches"] if each.get("lag") != 0),
        *(["the export"] if "pendingSinceMilliseconds" in status["clusterBackup"] else []),
    ]
    if unsettled:
        raise Failure(", ".join(unsettled))
    return True


class Workload:
    def __init__(self, resources):
        """`resources` is an ExitStack, which ends the receiver and the pooled connections."""
        self.counts = Counter()
        self.lock = threading.Lock()
        self.issuer = issuer("ACME_DIRECTORY")
        self.pools = [resources.enter_context(closing(Pool(zone))) for zone in lab.DATA_ZONES]
        self.uploads = Uploads(self.count)
        url = resources.enter_context(receiver(self.count))
        lab.tercet_outside("cluster", "settings", f"webhook={url}/hook", f"heartbeat={url}/heartbeat")
        self.do("deploys", deploy, "jobs", stacks.jobs_stack())
        self.do("deploys", deploy, "echo", stacks.echo_stack())
        self.release(-1)
        wait_until("the site has its certificate", lambda: visit(HOST), PATIENCE_SECONDS)

    def run_round(self, number):
        """Its content repeats every ten rounds. The failover follows the other work, which it would make fail."""
        began = time.monotonic()
        lanes = [
            *(partial(self.update, stack) for stack in range(UPDATED_STACKS)),
            *(partial(self.run_job, job) for job in range(JOBS)),
            self.review,
            self.release_and_renew,
            self.use_shared_volumes,
            self.back_up,
            self.purge,
            self.visit,
        ]
        with ThreadPoolExecutor(len(lanes)) as pool:
            for future in [pool.submit(lane, number) for lane in lanes]:
                future.result()
        self.do("uses of the pools", self.use_pools, began)
        self.do("alert tests", lab.tercet_outside, "alert", "test")
        if number % 5 == 1:
            self.fail_over()
        elif number % 5 == 3:
            self.do("switchovers", tercet, "promote", DATABASE)
        wait_until("the cluster has settled", is_settled, seconds=PATIENCE_SECONDS)
        # The nodes would do that after a day.
        self.do("prunes of images", lab.tercet_outside, "image", "prune")

    def count(self, name, number=1):
        with self.lock:
            self.counts[name] += number

    def do(self, name, operation, *arguments):
        """Counts the operation once it has succeeded."""
        try:
            operation(*arguments)
        except Failure as failure:
            say(f"one of the {name} is repeated: {failure}")
            self.count("repeated operations")
            wait_until("it succeeds", lambda: operation(*arguments) or True, PATIENCE_SECONDS)
        self.count(name)

    def update(self, stack, number):
        for version in range(number * UPDATES, (number + 1) * UPDATES):
            self.do("deploys", deploy, f"app{stack}", stacks.web_stack(version, 9000 + 10 * stack + number % 2))

    def review(self, number):
        """A name that never returns shows what is kept for removed stacks."""
        name = f"review-{number}"
        self.do("deploys of new images", build_and_deploy, name, stacks.review_stack(name, self.issuer))
        wait_until(f"{name} has its certificate", lambda: visit(f"{name}.test"), PATIENCE_SECONDS)
        self.do("removed stacks", remove, name)
        wait_until(f"the volume of {name} is deleted", partial(delete_volume, f"{name}_data"), PATIENCE_SECONDS)

    def release(self, number):
        self.do("deploys of new images", build_and_deploy, "site", stacks.site_stack(number, self.issuer))

    def release_and_renew(self, number):
        self.release(number)
        self.do("certificate renewals", partial(renew, name="site/mail" if number % 2 else f"site/{HOST}"))

    def use_pools(self, began):
        """Counts the connections that are older than the round, and so than its reloads of HAProxy."""
        for pool in self.pools:
            self.count("connections that outlived a reload", pool.rotate())
        age = f"now() - backend_start > '{time.monotonic() - began:.0f} s'"
        query = f"SELECT count(*) FROM pg_stat_activity WHERE application_name = 'pool' AND {age}"
        sessions = lab.run("exec", database().get("primary", "a"), "psql", "-XAtc", query)
        self.count("database sessions that outlived a reload", int(sessions))

    def run_job(self, job, _):
        for _ in range(RUNS):
            self.do("job runs", tercet, "job", "run", f"jobs/job{job}")

    def use_shared_volumes(self, number):
        """A node ends a mount only after two minutes without a task. So only the job makes mounts start and end."""
        self.uploads.run_round(number)
        if number % 5 == 2:
            self.do("restarts with a shared volume", tercet, "restart", f"shop/{UPLOADS}")
            self.do("job runs with a shared volume", tercet, "job", "run", f"shop/{REPORTS}")

    def back_up(self, number):
        for _ in range(BACKUPS):
            self.do("backups", tercet, "backup", "create", DATABASE)
        # The retention keeps all WAL since the last drill.
        if number % 5 == 0:
            self.do("restore drills", tercet, "backup", "verify", DATABASE)
            self.do("drills of exports", tercet, "cluster", "backup", "verify")

    def purge(self, number):
        for batch in range(PURGES // PURGES_AT_ONCE):
            self.do("batches of purges", self.send_purges, lab.DATA_ZONES[batch % 2], f"{number}-{batch}")

    def send_purges(self, zone, prefix):
        wrk = ["wrk", "-t1", "-c32", "-d60s", "-s", str(lab.ROOT / "deploy/bench/door.lua")]
        url = f"http://{lab.address(zone)}:7480"
        output = lab.run("exec", zone, *wrk, url, "--", "purge", prefix, str(PURGES_AT_ONCE))
        accepted = int(output.rpartition("result ")[2].split()[0])
        self.count("purges", accepted)
        if accepted < PURGES_AT_ONCE:
            raise Failure(f"{accepted} of {PURGES_AT_ONCE} purges were accepted in zone {zone}")

    def visit(self, _):
        for zone in lab.DATA_ZONES * 5:
            self.do("page views", get, zone, 8080, "/")
            self.do("page views", partial(visit, HOST, at=zone))
            self.do("metrics scrapes", get, zone, 7480, "/metrics")

    def fail_over(self):
        wait_until("the database is replicated", lambda: database()["replicated"], PATIENCE_SECONDS)
        lost = database()["primary"]

        def has_moved():
            return database().get("primary") == lab.other(lost)

        lab.cut(lost)
        try:
            wait_until(f"{lab.other(lost)} is the primary", has_moved, PATIENCE_SECONDS)
            throughout(4, "it stays so, while the tasks move", has_moved, 1)
        finally:
            lab.run("heal")
        self.count("failovers")
