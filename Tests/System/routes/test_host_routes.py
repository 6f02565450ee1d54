"""HTTPS by host name: the tutorial's Miniflux and a second stack, with certificates from the lab's Pebble."""

import http.client
import json
import os
import re
import subprocess

import lab
import pytest
from checks import Failure, check, step, wait_until
from docker_clients import SOCKET
from labs import Flavour
from routed_sites import ROOT, HTTP2Visitor, Visitor, issuer_override, visit, visiting
from shop_cluster import (
    ADMIN,
    SHOP,
    Shop,
    add_operator,
    containers,
    fetch,
    findings,
    logs,
    new_path,
    refused,
    remove,
    stack_file,
    wait_until_healthy,
)

SITE, BOOKS = "www.site.test", "xn--bcher-kva.test"
PAGE = (lab.ROOT / "deploy/docs/guide/tutorial.md").read_text()
TUTORIAL = re.search(r"```yaml\n(.*?)```", PAGE, re.DOTALL)[1].replace("build: web", "image: miniflux:2")
MINIFLUX = "/opt/tercet-miniflux/usr/bin/miniflux"
READER = """
INSERT INTO users (username) VALUES ('reader');
INSERT INTO categories (user_id, title) VALUES (1, 'All');
INSERT INTO api_keys (user_id, token, description) VALUES (1, 'token', 'test');
"""
# It answers /cgi-bin/… with its name and the request's variables.
ECHO = r"""mkdir /www/cgi-bin; printf '#!/bin/sh\necho Content-Type: text/plain; echo; set' >/www/cgi-bin/index.cgi
chmod +x /www/cgi-bin/index.cgi; cp /www/cgi-bin/index.cgi /www/cgi-bin/api; exec httpd -f -p 8000 -h /www"""
INGRESS = lab.host(80), "fd00:7e::80"


def echo_stack(routes, labels=None, **sections):
    """A stack file with one service for each item of `routes`."""
    services = {
        name: {
            "image": "example/shop:1",
            "command": ["sh", "-c", ECHO],
            "user": "0",
            "working_dir": "/www",
            "environment": {"NAME": name},
            "stop_grace_period": "1s",
            "deploy": {"labels": {"tercet.route": route, **(labels or {})}},
        }
        for name, route in routes.items()
    }
    return stack_file(json.dumps({"version": "3.8", "services": services, **sections}, ensure_ascii=False))


def echo(host, path="/", **options):
    return dict(re.findall(r"^(\w+)='(.*)'$", visit(host, path, **options).text, re.MULTILINE))


def arguments(stack, *files):
    return [*(word for file in files for word in ("-c", file)), "--resolve-image", "never", stack]


def site(*overrides):
    """The tutorial's stack without its backup, and with an ingress."""
    text = TUTORIAL.partition("    backup:")[0].replace("www.example.org", SITE)
    text = text.replace("${DB_PASSWORD:?}", "change-me")
    text += f"x-ingress: {{address: [{INGRESS[0]}/24, '{INGRESS[1]}/64']}}\n"
    return arguments("site", stack_file(text), issuer_override("web"), *map(stack_file, overrides))


def swarm(*words):
    return lab.docker("a", "--host", SOCKET, *words)


def route(host):
    return next(each for each in lab.status()["routes"] if each["host"] == host)


def certificate_at(zone, host):
    with Visitor(host, zone) as visitor:
        visitor.request()
        return visitor.certificate


def plain(host, path):
    connection = http.client.HTTPConnection(lab.address("b"), timeout=10)
    try:
        connection.request("GET", path, headers={"Host": host})
        response = connection.getresponse()
        return response.status, response.headers["Location"]
    finally:
        connection.close()


def import_miniflux():
    """As its makers' image: no entry point, and the user nobody."""
    check(os.path.exists(MINIFLUX), "'deploy/install miniflux' has run")
    libraries = re.findall(r"/\S+", subprocess.run(["ldd", MINIFLUX], capture_output=True, text=True).stdout)
    archive = str(new_path("image"))
    subprocess.run(["tar", "-chf", archive, "-C", "/", *(each[1:] for each in [MINIFLUX, *libraries])], check=True)
    changes = f"ENV PATH={os.path.dirname(MINIFLUX)}", "USER 65534", 'CMD ["miniflux"]'
    changes += tuple(re.findall(r"(?m)^ENV .*", PAGE))
    image = re.search(r"image: (\S+)", TUTORIAL)[1]
    for zone in lab.DATA_ZONES:
        lab.docker(zone, "import", *(f"--change={each}" for each in changes), archive, image)


class TwoSites(Flavour):
    """Docker's own client deploys the second."""

    def create(self, resources):
        lab.run("up")
        lab.join_network("net")
        lab.run("issuer", "up")
        import_miniflux()
        for zone in lab.DATA_ZONES:
            lab.run("exec", zone, str(SHOP / "build-image"))
        books = echo_stack({"web": "bücher.test:8000", "api": "bücher.test/cgi-bin/api:8000"})
        swarm("stack", "deploy", *arguments("books", books, issuer_override("web", "api")))
        lab.show("exec", "c", "tercet", "deploy", *site())
        lab.tercet("db", "psql", "site", "--", "-c", READER)
        wait_until_healthy()

    def end(self, value):
        wait_until_healthy()


pytestmark = pytest.mark.lab(TwoSites())


@pytest.mark.lab(Shop())
def test_one_label():
    """When the deploy has printed the URL, both zones serve it with the issuer's certificate."""
    lab.run("issuer", "up")
    output = lab.tercet("deploy", *arguments("echo", echo_stack({"web": "echo.test:8000"}), issuer_override("web")))
    check(output.endswith("done\nhttps://echo.test\n"), f"the deploy ends with the URL:\n{output}")
    forged = {"X-Forwarded-For": "203.0.113.9", "X-Real-IP": "203.0.113.9", "X-Forwarded-Proto": "http"}
    for zone in lab.DATA_ZONES:
        seen = echo("echo.test", at=zone, headers=forged)
        seen = [seen[f"HTTP_X_{name}"] for name in ("FORWARDED_FOR", "REAL_IP", "FORWARDED_PROTO")]
        check(seen == [lab.host(2), lab.host(2), "https"], f"through {zone}, the service knows its visitor: {seen}")
    check(plain("echo.test", "/a?b") == (308, "https://echo.test/a?b"), "HTTP redirects")
    remove("echo")


def read_and_write(visitor):
    """Both use the database, and HAProxy never repeats the second."""
    token = {"X-Auth-Token": "token"}
    visitor.request("/v1/me", headers=token)
    title = json.dumps({"title": f"{id(visitor)} {visitor.answers}"})
    visitor.request("/v1/categories", "POST", title.encode(), token, expect=201)


def wait_for_answers(visitors):
    goals = {visitor: visitor.answers + 6 for visitor in visitors}
    wait_until("all visitors are answered", lambda: all(each.answers >= goal for each, goal in goals.items()))


@pytest.mark.full
def test_miniflux_fails_no_request():
    """Five switchovers, a rollout, a renewal and a drain, under keep-alive and HTTP/2 clients at each address."""
    with visiting(SITE, read_and_write, places=["a", "b", INGRESS[0]], pause=0.1) as visitors:
        for number in range(1, 6):
            step(f"Switchover {number}")
            wait_for_answers(visitors)
            lab.tercet("db", "promote", "site")
            wait_until_healthy()

        step("A rollout")
        before = containers("a", "site_web") + containers("b", "site_web")
        lab.tercet("deploy", *site("services: {web: {environment: {BATCH_SIZE: 50}}}"))
        tasks = containers("a", "site_web") + containers("b", "site_web")
        check(len(tasks) == 2 and not set(before) & set(tasks), "both tasks are new")
        wait_for_answers(visitors)

        step("A renewal")
        old, connections = certificate_at("a", SITE), [each.connections for each in visitors]
        lab.tercet("certificate", "renew", f"site/{SITE}")
        check(certificate_at("a", SITE) == certificate_at("b", SITE) != old, "both zones serve the new certificate")
        wait_for_answers(visitors)
        check([each.connections for each in visitors] == connections, "no connection was closed")
        check(containers("a", "site_web") + containers("b", "site_web") == tasks, "no task was restarted")

        step("A drain of the node with the primary and the ingress")
        node = lab.status()["databases"][0]["primary"]
        lab.tercet("ingress", "move", "site", node)
        lab.tercet("node", "drain", node)
        check(fetch(node, 7480, "/serving")[0] == 503, "it fails /serving")
        wait_for_answers(visitors)
        lab.tercet("node", "activate", node)
        wait_until_healthy()
    rows = int(lab.tercet("db", "psql", "site", "--", "-Atc", "SELECT count(*) - 1 FROM categories"))
    check(rows == sum(each.answers for each in visitors) / 2, f"each of the {rows} writes is stored once")


@pytest.mark.full
def test_hosts_and_paths():
    """Requests reach only the service of their host and path, or a page that asks for patience."""
    names = [echo(BOOKS, path)["NAME"] for path in ("/", "/cgi-bin/api", "/cgi-bin/api/x")]
    check(names == ["web", "api", "api"], "the longest prefix wins")
    for address in INGRESS:
        check("Miniflux" in visit(SITE, at=address).text, f"the ingress {address} serves the site")
    check(plain("unknown.test", "/")[0] == 404, "an unknown host is not redirected")
    visit(SITE, headers={"Host": "unknown.test"}, expect=421)
    with pytest.raises(Failure, match="SSL"):
        visit("unknown.test")
    metric = r'tercet_service_requests_total\{[^}]*"books/api"[^}]*\} [1-9]'
    wait_until("the requests are counted", lambda: re.search(metric, fetch("a", 7480, "/metrics")[1]))

    swarm("service", "scale", "--detach", "books_api=0")
    wait_until("no task: 503", lambda: visit(BOOKS, "/cgi-bin/api", expect=503).headers["retry-after"])
    swarm("service", "scale", "--detach", "books_api=1")
    wait_until("the route has outlasted Docker's updates", lambda: visit(BOOKS, "/cgi-bin/api"))


@pytest.mark.full
def test_owners():
    """A conflict names both owners, and a plain deployer keeps a route but adds none."""
    taken = arguments("other", echo_stack({"web": f"{SITE}/x:8000"}))
    refused("of other/web is routed to site/web", "deploy", *taken)
    published = stack_file("services: {web: {image: example/shop:1, ports: ['443:8080']}}")
    refused("site/web need port 443, which other/web publishes", "deploy", *arguments("other", published))
    lab.tercet("authority", "import", str(lab.DIRECTORY / "cluster/authority"))
    home = add_operator("ci", "deployer", "--stack", "site")
    kept = json.loads(lab.tercet("deploy", *site(), "--json", "--home", str(home)))
    check(kept["urls"] == [f"https://{SITE}"] and "warnings" not in kept, "a plain deployer keeps the route")
    wider = site(f"services: {{web: {{deploy: {{labels: {{tercet.route: '{SITE}:8080, new.test:8080'}}}}}}}}")
    check("+ route new.test" in lab.tercet("plan", *wider, exit_codes=(2,)), "the plan has the new host")
    refused("needs a privileged deployer", "deploy", *wider, home=home)


@pytest.mark.full
def test_missing_and_own_certificates():
    """The deploy, the status and the doctor say when browsers would refuse a site."""
    routes = {"web": "own.test:8000, wrong.test:8000"}
    lab.run("issuer", "block")
    result = json.loads(lab.tercet("deploy", *arguments("own", echo_stack(routes), issuer_override("web")), "--json"))
    lab.run("issuer", "unblock")
    check(re.search("own.test is self-signed.*connection refused", result["warnings"][0]), f"it warns: {result}")

    chain, key = str(new_path("chain")), str(new_path("key"))
    request = "openssl req -x509 -newkey rsa:2048 -nodes -days 10 -subj /CN=own -addext subjectAltName=DNS:own.test"
    subprocess.run([*request.split(), "-out", chain, "-keyout", key], check=True, capture_output=True)
    pair = {"chain": {"file": chain}, "key": {"file": key}}
    file = echo_stack(routes, {"tercet.route.certificate": "chain,key"}, secrets=pair)
    (warning,) = json.loads(lab.tercet("deploy", *arguments("own", file), "--json"))["warnings"]
    check(visit("own.test", root=chain) and route("own.test")["certificateState"] == "own", "the own one is served")
    status = lab.tercet("status")
    for output in warning, status, str(findings("certificates")):
        check("the certificate of wrong.test is for other names" in output, f"the other host is named:\n{output}")
    check("the certificate of own.test expires in 9 days" in status, "so is the expiry")
    check("PRIVATE KEY" not in logs() + lab.tercet("log"), "no log has a key")
    lab.tercet("remove", "--yes", "own")


@pytest.mark.full
def test_chromium(tmp_path):
    """It trusts the issuer's root, follows the redirect, and renders the login page and the dashboard."""
    store = tmp_path / ".pki/nssdb"
    store.mkdir(parents=True)
    for words in ["-N", "--empty-password"], ["-A", "-n", "lab", "-t", "C,,", "-i", ROOT]:
        subprocess.run(["certutil", "-d", f"sql:{store}", *words], check=True)
    command = "chromium --headless --no-sandbox --disable-gpu --dump-dom --no-proxy-server --no-first-run".split()
    command += ["--disable-background-networking", "--disable-component-update", f"--log-net-log={tmp_path}/log"]
    command += [f"--host-resolver-rules=MAP {SITE} {INGRESS[0]}, MAP * ~NOTFOUND, EXCLUDE 127.0.0.1"]
    environment = {"HOME": tmp_path, "PATH": os.environ["PATH"]}

    def render(*words):
        return subprocess.run([*command, *words], env=environment, capture_output=True, text=True, timeout=120).stdout

    check("<title>Sign In - Miniflux</title>" in render(f"http://{SITE}/"), "the page is Miniflux's")
    check(":path: /stylesheets/" in (tmp_path / "log").read_text(), "its style sheet came by HTTP/2")
    dashboard = [lab.program("tercet"), "dashboard", "--json", "--home", ADMIN]
    with subprocess.Popen(dashboard, stdout=subprocess.PIPE) as server:
        try:
            page = render("--virtual-time-budget=500", json.loads(server.stdout.readline())["url"])
        finally:
            server.kill()
    check(re.search(f"https://{SITE}</td><td>site/web:8080.*?>issued<", page), "the dashboard lists the route")


@pytest.mark.full
def test_protocols_and_ciphers(tmp_path):
    """testssl.sh finds nothing below TLS 1.2, and only ciphers with authenticated encryption."""
    command = ["testssl", "--quiet", "--color", "0", "--warnings", "off", "--nodns", "none", "--protocols", "--std"]
    command += ["--ip", lab.address("a"), "--jsonfile", tmp_path / "found.json", SITE]
    subprocess.run(command, stdin=subprocess.DEVNULL, timeout=300, check=True)
    found = {each["id"]: each["finding"] for each in json.loads((tmp_path / "found.json").read_text())}
    tried = [name for name in found if re.match("SSLv|TLS1|cipherlist_", name)]
    offered = [name.removesuffix("_FS") for name in tried if "not offered" not in found[name]]
    check(len(tried) >= 12 and offered == ["TLS1_2", "TLS1_3", "cipherlist_STRONG"], f"of {tried}: {offered}")


@pytest.mark.full
def test_without_managers():
    """Both sites are served while every tercetd is dead, and while they return."""
    with visiting(SITE) as visitors:
        for zone in "cab":
            lab.run("kill", zone)
        for zone in lab.DATA_ZONES:
            check(echo(BOOKS, at=zone)["NAME"] == "web", f"{zone} takes a new connection")
        wait_for_answers(visitors)
        for zone in "abc":
            lab.run("start", zone)
        wait_until_healthy()


@pytest.mark.full
def test_two_stacks_outlast_a_zone():
    """Each has its own certificate on port 443, in the zone that is left and in the one that boots again."""

    def are_served(place):
        for host, text in (SITE, "Miniflux"), (BOOKS, "NAME='web'"):
            with HTTP2Visitor(host, place) as visitor:
                if text not in visitor.request().text or visitor.certificate["subjectAltName"] != (("DNS", host),):
                    return False
        return True

    lost = lab.status()["databases"][0]["primary"]
    lab.tercet("ingress", "move", "site", lost)
    check(are_served(lost), f"{lost} serves both")
    lab.crash(lost)
    for place in lab.other(lost), INGRESS[0]:
        wait_until(f"{place} serves both", lambda place=place: are_served(place))
    lab.run("boot", lost)
    wait_until(f"{lost} serves both again", lambda: are_served(lost), 120)
