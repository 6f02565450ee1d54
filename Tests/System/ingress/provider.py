"""A stand-in for a hosting provider that routes one address to one machine, and a proxy's stack that calls it."""

import http.client
import threading
import time
from dataclasses import dataclass, field
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import lab
from checks import Failure
from shop_cluster import stack_file

ADDRESS = "198.51.100.10"
PORT = 8443

EDGE = """
services:
  proxy:
    image: example/shop:1
    command: [nc, -ll, -p, "8080", -e, /bin/nc, shop_web, "8080"]
    ports: ["{port}:8080"]
    networks: [shop]
    stop_grace_period: 1s
    deploy: {{mode: global}}
  route:
    image: example/shop:1
    command: [sh, -c, "wget -qO- {api}/$$TERCET_INGRESS_NODE"]
    stop_grace_period: 1s
    deploy:
      replicas: 0
      restart_policy: {{delay: 1s}}
      labels: [tercet.job.after-ingress-move=true]
networks:
  shop: {{name: shop_default, external: true}}
x-ingress: {{address: {address}/32, {settings}}}
"""


@dataclass
class Provider:
    """It runs in the visitor's network, whose route to the address it changes."""

    # For how long a call blocks, and how much later the route changes.
    call_seconds: float = 0
    lag_seconds: float = 0
    is_refusing: bool = False
    target: str | None = None
    calls: list[float] = field(default_factory=list)
    api: str = ""

    def start(self, resources):
        provider = self

        class Handler(BaseHTTPRequestHandler):
            def do_GET(self):
                self.send_response(200 if provider.answer(self.path.strip("/")) else 403)
                self.end_headers()

            def log_message(self, *_):
                pass

        server = ThreadingHTTPServer((lab.host(2), 0), Handler)
        resources.callback(server.server_close)
        resources.callback(server.shutdown)
        threading.Thread(target=server.serve_forever, daemon=True).start()
        self.api = f"http://{lab.host(2)}:{server.server_port}"

    def answer(self, node):
        self.calls.append(time.monotonic())
        if self.is_refusing:
            return False
        time.sleep(self.call_seconds)
        if self.lag_seconds:
            threading.Timer(self.lag_seconds, self.route, [node]).start()
        else:
            self.route(node)
        return True

    def route(self, node):
        lab.run("visitor", "ip", "route", "replace", f"{ADDRESS}/32", "via", lab.address(node))
        self.target = node

    def deployment(self, settings):
        text = EDGE.format(port=PORT, api=self.api, address=ADDRESS, settings=settings)
        return "deploy", "-c", stack_file(text), "edge"


def visit(path="/ok", timeout=10):
    connection = http.client.HTTPConnection(ADDRESS, PORT, timeout=timeout)
    try:
        connection.request("GET", path, headers={"Host": "shop.example"})
        response = connection.getresponse()
        response.read()
    except (OSError, http.client.HTTPException) as error:
        raise Failure(f"{ADDRESS}: {error!r}") from error
    finally:
        connection.close()
    if response.status != 200:
        raise Failure(f"{ADDRESS}: status {response.status}")
