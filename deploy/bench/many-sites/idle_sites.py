"""Sites of two tasks and a database each: under Tercet, and the same containers and servers without it."""

import json
import shutil
import tarfile
import time
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import cluster
import lab
from checks import Failure, say
from sessions import NAME, PASSWORD, Session, connect_from, owner_parameters
from timing import within

IMAGE = "bench/site:1"
COMMAND = ["/busybox", "httpd", "-f", "-p", "8080"]
BINARIES = cluster.BINARIES[cluster.DEFAULT_VERSION]
# More at a time would overload a small machine before anything is measured.
PARALLEL_DEPLOYS = 3


@dataclass(frozen=True)
class Site:
    number: int
    # The site's SQL database.
    database: str

    @property
    def name(self) -> str:
        return f"site{self.number}"

    @property
    def database_port(self) -> int:
        return 5500 + self.number

    @property
    def published_port(self) -> int:
        return 8100 + self.number

    def login(self, zone: str) -> dict[str, object]:
        return owner_parameters(zone) | {"port": self.database_port, "dbname": self.database}

    def connect(self, zone: str) -> Session:
        return connect_from(zone, self.login(zone), seconds=30)


def start_lab(*options: str) -> None:
    lab.run("down")
    lab.run("up", *options)
    archive = lab.DIRECTORY / "site-image.tar"
    with tarfile.open(archive, "w", dereference=True) as image:
        image.add(shutil.which("busybox") or "/bin/busybox", "busybox")
    for zone in lab.DATA_ZONES:
        lab.docker(zone, "import", str(archive), IMAGE)


def status() -> Any:
    """Zone c's view. Raises Failure if it may be out of date."""
    answer = json.loads(lab.tercet("status", "--json", "--manager", "c"))
    if not answer["isCurrent"]:
        raise Failure("the managers have no leader")
    return answer


class ManagedSites:
    title = "Tercet"

    def __init__(self) -> None:
        self.sites: list[Site] = []
        start_lab()

    def grow(self, count: int) -> dict[str, float]:
        """The last site is deployed alone, to time it."""
        *others, last = [Site(number, f"site{number}") for number in range(len(self.sites) + 1, count + 1)]
        with ThreadPoolExecutor(PARALLEL_DEPLOYS) as pool:
            list(pool.map(self.add, others))
        within(600, f"{count - 1} sites are healthy", self.is_healthy, interval=2)
        seconds = self.add(last)
        within(600, f"{count} sites are healthy", self.is_healthy, interval=2)
        self.sites += [*others, last]
        return {"the last deploy, s": seconds}

    def add(self, site: Site) -> float:
        """Returns how long the deploy took."""
        service = {"image": IMAGE, "command": COMMAND, "ports": [f"{site.published_port}:8080"]}
        database = {
            "zones": lab.DATA_ZONES,
            "service": "db",
            "port": site.database_port,
            "owner": NAME,
            "password": PASSWORD,
            "backup": {"repository": "/var/backups/tercet"},
        }
        stack = {"services": {"web": service | {"deploy": {"replicas": 2}}}, "x-databases": {site.name: database}}
        file = lab.DIRECTORY / f"{site.name}.yml"
        file.write_text(json.dumps(stack))
        began = time.monotonic()
        lab.tercet("deploy", "--stack", site.name, str(file), "--timeout", "10m")
        seconds = time.monotonic() - began
        say(f"deployed {site.name} in {seconds:.1f} s")
        # The first backup would begin only after 30 s. The command is refused if it has begun.
        lab.tercet("backup", "create", site.name, "--detach", exit_codes=(0, 1))
        return seconds

    def is_healthy(self) -> bool:
        answer = status()
        if answer["problems"]:
            raise Failure("; ".join(answer["problems"]))
        return all(each["replicated"] for each in answer["databases"])

    def primaries(self) -> dict[Site, str]:
        nodes = {each["name"]: each["primary"] for each in status()["databases"]}
        return {site: nodes[site.name] for site in self.sites}

    def elections(self) -> int:
        """Since the first, which every cluster needs."""
        return int(status()["term"]) - 1


class PlainSites:
    """Synchronous pairs with Tercet's archive_timeout. Their archiver discards the WAL."""

    title = "plain"

    def __init__(self) -> None:
        self.sites: list[Site] = []
        start_lab("--without-managers")
        self.directory = lab.DIRECTORY / "plain"
        self.directory.mkdir()
        shutil.chown(self.directory, "postgres")
        self.template = self.directory / "template"
        options = ["--no-sync", "--data-checksums", "--locale=C.UTF-8", f"--username={NAME}"]
        self.run("a", f"{BINARIES}/initdb", *options, self.template)
        (self.template / "pg_hba.conf").write_text("host all all samenet trust\nhost replication all samenet trust\n")

    def run(self, zone: str, *command: str | Path) -> None:
        as_postgres = ["setpriv", "--reuid=postgres", "--regid=postgres", "--clear-groups", "env", "-iC/"]
        lab.run("exec", zone, *as_postgres, *map(str, command))

    def grow(self, count: int) -> dict[str, float]:
        for number in range(len(self.sites) + 1, count + 1):
            self.sites.append(Site(number, "postgres"))
            for zone in lab.DATA_ZONES:
                self.start(self.sites[-1], zone)
        within(120, f"{count} plain pairs replicate", self.is_healthy, interval=1)
        return {}

    def start(self, site: Site, zone: str) -> None:
        data = self.directory / f"{site.name}-{zone}"
        self.run(zone, "cp", "--archive", self.template, data)
        with (data / "postgresql.conf").open("a") as configuration:
            configuration.write(
                f"listen_addresses = '*'\nport = {site.database_port}\nunix_socket_directories = ''\n"
                "synchronous_standby_names = '*'\narchive_mode = on\narchive_command = 'true'\narchive_timeout = 1800\n"
                f"primary_conninfo = 'host={lab.address('a')} port={site.database_port} user={NAME}'\n"
            )
        if zone == "b":
            self.run(zone, "touch", data / "standby.signal")
        self.run(zone, f"{BINARIES}/pg_ctl", "start", "--pgdata", data, "--log", data / "log")
        lab.docker(zone, "run", "--detach", "--publish", f"{site.published_port}:8080", IMAGE, *COMMAND)

    def is_healthy(self) -> bool:
        for site in self.sites:
            with site.connect("a") as session:
                if session.query("SELECT sync_state FROM pg_stat_replication") != [("sync",)]:
                    raise Failure(f"{site.name} has no synchronous standby")
        return True

    def primaries(self) -> dict[Site, str]:
        return dict.fromkeys(self.sites, "a")
