"""Stand-ins that are other people's programs: moto for Route 53, and Knot for RFC 2136."""

import base64
import http.client
import json
import re
import shutil
import socket
import subprocess
import tempfile
import time
from contextlib import ExitStack, contextmanager
from pathlib import Path

import lab
from checks import check
from provider_apis import PUBLIC, SITE, TOKEN, ZONE, NameService, Reply, StandIn
from timing import within

MOTO = "/opt/tercet-moto/bin/moto_server"
MOTO_PORT = 5053
AMAZON = 'xmlns="https://route53.amazonaws.com/doc/2013-04-01/"'
ACTIONS = {
    ("GET", "hostedzone"): "route53:ListHostedZones",
    ("GET", "hostedzone", "rrset"): "route53:ListResourceRecordSets",
    ("POST", "hostedzone", "rrset"): "route53:ChangeResourceRecordSets",
    ("GET", "change"): "route53:GetChange",
}


@contextmanager
def serving(command, host, port):
    check(shutil.which(command[0]), f"{command[0]} is installed (deploy/install providers)")

    def listens():
        with socket.socket() as probe:
            return probe.connect_ex((host, port)) == 0

    with subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as process:
        try:
            within(120, f"{command[0]} listens", listens)
            yield
        finally:
            process.kill()


def moto(host="127.0.0.1"):
    return serving([MOTO, "--host", host, "--port", str(MOTO_PORT)], host, MOTO_PORT)


def tag(name, document):
    return re.search(f"<{name}>(.*?)</{name}>", document)[1]


class Route53(NameService, StandIn):
    """Stands before moto. It adds the waiting, and checks each signature and the manual's policy."""

    name, credentials = "route53", f"AKIDEXAMPLE:{TOKEN}/+"
    pending_seconds = 40
    in_sync_at = 0

    def __init__(self, host="127.0.0.1", *arguments, **options):
        super().__init__(host, *arguments, **options)
        self.host = host
        self.forward("POST", "/moto-api/reset")
        manual = (lab.ROOT / "deploy/docs/providers.md").read_text()
        policy = json.loads(re.search(r"```json\n(.*?)```", manual, re.DOTALL)[1])
        self.allowed = [action for statement in policy["Statement"] for action in statement["Action"]]
        self.zones = {zone: self.create_zone(zone) for zone in (ZONE, f"sub.{ZONE}")}
        self.add(SITE, "A", PUBLIC["a"])

    @staticmethod
    def error(status, code, message="refused"):
        error = f"<Error><Type>Sender</Type><Code>{code}</Code><Message>{message}</Message></Error>"
        return Reply(status, f"<ErrorResponse {AMAZON}>{error}</ErrorResponse>".encode())

    def forward(self, method, target, body=None):
        # moto chooses the service by this header.
        scope = "AWS4-HMAC-SHA256 Credential=test/20260101/us-east-1/route53/aws4_request"
        connection = http.client.HTTPConnection(self.host, MOTO_PORT, timeout=120)
        try:
            connection.request(method, target, body, {"Authorization": scope, "Content-Type": "application/xml"})
            response = connection.getresponse()
            return Reply(response.status, response.read())
        finally:
            connection.close()

    def administer(self, path, body=None):
        reply = self.forward("POST" if body else "GET", f"/2013-04-01/{path}", body)
        assert reply.status < 300, reply
        return reply.body.decode()

    def create_zone(self, name, private=False):
        fields = f"<Name>{name}</Name><CallerReference>{time.time_ns()}</CallerReference>"
        if private:
            fields += "<VPC><VPCRegion>us-east-1</VPCRegion><VPCId>vpc-1</VPCId></VPC>"
            fields += "<HostedZoneConfig><PrivateZone>true</PrivateZone></HostedZoneConfig>"
        request = f"<CreateHostedZoneRequest {AMAZON}>{fields}</CreateHostedZoneRequest>"
        return tag("Id", self.administer("hostedzone", request)).rpartition("/")[2]

    def add(self, name, kind, content):
        values = f"<ResourceRecords><ResourceRecord><Value>{content}</Value></ResourceRecord></ResourceRecords>"
        record = f"<ResourceRecordSet><Name>{name}.</Name><Type>{kind}</Type><TTL>300</TTL>{values}</ResourceRecordSet>"
        batch = f"<ChangeBatch><Changes><Change><Action>CREATE</Action>{record}</Change></Changes></ChangeBatch>"
        request = f"<ChangeResourceRecordSetsRequest {AMAZON}>{batch}</ChangeResourceRecordSetsRequest>"
        self.administer(f"hostedzone/{self.zones[ZONE]}/rrset/", request)

    def records(self, name, kind, zone=ZONE):
        listing = self.administer(f"hostedzone/{self.zones[zone]}/rrset")
        return [
            (value, int(tag("TTL", record)))
            for record in listing.split("<ResourceRecordSet>")[1:]
            if (tag("Name", record), tag("Type", record)) == (name.replace("*", "\\052") + ".", kind)
            for value in re.findall("<Value>(.*?)</Value>", record)
        ]

    def authorization(self, call):
        """The header that Amazon's SDK would send. moto's own check fails every request without a body."""
        # Only `deploy/install providers` installs botocore, and every run collects this module.
        from botocore import auth, awsrequest, credentials

        now = call.headers["X-Amz-Date"]
        request = awsrequest.AWSRequest(call.method, self.url + call.target, {"X-Amz-Date": now}, call.body)
        request.context["timestamp"] = now
        signer = auth.SigV4Auth(credentials.Credentials(*self.credentials.split(":")), "route53", "us-east-1")
        signature = signer.signature(signer.string_to_sign(request, signer.canonical_request(request)), request)
        fields = f"Credential={signer.scope(request)}, SignedHeaders=host;x-amz-date, Signature={signature}"
        return f"AWS4-HMAC-SHA256 {fields}"

    def answer(self, call):
        if call.headers["Authorization"] != self.authorization(call):
            return self.error(403, "SignatureDoesNotMatch")
        if ACTIONS[call.method, *call.path.split("/")[2::2]] not in self.allowed:
            return self.error(403, "AccessDenied")
        # Route 53 stores an asterisk in octal.
        reply = self.forward(call.method, call.target, call.body.replace(b"*", b"\\052") or None)
        if call.method == "POST":
            self.in_sync_at = self.clock.monotonic() + self.pending_seconds
        if self.clock.monotonic() < self.in_sync_at:
            return Reply(reply.status, reply.body.replace(b"INSYNC", b"PENDING"))
        return reply


class Knot(NameService):
    """A context. The key may update ZONE and its subzone, but not locked.test."""

    name = "rfc2136"
    port = 5354
    secret = base64.b64encode(TOKEN.encode()).decode()

    def __init__(self, host="127.0.0.1", algorithm="hmac-sha256", **_):
        self.host, self.algorithm = host, algorithm
        self.credentials = f'key "Ingress.Key" {{\n\talgorithm {algorithm};\n\tsecret "{self.secret}";\n}};\n'
        self.variables = {"INGRESS_NAME_SERVER": f"{host}:{self.port}", "INGRESS_NAMES": SITE}

    def __enter__(self):
        with ExitStack() as resources:
            directory = Path(resources.enter_context(tempfile.TemporaryDirectory()))
            start = "@ 300 SOA ns admin 1 60 60 60 1\n@ 300 NS ns\nns 300 A 192.0.2.53\n"
            for zone in f"sub.{ZONE}", "locked.test":
                (directory / f"{zone}.zone").write_text(start)
            records = f"www 300 A {PUBLIC['a']}\nalias 300 CNAME www\ndelegated 300 NS ns.elsewhere.test.\n"
            (directory / f"{ZONE}.zone").write_text(start + records)
            (directory / "knot.conf").write_text(self.configuration(directory))
            resources.enter_context(serving(["knotd", "--config", directory / "knot.conf"], self.host, self.port))
            for zone in ZONE, f"sub.{ZONE}", "locked.test":
                within(30, f"Knot has loaded {zone}", lambda zone=zone: self.records(f"ns.{zone}", "A"))
            self.resources = resources.pop_all()
        return self

    def __exit__(self, *_):
        self.resources.close()

    def configuration(self, directory):
        return f"""
server:
  listen: {self.host}@{self.port}
  rundir: {directory}
  udp-workers: 1
  tcp-workers: 1
  background-workers: 1
database:
  storage: {directory}
key:
  - id: ingress.key
    algorithm: {self.algorithm}
    secret: {self.secret}
acl:
  - id: update
    key: ingress.key
    action: update
    update-type: [A, AAAA]
  - id: read
    key: ingress.key
    action: transfer
template:
  - id: default
    storage: {directory}
    acl: update
    zonefile-sync: -1
    journal-content: none
zone:
  - domain: {ZONE}
  - domain: sub.{ZONE}
  - domain: locked.test
    acl: read
"""

    def add(self, name, kind, content):
        script = f"server {self.host} {self.port}\nkey {self.algorithm}:ingress.key {self.secret}\n"
        script += f"zone {ZONE}\nupdate add {name} 300 {kind} {content}\nsend\n"
        subprocess.run(["nsupdate"], input=script, text=True, check=True, timeout=30)

    def records(self, name, kind, zone=None):
        command = ["dig", "-r", f"@{self.host}", "-p", str(self.port), "+noall", "+answer", "-q", name, "-t", kind]
        lines = subprocess.run(command, capture_output=True, text=True, timeout=30).stdout.splitlines()
        return [(words[4], int(words[1])) for words in map(str.split, lines) if words[3:4] == [kind]]
