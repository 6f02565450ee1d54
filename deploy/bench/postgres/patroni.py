"""Debian's Patroni in the lab's data zones, with an etcd in each of the three zones."""

import json
import shutil
import subprocess
from functools import partial
from pathlib import Path

import cluster
import lab
from sessions import NAME, PASSWORD, PORT, connect_from, owner_parameters
from timing import within

REST_PORT = 8008


def start(processes: list[subprocess.Popen[bytes]]) -> None:
    """Needs empty zones. The processes, which are appended to the list, end with their zones."""
    for zone in "abc":
        processes.append(spawn(zone, "etcd", etcd_command(zone)))
    for zone in "abc":
        within(30, f"etcd is healthy in zone {zone}", partial(is_up, zone, "/health", 2379))
    processes.append(spawn("a", "patroni", patroni_command("a")))
    within(60, "Patroni has a primary", lambda: is_up("a", "/primary", REST_PORT))
    with connect_from("c", owner_parameters("a") | {"user": "postgres", "dbname": "postgres"}, seconds=10) as session:
        session.query(f"CREATE ROLE {NAME} LOGIN PASSWORD %s", PASSWORD)
        session.query(f"CREATE DATABASE {NAME} OWNER {NAME}")
    processes.append(spawn("b", "patroni", patroni_command("b")))


def is_up(zone: str, path: str, port: int) -> bool:
    return cluster.ask(zone, path, port=port)[0] == 200


def spawn(zone: str, name: str, command: list[str]) -> subprocess.Popen[bytes]:
    with open(lab.DIRECTORY / zone / f"log/{name}.log", "ab") as log:
        return subprocess.Popen(
            [lab.SCRIPT, "exec", zone, "env", "--ignore-environment", "PATH=/usr/bin:/bin", "LC_ALL=C.UTF-8", *command],
            stdin=subprocess.DEVNULL,
            stdout=log,
            stderr=log,
            cwd="/",
        )


def etcd_command(zone: str) -> list[str]:
    peers = {each: f"http://{lab.address(each)}:2380" for each in "abc"}
    clients = f"http://{lab.address(zone)}:2379"
    return [
        "etcd",
        f"--name={zone}",
        f"--data-dir={lab.DIRECTORY / zone / 'etcd'}",
        f"--listen-peer-urls={peers[zone]}",
        f"--initial-advertise-peer-urls={peers[zone]}",
        f"--listen-client-urls={clients}",
        f"--advertise-client-urls={clients}",
        f"--initial-cluster={','.join(f'{name}={url}' for name, url in peers.items())}",
        # As in Tercet, a member that returns does not force an election.
        "--pre-vote",
        "--enable-v2",
    ]


def patroni_command(zone: str) -> list[str]:
    directory = lab.DIRECTORY / zone / "patroni"
    directory.mkdir()
    shutil.chown(directory, "postgres", "postgres")
    file = directory / "patroni.yml"
    file.write_text(json.dumps(configuration(zone, directory)))
    return ["setpriv", "--reuid=postgres", "--regid=postgres", "--clear-groups", "patroni", str(file)]


def configuration(zone: str, directory: Path) -> dict[str, object]:
    rest, postgres = f"{lab.address(zone)}:{REST_PORT}", f"{lab.address(zone)}:{PORT}"
    # The replication settings of Tercet's own servers.
    parameters = {
        "wal_log_hints": "on",
        "wal_keep_size": "128MB",
        "wal_retrieve_retry_interval": "50ms",
        "wal_sender_timeout": "2s",
        "wal_receiver_timeout": "2s",
        "wal_receiver_status_interval": "1s",
    }
    return {
        "scope": NAME,
        "name": zone,
        "restapi": {"listen": rest, "connect_address": rest},
        # Only the zone's own member, so that the surviving Patroni never waits for the lost one.
        # Through the v3 API, Patroni 3.0.2 can promote the healed old primary a second time.
        "etcd": {"hosts": [f"{lab.address(zone)}:2379"], "use_proxies": True},
        "bootstrap": {
            "dcs": {
                # The lowest ttl that Patroni supports.
                "ttl": 20,
                "loop_wait": 2,
                "retry_timeout": 3,
                "synchronous_mode": True,
                "postgresql": {
                    "use_pg_rewind": True,
                    # Otherwise a server that lacks the WAL for its rewind never returns.
                    "remove_data_directory_on_rewind_failure": True,
                    "parameters": parameters,
                },
            },
            "initdb": [{"encoding": "UTF8"}, "data-checksums"],
        },
        "postgresql": {
            "listen": postgres,
            "connect_address": postgres,
            "bin_dir": cluster.BINARIES[cluster.DEFAULT_VERSION],
            "data_dir": str(directory / "data"),
            "basebackup": {"checkpoint": "fast"},
            "pgpass": str(directory / "pgpass"),
            "authentication": {
                "superuser": {"username": "postgres", "password": PASSWORD},
                "replication": {"username": "replicator", "password": PASSWORD},
            },
            "pg_hba": ["local all all peer", "host all,replication all samenet scram-sha-256"],
        },
        "watchdog": {"mode": "off"},
    }
