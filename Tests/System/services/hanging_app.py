"""An application for test_hung_tasks.py that hangs as Plone does under waitress.

Its workers block on one mutex. Other threads still accept connections, read requests, and close the connections that
send none. SIGTERM waits for a worker, so it ends only a program that does not hang.

/              answers with the task's ID
/hang          blocks all workers for ever
/save          updates a row, or fails after half a second
/hang-in-save  blocks all workers for ever, while it holds that row's lock

START_LOCK     `waits` or `exits`: it needs a lock in the database to start, and does that if the lock is taken
MEGABYTES      the memory that it fills before it serves
SCHEDULER      `listens` or `silent`: it prints five ticks a second until it is killed, with or without a port
"""

import os
import signal
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from threading import Event, Lock, Thread

import psycopg2

PORT = 8080
DATABASE = "host=db dbname=site user=site password=site"

workers = ThreadPoolExecutor(4)
mutex = Lock()


def hang():
    with mutex:
        Event().wait()


def save(before_commit):
    with closing(psycopg2.connect(DATABASE)) as database, database, database.cursor() as cursor:
        cursor.execute("SET lock_timeout = '500ms'; CREATE TABLE IF NOT EXISTS pages (id int PRIMARY KEY)")
        cursor.execute("INSERT INTO pages VALUES (1) ON CONFLICT (id) DO UPDATE SET id = 1")
        before_commit()


def nothing():
    pass


ACTIONS = {"/": nothing, "/hang": hang, "/save": lambda: save(nothing), "/hang-in-save": lambda: save(hang)}


def work(action):
    with mutex:
        pass
    action()


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def do_GET(self):
        status, text = 200, os.environ["TASK"]
        try:
            workers.submit(work, ACTIONS[self.path]).result()
        except psycopg2.Error as error:
            status, text = 500, repr(error)
        self.send_response(status)
        self.send_header("content-length", str(len(text.encode())))
        self.end_headers()
        self.wfile.write(text.encode())

    do_POST = do_GET

    def log_message(self, *_):
        pass


class Server(ThreadingHTTPServer):
    request_queue_size = 100

    def handle_error(self, *_):
        """HAProxy resets its idle connections, and visitors give up."""


def take_start_lock(otherwise):
    """Returns the session that holds the lock. Each behaviour has a lock of its own."""
    database = psycopg2.connect(DATABASE)
    database.autocommit = True
    function = "pg_advisory_lock" if otherwise == "waits" else "pg_try_advisory_lock"
    with database.cursor() as cursor:
        cursor.execute(f"SELECT {function}(hashtext(%s))", [otherwise])
        if cursor.fetchone() == (False,):
            sys.exit("another process has the lock")
    return database


def schedule():
    signal.signal(signal.SIGTERM, signal.SIG_IGN)
    while True:
        print(f"tick {os.environ['TASK']} {time.time():.2f}", flush=True)
        time.sleep(0.2)


if __name__ == "__main__":
    signal.signal(signal.SIGTERM, lambda *_: workers.submit(work, lambda: os._exit(0)))
    ballast = b"x" * (int(os.environ.get("MEGABYTES", 0)) << 20)
    if "START_LOCK" in os.environ:
        session = take_start_lock(os.environ["START_LOCK"])
    if os.environ.get("SCHEDULER") == "listens":
        Thread(target=Server(("", PORT), Handler).serve_forever, daemon=True).start()
    if "SCHEDULER" in os.environ:
        schedule()
    Server(("", PORT), Handler).serve_forever()
