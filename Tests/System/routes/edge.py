"""A site with a route, the addresses of its name, and a real HAProxy that plays a CDN, a balancer or the old server."""

import json
import socket
import subprocess
from contextlib import contextmanager

import lab
from certificate_vendor import Vendor
from checks import wait_until
from labs import Flavour
from routed_sites import ROOT, issuer_override
from shop_cluster import SHOP, new_path, stack_file

VISITOR, EDGE = lab.host(2), lab.host(90)
# The addresses from which the edge connects: in `trustedProxies`, in `proxyProtocolFrom`, and in neither.
TRUSTED, PASSING, UNLISTED = lab.host(91), lab.host(92), lab.host(93)
# The roots of the lab's issuer and of the vendor.
ROOTS = lab.DIRECTORY / "roots.pem"
ECHO = r"""mkdir /www/cgi-bin; printf '#!/bin/sh\necho Content-Type: text/plain; echo; set' >/www/cgi-bin/index.cgi
chmod +x /www/cgi-bin/index.cgi; exec httpd -f -p 8000 -h /www"""
# A service that answers with the request's variables.
WEB = {"image": "example/shop:1", "command": ["sh", "-c", ECHO], "user": "0", "working_dir": "/www"}
WEB["stop_grace_period"] = "1s"
# Pebble's `Host` has a port.
REDIRECT = " http-request redirect prefix https://%[hdr(host),field(1,:)] unless { ssl_fc }\n"
PREAMBLE = "global\n nbthread 1\n maxconn 100\ndefaults\n mode http\n"
PREAMBLE += "".join(f" timeout {name} 20s\n" for name in ("connect", "client", "server"))


class Edges(Flavour):
    """Its value is the vendor of the edge's certificates."""

    def create(self, resources):
        lab.run("up")
        lab.join_network("net")
        lab.run("issuer", "up")
        for zone in lab.DATA_ZONES:
            lab.run("exec", zone, str(SHOP / "build-image"))
        for address in EDGE, TRUSTED, PASSING, UNLISTED:
            subprocess.run(["ip", "address", "add", f"{address}/24", "dev", "bridge"], check=True)
        vendor = Vendor(new_path("vendor"))
        ROOTS.write_text(ROOT.read_text() + vendor.root)
        return vendor


def deploy(stack, host):
    web = WEB | {"deploy": {"labels": {"tercet.route": f"{host}:8000"}}}
    lab.tercet("deploy", "-c", stack_file(json.dumps({"services": {"web": web}})), "-c", issuer_override("web"), stack)


def certificate(host):
    listed = json.loads(lab.tercet_outside("certificate", "ls", "--json"))["certificates"]
    return next(each for each in listed if each["domains"] == [host])


def point(host, *addresses):
    """For the issuer and for the managers, which can reach no name server."""
    lab.run("issuer", "point", ",".join(addresses))
    script = f"sed -i '/ {host}$/d' /etc/hosts; printf '%s {host}\\n' {' '.join(addresses)} >>/etc/hosts"
    for zone in "abc":
        lab.run("exec", zone, "sh", "-c", script)


@contextmanager
def edge(text, bought):
    """Runs these sections. `BIND` stands for the edge's two ports, with the certificate."""
    pair, file = new_path("pair"), new_path("edge")
    pair.write_text(bought.chain + bought.key)
    file.write_text(PREAMBLE + text.replace("BIND", f"bind {EDGE}:80\n bind {EDGE}:443 ssl crt {pair}") + "\n")

    def listens():
        with socket.socket() as probe:
            return probe.connect_ex((EDGE, 443)) == 0

    with subprocess.Popen(["haproxy", "-db", "-f", file]) as process:
        try:
            wait_until("the edge listens", listens, 20)
            yield
        finally:
            process.kill()
