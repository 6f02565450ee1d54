"""The job "search-repair": has the backends bring Solr's index in line with the site. See search_index.py."""

import json
import signal
import socket
import sys
import time
from pathlib import Path
from typing import Any
from urllib.request import Request, urlopen

PASSWORD = Path("/run/secrets/repair-password")
PATH = "/.search-index/"
# Requests stay short, so that they delay neither visitors nor a switchover.
ITEMS_AT_ONCE = 10
# A save reaches Solr before the database, so a difference may be a save in progress.
SAVE_SECONDS = 3
ROUNDS = 5
# The backends' start_period.
START_SECONDS = 300


def wait_for_backends() -> None:
    """After a reboot of both zones, Solr and the database return long before Plone."""
    deadline = time.monotonic() + START_SECONDS
    while True:
        try:
            socket.create_connection(("backend", 8080), timeout=5).close()
            return
        except OSError:
            if time.monotonic() > deadline:
                raise
            time.sleep(1)


def call(action: str, argument: object) -> Any:
    headers = {"Authorization": f"Bearer {PASSWORD.read_text().strip()}"}
    request = Request(f"http://backend:8080{PATH}{action}", json.dumps(argument).encode(), headers)
    with urlopen(request, timeout=120) as response:
        return json.load(response)


def find_differences() -> list[str]:
    differing: list[str] = []
    after, count = "", 0
    while after is not None:
        batch = call("compare", after)
        differing += batch["differing"]
        after, count = batch["end"], count + batch["compared"]
    print(f"compared {count} items; {len(differing)} differ", flush=True)
    return differing


def main() -> None:
    # Process 1 ignores signals for which it has no handler.
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("stopped"))
    wait_for_backends()
    uids = find_differences()
    # Each round also checks the one before: collective.solr hides its errors, and an editor may have saved meanwhile.
    for _ in range(ROUNDS):
        if not uids:
            return
        time.sleep(SAVE_SECONDS)
        groups = [uids[start : start + ITEMS_AT_ONCE] for start in range(0, len(uids), ITEMS_AT_ONCE)]
        uids = [uid for group in groups for uid in call("correct", group)["corrected"]]
        print(f"corrected {len(uids)} items", flush=True)
    if uids:
        sys.exit(f"Solr does not take the corrections of {len(uids)} items, such as {uids[0]}; see the backends' log")


if __name__ == "__main__":
    try:
        main()
    except OSError as error:
        sys.exit(f"no good answer from the backends: {error}; see their log")
