"""Roles hold on a running cluster, whichever command leads to a state."""

import hashlib
import http.client
import json
import secrets
import ssl
import threading
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import lab
import pytest
from checks import Failure, check, step, wait_until
from docker_clients import SOCKET
from labs import Flavour
from shop_cluster import ADMIN, SHOP, add_operator, logs, new_path, refused, stack_file, tercet

HERE = Path(__file__).parent
LOCAL_TARGET = "it leads to a loopback or link-local address"


class ImageOnly(Flavour):
    """The shop's image, without its stack."""

    def create(self, resources):
        lab.run("up")
        lab.join_network("net")
        lab.tercet("authority", "import", str(lab.DIRECTORY / "cluster/authority"))
        for zone in lab.DATA_ZONES:
            lab.run("exec", zone, str(SHOP / "build-image"))


pytestmark = [pytest.mark.full, pytest.mark.lab(ImageOnly(), reusable=False)]


def stack(service="", rest="", command="[httpd, -f, -p, '80']"):
    return stack_file(
        f"services:\n  web: {{image: 'example/shop:1', command: {command}, stop_grace_period: 0s, {service}}}\n{rest}"
    )


def deploy(name, file, *options, home=ADMIN):
    code, output = tercet("deploy", "--stack", name, file, *options, home=home)
    check(code == 0, f"stack {name} is deployed {output if code else ''}")


def text_file(text):
    path = new_path("text")
    path.write_text(text)
    return path


def connect(home, at="a"):
    tls = ssl.create_default_context(cafile=ADMIN / "authority.pem")
    tls.load_cert_chain(home / "operator.pem", home / "operator.key")
    connection = http.client.HTTPSConnection(lab.address(at), 7443, context=tls, timeout=20)
    connection.connect()
    return connection


def ask(connection, path, document=None):
    """Returns the status and the body, and closes the connection."""
    try:
        connection.request("GET" if document is None else "POST", path, document and json.dumps(document))
        response = connection.getresponse()
        return response.status, response.read().decode()
    finally:
        connection.close()


def container_output(deployer):
    viewer = add_operator("vera", "viewer")
    secret = f"secrets: {{key: {{file: {text_file('opensesame-4711')}}}}}"
    once = "secrets: [key], deploy: {restart_policy: {condition: none}}"
    deploy("leak", stack(once, secret))
    prints = """[sh, -c, 'busybox printf "\\033[2Jprinted "; head /run/secrets/key; exit 3']"""
    tercet("deploy", "--stack", "leak", stack(once, secret, prints))
    wait_until("the rollout is paused", lambda: "exit code 3" in lab.tercet("log"))
    commands = [["status"], ["log"], ["ps"], ["status", "--json"], ["ps", "--json"]]
    shown = {home: "".join(tercet(*each, home=home)[1] for each in commands) for home in (ADMIN, viewer, deployer)}
    check("printed" not in shown[viewer], "a viewer gets no container output")
    check("printed" not in lab.tercet("log"), "the history has none")
    for home in ADMIN, deployer:
        check("\\x1b[2Jprinted ***" in shown[home], "who may read the logs gets it, masked and escaped")
        check("opensesame" not in shown[home] and "\x1b" not in shown[home], "and nowhere as it was")


def host_volume(deployer):
    options = "volumes: {v: {driver_opts: {type: none, o: bind, device: /tmp}}}"
    deploy("vol", stack("volumes: ['v:/data:ro']", options))
    for text, mount in ("vol_v", "v:/data"), ("driver_opts", "v:/data:ro"):
        refused(text, "deploy", "--stack", "vol", stack(f"volumes: ['{mount}']", "volumes: {v: {}}"), home=deployer)


def rollbacks(deployer):
    privileged = stack("volumes: ['/etc:/host:ro'], cap_add: [NET_ADMIN]")
    deploy("back", privileged)
    deploy("back", stack())
    refused("privileged deployer", "rollback", "back/web", home=deployer)


def automatic_rollback(deployer):
    deploy("auto", stack("cap_add: [NET_ADMIN]"))
    deploy("auto", stack("deploy: {update_config: {monitor: 1h}}"), "--detach")
    broken = stack("deploy: {update_config: {failure_action: rollback}}", command="[sh, -c, 'exit 1']")
    refused("automatic rollback", "deploy", "--stack", "auto", broken, home=deployer)


def reads_volume(name):
    return stack("volumes: ['v:/data']", f"volumes: {{v: {{name: '{name}'}}}}")


def templated_volume(deployer):
    deploy("site_prod", stack("volumes: ['data:/data']", "volumes: {data: {}}"))
    trimmed = reads_volume('site_p {{- "rod_data"}}')
    refused("site_prod_data is not the stack's own", "deploy", "--stack", "site", trimmed, home=deployer)


def removed_stack(deployer):
    deploy("blog_prod", stack("volumes: ['data:/data']", "volumes: {data: {}}"))
    lab.tercet("remove", "-y", "blog_prod")
    refused("not the stack's own", "deploy", "--stack", "blog", reads_volume("blog_prod_data"), home=deployer)


def backup_secrets(deployer):
    def database(passphrase):
        backup = "{repository: /var/backups/tercet, passphrase_secret: phrase}"
        rest = f"secrets: {{phrase: {{file: {text_file(passphrase)}}}}}\n"
        return stack(rest=rest + f"x-databases: {{vault: {{zones: [a], port: 5444, backup: {backup}}}}}")

    deploy("vault", database("first-passphrase"), "--detach")
    check(tercet("plan", "--stack", "vault", database("first-passphrase"), home=deployer)[0] == 0, "it may plan")
    deploy("vault", database("first-passphrase"), "--detach", home=deployer)
    refused("privileged deployer", "deploy", "--stack", "vault", "--detach", database("second"), home=deployer)
    refused("privileged deployer", "plan", "--stack", "vault", database("second"), home=deployer)
    status, body = ask(connect(deployer), "/v1/stacks/vault")
    check(status == 200 and "first-passphrase" not in body, "the stack's document lacks the passphrase")


def cache_label(deployer):
    file = stack("deploy: {mode: global, labels: {tercet.cache: 'true'}}")
    refused("a new cache", "deploy", "--stack", "cache", "--detach", file, home=deployer)


def plan(deployer):
    lab.tercet("secret", "create", "shop_pin", str(text_file("1234")))

    def guess(text):
        version = hashlib.sha256(f"secret shop_pin\0{text}".encode()).hexdigest()
        secret = {"id": {"kind": "secret", "name": "shop_pin"}, "version": version}
        document = {"name": "site", "services": [], "databases": [], "secrets": [secret]}
        return ask(connect(deployer), "/v1/plan", document)

    right, wrong = guess("1234"), guess("0000")
    check(right == wrong and right[0] == 403, f"a right and a wrong guess get the same refusal: {right}, {wrong}")
    refused("host mount", "plan", "--stack", "site", stack("volumes: ['/etc:/host']"), home=deployer)


def swarm_names(deployer):
    def service(name):
        return stack_file(f"services: {{{name}: {{image: 'example/shop:1', deploy: {{replicas: 0}}}}}}")

    deploy("name_old", service("web"))
    refused("like name_old/web", "deploy", "--stack", "name", service("old_web"), home=deployer)
    refused("a name of stack name_old", "deploy", "--stack", "name", service("old_api"), home=deployer)
    lab.docker("a", "--host", SOCKET, "service", "scale", "--detach", "name_old_web=0")


def withheld_credential(deployer):
    """The issuer and the DNS provider are a closed port of zone c. Returns a stack that mounts the credential."""
    lab.tercet("secret", "create", "cert_dns", str(text_file("dns-credential")))
    nowhere = f"{lab.address('c')}:9"
    dns = {"provider": "pdns", "environment": {"PDNS_API_URL": f"http://{nowhere}"}, "secrets": {"PDNS_API_KEY": "dns"}}
    site = {"domains": ["cert.test"], "email": "a@cert.test", "directory": f"https://{nowhere}/dir", "dns": dns}
    secret = "secrets: {dns: {external: true, name: cert_dns}}\n"
    deploy("cert", stack(rest=f"{secret}x-certificates: {json.dumps({'site': site})}"), "--detach")
    deploy("cert", stack(), home=deployer)
    mount = stack("secrets: [dns]", secret)
    refused("an admin has to deploy any other use", "deploy", "--stack", "cert", mount, home=deployer)
    return mount


def uptime_targets(deployer):
    """Each manager has a listener of this test, which notes the paths and redirects /away to its loopback address."""
    requests = text_file("")
    for zone in "abc":
        lab.run("exec", zone, "bash", "-c", f"setsid python3 {HERE}/uptime_listener.py 8097 {requests} &>/dev/null &")
        probe = ["curl", "-fsS", "--max-time", "3", "http://127.0.0.1:8097/ready"]
        wait_until(f"{zone} listens", lambda zone=zone, probe=probe: lab.run("exec", zone, *probe) == "")

    def checks(**urls):
        labels = {f"tercet.uptime.{name}.url": url for name, url in urls.items()}
        labels |= {f"tercet.uptime.{name}.interval": "1s" for name in urls}
        labels |= {"tercet.uptime.away.push-secret": "up_push"}
        push = "secrets: {push: {content: 'http://127.0.0.1:8097/pushed'}}"
        return stack(f"deploy: {json.dumps({'labels': labels})}", push)

    away = f"http://{lab.address('c')}:8097/away"
    literal = checks(away=away, own="http://127.0.0.1:8097/admin")
    refused("loopback or link-local", "deploy", "--stack", "up", literal, home=deployer)
    deploy("up", checks(away=away, short="http://127.1:8097/short"), home=deployer)

    def failures():
        return [each.get("failure") for found in uptime() if found["name"] == "short" for each in found["zones"]]

    def uptime():
        return json.loads(lab.tercet("uptime", "--json"))["checks"]

    wait_until("every zone refuses the short form", lambda: failures() == [LOCAL_TARGET] * 3)
    wait_until("the heartbeat is refused", lambda: f"its heartbeat failed: {LOCAL_TARGET}" in logs())
    check(set(requests.read_text().split()) == {"/ready", "/away"}, "no request has reached a loopback address")
    deploy("up", literal)
    wait_until("an admin's check does", lambda: "/admin" in requests.read_text())


def mutual_revocation(_):
    def revoke(connection, name, start):
        start.wait()
        try:
            ask(connection, "/v1/intents", {"requestID": secrets.token_hex(16), "intent": {"revokeOperator": name}})
        except (OSError, http.client.HTTPException):
            pass  # A revoked operator's connection is closed.

    for attempt in range(3):
        names, start = [f"ann{attempt}", f"bob{attempt}"], threading.Barrier(2)
        connections = [connect(add_operator(name, "admin"), at) for name, at in zip(names, "ab", strict=True)]
        with ThreadPoolExecutor() as pool:
            list(pool.map(revoke, connections, [{"name": name} for name in reversed(names)], [start, start]))
        operators = json.loads(ask(connect(ADMIN), "/v1/access")[1])["operators"]
        check(sum(each["revoked"] for each in operators if each["name"] in names) == 1, "one of two admins remains")


@pytest.mark.lab(ImageOnly())
def test_withheld_after_import():
    """An admin's credential whose use has ended is still withheld when an import has created it anew."""
    deployer = add_operator("cert-ci", "deployer", "--stack", "cert")
    mount = withheld_credential(deployer)
    export = str(new_path("export"))
    lab.tercet("cluster", "export", export)
    lab.tercet("secret", "rm", "cert_dns")
    for _ in range(2):
        lab.tercet("cluster", "import", export, "--authority", str(lab.DIRECTORY / "cluster/authority"))
    refused("an admin has to deploy any other use", "deploy", "--stack", "cert", mount, home=deployer)


def test_roles_hold():
    """Every step runs, so that one lab shows all that fail."""
    stacks = ["leak", "vol", "back", "auto", "site", "blog", "vault", "cache", "name", "up"]
    deployer = add_operator("policy-ci", "deployer", *[word for name in stacks for word in ("--stack", name)])
    steps = [container_output, host_volume, rollbacks, automatic_rollback, templated_volume, removed_stack]
    steps += [backup_secrets, cache_label, plan, swarm_names, uptime_targets, mutual_revocation]
    failures = []
    for each in steps:
        step(each.__name__)
        try:
            each(deployer)
        except Failure as failure:
            failures.append(f"{each.__name__}: {failure}")
    check(not failures, "all steps pass\n" + "\n".join(failures))
