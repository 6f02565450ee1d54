"""Mistaken certificates and moving routes, under visitors who repeat no request."""

import json
import time
from contextlib import contextmanager
from functools import partial

import lab
import pytest
from certificate_vendor import Vendor
from checks import Failure, check, step, wait_until
from docker_clients import SOCKET
from labs import Flavour
from routed_sites import ROOT, HTTP2Visitor, Visitor, issuer_override, visit, visiting
from shop_cluster import SHOP, add_operator, containers, new_path, refused, stack_file, tercet

# The roots of the lab's issuer and of the vendor.
ROOTS = lab.DIRECTORY / "roots.pem"
SERVER = "mkdir -p /site/api; echo -n $$NAME | tee /site/index.html >/site/api/index.html; exec httpd -f -p 80 -h /site"
OWN = {"tercet.route.certificate": "chain,key"}


class Issuers(Flavour):
    def create(self, resources):
        lab.run("up")
        lab.join_network("net")
        lab.run("issuer", "up")
        lab.tercet("authority", "import", str(lab.DIRECTORY / "cluster/authority"))
        for zone in lab.DATA_ZONES:
            lab.run("exec", zone, str(SHOP / "build-image"))


pytestmark = [pytest.mark.lab(Issuers()), pytest.mark.full]


@pytest.fixture
def vendor(running_lab):
    result = Vendor(new_path("vendor"))
    ROOTS.write_text(ROOT.read_text() + result.root)
    return result


def service(route=None, labels=None, delay=0):
    """It answers with its name, `delay` seconds after its start. One replica, so one zone forwards to the other."""
    return {
        "image": "example/shop:1",
        "command": ["sh", "-c", f"sleep {delay}; {SERVER}"],
        "user": "0",
        "healthcheck": {"disable": True},
        "environment": {"NAME": "{{.Service.Name}}"},
        "stop_grace_period": "1s",
        "deploy": {
            "labels": {"tercet.route": route, **(labels or {})} if route else {},
            "update_config": {"order": "start-first"},
        },
    }


def stack(name, secrets=None, **services):
    """The arguments of a deploy. Without secrets, the certificates are ordered."""
    files = ["-c", stack_file(json.dumps({"version": "3.8", "services": services, "secrets": secrets or {}}))]
    if not secrets and (routed := [key for key, each in services.items() if each["deploy"]["labels"]]):
        files += ["-c", issuer_override(*routed)]
    return [*files, "--resolve-image", "never", name]


def files(bought):
    return {"chain": {"file": stack_file(bought.chain)}, "key": {"file": stack_file(bought.key)}}


def swarm(*words):
    return lab.docker("a", "--host", SOCKET, *words)


def issuer_of(host):
    with Visitor(host, root=ROOTS) as visitor:
        visitor.request()
        return visitor.certificate["issuer"][0][0][1]


def answers(host, path="/"):
    return {visit(host, path, at=zone, root=ROOTS).text for zone in lab.DATA_ZONES}


@contextmanager
def load(host, path="/"):
    """Visitors by HTTP/2 keep their connections, and the others verify the certificate for each request."""

    def action(visitor):
        visitor.request(path)
        if visitor.protocol != "h2":
            visitor.close()

    with visiting(host, action, kinds=[partial(kind, root=ROOTS) for kind in (Visitor, HTTP2Visitor)]) as visitors:
        yield
        goals = {visitor: visitor.answers + 5 for visitor in visitors}
        wait_until("all visitors are answered", lambda: all(each.answers >= goal for each, goal in goals.items()), 20)


def test_unfit_certificates(vendor):
    """An unfit certificate does not replace a working one, and the plan says so."""
    host, web = "unfit.test", service("unfit.test:80", OWN)
    good = vendor.sell(host)
    lab.tercet("deploy", *stack("unfit", files(good), web=web))
    mistakes = {
        "expired on": vendor.sell(host, days=(-9, -1)),
        "is not valid before": vendor.sell(host, days=(1, 9)),
        "is for other names (other.test)": vendor.sell("other.test"),
        "does not match its key": vendor.sell(host)._replace(key=good.key),
        "has an RSA key of 1024 bits": vendor.sell(host, key="rsa:1024"),
        "is not in PEM format": good._replace(chain=good.key, key=good.chain),
    }
    with load(host):
        for text, bought in mistakes.items():
            arguments = stack("unfit", files(bought), web=web)
            refused(text, "deploy", *arguments)
            check(text in tercet("plan", *arguments)[1], "the plan has the refusal")
        renewed = stack("unfit", files(vendor.sell(host, key="rsa:2048")), web=web)
        check("warnings" not in json.loads(lab.tercet("deploy", *renewed, "--json")), "a renewal has no warning")
    lab.tercet("remove", "--yes", "unfit")


def test_secrets_and_docker(vendor):
    """The same check guards `tercet secret create` and the Swarm API, and both can renew a pair in one step."""

    def deploy_by_docker(version, bought):
        secrets = {f"{name}-{version}": file for name, file in files(bought).items()}
        labels = {"tercet.route.certificate": ",".join(secrets)}
        swarm("stack", "deploy", *stack("keys", secrets, web=service("keys.test:80", labels)))

    host, web = "keys.test", service("keys.test:80", OWN)
    good, expired = vendor.sell(host), vendor.sell(host, days=(-9, -1))
    for name in "chain", "key":
        lab.tercet("secret", "create", name, stack_file(getattr(good, name)))
    external = {name: {"external": True} for name in ("chain", "key")}
    lab.tercet("deploy", *stack("keys", external, web=web))
    with load(host):
        refused("does not match its key", "secret", "create", "--replace", "key", stack_file(expired.key))
        with pytest.raises(Failure, match="expired on"):
            deploy_by_docker("expired", expired)
        deploy_by_docker("renewed", vendor.sell(host))
        both = service("keys.test:80", {"tercet.route.certificate": "key,key"})
        lab.tercet("secret", "create", "--replace", "key", stack_file(good.chain + good.key))
        lab.tercet("deploy", *stack("keys", external, web=both))
        renewed = vendor.sell(host)
        lab.tercet("secret", "create", "--replace", "key", stack_file(renewed.chain + renewed.key))
    code, output = tercet("secret", "create", "--replace", "key", stack_file(good.leaf + good.key))
    check(code == 0 and "intermediate" in output, f"a chain without its intermediate is a warning: {output}")
    lab.tercet("remove", "--yes", "keys")
    for name in external:
        lab.tercet("secret", "rm", name)


def test_missing_intermediate(vendor):
    """It is a warning, because the clients of a private authority need none."""
    bought = vendor.sell("leaf.test")
    arguments = stack("leaf", files(bought._replace(chain=bought.leaf)), web=service("leaf.test:80", OWN))
    check("intermediate" in tercet("plan", *arguments)[1], "the plan warns")
    (warning,) = json.loads(lab.tercet("deploy", *arguments, "--json"))["warnings"]
    check("intermediate" in warning, f"the deploy warns: {warning}")
    lab.tercet("remove", "--yes", "leaf")


def test_routes_move_between_services(vendor):
    """The former service answers until a slow successor does, and for as long as a broken one does not."""
    host, whole, part = "split.test", "split.test:80", "split.test/api:80"
    lab.tercet("deploy", *stack("split", web=service(whole)))
    with load(host, "/api/"):
        step("A path is split off")
        lab.tercet("deploy", *stack("split", web=service(whole), api=service(part, delay=4)))
        check((answers(host), answers(host, "/api/")) == ({"split_web"}, {"split_api"}), "each has its path")

        step("The host moves to a service that never listens")
        broken = stack("split", web=service(), api=service(delay=4), broken=service(whole, delay=999))
        lab.tercet("deploy", *broken, "--detach")
        wait_until("it runs", lambda: containers("a", "split_broken") + containers("b", "split_broken"))
        check((answers(host), answers(host, "/api/")) == ({"split_web"}, {"split_api"}), "each keeps its path")
        check("still served by split/web" in lab.tercet("status"), "the status names the former service")

        step("One new service replaces all three")
        lab.tercet("deploy", *stack("split", app=service(whole, delay=4)), "--prune")
        check(answers(host) == answers(host, "/api/") == {"split_app"}, "it has both paths")
        names = [each["name"] for each in lab.status()["services"] if each["name"].startswith("split/")]
        check(names == ["split/app"], f"the others are removed: {names}")
    lab.tercet("remove", "--yes", "split")


def test_host_moves_twice(vendor):
    """A path that never left its service stays there while its host returns from another stack."""
    host, whole, part = "twice.test", "twice.test:80", "twice.test/api:80"
    taking, returning = {"tercet.route.from": "south"}, {"tercet.route.from": "north"}
    lab.tercet("deploy", *stack("south", web=service(whole)))

    step("The host moves, except for a path whose service never listens")
    lab.tercet("deploy", *stack("north", web=service(whole, taking), api=service(part, taking, delay=999)), "--detach")
    wait_until("north has the host", lambda: answers(host) == {"north_web"})
    check(answers(host, "/api/") == {"south_web"}, "south keeps the path")

    # A ready service would end this handover too soon for a request to see who has the path meanwhile.
    step("The host returns to a service that never listens")
    lab.tercet("deploy", *stack("south", web=service(), broken=service(whole, returning, delay=999)), "--detach")
    wait_until("it runs", lambda: containers("a", "south_broken") + containers("b", "south_broken"))
    for _ in range(10):
        seen = answers(host, "/api/")
        check(seen == {"south_web"}, f"only south answers the path: {seen}")
        time.sleep(0.3)
    check(answers(host) == {"north_web"}, "north keeps the rest of the host")

    step("The host returns to its first service")
    lab.tercet("deploy", *stack("south", web=service(whole, returning)), "--prune")
    check(answers(host) == answers(host, "/api/") == {"south_web"}, "it has both paths")
    for name in "north", "south":
        lab.tercet("remove", "--yes", name)


def test_path_joins_a_starting_service(vendor):
    """A working path moves only when its slow successor is ready."""
    host, web = "joined.test", service("joined.test:80", delay=25)
    lab.tercet("deploy", *stack("joined", web=web, api=service("joined.test/api:80")), "--detach")
    wait_until("the path is served", lambda: answers(host, "/api/") == {"joined_api"})
    with load(host, "/api/"):
        lab.tercet("deploy", *stack("joined", web=web, api=service()))
        check(answers(host, "/api/") == {"joined_web"}, "the successor has the path")
    lab.tercet("remove", "--yes", "joined")


def test_host_moves_between_stacks(vendor):
    """It takes a label and the right to both stacks. The former stack gets no request afterwards."""
    host, route = "move.test", "move.test:80"
    lab.tercet("deploy", *stack("old", web=service(route)))
    taking = stack("new", web=service(route, {"tercet.route.from": "old"}, delay=4))
    with load(host):
        refused("tercet.route.from", "deploy", *stack("new", web=service(route)))
        refused("stack old", "deploy", *taking, home=add_operator("ci", "deployer", "--stack", "new", "--privileged"))
        lab.tercet("deploy", *taking)
        check(answers(host) == {"new_web"}, "the new stack has the host")
        refused("is routed to new/web", "deploy", *stack("old", web=service(route)))
    lab.tercet("scale", "new/web=0")
    for zone in lab.DATA_ZONES:
        wait_until(f"{zone} does not return to the former stack", partial(visit, host, at=zone, expect=503))
    for name in "old", "new":
        lab.tercet("remove", "--yes", name)


def test_certificate_outlasts_its_stack(vendor):
    """A host that is removed and deployed in another stack is trusted before any order succeeds."""
    web = service("again.test:80")
    lab.tercet("deploy", *stack("first", web=web))
    lab.tercet("remove", "--yes", "first")
    lab.run("issuer", "block")
    try:
        lab.tercet("deploy", *stack("second", web=web))
        check(answers("again.test") == {"second_web"}, "visitors trust the second stack")
    finally:
        lab.run("issuer", "unblock")
    lab.tercet("remove", "--yes", "second")


def test_bought_and_ordered_in_turn(vendor):
    """Each serves until the other does."""
    host, route = "turn.test", "turn.test:80"
    bought = stack("turn", files(vendor.sell(host)), web=service(route, OWN))
    lab.tercet("deploy", *bought)
    with load(host):
        lab.tercet("deploy", *stack("turn", web=service(route)))
        wait_until("the ordered certificate serves", lambda: "Pebble" in issuer_of(host))
        expired = files(vendor.sell(host, days=(-9, -1)))
        refused("expired on", "deploy", *stack("turn", expired, web=service(route, OWN)))
        lab.tercet("deploy", *bought)
        check(issuer_of(host) == "Intermediate", "the bought certificate serves")
    lab.tercet("remove", "--yes", "turn")
