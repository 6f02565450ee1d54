"""Names that lead to the cluster late or only in part, and the move of a live site in guide/migrating.md."""

import base64
import json
import os
import re
import subprocess
import time

import lab
import pytest
from checks import check, say, step, wait_until
from edge import EDGE, REDIRECT, ROOTS, WEB, Edges, certificate, deploy, edge, point
from routed_sites import issuer_override, visit
from shop_cluster import ADMIN, firewall, refused, repeating

pytestmark = [pytest.mark.full, pytest.mark.lab(Edges())]

PAGE = (lab.ROOT / "deploy/docs/guide/migrating.md").read_text().partition("## Move a live site")[2]
PAGE = PAGE.replace("203.0.113.10", lab.address("a"))
OLD_SERVER = f"""backend old
 http-request return status 200 content-type text/plain string old
frontend site
 BIND
{REDIRECT} default_backend old
"""


def block(language):
    return re.search(rf"```{language}\n(.*?)```", PAGE, re.DOTALL)[1]


def follow(number, host, directory):
    """Runs the commands of a step, with the lab's image and issuer."""
    section = next(each for each in PAGE.split("\n### ") if each.startswith(f"{number}."))
    step(section.splitlines()[0])
    script = "\n".join(re.findall(r"(?m)^    (.*)", re.sub(r"(?s)```.*?```", "", section)))
    script = script.replace("www.example.org", host)
    issuer = f" -c {issuer_override('web')}" if number == 5 else ""
    script = script.replace("-c stack.yml", f"-c stack.yml -c lab.yml{issuer}")
    path = f"{os.path.dirname(lab.program('tercet'))}:{os.environ['PATH']}"
    environment = {"PATH": path, "TERCET_HOME": ADMIN, "CURL_CA_BUNDLE": ROOTS}
    subprocess.run(["bash", "-euo", "pipefail", "-c", script], cwd=directory, env=environment, check=True, timeout=120)


def fail_orders(stack, host, count):
    """Stands for the hours in which the back-off grows."""
    while certificate(host)["failures"] < count:
        refused(host, "certificate", "renew", f"{stack}/{host}")


def test_name_arrives_late(running_lab):
    """After six failed orders, the certificate follows the switch within a minute, without another failure."""
    host = "late.test"
    point(host, EDGE)
    with edge(OLD_SERVER, running_lab.sell(host)):
        deploy("late", host)
        fail_orders("late", host, 6)
        point(host, lab.address("b"))
        began = time.monotonic()
        wait_until("browsers trust the site", lambda: visit(host, at="b"), 60)
    say(f"that took {time.monotonic() - began:.0f} s")
    assert lab.tercet("log").count(f"{host}: the order failed") == 6
    lab.tercet("remove", "--yes", "late")


def test_two_addresses_with_one_down():
    """The issuer tries only the first address. That is a problem, and the renewal is repeated every 15 minutes."""
    host = "two.test"
    point(host, *map(lab.address, lab.DATA_ZONES))
    deploy("two", host)
    with firewall("a", "input priority 0", "tcp dport { 80, 443 } reject with tcp reset"):
        fail_orders("two", host, 6)
        wait_until("no order runs", lambda: "nextOrderMilliseconds" in certificate(host))
        assert certificate(host).get("nextOrderMilliseconds", 0) / 1000 - time.time() <= 900
        (problem,) = (each for each in lab.status()["problemDetails"] if each["code"] == "certificate_order_failed")
        assert lab.address("a") in str(problem)
        check(visit(host, at="b"), "the other zone serves the present certificate")
    lab.tercet("remove", "--yes", "two")


@pytest.mark.parametrize("order", ["as_written", "step_5_too_early"])
def test_guide(running_lab, tmp_path, order):
    """Visitors verify each handshake, from the moment at which the name may lead to the cluster."""
    host = f"{order.replace('_', '-')}.test"
    bought = running_lab.sell(host)
    chain, key = (base64.b64encode(each.encode()).decode() for each in (bought.chain, bought.key))
    entries = [{"domain": {"main": "other.test"}, "certificate": "", "key": ""}]
    entries += [{"domain": {"main": "apex.test", "sans": [host]}, "certificate": chain, "key": key}]
    (tmp_path / "acme.json").write_text(json.dumps({"unused": {"Certificates": None}, "le": {"Certificates": entries}}))
    (tmp_path / "stack.yml").write_text(block("yaml").replace("www.example.org", host))
    (tmp_path / "lab.yml").write_text(json.dumps({"services": {"web": WEB}}))
    point(host, EDGE)
    with edge(OLD_SERVER, bought):
        follow(2, host, tmp_path)
        follow(3, host, tmp_path)
        with repeating(lambda: [visit(host, at=at, root=ROOTS) for at in (EDGE, "a", "b")], 0.1):
            if order == "as_written":
                point(host, lab.address("a"))
                follow(5, host, tmp_path)
            else:
                follow(5, host, tmp_path)
                fail_orders("shop", host, 3)
                point(host, lab.address("a"))
            wait_until("both zones have the issuer's certificate", lambda: all(visit(host, at=at) for at in "ab"))
    lab.tercet("secret", "remove", "copied")
    issued = certificate(host)
    assert time.time() * 1000 < issued["nextOrderMilliseconds"] < issued["notAfterMilliseconds"]
    assert host not in str(lab.status()["problems"])
    lab.tercet("remove", "--yes", "shop")


def test_guide_without_the_old_key(running_lab):
    """The certificate is issued as soon as the old server passes the challenges on, after its redirect to HTTPS."""
    host = "keyless.test"
    point(host, EDGE)
    deploy("keyless", host)
    fail_orders("keyless", host, 3)
    with edge(OLD_SERVER + block("haproxy"), running_lab.sell(host)):
        wait_until("both zones have the issuer's certificate", lambda: all(visit(host, at=at) for at in "ab"))
        assert visit(host, at=EDGE, root=ROOTS).text == "old"
    lab.tercet("remove", "--yes", "keyless")
