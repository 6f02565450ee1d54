"""Addresses as people type, paste and save them, and the list of the recent purges."""

import json
import os
import re
import secrets
import shlex
import signal
import subprocess

import cluster
import lab
import pytest
from shop_caches import HOST, cache, cache_new_page, curl, endpoint, lookups
from shop_cluster import new_path
from three_zones import ThreeZones, bash
from timing import within

pytestmark = [pytest.mark.lab(ThreeZones()), pytest.mark.full]


def listed(*options):
    """The sender, kind and value of each purge."""
    lines = cluster.tercet("cache", "log", "--json", *options).stdout.splitlines()
    return [item for line in lines for item in items(line)]


def items(line):
    record = json.loads(line)
    return [(record["origin"], item["kind"], item["value"]) for item in record["purges"]]


def test_pasted_address():
    """Both the command and a batch remove the page that a browser would get."""
    for form in (" http://{}{}\r", "<HTTP:\\\\{}:080{}#top>"):
        path = cache_new_page()
        cluster.tercet("purge", form.format(HOST, path))
        assert lookups(path) == ["MISS", "MISS"], form
        path = cache_new_page()
        batch = json.dumps({"urls": [form.format(HOST, path)]})
        assert curl("a", "--data", batch, f"{endpoint('a')}/v1/purge") == "200", form
        within(10, "the batch has removed the page", lambda path=path: lookups(path) == ["MISS", "MISS"])


def test_pattern():
    """The refusal's ban removes the pages that match, and no other."""
    group = secrets.token_hex(8)
    matching, other = f"/?page={group}-1", cache_new_page()
    cache(matching)
    refusal = cluster.tercet("purge", f"http://{HOST}/?page={group}*", exit_codes=(64,)).stderr
    assert lookups(matching) == ["HIT", "HIT"]
    cluster.tercet("purge", "--ban", re.search(r"the ban '([^']*)'", refusal)[1])
    assert lookups(matching) == ["MISS", "MISS"]
    assert lookups(other) == ["HIT", "HIT"]


def test_long_list():
    """A list that needs two intents is purged from its first line to its last, as Windows PowerShell saves it."""
    first, last = cache_new_page(), cache_new_page()
    paths = [first, *(f"/list/{number}" for number in range(10_000)), last]
    file = new_path("urls")
    file.write_bytes("".join(f"http://{HOST}{path}\r\n" for path in paths).encode("utf-16"))
    bash("c", f"cat {shlex.quote(str(file))} | tercet purge --timeout 2m -")
    assert lookups(first) == lookups(last) == ["MISS", "MISS"]


def test_log():
    """Every manager lists what an application has sent to one zone endpoint, and a follower gets the later purges."""
    name = secrets.token_hex(8)
    assert curl("a", "--request", "PURGE", f"{endpoint('a')}/wiki/{name}") == "200"
    sent = ("door/a", "url", f"{HOST}/wiki/{name}")
    for manager in "abc":
        assert sent in listed("--manager", manager)
    output = new_path("followed")
    command = [lab.SCRIPT, "exec", "c", "tercet", "cache", "log", "--follow", "--json", "--limit", "1"]

    def followed():
        return [item for line in output.read_text().split("\n")[:-1] for item in items(line)]

    with output.open("w") as file, subprocess.Popen(command, stdout=file, start_new_session=True) as follower:
        try:
            within(15, "the follower shows the last purge", followed)
            assert curl("b", "--request", "PURGE", "--header", f"xkey: {name}", f"{endpoint('b')}/") == "200"
            within(15, "the follower shows the key", lambda: ("door/b", "key", name) in followed())
        finally:
            os.killpg(follower.pid, signal.SIGTERM)
