"""An application for the routes' labels. A query sets the headers of its response."""

import json
import os
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.parse import parse_qsl

TEXT = b"All work and no play. " * 5000
EVENT = b"data: the first event\n\n"


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def do_GET(self):
        path, _, query = self.path.partition("?")
        self.send_response(503 if path == "/busy" else 200)
        for name, value in parse_qsl(query):
            self.send_header(name, value)
        if path == "/stream":
            self.send_header("Transfer-Encoding", "chunked")
            self.end_headers()
            self.wfile.write(b"%x\r\n%s\r\n" % (len(EVENT), EVENT))
            threading.Event().wait()
        seen = {"name": os.environ["NAME"], "authorization": self.headers["Authorization"]}
        body = TEXT if path == "/text" else json.dumps(seen).encode()
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)


if __name__ == "__main__":
    ThreadingHTTPServer(("", 8000), Handler).serve_forever()
