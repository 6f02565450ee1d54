"""Planned switchovers and restarts under an application that repeats nothing."""

import http.client
import json
import os
import re
import signal
import tarfile
import threading
import time
import uuid
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

import cluster
import lab
import pytest
import servers
from checks import check, say
from labs import Flavour
from timing import within

APP, FRONT = 8081, 8082
# d is a worker.
NODES = ("a", "b", "d")


@dataclass
class Ledger(Flavour):
    """`app` uses the database. `front` shares its network, and only forwards to it."""

    def create(self, resources):
        os.environ["TERCET_LAB_IN_MEMORY"] = "yes"
        os.environ["TERCET_LAB_TIMINGS"] = (
            # The clients can starve the managers of a small machine, and this is no test of elections.
            "databaseFlapHoldSeconds: 0, electionMinimumMilliseconds: 1500, electionMaximumMilliseconds: 3000, "
            "databaseFailoverMilliseconds: 2000, nodeLostMilliseconds: 4000"
        )
        lab.run("up")
        lab.run("worker", "d", "a")
        lab.join_network("c")
        # The containers get Python from the machine's /usr.
        image = lab.DIRECTORY / "ledger.tar"
        with tarfile.open(image, "w") as archive:
            archive.add(Path(__file__).with_name("ledger_app.py"), "ledger_app.py")
            for name in "bin", "lib", "lib64":
                link = tarfile.TarInfo(name)
                link.type, link.linkname = tarfile.SYMTYPE, f"usr/{name}"
                archive.addfile(link)
        for zone in NODES:
            lab.docker(zone, "import", str(image), "example/ledger:1")
        stack = {
            "services": {"app": service(APP), "front": service(FRONT)},
            "x-databases": {"ledger": {"zones": ["a", "b"], "service": "db", "port": 5434, "password": "ledger"}},
        }
        file = lab.DIRECTORY / "ledger.yml"
        file.write_text(json.dumps(stack))
        cluster.tercet("deploy", "--stack", "ledger", str(file))
        wait_until_settled()
        check(request("a", APP, "/create") == 200, "the table exists")

    def begin(self, created, resources):
        wait_until_settled()


def service(port):
    return {
        "image": "example/ledger:1",
        "command": ["/usr/bin/python3", "/ledger_app.py"],
        "volumes": ["/usr:/usr:ro"],
        "ports": [f"{port}:8080"],
        "healthcheck": {
            "test": ["CMD", "/usr/bin/bash", "-c", ": </dev/tcp/127.0.0.1/8080"],
            "interval": "1s",
            "start_period": "30s",
        },
        "deploy": {"mode": "global"},
    }


def database():
    return lab.status()["databases"][0]


def wait_until_settled():
    def is_settled():
        status = lab.status()
        state = status["databases"][0]
        is_streaming = any(server.get("streaming") for server in state["servers"])
        return state["replicated"] and is_streaming and all(each["converged"] for each in status["services"])

    within(60, "the services have converged, and the database is replicated", is_settled, interval=0.3)


def request(zone, port, path):
    connection = http.client.HTTPConnection(lab.address(zone), port, timeout=40)
    try:
        connection.request("GET", path)
        return connection.getresponse().status
    finally:
        connection.close()


class Client(threading.Thread):
    """Sends requests on one connection until it is told to stop."""

    def __init__(self, zone, port, path):
        super().__init__()
        self.connection = http.client.HTTPConnection(lab.address(zone), port, timeout=40)
        self.path, self.name = path, f"{path} at {zone}"
        self.stops = threading.Event()
        self.seconds, self.errors = [], []
        self.start()

    def run(self):
        while not self.stops.wait(0.05):
            began = time.monotonic()
            try:
                if self.path == "/write":
                    self.connection.request("POST", f"/write/{uuid.uuid4()}", bytes(200_000))
                else:
                    self.connection.request("GET", self.path)
                response = self.connection.getresponse()
                text = response.read()
                if response.status != 200:
                    self.errors.append(f"{self.name}: {response.status} {text[:200]}")
            except (OSError, http.client.HTTPException) as error:
                self.errors.append(f"{self.name}: {error!r}")
                self.connection.close()
            self.seconds.append(time.monotonic() - began)
        self.connection.close()


@contextmanager
def clients():
    paths = [(APP, "/read/0.1"), (APP, "/write"), (APP, "/nested"), (FRONT, "/forward"), (FRONT, "/ok")]
    started = [Client(zone, port, path) for zone in NODES for port, path in paths]
    try:
        within(20, "each client has made requests", lambda: all(len(each.seconds) > 2 for each in started))
        yield started
    finally:
        for each in started:
            each.stops.set()
        for each in started:
            each.join()


def count_entries():
    connection = http.client.HTTPConnection(lab.address("a"), APP, timeout=40)
    connection.request("GET", "/read/0")
    return int(connection.getresponse().read())


@pytest.mark.full
@pytest.mark.lab(Ledger())
def test_no_request_fails(running_lab):
    """Through switchovers, a restart and a drain. The other service is not held."""
    entries, rounds, output = count_entries(), [], ""
    with clients() as running:
        for command in "promote ledger", "promote ledger", "db restart ledger", "promote ledger", "drain":
            primary = database()["primary"]
            marks = [len(each.seconds) for each in running]
            result = cluster.tercet(*command.split(), *([primary] if command == "drain" else []))
            output += result.stdout + result.stderr
            if command == "drain":
                cluster.tercet("activate", primary)
            wait_until_settled()
            longest = {each.name: max(each.seconds[mark:]) for each, mark in zip(running, marks, strict=True)}
            other = max(seconds for name, seconds in longest.items() if name.startswith("/ok"))
            rounds.append((max(longest.values()), other))
            failed = sum(len(each.errors) for each in running)
            say(f"{command}: longest request {rounds[-1][0]:.2f} s, other service {other:.2f} s, {failed} failed")
    errors = [error for each in running for error in each.errors]
    check(not errors, f"none of {sum(len(each.seconds) for each in running)} requests failed {errors[:10]}")
    writes = sum(len(each.seconds) for each in running if each.path == "/write")
    check(count_entries() == entries + writes, f"each of {writes} writes is stored once, with its whole body")
    check(any(other < held / 2 for held, other in rounds), "the other service did not wait")
    check("holding requests to ledger/app" in output and "ledger/front" not in holds(output), "only app was held")
    logs = "".join(servers.manager_log(zone) for zone in lab.DATA_ZONES)
    say("running requests finished within (ms): " + ", ".join(re.findall(r"finished within (\d+) ms", logs)))
    check(logs.count("requests to ledger/app are held") == 5, "each stop is logged, and none ran into the limit")


def holds(output):
    return "".join(line for line in output.splitlines() if "holding requests" in line)


@contextmanager
def long_hold(*command):
    """Yields once a request that outlasts the limit keeps the command's stop waiting."""
    with ThreadPoolExecutor() as pool:
        zone = database()["primary"]
        before = count_sessions(zone)
        slow = pool.submit(request, zone, APP, "/read/20")
        within(10, "the slow request runs", lambda: count_sessions(zone) > before)
        result = pool.submit(cluster.tercet, *command, exit_codes=(0, 1))
        within(10, "requests are held", lambda: "holding requests" in database()["summary"])
        yield slow, result


def count_sessions(zone):
    """Those that are in a transaction."""
    statement = "SELECT count(*) FROM pg_stat_activity WHERE state = 'idle in transaction'"
    dsn = f"host={lab.address(zone)} port=5434 dbname=ledger user=ledger password=ledger"
    return int(lab.run("exec", "c", "psql", "-Atc", statement, dsn))


@pytest.mark.full
@pytest.mark.lab(Ledger())
def test_limit(running_lab):
    """A request that does not finish delays a switchover by 10 s, and the operator is told."""
    primary = database()["primary"]
    with long_hold("promote", "ledger") as (slow, promotion):
        check(cluster.ask(primary, "/primary")[0] == 200 and database()["writable"], "the old primary still serves")
        check(request("a", FRONT, "/ok") == 200 and not promotion.done(), "the other service answers meanwhile")
        check(request("a", APP, "/read/0") == 200, "a held request succeeds")
        output = promotion.result().stdout + promotion.result().stderr
        check(promotion.result().returncode == 0 and "1 still ran on" in output, f"promote warns:\n{output}")
        check(slow.result() == 500, "the slow request has lost its transaction")
    check(any("stopped waiting" in problem for problem in lab.status()["problems"]), "the status has the warning")


@pytest.mark.full
@pytest.mark.lab(Ledger(), reusable=False)
def test_manager_killed(running_lab):
    """The secondary's manager dies during a hold: its HAProxy ends the hold, and the primary stays."""
    state = database()
    manager = servers.manager(state["secondary"])
    with long_hold("promote", "ledger") as (slow, _):
        servers.send(signal.SIGKILL, manager)
        began = time.monotonic()
        status = request(state["secondary"], APP, "/read/0")
        seconds = time.monotonic() - began
        check(status == 200 and 1 < seconds < 6, f"a request was held until the hold expired ({seconds:.2f} s)")
        check(slow.result() == 200, "the running request has succeeded")
    check(database()["primary"] == state["primary"], "the switchover was abandoned")
