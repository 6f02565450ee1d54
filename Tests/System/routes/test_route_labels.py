"""The labels below `tercet.route`: a redirect, a password, allowed networks, compression and the page for 503."""

import base64
import gzip
import http.client
import json
import subprocess
import time
from collections import Counter
from contextlib import contextmanager
from functools import partial
from pathlib import Path

import lab
import pytest
import python_image
from checks import check, step, wait_until
from docker_clients import SOCKET
from labelled_app import EVENT, TEXT
from labs import Flavour
from routed_sites import ROOT, HTTP2Visitor, Visitor, issuer_override, visit, visiting
from shop_cluster import SHOP, add_operator, logs, new_path, refused, stack_file, tercet

# HAProxy would interpret each part, if it were not text.
ODD = "\"'#\\ ${HOME} %[src] ü"
LOGIN = f"staff:sesame {ODD}"


class LabelledSites(Flavour):
    def create(self, resources):
        lab.run("up")
        lab.join_network("net")
        lab.run("issuer", "up")
        lab.tercet("authority", "import", str(lab.DIRECTORY / "cluster/authority"))
        python_image.build("example/labelled:1", [Path(__file__).with_name("labelled_app.py")], ["a"])
        lab.run("exec", "a", str(SHOP / "build-image"))


pytestmark = [pytest.mark.lab(LabelledSites()), pytest.mark.full]


def service(*locations, **options):
    """It runs in zone a, so zone b forwards its requests."""
    labels = {f"tercet.route.{name.replace('_', '-')}": value for name, value in options.items()}
    return {
        "image": "example/labelled:1",
        "command": ["/usr/bin/python3", "/labelled_app.py"],
        "volumes": ["/usr:/usr:ro"],
        "environment": {"NAME": "{{.Service.Name}}"},
        "stop_grace_period": "1s",
        "deploy": {
            "labels": {"tercet.route": ", ".join(f"{each}:8000" for each in locations), **labels},
            "placement": {"constraints": ["node.zone == a"]},
        },
    }


def unprivileged(*locations, **options):
    """It mounts nothing of the host, and answers 404."""
    command = ["httpd", "-f", "-p", "8000", "-h", "/tmp"]
    return service(*locations, **options) | {"image": "example/shop:1", "command": command, "volumes": []}


def stack(name, logins=LOGIN, page="Sorry", **services):
    """The arguments of a deploy. The visitors trust only the issuer, so each test also passes its challenges."""
    sections = {"secrets": {"staff": {"file": stack_file(logins)}}, "configs": {"sorry": {"file": stack_file(page)}}}
    file = stack_file(json.dumps({"version": "3.8", "services": services, **sections}))
    return ["-c", file, "-c", issuer_override(*services), "--resolve-image", "never", name]


def basic(login=LOGIN):
    return {"Authorization": "Basic " + base64.b64encode(login.encode()).decode()}


@contextmanager
def raw(host, target, *headers, at="b"):
    """The unread response to a request with exactly these header lines."""
    with Visitor(host, at) as visitor:
        visitor.connect()
        visitor.socket.settimeout(10)
        visitor.socket.sendall("\r\n".join([f"GET {target} HTTP/1.1", *headers, "", ""]).encode())
        with http.client.HTTPResponse(visitor.socket) as response:
            response.begin()
            yield response


@pytest.mark.parametrize("case", ["basicauth", "ports", "network_mode"])
def test_protection_without_effect(case):
    """`plan` and `deploy` refuse it with the edit, and without a password's hash."""
    web, label = service("moved.test"), "traefik.http.middlewares.staff.basicauth.users"
    labels = web["deploy"]["labels"] | {label: "staff:$$apr1$$sesame", "traefik.http.routers.web.middlewares": "staff"}
    web, edit = {
        "basicauth": (web | {"deploy": web["deploy"] | {"labels": labels}}, "`tercet.route.password`"),
        "ports": (service("moved.test", password="staff") | {"ports": ["8099:8000"]}, "remove it from `ports`"),
        "network_mode": (web | {"network_mode": "none"}, "`internal: true`"),
    }[case]
    try:
        for command in "plan", "deploy":
            code, output = tercet(command, *stack("moved", web=web))
            check(code == 1 and edit in output and "sesame" not in output, f"{command} refuses: {code}, {output}")
        check("moved" not in lab.status()["stacks"], "nothing was deployed")
    finally:
        tercet("remove", "--yes", "moved")


def test_settings_that_depend_on_the_cluster():
    """`plan` refuses Traefik's Docker provider on two nodes, and accepts `encrypted` on an encrypted cluster."""
    web = {"image": "example/shop:1", "labels": {"traefik.http.routers.web.rule": "Host(`a.test`)"}}
    services = {"web": web, "proxy": {"image": "example/shop:1", "command": ["--providers.docker"]}}
    refused("node.hostname == NODE", "plan", "-c", stack_file(json.dumps({"services": services})), "proxied")
    networks = {"default": {"driver_opts": {"encrypted": ""}}}
    plan = "plan", "-c", stack_file(json.dumps({"services": {"web": web}, "networks": networks})), "sealed"
    code, output = tercet(*plan)
    check(code == 2 and "warning" not in output, f"the option holds: {output}")
    lab.tercet("network", "encrypt", "--off")
    try:
        refused("tercet network encrypt", *plan)
    finally:
        lab.tercet("network", "encrypt")


def test_dropped_protection():
    """No deploy, import or rollback opens a protected site without `--prune`."""
    host, export = "draft.test", str(new_path("export"))
    opened, locked = stack("draft", web=service(host)), stack("draft", web=service(host, password="staff"))
    replace = "cluster", "import", export, "--authority", str(lab.DIRECTORY / "cluster/authority"), "--replace"
    docker = "sh", "-c", 'docker "$@" 2>&1', "-", "--host", SOCKET
    lab.tercet("deploy", *stack("draft", web=service(host) | {"ports": ["8099:8000"]}))
    lab.tercet("cluster", "export", export)
    lab.tercet("deploy", *locked)
    with visiting(host, partial(Visitor.request, expect=401), kinds=[Visitor]):
        refused("pass --prune", "deploy", *opened)
        check("needs --prune" in tercet("plan", *opened)[1], "the plan says so")
        refused("pass --prune", *replace, "--stack", "draft")
        refused("pass --prune", "rollback", "draft/web")
        refused("pass --prune", "rollback", "--stack", "draft")
        file = stack_file(json.dumps({"version": "3.8", "services": {"web": service(host)}}))
        for command in ("stack", "deploy", "-c", file, "draft"), ("service", "rollback", "draft_web"):
            output = lab.run("exec", "a", *docker, *command, exit_codes=(1,))
            check("loses its password" in output, f"docker {command[1]} is refused: {output}")

    step("The status names a protection that a rollback has left without effect")
    lab.tercet("rollback", "--prune", "draft/web")
    check("service draft/web: port 8000 is published" in lab.tercet("status"), "the status names the port")
    lab.tercet("deploy", *locked)
    check("is published" not in lab.tercet("status"), "the edit ends the problem")
    check("loses its password" in tercet("deploy", *opened, "--prune")[1], "--prune opens the site, and says so")
    visit(host)
    lab.tercet("remove", "--yes", "draft")


def test_password():
    """It covers longer paths and other spellings, and changes without a failed request."""
    host, public = "staging.test", "public.test"
    services = {"admin": service(host, f"{public}/admin", password="staff"), "web": service(public, f"{host}/api")}
    refused("line 1 has a hash", "deploy", *stack("locked", "staff:$apr1$x$y", **services))
    lab.tercet("deploy", *stack("locked", f"\ufeff{LOGIN}\r\nguest:other\r\n", **services))
    for zone in lab.DATA_ZONES:
        for name, path in (host, "/"), (host, "/api"), (public, "/admin/a"):
            assert visit(name, path, zone, expect=401).headers["www-authenticate"].startswith("Basic realm=")
            for wrong in basic("staff:other"), basic(LOGIN + "\0"), basic(""), {"Authorization": "Basic !"}:
                visit(name, path, zone, headers=wrong, expect=401)
            assert json.loads(visit(name, path, zone, headers=basic()).text)["authorization"] is None
    assert "Bearer own" in visit(public, "/admin.css", headers={"Authorization": "Bearer own"}).text
    for given, sent in ("", "private"), ("max-age=9", "private, max-age=9"), ("public,max-age=9", "private,max-age=9"):
        headers = visit(host, f"/?Cache-Control={given}&CDN-Cache-Control=max-age=9", headers=basic()).headers
        assert headers["cache-control"] == sent and "cdn-cache-control" not in headers
    assert "cache-control" not in visit(public).headers
    assert "locked/web:8000, password" in lab.tercet("status")
    assert "sesame" not in logs() + (lab.DIRECTORY / "a/haproxy/haproxy.cfg").read_text()

    step("Other spellings")
    paths = "/%61dmin //admin /./admin /a/../admin /a/..;/admin /ADMIN /admin;a /;a/admin /admin%2fa /admin%5ca /admin."
    requests = [(path, [public]) for path in [*paths.split(), "/admin%00", "/admin%20", f"https://{public}/admin"]]
    requests += [("/", [name]) for name in (host.upper(), f"{host}.", f"{host}:443", f"{host}.:", f"{public},{host}")]
    requests += [("/.well-known/acme-challenge/../../a", [host]), ("/.well-known/acme-challenge/a.php", [host])]
    ambiguous = [(f"https://{host}/", [public]), ("/", [public, host]), ("/", [host, public])]
    for target, names in requests + ambiguous:
        with raw(public, target, *(f"Host: {name}" for name in names)) as response:
            is_public = (target, names) in ambiguous and b"locked_web" in response.read()
            assert is_public or response.status in (400, 401, 421), (target, names, response.status)

    step("A login is removed")
    with visiting(host, partial(Visitor.request, headers=basic()), kinds=[Visitor]), Visitor(host) as guest:
        guest.request(headers=basic("guest:other"))
        lab.tercet("deploy", *stack("locked", **services))
        guest.request(headers=basic("guest:other"), expect=401)
    lab.tercet("remove", "--yes", "locked")


def test_plain_deployer():
    """It deploys a protected site, and neither opens it nor changes its password. An admin needs `--prune`."""
    host, home = "team.test", add_operator("ci", "deployer", "--stack", "team")
    web, admin = unprivileged(host), unprivileged(f"{host}/admin", password="staff")
    lab.tercet("deploy", *stack("team", web=web, admin=admin))
    opened = stack("team", web=web, admin=unprivileged(f"{host}/admin"))
    with visiting(host, partial(Visitor.request, path="/admin/new", expect=401), kinds=[Visitor]):
        for attempt in opened, stack("team", web=web):
            refused(f"allowed networks of {host}/admin needs a privileged", "deploy", *attempt, "--prune", home=home)
        refused("is a route's password", "deploy", *stack("team", "ci:own", web=web, admin=admin), home=home)
        longer = unprivileged(host, f"{host}/admin/new", compress="true")
        code, output = tercet("deploy", *stack("team", web=longer, admin=admin), home=home)
        check(code == 0, f"it may route a longer path, which has the password too: {output}")
    check("loses its password" in tercet("plan", *opened)[1], "the plan warns")
    lab.tercet("deploy", *opened, "--prune")
    visit(host, "/admin", expect=404)
    lab.tercet("remove", "--yes", "team")


def test_allowed_networks():
    """A visitor cannot claim an address, and needs the password too. Docker's client can change the list."""
    host = "office.test"
    lab.tercet("deploy", *stack("office", web=service(host, allow="198.18.0.0/24, 2001:db8::/32", password="staff")))
    with Visitor(host) as visitor:
        visitor.request(headers=basic() | {"X-Forwarded-For": "198.18.0.1", "X-Real-IP": "198.18.0.1"}, expect=403)
        label = f"tercet.route.allow={visitor.socket.getsockname()[0]}"
    lab.docker("a", "--host", SOCKET, "service", "update", "--detach", "--label-add", label, "office_web")
    for zone in lab.DATA_ZONES:
        wait_until(f"{zone} admits the visitor", partial(visit, host, at=zone, headers=basic()))
        visit(host, at=zone, expect=401)
    lab.tercet("remove", "--yes", "office")


def test_public_site():
    """The redirect, compression and the page for 503 apply to their own service only."""
    host, other, page = "www.shop.test", "other.test", f"<h1>{ODD}</h1>\n  <p>"
    page += "<" * (48 * 1024 - len(page.encode()))
    web = service(host, "shop.test", canonical=host, compress="true", unavailable_page="sorry")
    refused("48 KiB", "deploy", *stack("shop", page=page + "!", web=web))
    lab.tercet("deploy", *stack("shop", page=page, web=web, other=service(other)))
    for path in "/", "/a%20b/%0d%0a?c=%2F&d", "//other.test/":
        assert visit("shop.test", path, method="POST", expect=308).headers["location"] == f"https://{host}{path}"

    step("Compression")
    accepts = {"Accept-Encoding": "gzip"}
    streams = "text/event-stream text/plain application/json application/x-ndjson text/html&X-Accel-Buffering=no"
    for zone in lab.DATA_ZONES:
        for kind in "text/html;charset=utf-8", "application/json":
            with raw(host, f"/text?Content-Type={kind}", f"Host: {host}", "Accept-Encoding: gzip", at=zone) as response:
                body = response.read()
                assert gzip.decompress(body) == TEXT and len(body) < len(TEXT) / 10
                assert response.headers["Vary"] == "Accept-Encoding"
        for kind in streams.split():
            with raw(host, f"/stream?Content-Type={kind}", f"Host: {host}", "Accept-Encoding: gzip", at=zone) as stream:
                assert stream.read(len(EVENT)) == EVENT, kind
    for name, kind, headers in (host, "text/html", {}), (host, "image/png", accepts), (other, "text/html", accepts):
        assert visit(name, f"/text?Content-Type={kind}", headers=headers).text == TEXT.decode()

    step("The page for 503")
    assert "shop_web" in visit(host, "/busy", expect=503).text
    for name in "web", "other":
        lab.tercet("scale", f"shop/{name}=0")
    for zone in lab.DATA_ZONES:
        with Visitor(host, zone) as visitor:
            visitor.request(method="HEAD", expect=503)
            response = visitor.request(headers=accepts, expect=503)
        assert response.text == page and response.headers["retry-after"] == "5"
        assert "temporarily unavailable" in visit(other, at=zone, expect=503).text
    visit("shop.test", expect=308)
    lab.tercet("remove", "--yes", "shop")


def curl(host, path, *options):
    """The command for a request by HTTP/2, which prints the status. Its handshake names the first site."""
    place = ["--resolve", f"posts.test:443:{lab.address('b')}", "--cacert", ROOT, "--noproxy", "*"]
    output = ["--silent", "--output", "/dev/null", "--write-out", "%{http_code}", "--max-time", "20"]
    request = ["--http2", "--path-as-is", "--header", f"Host: {host}"]
    return ["curl", *request, *place, *output, *options, f"https://posts.test{path}"]


def post_late(host, path):
    """The body follows when HAProxy has had time to answer."""
    command = curl(host, path, "--request", "POST", "--upload-file", ".", "--no-progress-meter")
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as client:
        time.sleep(1)
        return client.communicate("a=b")[0]


class SilentUploader(HTTP2Visitor):
    """Announces a body, and never sends it."""

    def send(self, *frames):
        super().send(*(frame for frame in frames if type(frame).__name__ != "DataFrame"))


def test_own_answers_to_posts():
    """HAProxy's own answers reach curl by HTTP/2, and requests that go to a task do not wait for their body."""
    services = {
        "web": service("posts.test", "old.test", canonical="posts.test"),
        "paths": service("paths.test/other"),
        "locked": service("locked.test", password="staff"),
        "office": service("closed.test", allow="198.18.0.0/24"),
        "plain": service("plain.test"),
        "paged": service("paged.test", unavailable_page="sorry"),
    }
    lab.tercet("deploy", *stack("posts", **services))
    for name in "plain", "paged":
        lab.tercet("scale", f"posts/{name}=0")
        wait_until(f"{name} is unavailable", partial(visit, f"{name}.test", at="b", expect=503))
    answers = {
        ("posts.test", "/.tercet/ping"): 200,
        ("old.test", "/"): 308,
        ("paths.test", "/a/%2e%2e/b"): 400,
        ("locked.test", "/"): 401,
        ("closed.test", "/"): 403,
        ("paths.test", "/"): 404,
        ("unknown.test", "/"): 421,
        ("plain.test", "/"): 503,
        ("paged.test", "/"): 503,
    }
    bodies = [("--data", "a=b")] * 10 + [("--data", "a" * 60_000), ("--data", "a=b", "-H", "Expect: 100-continue")]
    missed = {}
    for request, status in answers.items():
        seen = [subprocess.run(curl(*request, *body), capture_output=True, text=True).stdout for body in bodies]
        seen.append(post_late(*request))
        if set(seen) != {str(status)}:
            missed[request] = Counter(seen)
    check(not missed, f"curl gets every answer: {missed}")

    step("No other request waits")
    # The application refuses a POST from its header alone.
    for host, headers in ("posts.test", {}), ("locked.test", basic()):
        with SilentUploader(host, "b") as visitor:
            visitor.request(method="POST", body=b"a=b", headers=headers, expect=501)
    with raw("locked.test", "/", "Host: locked.test", "Content-Length: 3", "Expect: 100-continue") as response:
        check(response.status == 401, "HTTP/1.1 is answered before its body")
    lab.tercet("remove", "--yes", "posts")


def test_new_canonical_host():
    """A live site is not redirected to a name that has no certificate yet."""
    old, new = "live.test", "www.live.test"
    lab.tercet("deploy", *stack("live", web=service(old)))
    lab.run("issuer", "block")
    try:
        lab.tercet("deploy", *stack("live", web=service(old, new, canonical=new)))
        for zone in lab.DATA_ZONES:
            visit(old, at=zone)
    finally:
        lab.run("issuer", "unblock")
    lab.tercet("certificate", "renew", f"live/{new}")
    wait_until("the former host redirects", partial(visit, old, expect=308))
    assert visit(old, expect=308).headers["cache-control"] == "max-age=3600"
    visit(new)
    lab.tercet("remove", "--yes", "live")
