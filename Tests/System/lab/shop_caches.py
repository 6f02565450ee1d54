"""The shop's pages in the Varnish of each data zone."""

import os
import secrets
import signal
from contextlib import suppress

import lab
import servers
from checks import check
from shop_cluster import fetch
from three_zones import attempt
from timing import within

HOST = "shop.example"


def lookup(zone, path):
    """HIT or MISS, or a status other than 200."""
    status, _, headers = fetch(zone, 6081, path)
    return headers["x-cache"] if status == 200 else status


def lookups(path):
    return [lookup(zone, path) for zone in lab.DATA_ZONES]


def cache(path):
    within(30, "the page is in both caches", lambda: lookups(path) == ["HIT", "HIT"])


def cache_new_page():
    """Only a new page is sure to stay: every entry bans the front page, and bans are repeated for a minute."""
    path = f"/?page={secrets.token_hex(8)}"
    cache(path)
    return path


def curl(zone, *arguments, show="%{http_code}"):
    options = ["--silent", "--max-time", "5", "--output", "/dev/null", "--header", f"Host: {HOST}"]
    return attempt(zone, "curl", *options, "--write-out", show, *arguments).stdout


def endpoint(zone):
    return f"http://{lab.address(zone)}:7480"


def varnish_processes(zone, names="varnishd|cache-main"):
    """varnishd answers the command line, and cache-main serves."""
    found = servers.processes(zone, "--exact", names)
    check(found, f"Varnish runs in zone {zone}")
    return found


def kill(pids):
    for pid in pids:
        with suppress(ProcessLookupError):  # It has ended with its parent.
            os.kill(pid, signal.SIGKILL)
