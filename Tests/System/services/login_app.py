"""An application for test_passwords.py. Each request, also that of the health check, logs in to the database."""

import os
import signal
import sys
from contextlib import closing
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

import psycopg2


def connect():
    secret = Path("/run/secrets/password")
    return psycopg2.connect(os.environ["DATABASE"], password=secret.read_text() if secret.exists() else None)


class Handler(BaseHTTPRequestHandler):
    def do_GET(self):
        try:
            with closing(connect()):
                self.send_response(200)
        except psycopg2.Error:
            self.send_response(500)
        self.send_header("content-length", "0")
        self.end_headers()

    do_POST = do_GET

    def log_message(self, *_):
        pass


if __name__ == "__main__":
    signal.signal(signal.SIGTERM, lambda *_: os._exit(0))
    if os.environ["VERSION"] == "broken":
        sys.exit("this version is broken")
    ThreadingHTTPServer(("", 8080), Handler).serve_forever()
