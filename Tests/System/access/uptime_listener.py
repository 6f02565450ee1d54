"""uptime_listener.py PORT FILE: runs in a zone, and appends the path of each request to the file."""

import sys
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

PORT, FILE = int(sys.argv[1]), sys.argv[2]


class Handler(BaseHTTPRequestHandler):
    def do_GET(self):
        with open(FILE, "a") as file:
            print(self.path, file=file)
        self.send_response(302 if self.path == "/away" else 200)
        self.send_header("Location", f"http://127.0.0.1:{PORT}/redirected")
        self.send_header("Content-Length", "0")
        self.end_headers()


ThreadingHTTPServer(("", PORT), Handler).serve_forever()
