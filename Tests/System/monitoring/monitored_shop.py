"""The example shop with the services of stack.yml, and an HTTPS site for it to watch."""

import json
import os
import re
import ssl
import subprocess
import tempfile
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import lab
from checks import wait_until
from receivers import OTLP_KEY, URL, Monitored, fetch

EXAMPLE = lab.EXAMPLES / "shop"
SITE = f"https://{lab.address('c')}:9443/"
PASSWORD = "database-41b7"
SECRETS = [PASSWORD, OTLP_KEY, "secret-9f3a", "token-77e1", "kuma-3c8e", "public-key"]
# The zones whose probes the site refuses.
refused = set()


def answer(request, _):
    return 503 if request.client_address[0] in map(lab.address, refused) else 200


class Shop(Monitored):
    def start(self, receivers):
        refused.clear()
        start(receivers)


def start(receivers):
    directory = Path(receivers.enter_context(tempfile.TemporaryDirectory(prefix="tercet-monitoring-")))
    certificate, key = directory / "site.pem", directory / "site.key"
    subprocess.run(
        "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 100 -subj /CN=site".split()
        + ["-addext", f"subjectAltName=IP:{lab.address('c')}", "-out", certificate, "-keyout", key],
        capture_output=True,
        check=True,
    )
    os.environ.update(SITE_URL=SITE, SHOP_PASSWORD=PASSWORD)
    receivers.start(f"authority: {certificate}, ")
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(certificate, key)
    receivers.serve(9443, answer, tls)
    for zone in lab.DATA_ZONES:
        lab.run("exec", zone, str(EXAMPLE / "build-image"))
    (directory / "kuma").write_text(f"{URL}/api/push/kuma-3c8e?status=up&msg=OK&ping=\n")
    lab.tercet("secret", "create", "kuma", str(directory / "kuma"))
    deploy()
    # The status has a problem until the first backup, which would begin only after 30 s.
    lab.tercet("backup", "create", "shop", "--detach", exit_codes=(0, 1))
    wait_until_healthy()


def start_managers(zones):
    with ThreadPoolExecutor() as pool:
        list(pool.map(lambda zone: lab.run("manager", zone, "start"), zones))


def deploy(*options, exit_codes=(0,), **variables):
    files = ["-c", str(EXAMPLE / "stack.yml"), "-c", str(Path(__file__).with_name("stack.yml"))]
    settings = [f"{name}={value}" for name, value in variables.items()]
    lab.run("exec", "c", "env", *settings, "tercet", "deploy", *options, *files, "shop", exit_codes=exit_codes)


def deploy_text(name, text, *options):
    with tempfile.NamedTemporaryFile("w", suffix=".yml") as file:
        file.write(text)
        file.flush()
        lab.tercet("deploy", *options, "--stack", name, file.name)


def database():
    return lab.status()["databases"][0]


def wait_until_healthy(apart_from=None):
    def is_healthy():
        status = lab.status()
        services = all(each["converged"] for each in status["services"])
        expected = {each["message"] for each in status["problemDetails"] if each["code"] == apart_from}
        return services and status["databases"][0]["replicated"] and set(status["problems"]) <= expected

    wait_until("the shop is healthy", is_healthy, seconds=120)


def visit(count):
    for index in range(count):
        fetch(f"http://{lab.address(lab.DATA_ZONES[index % 2])}:8080/{'missing' if index % 5 == 0 else 'ok'}")


def exposition(zone):
    return fetch(f"http://{lab.address(zone)}:7480/metrics")[1]


def metric(pattern, zones="abc"):
    """The sum of the samples whose name and labels begin with the pattern."""
    texts = [exposition(zone) for zone in zones]
    return sum(float(value) for text in texts for value in re.findall(rf"^{pattern}\S* (\S+)$", text, re.MULTILINE))


def uptime():
    (site,) = json.loads(lab.tercet("uptime", "--json"))["checks"]
    return site
