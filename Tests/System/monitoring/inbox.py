"""A lab without stacks, whose alerts go to an HTTP server and a mail server (aiosmtpd) in zone c."""

import email
import email.policy
import json
import os
import ssl
import subprocess
import tempfile
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

import lab
from aiosmtpd.controller import Controller
from aiosmtpd.smtp import AuthResult
from checks import wait_until
from labs import Flavour
from receivers import PORT, URL, Receivers

WEBHOOK = f"{URL}/hook/path-token-81c2?key=query-token-5e07"
HEARTBEAT = f"{URL}/ping/beat-token-33af"
SENTRY = f"http://sentry-key-90d4@{lab.address('c')}:{PORT}/1"
USER, PASSWORD = "alerts@example.org", 'mail-word-6b1d "a\\b": #ü'
SECRETS = ["path-token-81c2", "query-token-5e07", "beat-token-33af", "sentry-key-90d4", "mail-word-6b1d"]
REMOVALS = ["webhook=", "sentry=", "heartbeat=", "mailServer="]
STARTTLS_PORT, TLS_PORT, PLAIN_PORT = 587, 465, 25


@dataclass
class Bare(Flavour):
    """`monitoring` goes into each manager's file."""

    monitoring: str = ""
    has_haproxy: bool = False

    def create(self, resources):
        inbox = resources.enter_context(Inbox())
        os.environ["TERCET_LAB_MONITORING"] = f"{self.monitoring}authority: {inbox.certificate}"
        if not self.has_haproxy:
            lab.run("up", "--postgres-only")
        lab.show("up")
        lab.join_network("c")
        inbox.listen()
        return inbox


class Inbox(Receivers):
    """`status` is the webhook's answer."""

    def __init__(self):
        super().__init__()
        self.status = 200
        self.mails, self.logins, self.events, self.process_lists = [], [], [], []
        self.directory = Path(self.enter_context(tempfile.TemporaryDirectory(prefix="tercet-inbox-")))
        self.certificate, self.key = self.directory / "mail.pem", self.directory / "mail.key"
        subprocess.run(
            "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 1 -subj /CN=mail".split()
            + ["-addext", f"subjectAltName=IP:{lab.address('c')}", "-out", self.certificate, "-keyout", self.key],
            capture_output=True,
            check=True,
        )

    def listen(self):
        self.serve(PORT, self.handle)
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        tls.load_cert_chain(self.certificate, self.key)
        servers = {
            STARTTLS_PORT: {"tls_context": tls, "require_starttls": True, "auth_required": True},
            TLS_PORT: {"ssl_context": tls, "auth_require_tls": False},
            PLAIN_PORT: {"auth_require_tls": False},
        }
        for port, options in servers.items():
            server = Controller(
                self, lab.address("c"), port, server_hostname="mail.test", authenticator=self.log_in, **options
            )
            server.start()
            self.callback(server.stop)

    def handle(self, request, body):
        if URL + request.path == HEARTBEAT:
            self.heartbeats.append(request.client_address[0])
        elif request.path == "/api/1/envelope/":
            self.events.append(json.loads(body.splitlines()[-1]))
        elif URL + request.path == WEBHOOK and self.status == 200:
            self.alerts.append(json.loads(body) | {"from": request.client_address[0]})
        else:
            self.refusals.append(request.path)
            return 404
        return 200

    def log_in(self, _server, _session, _envelope, _mechanism, login):
        self.logins.append(login.login.decode())
        self.process_lists.append(subprocess.check_output(["pgrep", "-af", "curl .*--mail-rcpt"]))
        return AuthResult(success=(login.login.decode(), login.password.decode()) == (USER, PASSWORD), handled=False)

    async def handle_RCPT(self, _server, _session, envelope, address, _options):
        if address.startswith("gone@"):
            return "550 No such mailbox"
        envelope.rcpt_tos.append(address)
        return "250 OK"

    async def handle_DATA(self, _server, _session, envelope):
        message = email.message_from_bytes(envelope.content, policy=email.policy.default)
        self.mails.append((envelope.rcpt_tos, message))
        return "250 OK"


def settings(*changes, text="", refused=False):
    command = [lab.SCRIPT, "exec", "c", "tercet", "cluster", "settings", *changes]
    result = subprocess.run(command, input=text, capture_output=True, text=True, timeout=90, check=False)
    output = result.stdout + result.stderr
    assert bool(result.returncode) == refused, output
    assert not [each for each in SECRETS if each in output], output
    return output


def failures():
    """The distinct results of `tercet alert test`."""
    answer = json.loads(lab.tercet("alert", "test", "--json", exit_codes=(0, 1)))
    assert {each["manager"] for each in answer["tests"]} == set("abc"), answer
    return {each["failure"] for each in answer["tests"] if "failure" in each}


def problems():
    return {each["code"]: each["message"] for each in lab.status().get("problemDetails", [])}


def doctor():
    """The findings other than `ok`."""
    findings = json.loads(lab.tercet("doctor", "--json", exit_codes=(0, 1)))["findings"]
    return "\n".join(f"{each['level']}: {each['message']}" for each in findings if each["level"] != "ok")


def leader():
    return (lab.status().get("leader") or {}).get("name")


@contextmanager
def lost_follower():
    zone = "b" if leader() == "a" else "a"
    lab.run("kill", zone)
    yield zone
    lab.run("manager", zone, "start")
    wait_until(f"{zone} is back", lambda: not {"node_lost", "manager_unreachable"} & problems().keys())


def replace_witness():
    """The machine f becomes the manager c, with a file that `tercet join` has written."""
    lab.run("machine", "f")
    lab.tercet("authority", "import", str(lab.DIRECTORY / "cluster/authority"))
    token = json.loads(lab.tercet("token", "create", "manager", "--replace", "c", "--json"))["token"]
    places = ["--directory", str(lab.DIRECTORY / "cluster/f"), "--data-directory", str(lab.DIRECTORY / "f/tercet")]
    lab.run("exec", "f", "tercet", "join", token, "--witness", "--no-start", "--zone", "c", "--name", "c", *places)
    lab.run("stop", "c")
    lab.run("start", "f")
    wait_until("the new manager votes", lambda: [each["id"] for each in lab.status()["managers"]] == [1, 2, 4])
