# mypy: ignore-errors
"""The lab with the shop, and the steps that its tests share."""

import http.client
import json
import secrets
import ssl
import subprocess
import threading
from contextlib import contextmanager

import lab
from checks import Failure, check, wait_until
from labs import Flavour

SHOP = lab.EXAMPLES / "shop"
ADMIN = lab.DIRECTORY / "cluster/operator"


class Shop(Flavour):
    def create(self, resources):
        lab.run("up")
        lab.join_network("net")
        lab.tercet("authority", "import", str(lab.DIRECTORY / "cluster/authority"))
        for zone in lab.DATA_ZONES:
            lab.run("exec", zone, str(SHOP / "build-image"))
        lab.tercet("deploy", "--stack", "shop", str(SHOP / "stack.yml"))
        # The status has a problem until the first backup, which would begin only after 30 s.
        lab.tercet("backup", "create", "shop", "--detach", exit_codes=(0, 1))
        wait_until_healthy()


def wait_until_healthy():
    def is_healthy():
        status = lab.status()
        if status["problems"]:
            raise Failure("; ".join(status["problems"]))
        return all(each["converged"] for each in status["services"]) and status["databases"][0]["replicated"]

    wait_until("the shop is healthy", is_healthy, seconds=120)


def remove(stack):
    """Leaves the shared lab with the shop alone."""
    lab.tercet("remove", "--yes", stack)
    wait_until_healthy()


def tercet(*arguments, home=ADMIN, on="c"):
    """Returns the exit code, and both outputs."""
    command = [lab.SCRIPT, "exec", on, "tercet", *arguments, "--home", str(home)]
    result = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=180)
    return result.returncode, result.stdout + result.stderr


def refused(text, *arguments, **where):
    code, output = tercet(*arguments, **where)
    if code != 1 or text not in output:
        raise Failure(f"'tercet {arguments[0]}' should fail with '{text}', and ended with {code}: {output}")
    check(True, f"'tercet {arguments[0]}' is refused: {text}")


def new_path(name):
    return lab.DIRECTORY / f"{name}-{secrets.token_hex(3)}"


def stack_file(text):
    path = new_path("stack")
    path.write_text(text)
    return str(path)


def token(*arguments):
    return json.loads(lab.tercet(*arguments, "--json"))["token"]


def add_operator(name, *options):
    home = new_path(name)
    code, output = tercet("join", token("operator", "add", name, "--role", *options), home=home)
    check(code == 0, f"{name} has joined as {' '.join(options)} {output if code else ''}")
    return home


def logs(*machines):
    return "".join((lab.DIRECTORY / each / "log/tercetd.log").read_text() for each in machines or "abc")


def node(name):
    return next((each for each in lab.status()["nodes"] if each["name"] == name), None)


def api(directory, name, method, path, at="a", body="{}"):
    """One request with a certificate, or with none. Returns the status."""
    tls = ssl.create_default_context(cafile=ADMIN / "authority.pem")
    if directory:
        tls.load_cert_chain(directory / f"{name}.pem", directory / f"{name}.key")
    connection = http.client.HTTPSConnection(lab.address(at), 7443, context=tls, timeout=20)
    try:
        connection.request(method, path, body if method == "POST" else None)
        return connection.getresponse().status
    finally:
        connection.close()


def fetch(machine, port, path, method="GET"):
    connection = http.client.HTTPConnection(lab.address(machine), port, timeout=10)
    try:
        connection.request(method, path, headers={"Host": "shop.example"})
        response = connection.getresponse()
        return response.status, response.read().decode(), response.headers
    except (OSError, http.client.HTTPException) as error:
        raise Failure(f"{method} {path} at {machine}: {error!r}") from error
    finally:
        connection.close()


def join_worker(name, zone):
    lab.run("worker", name, zone)
    lab.run("exec", name, str(SHOP / "build-image"))
    wait_until(f"worker {name} is ready", lambda: (node(name) or {}).get("health") == "ready")
    wait_until(f"{name} passes its health check", lambda: fetch(name, 7480, "/serving")[0] == 200)


def containers(machine, service=""):
    return lab.docker(machine, "ps", "--quiet", "--filter", f"name={service}").split()


@contextmanager
def repeating(action, pause):
    """Fails if any repetition does."""
    stopping, results = threading.Event(), []

    def repeat():
        while not stopping.wait(pause):
            try:
                results.append(action() or None)
            except Failure as failure:
                results.append(failure)

    thread = threading.Thread(target=repeat, daemon=True)
    thread.start()
    try:
        yield
    finally:
        stopping.set()
        thread.join()
    errors = [each for each in results if isinstance(each, Failure)]
    check(results and not errors, f"none of {len(results)} requests failed {errors[:3] or ''}")


@contextmanager
def firewall(zone, hook, *rules):
    """A host firewall's table, which tercetd does not manage."""
    chain = f"type filter hook {hook}; " + "".join(f"{rule}; " for rule in rules)
    lab.run("exec", zone, "nft", f"table inet site {{ chain rules {{ {chain}}}; }}")
    try:
        yield
    finally:
        lab.run("exec", zone, "nft", "delete table inet site")


@contextmanager
def unencrypted():
    lab.tercet("network", "encrypt", "--off")
    wait_until_healthy()
    yield
    lab.tercet("network", "encrypt")
    wait_until_healthy()


def findings(name):
    """Those of one of the doctor's checks."""
    found = json.loads(lab.tercet("doctor", "--json", exit_codes=(0, 1)))["findings"]
    return [each for each in found if each["check"] == name]
