"""Stand-ins for the APIs of Hetzner and Cloudflare, written after their references."""

import base64
import json
import re
import threading
import time
from collections import namedtuple
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from ipaddress import ip_address
from urllib.parse import parse_qsl, urlsplit

TOKEN = "t0ken-of-the-stand-in"
ZONE, SITE = "site.test", "www.site.test"
PUBLIC = {"a": "192.0.2.1", "b": "192.0.2.2"}
PUBLIC_IPV6 = {"a": "2001:db8:a::2", "b": "2001:db8:b::2"}
SERVER_IDS = {"a": 41, "b": 42}
IPV4, IPV6 = "203.0.113.10", "2001:db8:f::10"

Call = namedtuple("Call", "time method target path query headers body")
Reply = namedtuple("Reply", "status body headers", defaults=[{}])
# Faults: the connection is closed, before or after the call has had its effect.
DROPPED, RESPONSE_LOST = object(), object()


class StandIn:
    """A context that serves on a free port. A subclass has `credentials`, `answer(call)` and `holder()`."""

    prefix = ""

    def __init__(self, host="127.0.0.1", clock=time, tls=None):
        self.clock, self.calls, self.faults = clock, [], []
        stand_in = self

        class Handler(BaseHTTPRequestHandler):
            def do_GET(self):
                stand_in.handle(self)

            do_POST = do_GET

            def log_message(self, *_):
                pass

        self.server = ThreadingHTTPServer((host, 0), Handler)
        if tls:
            self.server.socket = tls.wrap_socket(self.server.socket, server_side=True)
        self.url = f"{'https' if tls else 'http'}://{host}:{self.server.server_port}{self.prefix}"
        self.variables = {"INGRESS_API_URL": self.url, "INGRESS_NAMES": SITE}

    def __enter__(self):
        threading.Thread(target=self.server.serve_forever, args=[0.02], daemon=True).start()
        return self

    def __exit__(self, *_):
        self.server.shutdown()
        self.server.server_close()

    def fail(self, reply, times=1, method=None):
        """Gives the reply to the next calls, or to the next with that method."""
        self.faults += [(method, reply)] * times

    def posts(self):
        return [call for call in self.calls if call.method == "POST"]

    def handle(self, request):
        target = urlsplit(request.path)
        body = request.rfile.read(int(request.headers.get("Content-Length", 0)))
        path, query = target.path.removeprefix(self.prefix), dict(parse_qsl(target.query))
        call = Call(self.clock.monotonic(), request.command, request.path, path, query, request.headers, body)
        self.calls.append(call)
        is_faulty = self.faults and self.faults[0][0] in (None, call.method)
        reply = self.faults.pop(0)[1] if is_faulty else self.answer(call)
        if reply is RESPONSE_LOST:
            self.answer(call)
        elif reply is not DROPPED:
            body = reply.body if isinstance(reply.body, bytes) else json.dumps(reply.body).encode()
            request.send_response(reply.status)
            for name, value in {**reply.headers, "Content-Length": len(body)}.items():
                request.send_header(name, value)
            request.end_headers()
            request.wfile.write(body)


def page_of(items, query, largest):
    """The page's items, its number, and the number of pages."""
    size, page = min(int(query.get("per_page", 20)), largest), int(query.get("page", 1))
    return items[(page - 1) * size : page * size], page, -(-len(items) // size)


class HetznerCloud(StandIn):
    name, prefix, credentials = "hetzner-cloud", "/v1", TOKEN
    action_seconds = 3
    # Makes actions end with this error.
    action_error = None
    # The reference leaves open whether an assigned address can be assigned to another server.
    needs_unassign = False

    def __init__(self, *arguments, **options):
        super().__init__(*arguments, **options)
        addresses = [f"198.51.100.{number}" for number in range(60)] + [IPV4, "2001:db8:f::/64"]
        self.ips = [{"id": n, "ip": ip, "server": SERVER_IDS["a"], "blocked": False} for n, ip in enumerate(addresses)]
        self.actions = []

    @staticmethod
    def error(status, code, message="refused", headers=None):
        return Reply(status, {"error": {"code": code, "message": message, "details": None}}, headers or {})

    def holder(self):
        return next((node for node, server in SERVER_IDS.items() if self.ips[60]["server"] == server), None)

    def start(self, floating_ip, server):
        action = {"id": len(self.actions), "command": "assign_floating_ip", "status": "running", "error": None}
        self.actions.append((action, floating_ip, server, self.clock.monotonic() + self.action_seconds))
        self.advance()
        return action

    def advance(self):
        for action, floating_ip, server, end in self.actions:
            if action["status"] == "running" and end <= self.clock.monotonic():
                action.update(status="error" if self.action_error else "success", error=self.action_error)
                floating_ip["server"] = floating_ip["server"] if self.action_error else server

    def answer(self, call):
        self.advance()
        if call.headers["Authorization"] != f"Bearer {TOKEN}":
            return self.error(401, "unauthorized", "unable to authenticate")
        match call.method, *call.path.split("/")[1:]:
            case "GET", "floating_ips":
                items, page, pages = page_of(self.ips, call.query, 50)
                pagination = {"page": page, "next_page": page + 1 if page < pages else None}
                return Reply(200, {"floating_ips": items, "meta": {"pagination": pagination}})
            case "GET", "floating_ips", number:
                return Reply(200, {"floating_ip": self.ips[int(number)]})
            case "GET", "floating_ips", number, "actions":
                return Reply(200, {"actions": self.actions_of(self.ips[int(number)], call.query["status"])})
            case "GET", "actions", number:
                return Reply(200, {"action": self.actions[int(number)][0]})
            case "POST", "floating_ips", number, "actions", "assign" | "unassign" as command:
                server = json.loads(call.body)["server"] if command == "assign" else None
                return self.change(self.ips[int(number)], server)
        return self.error(404, "not_found")

    def actions_of(self, floating_ip, status):
        return [action for action, subject, *_ in self.actions if subject is floating_ip and action["status"] == status]

    def change(self, floating_ip, server):
        if self.actions_of(floating_ip, "running"):
            return self.error(423, "locked")
        if server not in (None, *SERVER_IDS.values()):
            return self.error(422, "invalid_input", "server not found")
        if server and floating_ip["server"] and (self.needs_unassign or floating_ip["server"] == server):
            return self.error(422, "floating_ip_assigned")
        return Reply(201, {"action": self.start(floating_ip, server)})


class HetznerRobot(StandIn):
    name, credentials = "hetzner-robot", f"#ws+user:{TOKEN}:\"$(x) ü"
    switch_seconds = 45
    locked_until = 0

    def __init__(self, *arguments, **options):
        super().__init__(*arguments, **options)
        self.failovers = {
            "198.51.100.8": {"netmask": "255.255.255.248", "active_server_ip": None},
            IPV4: {"netmask": "255.255.255.255", "active_server_ip": PUBLIC["a"]},
            "2001:db8:f::": {"netmask": "ffff:ffff:ffff:ffff::", "active_server_ip": "2001:db8:a::"},
        }

    @staticmethod
    def error(status, code, message="refused"):
        return Reply(status, {"error": {"status": status, "code": code, "message": message}})

    def holder(self):
        return next(node for node, address in PUBLIC.items() if self.failovers[IPV4]["active_server_ip"] == address)

    def document(self, address):
        return {"failover": {"ip": address, "server_ip": PUBLIC["a"], **self.failovers[address]}}

    def answer(self, call):
        if call.headers["Authorization"] != f"Basic {base64.b64encode(self.credentials.encode()).decode()}":
            return self.error(401, "UNAUTHORIZED", "Unauthorized")
        if (call.method, call.path) == ("GET", "/failover"):
            return Reply(200, [self.document(address) for address in self.failovers])
        address = call.path.removeprefix("/failover/")
        if call.method != "POST" or address not in self.failovers:
            return self.error(404, "NOT_FOUND")
        server = dict(parse_qsl(call.body.decode()))["active_server_ip"]
        if server not in (("2001:db8:a::", "2001:db8:b::") if ":" in address else PUBLIC.values()):
            return self.error(404, "FAILOVER_NEW_SERVER_NOT_FOUND")
        if self.clock.monotonic() < self.locked_until:
            return self.error(409, "FAILOVER_LOCKED")
        if self.failovers[address]["active_server_ip"] == server:
            return self.error(409, "FAILOVER_ALREADY_ROUTED")
        self.locked_until = self.clock.monotonic() + self.switch_seconds
        self.clock.sleep(self.switch_seconds)
        self.failovers[address]["active_server_ip"] = server
        return Reply(200, self.document(address))


class NameService:
    """A subclass has `records(name, kind)`, a list of pairs of address and TTL."""

    def holder(self):
        addresses = [address for address, _ in self.records(SITE, "A")]
        return next((node for node, address in PUBLIC.items() if addresses == [address]), None)


class Cloudflare(NameService, StandIn):
    name, prefix, credentials = "cloudflare", "/client/v4", TOKEN

    def __init__(self, *arguments, **options):
        super().__init__(*arguments, **options)
        names = [f"other-{number}.test" for number in range(60)] + [ZONE, f"sub.{ZONE}"]
        self.zones = {f"{number:032x}": name for number, name in enumerate(names)}
        self.stored, self.added = [], 0
        for number in range(1100):
            self.add(f"host-{number}.{ZONE}", "A", "198.51.100.1")
        self.add(SITE, "A", PUBLIC["a"])

    @staticmethod
    def error(status, code, message="refused", headers=None):
        return Reply(status, {"success": False, "errors": [{"code": code, "message": message}]}, headers or {})

    def add(self, name, kind, content, zone=ZONE, **fields):
        self.added += 1
        record = {"name": name, "type": kind, "content": content, "ttl": 300, "proxied": False, **fields}
        self.stored.append({**record, "id": f"{self.added:032x}", "zone": zone})

    def records(self, name, kind, zone=ZONE):
        key = zone, name, kind
        return [(r["content"], r["ttl"]) for r in self.stored if (r["zone"], r["name"], r["type"]) == key]

    def answer(self, call):
        if call.headers["Authorization"] != f"Bearer {TOKEN}":
            return self.error(403, 9109, "Invalid access token")
        if call.path == "/zones":
            return self.listing([{"id": key, "name": name} for key, name in self.zones.items()], call, 50)
        route = re.fullmatch(r"/zones/(\w+)/dns_records(/batch)?", call.path)
        if not route or route[1] not in self.zones or bool(route[2]) != (call.method == "POST"):
            return self.error(404, 7003, "Could not route")
        zone = self.zones[route[1]]
        if route[2]:
            return self.apply(zone, json.loads(call.body))
        return self.listing([record for record in self.stored if record["zone"] == zone], call, 5000)

    @staticmethod
    def in_unicode(name):
        """As Cloudflare lists zones, and has listed records (cloudflare-go #347, python-cloudflare #22)."""
        return re.sub(r"xn--([a-z0-9-]+)", lambda label: label[1].encode().decode("punycode"), name)

    def listing(self, items, call, largest):
        items, page, pages = page_of(items, call.query, largest)
        items = [{**item, "name": self.in_unicode(item["name"])} for item in items]
        return Reply(200, {"success": True, "result": items, "result_info": {"page": page, "total_pages": pages}})

    def apply(self, zone, batch):
        deletes, patches, posts = (batch.get(operation, []) for operation in ("deletes", "patches", "posts"))
        if len(deletes + patches + posts) > 200:
            return self.error(400, 1004, "A free zone takes 200 changes a batch.")
        for record in patches + posts:
            if self.records(record["name"], "CNAME", zone):
                return self.error(400, 81054, "A CNAME record with that host already exists.")
            if record["ttl"] != 1 and (record["ttl"] < 60 or record["proxied"]):
                return self.error(400, 9021, "Invalid TTL.")
            if ip_address(record["content"]).version != {"A": 4, "AAAA": 6}[record["type"]]:
                return self.error(400, 9005, "Content is invalid.")
        self.stored = [record for record in self.stored if {"id": record["id"]} not in deletes]
        for patch in patches:
            next(record for record in self.stored if record["id"] == patch["id"]).update(patch)
        for record in posts:
            self.add(record.pop("name"), record.pop("type"), zone=zone, **record)
        return Reply(200, {"success": True, "errors": [], "result": batch})
