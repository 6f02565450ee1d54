"""Measures the resources that the lab holds. verdict.py has the rule for each."""

import http.client
import os
import re
import shutil
import sqlite3
import tempfile
import time
from collections import defaultdict
from contextlib import closing
from pathlib import Path

import lab
import usage
from checks import Failure
from mount_footprint import CACHES, of_mounts, of_tables
from shop_cluster import fetch
from soak_clients import operator_connection
from soak_stacks import EXPORTS, REVIEW_NAME
from usage import disk_bytes

# An idle manager shortens its log after 5 s, and returns free memory every 10 s.
REST_SECONDS = 16


def output(zone, script):
    return lab.run("exec", zone, "sh", "-ec", script)


def lines(zone, script):
    return len(output(zone, script).splitlines())


def document(zone, path):
    with operator_connection(zone) as connection:
        connection.request("GET", path)
        response = connection.getresponse()
        if response.status != 200:
            raise Failure(f"GET {path} in zone {zone}: status {response.status}")
        return response.read().decode()


def snapshot_bytes(directory):
    """Reads a copy, which cannot disturb the manager."""
    with tempfile.TemporaryDirectory() as copies:
        for file in directory.glob("raft.sqlite*"):
            shutil.copy(file, copies)
        with closing(sqlite3.connect(f"{copies}/raft.sqlite")) as log:
            return log.execute("SELECT total(length(state)) FROM snapshot").fetchone()[0]


def memory_at_rest():
    """Each manager's lowest value while the workload pauses. Right after the work, its noise would hide a slow leak."""
    processes = {zone: Path(f"/proc/{usage.manager(usage.processes(zone)).pid}") for zone in "abc"}
    values, end = defaultdict(list), time.monotonic() + REST_SECONDS
    while time.monotonic() < end:
        time.sleep(0.25)
        for zone, process in processes.items():
            values[zone].append(usage.read(process).anonymous_bytes)
    return {zone: min(each) for zone, each in values.items()}


def of_manager(zone, running):
    manager, directory = usage.manager(running), lab.DIRECTORY / zone / "tercet"
    return {
        "manager's open files": len(os.listdir(f"/proc/{manager.pid}/fd")),
        "manager's threads": manager.threads,
        "manager's directory": disk_bytes(directory, "tasks-*", "*requests-*", CACHES),
        "manager's directory with logs": disk_bytes(directory, CACHES),
        "metrics' series": len(re.findall(r"(?m)^tercet_", fetch(zone, 7480, "/metrics")[1])),
        "processes": len(running),
        "replicated state": snapshot_bytes(directory),
    }


def of_servers(zone, running):
    init, directory = lab.init_of(zone), lab.DIRECTORY / zone
    data = directory / "postgres/shop/data"
    haproxy = [each for each in running if each.name == "haproxy"]
    return {
        # Of the master and the current worker.
        "HAProxy's memory": haproxy[0].anonymous_bytes + haproxy[-1].anonymous_bytes,
        "HAProxy's processes": len(haproxy),
        "Varnish's memory": sum(each.anonymous_bytes for each in running if each.name in ("varnishd", "cache-main")),
        "lines of packet filter rules": lines(zone, "nft list ruleset 2>/dev/null; iptables-save"),
        "links, routes and routing rules": lines(zone, "ip -brief link; ip route; ip rule"),
        "mounts": len(Path(f"/proc/{init}/mounts").read_text().splitlines()),
        "containers": lines(zone, "docker ps --all --quiet"),
        "ended tasks": len(list(directory.glob("tercet/tasks-*/*.json"))),
        "images": lines(zone, "docker image ls --all --quiet"),
        "volumes and networks": lines(zone, "docker volume ls --quiet; docker network ls --quiet"),
        "Docker's directory": disk_bytes(directory / "docker"),
        "/run": disk_bytes(f"/proc/{init}/root/run/"),
        "temporary files": disk_bytes(directory / "tmp"),
        "database's directory": disk_bytes(data.parent, "pg_wal", "log", "kept-*"),
        "database's diverged copies": len(list(data.parent.glob("kept-*"))),
        "database's WAL": disk_bytes(data / "pg_wal"),
        "database's logs": disk_bytes(data.parent / "log"),
    }


def removed_stacks_in(text):
    return len(set(REVIEW_NAME.findall(text)))


def records_of_removed_stacks():
    """The number of removed stacks that each listing still names. The history of changes is meant to name them."""
    listings = {"status": lab.tercet_outside("status", "--json"), "export": document("a", "/v1/export")}
    for zone in "abc":
        listings[f"metrics of {zone}"] = fetch(zone, 7480, "/metrics")[1]
        listings[f"monitoring of {zone}"] = document(zone, "/v1/monitoring")
    for zone in lab.DATA_ZONES:
        directory = lab.DIRECTORY / zone
        listings[f"ended tasks of {zone}"] = document(zone, "/v1/ended-tasks")
        listings[f"Docker of {zone}"] = output(zone, "docker ps --all --no-trunc; docker image ls; docker network ls")
        listings[f"HAProxy of {zone}"] = (directory / "haproxy/haproxy.cfg").read_text()
        listings[f"image ledger of {zone}"] = (directory / "tercet/images.json").read_text()
        places = [directory / "tercet", directory / "haproxy", Path(f"/proc/{lab.init_of(zone)}/root/run")]
        listings[f"file names of {zone}"] = " ".join(str(file) for place in places for file in place.rglob("*"))
    return {name: removed_stacks_in(text) for name, text in listings.items()}


def measure():
    """By quantity and then by place. Raises Failure if something has changed under it, so that it can be repeated."""
    sample = defaultdict(dict)
    try:
        sample["manager's anonymous memory"] = memory_at_rest()
        sample["backups"]["repository"] = disk_bytes(lab.DIRECTORY / "backups", EXPORTS.name)
        sample["exports"]["repository"] = disk_bytes(EXPORTS)
        for zone in "abc":
            running = usage.processes(zone)
            found = of_manager(zone, running)
            if zone in lab.DATA_ZONES:
                found |= of_servers(zone, running) | of_mounts(zone, running)
            for name, value in found.items():
                sample[name][zone] = value
        for name, value in of_tables().items():
            sample[name]["database"] = value
        sample["records of removed stacks"] = records_of_removed_stacks()
        volumes = lab.tercet_outside("volume", "ls", "--json")
        sample["records of their volumes"]["cluster"] = removed_stacks_in(volumes)
    except (OSError, IndexError, sqlite3.Error, http.client.HTTPException) as error:
        raise Failure(f"the measurement failed: {error!r}") from error
    return dict(sample)
