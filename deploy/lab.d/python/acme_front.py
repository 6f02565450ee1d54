# mypy: ignore-errors
"""A front for Pebble that adds what Debian's lacks: rate limits and renewal information.

Files in its directory control it:

    throttled   `PATH SECONDS`: requests for that path get a 429 with this Retry-After
    revoked     the renewal window of the certificates that it names, one identifier a line, is in the past
    closed      accounts whose key it names, one `x` coordinate a line, count as deactivated

It notes each request in `requests`, and the key of each registration in `keys`.

As a program, it starts a Pebble of its own on the loopback, for the tests of LegoClient:

    acme_front.py DIRECTORY PORT...

The six ports are those of the front, of a web server, and four for Pebble and its name server. The web server is a
proxy for `issuer.test`, and answers the challenges of hosts that do not begin with `gone`, for the file `thumbprint`.
"""

import base64
import http.client
import json
import os
import select
import socket
import ssl
import subprocess
import sys
import threading
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

REGISTRATION, ORDER = "/sign-me-up", "/order-plz"


class Handler(BaseHTTPRequestHandler):
    def log_message(self, *_):
        pass

    def lines(self, name):
        file = self.server.directory / name
        return file.read_text().split() if file.exists() else []

    def note(self, name, line):
        with (self.server.directory / name).open("a") as file:
            print(line, file=file)

    def answer(self, status, body, headers=()):
        self.send_response(status)
        for name, value in [*headers, ("Content-Length", len(body))]:
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(body)


class FrontHandler(Handler):
    def refuse(self, status, kind, detail, headers=()):
        problem = {"type": f"urn:ietf:params:acme:error:{kind}", "detail": detail, "status": status}
        self.answer(status, json.dumps(problem).encode(), [("Content-Type", "application/problem+json"), *headers])

    def advise(self, identifier):
        start = time.time() + (-3600 if identifier in self.lines("revoked") else 365 * 86400)
        start, end = (time.strftime("%Y-%m-%dT%H:%M:%S.5Z", time.gmtime(each)) for each in (start, start + 1800))
        self.answer(200, json.dumps({"suggestedWindow": {"start": start, "end": end}}).encode(), [("Retry-After", 60)])

    def forward(self, body):
        pebble = http.client.HTTPSConnection(*self.server.pebble, timeout=60, context=self.server.trust)
        try:
            pebble.request(self.command, self.path, body, dict(self.headers))
            response = pebble.getresponse()
            content = response.read()
        finally:
            pebble.close()
        if self.path == "/dir":
            content = json.dumps({**json.loads(content), "renewalInfo": f"https://{self.headers['Host']}/ari"}).encode()
        replaced = "content-length", "transfer-encoding", "date"
        headers = [each for each in response.getheaders() if each[0].lower() not in replaced]
        self.answer(response.status, content, headers)

    def do_GET(self):
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        self.note("requests", self.path)
        key = None
        if self.path == REGISTRATION:
            key = json.loads(base64.urlsafe_b64decode(json.loads(body)["protected"] + "=="))["jwk"]["x"]
            self.note("keys", key)
        throttled = self.lines("throttled")
        if throttled[:1] == [self.path]:
            self.refuse(429, "rateLimited", "too many requests", [("Retry-After", throttled[1])])
        elif key in self.lines("closed"):
            self.refuse(403, "unauthorized", "An account with the provided public key exists but is deactivated")
        elif self.path.startswith("/ari/"):
            self.advise(self.path.removeprefix("/ari/"))
        else:
            self.forward(body)

    do_HEAD = do_POST = do_GET


class WebHandler(Handler):
    def do_GET(self):
        if self.headers["Host"].startswith("gone"):
            self.answer(404, b"")
        else:
            self.answer(200, f"{self.path.rsplit('/', 1)[1]}.{self.lines('thumbprint')[0]}".encode())

    def do_CONNECT(self):
        login = "Basic " + base64.b64encode(b"ana:p@ssword").decode()
        if self.path != f"issuer.test:{self.server.front[1]}" or self.headers["Proxy-Authorization"] != login:
            self.answer(407, b"")
            return
        with socket.create_connection(self.server.front) as front:
            self.wfile.write(b"HTTP/1.1 200 OK\r\n\r\n")
            peers = {front: self.connection, self.connection: front}
            while (ready := select.select(list(peers), [], [], 60)[0]) and (data := ready[0].recv(65536)):
                peers[ready[0]].sendall(data)


class Server(ThreadingHTTPServer):
    request_queue_size = 128

    def server_bind(self):
        """Without the base class's reverse lookup."""
        self.socket.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        self.socket.bind(self.server_address)


def serve(address, handler, directory, tls=None, **attributes):
    server = Server(address, handler)
    vars(server).update(attributes, directory=directory)
    if tls:
        server.socket = tls.wrap_socket(server.socket, server_side=True, do_handshake_on_connect=False)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    return server


def start_front(address, pebble, directory, identity):
    """`identity` is the directory with Pebble's `api.pem` and `api.key`."""
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(identity / "api.pem", identity / "api.key")
    trust = ssl.create_default_context(cafile=identity / "api.pem")
    return serve(address, FrontHandler, directory, tls, pebble=pebble, trust=trust)


def start_child(directory, *command, **variables):
    with (directory / f"{command[0]}.log").open("w") as log:
        wrapped = ["setpriv", "--pdeathsig", "KILL", *command]
        return subprocess.Popen(wrapped, env={**os.environ, **variables}, stdout=log, stderr=log)


def wait_for_listener(address):
    for _ in range(600):
        with socket.socket() as probe:
            if probe.connect_ex(address) == 0:
                return
        time.sleep(0.1)
    sys.exit(f"nothing listens on {address}")


def main(directory, ports):
    front, web, pebble, management, dns, dns_management = (("127.0.0.1", int(port)) for port in ports)

    def text(address):
        return f"{address[0]}:{address[1]}"

    key = ["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-keyout", directory / "api.key"]
    names = ["-subj", "/CN=issuer", "-addext", "subjectAltName=IP:127.0.0.1,DNS:issuer.test"]
    subprocess.run(["openssl", "req", "-x509", *key, *names, "-out", directory / "api.pem"], check=True)
    settings = {
        "listenAddress": text(pebble),
        "managementListenAddress": text(management),
        "certificate": str(directory / "api.pem"),
        "privateKey": str(directory / "api.key"),
        "httpPort": web[1],
        "domainBlocklist": ["blocked.test"],
    }
    (directory / "pebble.json").write_text(json.dumps({"pebble": settings}))
    unused = ["-http01=", "-https01=", "-tlsalpn01=", "-defaultIPv6="]
    start_child(directory, "pebble-challtestsrv", *unused, f"-dns01={text(dns)}", f"-management={text(dns_management)}")
    # It reuses every authorisation that it may, as Let's Encrypt does.
    variables = {"PEBBLE_VA_NOSLEEP": "1", "PEBBLE_WFE_NONCEREJECT": "5", "PEBBLE_AUTHZREUSE": "100"}
    child = start_child(directory, "pebble", f"-config={directory}/pebble.json", f"-dnsserver={text(dns)}", **variables)
    wait_for_listener(dns_management)
    wait_for_listener(pebble)
    start_front(front, pebble, directory, directory)
    serve(web, WebHandler, directory, front=front)
    (directory / "ready").touch()
    child.wait()


if __name__ == "__main__":
    main(Path(sys.argv[1]), sys.argv[2:])
