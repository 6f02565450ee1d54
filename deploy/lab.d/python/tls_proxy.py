# mypy: ignore-errors
"""A stack whose HAProxy containers serve a certificate from `x-certificates`, ordered from the lab's Pebble."""

import http.client
import json
import re
import shutil
import socket
import ssl
import subprocess
import tempfile
from pathlib import Path

import lab
from checks import Failure, check, wait_until
from shop_cluster import stack_file

# Seconds. A renewal begins in the last third, which must suffice for an order and a rollout on a busy machine.
LIFETIME = 240
DOMAIN = "www.shop.test"
ISSUER = lab.DIRECTORY / "issuer"
STACK = """
services:
  proxy:
    image: example/tls:1
    command: [haproxy, -f, /haproxy.cfg]
    ports: {ports}
    secrets: [site.crt, {{source: site.key, target: site.crt.key}}]
    configs: [haproxy.cfg]
    stop_signal: SIGUSR1
    stop_grace_period: 2s
    deploy: {{replicas: 2, update_config: {{order: start-first, monitor: 1s}}, rollback_config: {{order: start-first}}}}
configs:
  issuer: {{file: {issuer}/api.pem}}
  haproxy.cfg:
    content: |
      global
        nbthread 1
        maxconn 100
      defaults
        mode http
        option idle-close-on-response
        timeout client 10s
      frontend site
        bind :80
        bind :443 ssl crt /run/secrets/site.crt
        http-request redirect scheme https unless {{ ssl_fc }}
        http-request return status 200
x-certificates:
  site: {{domains: [{domain}], email: admin@shop.test, directory: "{directory}", authority: issuer}}
{more}
"""


def deploy_proxy():
    lab.run("issuer", "up", "--lifetime", str(LIFETIME))
    with tempfile.TemporaryDirectory() as directory:
        program = shutil.which("haproxy", path="/usr/sbin:/usr/local/sbin")
        libraries = re.findall(r"/\S+", subprocess.run(["ldd", program], capture_output=True, text=True).stdout)
        archive = f"{directory}/image.tar"
        files = [each[1:] for each in [program, *libraries]]
        subprocess.run(["tar", "-chf", archive, "-C", "/", *files], check=True)
        for zone in lab.DATA_ZONES:
            lab.docker(zone, "import", "--change", f"ENV PATH={Path(program).parent}", archive, "example/tls:1")
    deploy(stack(ports="['443:443']"))
    check(certificate()["state"] != "pending", "the service has started without waiting for the issuer")
    wait_until_current()


def issuer(name):
    return dict(line.split("=", 1) for line in lab.run("issuer", "env").split())[name]


def stack(ports="['80:80', '443:443']", more=""):
    directory = issuer("ACME_DIRECTORY")
    return stack_file(STACK.format(ports=ports, more=more, domain=DOMAIN, directory=directory, issuer=ISSUER))


def deploy(file):
    return json.loads(lab.tercet("deploy", "--stack", "edge", file, "--json", "--timeout", "90s"))


def certificate(name="edge/site"):
    listed = json.loads(lab.tercet_outside("certificate", "ls", "--json", "--manager", "a"))["certificates"]
    return next(each for each in listed if each["name"] == name)


class Visitor:
    """Trusts only the issuer's root, and repeats no request."""

    def __init__(self, zone, keeps_alive=False):
        self.zone, self.keeps_alive = zone, keeps_alive
        self.tls = ssl.create_default_context(cafile=ISSUER / "root.pem")
        self.connection = http.client.HTTPConnection(DOMAIN)

    def get(self):
        """Returns the certificate's serial number."""
        try:
            if self.connection.sock is None:
                plain = socket.create_connection((lab.address(self.zone), 443), timeout=10)
                self.connection.sock = self.tls.wrap_socket(plain, server_hostname=DOMAIN)
            serial = int(self.connection.sock.getpeercert()["serialNumber"], 16)
            self.connection.request("GET", "/", headers={} if self.keeps_alive else {"Connection": "close"})
            response = self.connection.getresponse()
            response.read()
        except (OSError, http.client.HTTPException) as error:
            self.connection.close()
            raise Failure(f"in zone {self.zone}: {error!r}") from error
        if response.status != 200:
            raise Failure(f"status {response.status} in zone {self.zone}")
        if not self.keeps_alive:
            self.connection.close()
        return serial


def wait_until_current(zones=lab.DATA_ZONES, after=None, seconds=60):
    """Until all tasks serve an issued certificate, other than the one with the serial `after`."""

    def is_current():
        now = certificate()
        if now.get("serial") in (None, after) or now["outdatedServices"]:
            raise Failure(str(now))
        return all(Visitor(zone).get() == int(now["serial"], 16) for zone in zones)

    wait_until(f"{' and '.join(zones)}: the cluster's newest certificate is served", is_current, seconds)


def renew(*options, name="edge/site"):
    lab.tercet_outside("certificate", "renew", name, "--timeout", "60s", *options)
