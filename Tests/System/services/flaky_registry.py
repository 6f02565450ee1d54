"""usage: flaky_registry.py ADDRESS PORT REGISTRY FILE

Forwards to a registry. When FILE appears, it is removed, and requests get 503 for 3 s from the next one on."""

import http.client
import sys
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

ADDRESS, PORT, REGISTRY, FILE = sys.argv[1:]


class Handler(BaseHTTPRequestHandler):
    outage_ends = 0

    def forward(self):
        if Path(FILE).exists():
            Handler.outage_ends = time.monotonic() + 3
            Path(FILE).unlink(missing_ok=True)
        if time.monotonic() < Handler.outage_ends:
            self.send_response(503)
            self.end_headers()
            return
        connection = http.client.HTTPConnection(REGISTRY, timeout=10)
        connection.request(self.command, self.path, headers={"Accept": ", ".join(self.headers.get_all("Accept", []))})
        response = connection.getresponse()
        self.send_response(response.status)
        for name, value in response.getheaders():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(response.read())
        connection.close()

    do_GET = do_HEAD = forward


ThreadingHTTPServer((ADDRESS, int(PORT)), Handler).serve_forever()
