"""Certificates from `x-certificates`, ordered from the lab's Pebble and served by HAProxy in containers."""

import http.client
import re
import shutil
import subprocess
import tempfile
import time
from contextlib import ExitStack, contextmanager
from pathlib import Path

import acme_front
import lab
import pytest
from checks import check, step, wait_until
from labs import Flavour
from shop_cluster import Shop, fetch, logs, new_path, refused, remove, repeating, stack_file, tercet
from tls_proxy import (
    DOMAIN,
    ISSUER,
    LIFETIME,
    Visitor,
    certificate,
    deploy,
    deploy_proxy,
    issuer,
    renew,
    stack,
    wait_until_current,
)


class Issuer(Flavour):
    def create(self, resources):
        lab.run("up")
        lab.join_network("net")
        deploy_proxy()

    def begin(self, created, resources):
        """No renewal is due during the test's first 100 s."""
        if certificate()["nextOrderMilliseconds"] / 1000 < time.time() + 100:
            renew()


pytestmark = pytest.mark.lab(Issuer())


def problems():
    return {each["code"] for each in lab.status()["problemDetails"]}


@contextmanager
def visitors(zones=lab.DATA_ZONES):
    with ExitStack() as running:
        for zone in zones:
            for keeps_alive in False, True:
                visitor = Visitor(zone, keeps_alive)
                running.callback(visitor.connection.close)
                running.enter_context(repeating(visitor.get, 0.05))
        yield


def signal_issuer(signal):
    pid = (ISSUER / "pebble.pid").read_text().strip()
    subprocess.run(["nsenter", "--target", lab.init_of("net"), "--pid", "kill", f"-{signal}", pid], check=True)


def set_address(name, address=None):
    """Leads a name away from the cluster, or without an address back to it."""
    change = f"add {name}. 1 A {address}" if address else f"delete {name}. A"
    commands = f"server {issuer('ACME_NAME_SERVER').replace(':', ' ')}\nzone test.\nupdate {change}\nsend\n"
    key = f"key hmac-sha256:lab {Path(issuer('ACME_TSIG_FILE')).read_text().strip()}\n"
    subprocess.run(["nsupdate"], input=key + commands, text=True, check=True, timeout=30)


@contextmanager
def front():
    """Yields the directory URL of a front for the issuer, and the directory with its files."""
    address = issuer("ACME_NAME_SERVER").split(":")[0]
    with tempfile.TemporaryDirectory() as files:
        server = acme_front.start_front((address, 14001), (address, 14000), Path(files), ISSUER)
        try:
            yield f"https://{address}:14001/dir", Path(files)
        finally:
            server.shutdown()
            server.server_close()


def deploy_certificates(name, directory, domains, more=""):
    """A stack with a certificate for each list of domains, named c0, c1 and so on."""
    text = "services: {idle: {image: example/tls:1, deploy: {replicas: 0}}}\n"
    text += f"configs: {{issuer: {{file: {ISSUER}/api.pem}}}}\n"
    text += f"secrets: {{tsig: {{file: {ISSUER}/tsig}}}}\nx-certificates:\n"
    for number, names in enumerate(domains):
        settings = f"email: ops@shop.test, directory: '{directory}', authority: issuer{more}"
        text += f"  c{number}: {{domains: {names}, {settings}}}\n"
    lab.tercet("deploy", "--stack", name, stack_file(text))


def challenge(zone, host, token="token"):
    connection = http.client.HTTPConnection(lab.address(zone), 80, timeout=10)
    try:
        connection.request("GET", f"/.well-known/acme-challenge/{token}", headers={"Host": host})
        response = connection.getresponse()
        return response.status, response.read().decode()
    finally:
        connection.close()


@pytest.mark.lab(Shop())
def test_issued_and_replaced():
    """Both zones serve a certificate that the issuer's root vouches for, and then its successor."""
    deploy_proxy()
    before = certificate()["serial"]
    with visitors():
        renew()
        wait_until_current(after=before)
    remove("edge")


@pytest.mark.full
@pytest.mark.lab(Issuer(), first=True)
def test_renewal():
    """Port 80 is unpublished for the first order, and redirects for the renewal, which fails no request."""
    check(challenge("b", "other.test")[0] == 404, "an unpublished port 80 serves only challenges")
    deploy(stack())
    for zone in lab.DATA_ZONES:
        check(re.fullmatch(r"token\.[\w-]{43}", challenge(zone, DOMAIN)[1]), f"{zone} answers the challenge")
        others = challenge(zone, "other.test"), challenge(zone, DOMAIN, "a%3Cb")
        check([status for status, _ in others] == [302, 302], "other hosts and malformed tokens reach the service")
    before = certificate()["serial"]
    with visitors():
        renew()
        wait_until_current(after=before)
        check(deploy(stack())["outcome"] == "unchanged", "an identical deploy changes nothing")
        check(tercet("plan", "--stack", "edge", stack())[0] == 0, "its plan is empty")
        step("A rollback keeps the new certificate")
        lab.tercet("rollback", "edge/proxy")
        wait_until_current(seconds=0)
    expiry = re.search(r'stack_certificate_expiry\S+"edge/site"} (\S+)', fetch("a", 7480, "/metrics")[1])
    check(float(expiry[1]) * 1000 == certificate()["notAfterMilliseconds"], "a metric gives the expiry")
    check("lego 4." in tercet("doctor")[1], "the doctor lists lego")


@pytest.mark.full
def test_leader_killed_during_order():
    """Another manager repeats the order."""
    before = certificate()["serial"]
    with visitors():
        signal_issuer("STOP")
        try:
            renew("--detach")
            wait_until("an order runs", lambda: certificate().get("orderingOn"))
            leader = certificate()["orderingOn"]
            check(leader == lab.status()["leader"]["name"], "the leader orders")
            wait_until("lego runs", lambda: lab.run("exec", leader, "pgrep", "--uid", "61080", "-x", "lego"))
            lab.run("kill", leader)
        finally:
            signal_issuer("CONT")
        wait_until_current(after=before)
    lab.run("start", leader)
    check(lab.run("exec", leader, "sh", "-c", "ls /run/tercet-orders-*/ 2>/dev/null || true") == "", "no key is left")
    check(f"node {leader} was lost during the order" in lab.tercet("log"), "the history has the lost order")


@pytest.mark.full
def test_zone_cut():
    """The other zone renews, and the zone that returns follows."""
    with visitors("a"):
        lab.cut("b")
        before = certificate()["serial"]
        renew()
        wait_until_current("a", after=before)
        lab.run("heal")
        wait_until_current()


@pytest.mark.full
def test_issuer_down():
    """Nothing that is served changes, the failure is a problem, and the order is repeated by itself."""
    before = certificate()["serial"]
    tasks = [lab.docker(zone, "ps", "--quiet") for zone in lab.DATA_ZONES]
    with visitors():
        lab.run("issuer", "block")
        refused("connection refused", "certificate", "renew", "edge/site")
        check("certificate_order_failed" in problems(), "status has the problem")
        check(Visitor("a").get() == int(before, 16), "the certificate is the same")
        check(tasks == [lab.docker(zone, "ps", "--quiet") for zone in lab.DATA_ZONES], "no task was replaced")
        lab.run("issuer", "unblock")
        wait_until_current(after=before)
    check("certificate_order_failed" not in problems(), "the problem has ended")


@pytest.mark.full
def test_dns_challenge_and_export():
    """A wildcard is issued by RFC 2136. Keys and credentials are in the export, and in no other output."""
    server, tsig = issuer("ACME_NAME_SERVER"), Path(issuer("ACME_TSIG_FILE")).read_text().strip()
    wildcard = f"""  any:
    domains: ["*.any.test"]
    email: admin@shop.test
    directory: {issuer("ACME_DIRECTORY")}
    authority: issuer
    dns:
      provider: rfc2136
      environment: {{RFC2136_NAMESERVER: "{server}", RFC2136_TSIG_KEY: lab, RFC2136_TSIG_ALGORITHM: hmac-sha256.}}
      secrets: {{RFC2136_TSIG_SECRET: tsig}}
      resolvers: ["{server}"]
      check_propagation: false
secrets:
  tsig: {{file: {issuer("ACME_TSIG_FILE")}}}
"""
    deploy(stack(more=wildcard, ports="['443:443']"))
    renew(name="edge/any")
    check(certificate("edge/any")["state"] == "issued", "the wildcard is issued")
    outputs = logs() + lab.tercet("log") + lab.tercet("status", "--json") + lab.tercet("secret", "ls", "--json")
    check(tsig not in outputs and "PRIVATE KEY" not in outputs, "no output has a credential or a key")
    refused("belongs to certificate edge/site", "deploy", "--stack", "blog", stack(ports="[]"))

    step("An import brings the certificates back without an order")
    before, export = certificate()["serial"], str(new_path("export"))
    lab.tercet("cluster", "export", export)
    lab.run("issuer", "block")
    lab.tercet("remove", "edge", "-y")
    lab.tercet("cluster", "import", export, "--authority", str(lab.DIRECTORY / "cluster/authority"))
    wait_until_current()
    check(certificate()["serial"] == before, "it is the exported certificate")
    lab.run("issuer", "unblock")


@pytest.mark.full
def test_domain_that_leads_elsewhere():
    """The scheduled renewal leaves that domain out and fails no request. The domain is a problem until it is back."""
    gone = "old.test"
    deploy(stack_file(Path(stack()).read_text().replace(f"[{DOMAIN}]", f"[{gone}, {DOMAIN}]")))
    wait_until("both domains are issued", lambda: "missingDomains" not in certificate())
    wait_until_current()
    before = certificate()["serial"]
    set_address(gone, lab.address("c"))
    with visitors():
        wait_until_current(after=before, seconds=LIFETIME)
        check(certificate().get("missingDomains") == [gone], "the new certificate lacks only that domain")
        check(f"is issued without {gone}" in str(lab.status()["problemDetails"]), "status names it")
        check(f"{gone} (missing)" in lab.tercet("certificate", "ls"), "so does the list")
        set_address(gone)
        wait_until("the domain is back", lambda: "missingDomains" not in certificate())
        wait_until_current()
    check(not any(code.startswith("certificate") for code in problems()), "the problems have ended")
    deploy(stack())
    renew()


@pytest.mark.full
def test_one_account():
    """Twelve certificates of two stacks share an account, and its successor once the issuer has closed it."""
    names = [f"{stack}/c{number}" for stack in ("one", "two") for number in range(6)]
    with front() as (directory, files):
        for name in "one", "two":
            deploy_certificates(name, directory, [[f"{name}{number}.test"] for number in range(6)])
        wait_until("all are issued", lambda: all(certificate(name)["state"] == "issued" for name in names), 120)
        check(not any(f"{name}: the order failed" in lab.tercet("log") for name in names), "no order failed")
        check(len(set((files / "keys").read_text().split())) == 1, "they have one account")

        step("The issuer closes the account")
        shutil.copy(files / "keys", files / "closed")
        before = certificate("one/c0")["serial"]
        refused("deactivated", "certificate", "renew", "one/c0")
        wait_until("the next order succeeds", lambda: certificate("one/c0")["serial"] != before)
        renew(name="two/c0")
        check(len(set((files / "keys").read_text().split())) == 2, "both stacks have the same new account")
        for name in "one", "two":
            lab.tercet("remove", name, "--yes")


@pytest.mark.full
def test_retry_after_and_revocation():
    """The issuer can delay an order, and bring one forward."""
    with front() as (directory, files):
        (files / "throttled").write_text(f"{acme_front.ORDER} 3600")
        deploy_certificates("busy", directory, [["busy.test"]])
        wait_until("the order is refused", lambda: certificate("busy/c0")["failures"])
        delay = certificate("busy/c0")["nextOrderMilliseconds"] / 1000 - time.time()
        check(3500 < delay <= 3600, f"the next order waits for the hour ({delay:.0f} s)")
        check("the issuer asked for a pause" in str(lab.status()["problemDetails"]), "status says why")
        (files / "throttled").unlink()
        renew(name="busy/c0")

        step("The issuer revokes the certificate")
        before = certificate("busy/c0")
        wait_until("the leader asks about it", lambda: "/ari/" in (files / "requests").read_text())
        (files / "revoked").write_text(re.findall(r"/ari/(\S+)", (files / "requests").read_text())[-1])
        wait_until("it is replaced", lambda: certificate("busy/c0")["serial"] != before["serial"], 120)
        check(time.time() < before["nextOrderMilliseconds"] / 1000, "that is before its regular renewal")
        lab.tercet("remove", "busy", "--yes")


@pytest.mark.full
def test_many_domains_by_dns():
    """Thirty domains by RFC 2136 take minutes. The first is too long for a common name."""
    server = issuer("ACME_NAME_SERVER")
    variables = f"RFC2136_NAMESERVER: '{server}', RFC2136_TSIG_KEY: lab, RFC2136_TSIG_ALGORITHM: hmac-sha256."
    dns = (
        f", dns: {{provider: rfc2136, environment: {{{variables}}}, secrets: {{RFC2136_TSIG_SECRET: tsig}},"
        f" resolvers: ['{server}'], check_propagation: false}}"
    )
    domains = ["a" * 63 + ".test", *(f"many{number}.test" for number in range(29))]
    deploy_certificates("many", issuer("ACME_DIRECTORY"), [domains], dns)
    wait_until("the order ends", lambda: certificate("many/c0")["resultIndex"], 360)
    check(certificate("many/c0")["state"] == "issued", f"it is issued ({certificate('many/c0').get('lastError')})")
    lab.tercet("remove", "many", "--yes")
