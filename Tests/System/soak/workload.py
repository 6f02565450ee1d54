"""A year of a site's work, in rounds of equal content."""

import json
import threading
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from functools import partial

import lab
from checks import Failure, say, wait_until
from shop_cluster import fetch
from timing import throughout
from tls_proxy import renew

DATABASE = "shop"
UPDATED_STACKS = 3
UPDATES = 8
JOBS = 4
RUNS = 13
BACKUPS = 3
PURGES = 25_000
PURGES_AT_ONCE = 5_000
# An operation may be refused while the cluster's own is under way, such as the backup after a failover.
PATIENCE_SECONDS = 120


def web_stack(version, port):
    """A new version replaces the task and its config. A new port makes HAProxy reload."""
    service = {
        "image": "example/shop:1",
        "environment": {"VERSION": str(version)},
        "ports": [f"{port}:8080"],
        "configs": ["settings"],
        "stop_grace_period": "1s",
        "deploy": {"update_config": {"order": "start-first", "monitor": "1s"}},
    }
    return {"services": {"web": service}, "configs": {"settings": {"content": f"version {version}"}}}


def jobs_stack():
    job = {
        "image": "example/shop:1",
        "command": ["busybox", "echo", "done"],
        "deploy": {"replicas": 0, "labels": ["swarm.cronjob.enable=false"], "restart_policy": {"condition": "none"}},
    }
    return {"services": {f"job{number}": job for number in range(JOBS)}}


def tercet(*arguments):
    return lab.tercet_outside(*arguments, "--timeout", "90s")


def deploy(name, stack):
    file = lab.DIRECTORY / f"soak-{name.partition('-')[0]}.yml"
    file.write_text(json.dumps(stack))
    tercet("deploy", "--stack", name, str(file))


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
    ]
    if unsettled:
        raise Failure(", ".join(unsettled))
    return True


class Workload:
    def __init__(self):
        self.counts = Counter()
        self.lock = threading.Lock()
        deploy("jobs", jobs_stack())

    def run_round(self, number):
        """Its content repeats every ten rounds. The failover follows the other work, which it would make fail."""
        lanes = [
            *(partial(self.update, stack) for stack in range(UPDATED_STACKS)),
            *(partial(self.run_job, job) for job in range(JOBS)),
            self.review,
            self.back_up,
            self.purge,
            self.visit,
            lambda _: self.do("certificate renewals", renew),
        ]
        with ThreadPoolExecutor(len(lanes)) as pool:
            for future in [pool.submit(lane, number) for lane in lanes]:
                future.result()
        if number % 5 == 1:
            self.fail_over()
        elif number % 5 == 3:
            self.do("switchovers", tercet, "promote", DATABASE)
        wait_until("the cluster has settled", is_settled, seconds=PATIENCE_SECONDS)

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
            self.do("deploys", deploy, f"app{stack}", web_stack(version, 9000 + 10 * stack + number % 2))

    def review(self, number):
        """A name that never returns shows what is kept for removed stacks."""
        self.do("deploys", deploy, f"review-{number}", web_stack(number, 9100 + number))
        self.do("removed stacks", lab.tercet_outside, "remove", "--yes", f"review-{number}")

    def run_job(self, job, _):
        for _ in range(RUNS):
            self.do("job runs", tercet, "job", "run", f"jobs/job{job}")

    def back_up(self, number):
        for _ in range(BACKUPS):
            self.do("backups", tercet, "backup", "create", DATABASE)
        # The retention keeps all WAL since the last drill.
        if number % 5 == 0:
            self.do("restore drills", tercet, "backup", "verify", DATABASE)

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
            self.do("metrics scrapes", get, zone, 7480, "/metrics")

    def fail_over(self):
        wait_until("the database is replicated", lambda: database()["replicated"], PATIENCE_SECONDS)
        lost = database()["primary"]
        lab.cut(lost)
        wait_until(f"{lab.other(lost)} is the primary", lambda: database().get("primary") == lab.other(lost))
        throughout(4, "it stays so, while the tasks move", lambda: database().get("primary") == lab.other(lost), 1)
        lab.run("heal")
        self.count("failovers")
