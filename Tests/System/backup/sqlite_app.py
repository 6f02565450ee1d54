"""Commits to a 60 MB SQLite file 20 times a second, and answers health checks. The argument is the journal mode.

Each commit changes rows all over the file, and keeps their sum at 0. After the commit, its number is appended to a log.
"""

import os
import random
import sqlite3
import sys
import threading
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

PORT, ROWS = 9000, 15_000


class Answer(BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(200)
        self.end_headers()

    def log_message(self, *arguments):
        pass


def create(database):
    database.execute("CREATE TABLE accounts (id INTEGER PRIMARY KEY, balance, filler)")
    database.execute("CREATE INDEX balances ON accounts (balance)")
    database.execute("CREATE TABLE commits (number INTEGER PRIMARY KEY, time, filler)")
    with database:
        database.executemany("INSERT INTO accounts VALUES (?, 0, randomblob(3900))", ((row,) for row in range(ROWS)))


def commit(database):
    rows, amount = random.sample(range(ROWS), 10), random.randrange(1, 1000)
    with database:
        for position, row in enumerate(rows):
            change = amount if position % 2 else -amount
            database.execute("UPDATE accounts SET balance = balance + ? WHERE id = ?", (change, row))
        return database.execute("INSERT INTO commits VALUES (NULL, ?, randomblob(500))", (time.time(),)).lastrowid


def main():
    is_new = not os.path.exists("/data/site.db")
    database = sqlite3.connect("/data/site.db")
    database.execute(f"PRAGMA journal_mode = {sys.argv[1]}")
    # The commits keep their pace on a busy disk.
    database.execute("PRAGMA synchronous = OFF")
    if is_new:
        create(database)
    threading.Thread(target=ThreadingHTTPServer(("", PORT), Answer).serve_forever, daemon=True).start()
    due = time.monotonic()
    with open("/data/commits.log", "a", buffering=1) as log:
        while True:
            print(commit(database), file=log)
            due += 0.05
            time.sleep(max(0, due - time.monotonic()))


if __name__ == "__main__":
    main()
