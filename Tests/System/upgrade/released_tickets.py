"""A release's stack with the fields of feature level 11, and the checks that they outlive the upgrade."""

import base64

import cluster
import lab
import released_edge as edge
import released_shop as shop
from checks import check
from released_store import query
from routed_sites import visit
from timing import within

STACK = "tickets"
HOST, ALIAS = "tickets.shop.test", "help.shop.test"
LOGIN, SORRY = "staff:throw-away", "<p>Back soon</p>"
LOCAL_PORT = 9090


def service(node="a", labels=None, **keys):
    placement = {"constraints": [f"node.hostname == {node}"]}
    deploy = {"labels": labels or {}, "placement": placement, "update_config": {"monitor": "1s"}}
    return {"image": "example/shop:1", "stop_grace_period": "1s", "deploy": deploy} | keys


def routed_service(*hosts, node="a"):
    options = {
        "tercet.route.canonical": HOST,
        "tercet.route.password": "staff",
        "tercet.route.allow": f"{lab.host(0)}/24, 2001:db8::/32",
        "tercet.route.compress": "true",
        "tercet.route.unavailable-page": "sorry",
        "tercet.uptime.routes": "/ok",
    }
    return service(node, edge.route_labels(",".join(f"{host}:8080" for host in hosts)) | options)


class Tickets:
    """`deploy` sends the present `services` and `password`. Needs the lab's issuer."""

    def __init__(self):
        self.services = {}
        self.password = "the-first-throw-away"

    def file(self):
        database = {
            "zones": ["a"],
            "password": self.password,
            "roles": {"second": {"access": "owner", "password": "the-second-login"}},
        }
        sections = {
            "configs": {"issuer": edge.issuer_config(), "sorry": {"content": SORRY}},
            "secrets": {"staff": {"content": LOGIN}},
            "volumes": {"files": {}},
            "x-databases": {STACK: database},
        }
        mailer = service(environment={"PASSWORD": self.password}, ports=[f"127.0.0.1:{LOCAL_PORT}:8080"])
        return shop.write_stack(STACK, self.services | {"mailer": mailer | self.services.get("mailer", {})}, **sections)

    def deploy(self, *options, exit_code=0):
        cluster.tercet("deploy", "--stack", STACK, self.file(), *options, exit_codes=(exit_code,))

    def create(self):
        self.services["web"] = routed_service(HOST, ALIAS)
        self.deploy()
        self.check_route()

    def check(self):
        changes = shop.answer("plan", "--stack", STACK, self.file())["changes"]
        check(all(each["action"] == "keep" for each in changes), "plan finds no change in the stack")
        self.check_route()
        for address, exit_code in ("127.0.0.1", 0), (lab.address("a"), 7):
            url = f"http://{address}:{LOCAL_PORT}/ok"
            lab.run("exec", "a", "curl", "--silent", "--max-time", "5", "--noproxy", "*", url, exit_codes=(exit_code,))
        is_member = query(STACK, f"SELECT pg_has_role('second', '{STACK}', 'member')")
        check(is_member == "t", "the port is open only on its address, and the second login has the owner's rights")
        cluster.tercet("scale", f"{STACK}/web=0")
        within(30, "visitors get the stack's page for 503", lambda: self.visit(expect=503).text == SORRY, interval=0.5)
        cluster.tercet("scale", f"{STACK}/web=1")

    def visit(self, expect=200):
        login = {"Authorization": "Basic " + base64.b64encode(LOGIN.encode()).decode()}
        return visit(HOST, "/ok", headers=login, expect=expect)

    def check_route(self):
        within(60, "the login opens the route", self.visit, interval=0.5)
        check(visit(HOST, "/ok", expect=401), "a visitor without it is refused")
        within(60, "the other host redirects", lambda: visit(ALIAS, "/ok", expect=308), interval=0.5)
