"""Tokens, roles and revocation."""

import json
import re
import subprocess
import time

import lab
import pytest
from api_routes import ROUTES, check_routes
from checks import check, wait_until
from shop_cluster import ADMIN, Shop, add_operator, api, logs, new_path, refused, stack_file, tercet, token

pytestmark = pytest.mark.lab(Shop())


@pytest.mark.full
def test_tokens():
    """A token works once, expires, and pins the authority."""
    text = token("operator", "add", "ben", "--role", "viewer")
    *start, pin, secret = text.split("_")
    refused("authority is not the token's", "join", "_".join([*start, pin[::-1], secret]), home=new_path("ben"))
    refused("is not known", "join", "_".join([*start, pin, secret[::-1]]), home=new_path("ben"))
    refused("is not a complete token", "join", text[:-1], home=new_path("ben"))
    refused("operator.yaml exists", "join", text)
    home = new_path("ben")
    check(tercet("join", text, home=home)[0] == 0 == tercet("status", home=home)[0], "the token works after all that")
    refused("used already", "join", text, home=new_path("ben"))
    short = json.loads(lab.tercet("operator", "add", "ben", "--role", "viewer", "--ttl", "1s", "--json"))
    wait_until("the token's time is over", lambda: time.time() * 1000 > short["expiresMilliseconds"])
    refused("has expired", "join", short["token"], home=new_path("ben"))
    removed = json.loads(lab.tercet("operator", "add", "ben", "--role", "viewer", "--json"))
    lab.tercet("token", "rm", removed["id"])
    refused("was removed", "join", removed["token"], home=new_path("ben"))

    def refusals():
        return "".join(line for line in logs().splitlines() if "a request was refused" in line and "/v1/join" in line)

    for reason in "used already", "has expired", "is not known":
        wait_until(f"'{reason}' is logged", lambda reason=reason: reason in refusals())
    check(secret not in logs() + lab.tercet("log") + lab.tercet("token", "ls"), "no log holds the token's secret")


def blog(extra=""):
    return stack_file(
        "services:\n  web:\n    image: example/shop:1\n    command: [httpd, -f, -p, '80']\n"
        "    stop_grace_period: 0s\n    deploy: {update_config: {monitor: 200ms}}\n" + extra
    )


def test_roles():
    """Every route outside a role is refused and logged; a deployer stays within its stacks."""
    sources = "".join(each.read_text() for each in (lab.ROOT / "Sources").rglob("OperatorRoutes*.swift"))
    # Some routes are tried with two databases or two stacks.
    routes = {re.sub(r"(/databases|/v1/logs)/\w+", r"\1/NAME", route) for route in ROUTES}
    check(len(re.findall(r'"/v1/', sources)) == len(routes), "the table has every route")
    viewer, deployer = add_operator("vera", "viewer"), add_operator("ci", "deployer", "--stack", "blog")
    check_routes("nobody", None, None)
    check_routes("manager", lab.DIRECTORY / "cluster/b", "manager")
    for role, home in ("viewer", viewer), ("deployer", deployer), ("admin", ADMIN):
        check_routes(role, home, "operator")
    refused("needs a deployer", "scale", "shop/web=1", home=viewer)
    secret = new_path("secret")
    secret.write_text("text")
    lab.tercet("secret", "create", "--replace", "shop_key", str(secret))
    own = f"    secrets: [key]\n    volumes: [data:/data]\nvolumes: {{data: }}\nsecrets: {{key: {{file: {secret}}}}}\n"
    for arguments in ["deploy", "--stack", "blog", blog(own)], ["restart", "blog/web"], ["logs", "blog/web"]:
        code, output = tercet(*arguments, home=deployer)
        check(code == 0, f"the deployer may {arguments[0]} its stack {output if code else ''}")
    check("shop_key" not in tercet("secret", "ls", home=deployer)[1], "it does not see another stack's secret")
    refused("may not use stack shop", "deploy", "--stack", "shop", blog(), home=deployer)
    refused("may not use stack shop", "logs", "shop/web", home=deployer)
    refused("may not change stack shop", "restart", "shop/web", home=deployer)
    refused("needs an admin", "drain", "a", home=deployer)
    mount = "    volumes: [/etc:/host:ro]\n"
    for text, extra in [
        ("host mount", mount),
        ("cap_add", "    cap_add: [SYS_ADMIN]\n"),
        ("shop_default is not", "    networks: [n]\nnetworks: {n: {external: true, name: shop_default}}\n"),
        ("shop_key", "    secrets: [key]\nsecrets: {key: {external: true, name: shop_key}}\n"),
    ]:
        refused(text, "deploy", "--stack", "blog", blog(extra), home=deployer)
    lab.tercet("operator", "role", "ci", "deployer", "--stack", "blog", "--privileged")
    check(tercet("deploy", "--stack", "blog", blog(mount), home=deployer)[0] == 0, "a privileged deployer may mount")
    check(tercet("remove", "-y", "blog", home=deployer)[0] == 0, "it may remove its stack")
    refused("another admin", "operator", "revoke", "admin")


def test_revocation():
    """Revocation ends open connections, outlasts a restart without a quorum, and is final for the old key."""
    home = new_path("old")
    name = home.name
    lab.tercet("operator", "add", name, "--authority", str(lab.DIRECTORY / "cluster/authority"), "--output", str(home))
    check(api(home, "operator", "GET", "/v1/export") == 200, "an operator without a record is an admin")
    pending = json.loads(tercet("token", "create", "worker", "--json", home=home)[1])["token"]
    curl = f"curl -sN --max-time 60 --cacert {home}/authority.pem --cert {home}/operator.pem --key {home}/operator.key"
    url = f"https://{lab.address('b')}:7443/v1/history?follow=1"
    with subprocess.Popen([*curl.split(), url], stdout=subprocess.PIPE) as stream:
        check(stream.stdout.readline(), "a stream is open")
        lab.tercet("operator", "revoke", name)
        began = time.monotonic()
        stream.communicate()
    check(stream.returncode != 28, f"the stream has ended after {time.monotonic() - began:.1f} s")
    refused("is revoked", "status", home=home)
    wait_until("the refusal is logged", lambda: f"the certificate of operator {name}" in logs())
    body = json.dumps({"secret": pending.split("_")[-1], "key": ""})
    check(api(None, None, "POST", "/v1/join", body=body) == 403, "the operator's unused token is gone")
    new = add_operator(name, "admin")
    check([api(each, "operator", "GET", "/v1/export") for each in (new, home)] == [200, 403], "only a new key works")
    wait_until("c has saved the list", lambda: name.encode() in (lab.DIRECTORY / "c/tercet/access").read_bytes())
    lab.run("cut", "c")
    lab.run("stop", "c")
    lab.run("start", "c")
    check(api(home, "operator", "GET", "/v1/status", at="c") == 403, "a restarted manager without a quorum refuses it")
    lab.run("heal")
    wait_until("the cluster is whole", lambda: not lab.status()["problems"])
