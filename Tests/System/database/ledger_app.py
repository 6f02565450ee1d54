"""An application without retry code, for ledger.py. It touches the database only where a path asks for it."""

import os
import queue
import select
import signal
import ssl
import threading
import time
import urllib.request
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import psycopg2

pool = queue.LifoQueue()
running = set()


def connection():
    """Like most pools, it drops an idle connection that the server has closed."""
    while True:
        try:
            idle = pool.get_nowait()
        except queue.Empty:
            return psycopg2.connect("host=db dbname=ledger user=ledger password=ledger")
        if not select.select([idle], [], [], 0)[0]:
            return idle
        idle.close()


@contextmanager
def transaction():
    session = connection()
    with session, session.cursor() as cursor:
        cursor.execute("SELECT 1")
        yield cursor
    pool.put(session)


def fetch(path):
    with urllib.request.urlopen(f"http://app:8080{path}", timeout=60) as response:
        return response.read().decode()


def answer(action, argument, body):
    if action == "ok":
        return "ok"
    if action == "poll":
        time.sleep(float(argument))
        return "nothing new"
    if action == "forward":
        return fetch("/read/0.1")
    with transaction() as cursor:
        if action == "create":
            cursor.execute("CREATE TABLE entries (name text PRIMARY KEY, bytes int)")
            return "created"
        if action == "write":
            cursor.execute("INSERT INTO entries VALUES (%s, %s)", (argument, len(body)))
        time.sleep(float(argument) if action == "read" else 0.1)
        if action == "nested":
            fetch("/read/0")
        cursor.execute("SELECT count(*) FROM entries WHERE bytes = 200000")
        return str(cursor.fetchone()[0])


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def do_GET(self):
        action, _, argument = self.path[1:].partition("/")
        if action == "stream":
            self.stream(argument)
            return
        body = self.rfile.read(int(self.headers.get("content-length", 0)))
        try:
            status, text = 200, answer(action, argument, body)
        except (psycopg2.Error, OSError) as error:
            status, text = 500, repr(error)
        self.send_response(status)
        self.send_header("content-length", str(len(text.encode())))
        self.end_headers()
        self.wfile.write(text.encode())

    do_POST = do_GET

    def stream(self, media_type):
        """Until the client has gone."""
        running.add(self)
        try:
            self.send_response(200)
            self.send_header("content-type", media_type)
            self.send_header("transfer-encoding", "chunked")
            self.end_headers()
            while True:
                self.wfile.write(b"9\r\ndata: 1\n\n\r\n")
                time.sleep(0.2)
        finally:
            running.discard(self)

    def log_message(self, *_):
        pass


class Server(ThreadingHTTPServer):
    request_queue_size = 100

    def handle_error(self, *_):
        """HAProxy resets its idle connections."""


def shut_down(*_):
    """Like most servers, it waits for its open responses."""
    while running:
        time.sleep(0.05)
    os._exit(0)


if __name__ == "__main__":
    signal.signal(signal.SIGTERM, shut_down)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain("/ledger.pem")
    secure = Server(("", 8443), Handler)
    secure.socket = context.wrap_socket(secure.socket, server_side=True, do_handshake_on_connect=False)
    threading.Thread(target=secure.serve_forever, daemon=True).start()
    Server(("", 8080), Handler).serve_forever()
