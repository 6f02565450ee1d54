"""An application for busy_site.py. It starts slowly, has few threads, keeps its sessions open, and repeats nothing.

/work/SECONDS     occupies one of the threads; the health check waits in the same queue
/forward/SECONDS  posts such work to the service `back`, on a new connection
/sessions/NAME    uses that name's open sessions: HTTP and TCP with `back`, and one with the database
/connect          commits on a new connection to the database
"""

import http.client
import os
import signal
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from functools import cache
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from threading import Thread

import psycopg2

HTTP_PORT, TCP_PORT = 8080, 9090
THREADS = 4
DATABASE = "host=db dbname=busy user=busy password=busy"

threads = ThreadPoolExecutor(THREADS)


def post(connection, seconds):
    connection.request("POST", f"/work/{seconds}")
    response = connection.getresponse()
    response.read()
    if response.status != 200 or response.will_close:
        raise OSError(f"back:{connection.port} answers {response.status}; closing: {response.will_close}")


def commit(database):
    with database, database.cursor() as cursor:
        cursor.execute("SELECT pg_logical_emit_message(true, 'busy', '')")


@cache
def sessions(_name):
    return psycopg2.connect(DATABASE), *(http.client.HTTPConnection("back", port) for port in (HTTP_PORT, TCP_PORT))


def act(action, argument):
    if action == "work":
        threads.submit(time.sleep, float(argument)).result()
    elif action == "forward":
        with closing(http.client.HTTPConnection("back", HTTP_PORT)) as connection:
            post(connection, argument)
    elif action == "sessions":
        database, *connections = sessions(argument)
        for connection in connections:
            post(connection, 0)
        commit(database)
    elif action == "connect":
        with closing(psycopg2.connect(DATABASE)) as database:
            commit(database)
    else:
        raise ValueError(f"there is no action '{action}'")


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def do_GET(self):
        action, _, argument = self.path[1:].partition("/")
        status, body = 200, b""
        try:
            act(action, argument)
        except (psycopg2.Error, OSError, ValueError, http.client.HTTPException) as error:
            status, body = 500, repr(error).encode()
        self.send_response(status)
        self.send_header("content-length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    do_POST = do_GET

    def log_message(self, *_):
        pass


class Server(ThreadingHTTPServer):
    request_queue_size = 100

    def handle_error(self, *_):
        """HAProxy resets its idle connections, and visitors give up."""


if __name__ == "__main__":
    signal.signal(signal.SIGTERM, lambda *_: os._exit(0))
    time.sleep(float(os.environ["START_SECONDS"]))
    Thread(target=Server(("", TCP_PORT), Handler).serve_forever, daemon=True).start()
    Server(("", HTTP_PORT), Handler).serve_forever()
