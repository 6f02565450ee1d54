"""A lab whose application repeats nothing, and its clients."""

import http.client
import json
import os
import ssl
import subprocess
import threading
import time
import uuid
from dataclasses import dataclass
from pathlib import Path

import cluster
import lab
import python_image
from checks import check
from labs import Flavour
from timing import within

APP, FRONT, TLS = 8081, 8082, 8443
# d is a worker.
NODES = ("a", "b", "d")


@dataclass
class Ledger(Flavour):
    """`app` uses the database. `front` shares its network, and only forwards to it."""

    admits_other_stacks: bool = False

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
        key = lab.DIRECTORY / "ledger.pem"
        options = ["-x509", "-newkey", "ed25519", "-nodes", "-subj", "/CN=ledger", "-keyout", key, "-out", key]
        subprocess.run(["openssl", "req", *options], check=True, capture_output=True)
        python_image.build("example/ledger:1", [key, Path(__file__).with_name("ledger_app.py")], NODES)
        stack = {
            "services": {"app": service(APP, f"{TLS}:8443"), "front": service(FRONT)},
            "x-databases": {"ledger": {"zones": ["a", "b"], "service": "db", "port": 5434, "password": "ledger"}},
        }
        if self.admits_other_stacks:
            stack["x-databases"]["ledger"]["clients"] = ["172.16.0.0/12"]
        file = lab.DIRECTORY / "ledger.yml"
        file.write_text(json.dumps(stack))
        cluster.tercet("deploy", "--stack", "ledger", str(file))
        wait_until_settled()
        check(request("a", APP, "/create") == 200, "the table exists")

    def begin(self, created, resources):
        wait_until_settled()


def service(port, *more_ports):
    return {
        "image": "example/ledger:1",
        "command": ["/usr/bin/python3", "/ledger_app.py"],
        "volumes": ["/usr:/usr:ro"],
        "ports": [f"{port}:8080", *more_ports],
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


def connect(zone, port):
    if port != TLS:
        return http.client.HTTPConnection(lab.address(zone), port, timeout=40)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname = False
    context.load_verify_locations(lab.DIRECTORY / "ledger.pem")
    return http.client.HTTPSConnection(lab.address(zone), port, timeout=40, context=context)


def request(zone, port, path, method="GET"):
    connection = connect(zone, port)
    try:
        connection.request(method, path)
        return connection.getresponse().status
    finally:
        connection.close()


class Client(threading.Thread):
    """Sends requests until it is told to stop: on one connection, or with TLS on a new one each."""

    def __init__(self, zone, port, path):
        super().__init__()
        self.connection = connect(zone, port)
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
            if self.connection.port == TLS:
                self.connection.close()
            self.seconds.append(time.monotonic() - began)
        self.connection.close()


def count_sessions(zone):
    """Those that are in a transaction."""
    statement = "SELECT count(*) FROM pg_stat_activity WHERE state = 'idle in transaction'"
    dsn = f"host={lab.address(zone)} port=5434 dbname=ledger user=ledger password=ledger"
    return int(lab.run("exec", "c", "psql", "-Atc", statement, dsn))
