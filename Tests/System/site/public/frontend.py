"""Stands in for Volto: answers each page with its title, which it gets from Plone's REST API as Volto does."""

import html
import json
import os
import signal
import sys
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.request import urlopen


class Page(BaseHTTPRequestHandler):
    def do_GET(self):
        title = "ok"
        # Volto answers this path without the backend.
        if self.path != "/ok":
            with urlopen(f"{os.environ['RAZZLE_INTERNAL_API_PATH']}/++api++{self.path}", timeout=30) as response:
                title = json.load(response)["title"]
        self.send_response(200)
        self.end_headers()
        self.wfile.write(f"<h1>{html.escape(title)}</h1>".encode())


signal.signal(signal.SIGTERM, lambda *_: sys.exit())
ThreadingHTTPServer(("", 3000), Page).serve_forever()
