"""A cluster of Debian 13 machines whose data node b is the QEMU guest, and clients that write to it."""

import http.client
import json
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, suppress
from itertools import count

import lab
from checks import Failure, wait_until
from guest import Guest
from machines import Machines
from sessions import Session

CLIENT_ADDRESS = "10.202.0.2"
INGRESS_ADDRESS = "10.202.0.80"
PASSWORD = "guest-password"
# Emulation is 10 to 20 times slower than the machine, and stalls while it translates a new program.
TIMINGS = {
    "heartbeatMilliseconds": 500,
    "electionMinimumMilliseconds": 5000,
    "electionMaximumMilliseconds": 10000,
    "databaseFailoverMilliseconds": 10000,
    "nodeLostMilliseconds": 20000,
    "databaseFlapHoldSeconds": 0,
}


class GuestCluster(Machines):
    """The machines a and c run under systemd-nspawn. The calling thread is on their switch while they run."""

    @contextmanager
    def running(self, packages):
        try:
            self.start(packages, "peers")
            network = f"/proc/{self.holder()}/root{self.work}/bridge.net"
            self.b = Guest(self.work / "guest", "b", self.b.address, network)
            self.b.create(sorted(packages.glob("tercet*.deb")))
            self.on_switch("ip", "address", "add", f"{CLIENT_ADDRESS}/24", "dev", "bridge")
            with lab.restoring_network(), open(network) as namespace:
                lab.enter_namespace(namespace.fileno(), "the switch's network")
                try:
                    yield self
                finally:
                    self.b.cut_power()
        finally:
            self.stop()

    def form(self):
        """By the manual's commands, with the timings added before the first start."""
        start = f"echo 'timings: {json.dumps(TIMINGS)}' >>/etc/tercet/tercetd.yaml; systemctl enable --now tercetd"
        self.a.shell(f"tercet init --cluster shop --zone a --allow 10.202.0.0/24 --no-start; {start}")
        wait_until("a makes tokens", lambda: self.tercet("token", "create", "manager"), 120)
        for machine, options in (self.c, "--zone c --witness"), (self.b, "--zone b --allow 10.202.0.0/24"):
            token = json.loads(self.tercet("token", "create", "manager", "--json"))["token"]
            machine.shell(f"tercet join - {options} --no-start; {start}", text=token)
        wait_until("three managers vote", lambda: self.voters() == 3, 300)

    def voters(self):
        return sum(each["reachable"] and each["part"] == "voter" for each in self.status()["managers"])

    def primary(self):
        return self.status()["databases"][0]["primary"]

    def ingress_holder(self):
        (ingress,) = self.status()["ingresses"]
        return ingress["holder"] if ingress["held"] else None

    def reports(self):
        """Texts by file name, after a failure. The guest may be off."""
        journal = "journalctl --no-pager --output short-precise"
        commands = {
            "status": (self.a, "tercet status"),
            "log": (self.a, "tercet log"),
            "journal-a": (self.a, journal),
            "journal-b": (self.b, journal),
            "postgres-b": (self.b, "tail -n 200 /var/lib/tercet-postgres/*/log/*"),
        }
        texts = {"console-b": self.b.console.read_text(errors="replace")}
        for name, (machine, script) in commands.items():
            try:
                texts[name] = machine.shell(script, seconds=90)
            except Failure as failure:
                texts[name] = str(failure)
        return texts


def connect(machine):
    login = {"dbname": "shop", "user": "shop", "password": PASSWORD, "sslmode": "disable"}
    return Session(30, host=machine.address, port=5433, keepalives_idle=5, tcp_user_timeout=20000, **login)


def request(method, path):
    """The status and the body of an answer at the ingress."""
    connection = http.client.HTTPConnection(INGRESS_ADDRESS, 8080, timeout=30)
    try:
        connection.request(method, path)
        response = connection.getresponse()
        return response.status, response.read().decode()
    except (OSError, http.client.HTTPException) as error:
        raise Failure(f"{method} {path} at the ingress: {error}") from error
    finally:
        connection.close()


class Writes:
    """Clients that add unique texts to the table `entries` until the end of a `with` block.

    One writes to each machine's server while that is the primary, and a visitor posts to the shop at the ingress.
    """

    VISITOR = "visitor"

    def __init__(self, *machines):
        # For each client, the texts and the times at which it sent them.
        self.acknowledged = {client: [] for client in (*machines, self.VISITOR)}
        self.numbers = count()
        self.stopping = threading.Event()
        self.pool = ThreadPoolExecutor(len(self.acknowledged))
        self.clients = []

    def __enter__(self):
        self.clients = [self.pool.submit(self.run, client) for client in self.acknowledged]
        return self

    def __exit__(self, *_):
        self.stopping.set()
        for client in self.clients:
            client.result()
        self.pool.shutdown()

    def run(self, client):
        while not self.stopping.wait(3):
            # The server may be off, or be the secondary.
            with suppress(Failure):
                if client == self.VISITOR:
                    self.post()
                else:
                    self.insert(client)

    def post(self):
        text, began = f"entry-{next(self.numbers)}", time.monotonic()
        if request("POST", f"/add?text={text}")[0] == 303:
            self.acknowledged[self.VISITOR].append((text, began))

    def insert(self, machine):
        with connect(machine) as session:
            while not self.stopping.wait(0.1):
                text, began = f"entry-{next(self.numbers)}", time.monotonic()
                session.query("INSERT INTO entries (text) VALUES (%s)", text)
                self.acknowledged[machine].append((text, began))

    def wait_for(self, client, number, claim):
        """Until that many further writes are acknowledged."""
        now = time.monotonic()
        wait_until(claim, lambda: sum(began > now for _, began in self.acknowledged[client]) >= number, 300)

    def texts(self, *clients):
        """Those that were acknowledged to these clients, or to any."""
        return {text for client in clients or self.acknowledged for text, _ in self.acknowledged[client]}
