"""A lab with managers and one database, and no containers."""

import http.client
import json
import os
import signal
import subprocess
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from typing import Any

import lab
from checks import Failure
from sessions import NAME, PASSWORD, PORT
from timing import within

# The distribution's Postgres: the oldest supported version that is installed, as in deploy/lab.
DEFAULT_VERSION = next(
    (each for each in range(15, 100) if os.path.exists(f"/usr/lib/postgresql/{each}/bin/postgres")), 15
)
BINARIES = {18: "/opt/tercet-postgres-18/bin", DEFAULT_VERSION: f"/usr/lib/postgresql/{DEFAULT_VERSION}/bin"}
# The release that major upgrades are tested from; deploy/install says why it is not Debian's.
OLD_VERSION, OLD_BINARIES = 15, "/opt/tercet-old-postgres/bin"
DOOR_PORT = 7480
NO_FLAP_DAMPING = {"databaseFlapHoldSeconds": 0}


def check_lab_is_unused() -> None:
    if any(lab.init_of(zone) for zone in ("a", "b", "c", "net")):
        raise Failure(
            f"the lab '{lab.NAME}' is running and would be wiped; set TERCET_LAB_NAME and TERCET_LAB to another, "
            f"or end it: TERCET_LAB_NAME={lab.NAME} TERCET_LAB={lab.DIRECTORY} deploy/lab down"
        )


def create_zones(round_trip_milliseconds: int = 0, in_memory: bool = False, postgres_only: bool = True) -> None:
    """Replaces the lab by empty zones. From then on the calling thread is in zone c."""
    if lab.DIRECTORY.exists():
        lab.run("down")
    os.environ["TERCET_LAB_ROUND_TRIP"] = str(round_trip_milliseconds)
    os.environ["TERCET_LAB_IN_MEMORY"] = "yes" if in_memory else "no"
    lab.run("up", "--postgres-only" if postgres_only else "--without-managers")
    lab.join_network("c")


def start_managers(version: int, timings: Mapping[str, int], binaries: str | None = None) -> None:
    os.environ["TERCET_LAB_POSTGRES"] = binaries or BINARIES[version]
    os.environ["TERCET_LAB_TIMINGS"] = ", ".join(f"{key}: {value}" for key, value in timings.items())
    lab.run("up")
    within(30, "the managers have a quorum, and all nodes are ready", are_nodes_ready)


def are_nodes_ready() -> bool:
    answer = status()
    return bool(answer["isCurrent"]) and [node["health"] for node in answer["nodes"]] == ["ready"] * 3


def tercet(*arguments: str, zone: str = "c", exit_codes: tuple[int, ...] = (0,)) -> subprocess.CompletedProcess[str]:
    """Unlike lab.tercet: from any zone, with standard error, and without the example's login in the environment."""
    unset = [f"--unset=PG{name}" for name in ("HOST", "PORT", "USER", "DATABASE", "PASSWORD")]
    command = [lab.SCRIPT, "exec", zone, "timeout", "120", "env", *unset, "tercet", *arguments]
    result = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False)
    if result.returncode not in exit_codes:
        raise Failure(
            f"'tercet {' '.join(arguments)}' ended with {result.returncode}, not {' or '.join(map(str, exit_codes))}:\n"
            f"{result.stdout}{result.stderr}"
        )
    return result


@contextmanager
def following(*arguments: str) -> Iterator[Callable[[], str]]:
    """Yields a function that returns the command's output so far."""
    path = lab.DIRECTORY / "followed.log"
    with path.open("w") as file:
        command = [lab.SCRIPT, "exec", "c", "tercet", *arguments]
        process = subprocess.Popen(command, stdout=file, stderr=file, start_new_session=True)
    try:
        yield path.read_text
    finally:
        os.killpg(process.pid, signal.SIGKILL)
        process.wait()


def operator(name: str, *role: str) -> tuple[str, str]:
    """Returns the options of a command that runs as this new operator."""
    home = lab.DIRECTORY / "operators" / name
    if not home.exists():
        token = json.loads(tercet("operator", "add", name, "--json", "--role", *role).stdout)["token"]
        tercet("join", token, "--home", str(home))
    return "--home", str(home)


def deploy(parameters: Mapping[str, str], relax_after: str = "5s", exit_code: int = 0) -> str:
    """Returns standard error."""
    file = lab.DIRECTORY / "stack.yml"
    entry = {
        "zones": lab.DATA_ZONES,
        "port": PORT,
        "password": PASSWORD,
        "clients": [f"{lab.address('a').rpartition('.')[0]}.0/24"],
        "relax_after": relax_after,
        "parameters": parameters,
    }
    file.write_text(f"x-databases:\n  {NAME}: {json.dumps(entry)}\n")
    return tercet("deploy", "--stack", NAME, str(file), exit_codes=(exit_code,)).stderr


def status(zone: str = "c") -> Any:
    return json.loads(tercet("status", "--json", "--manager", zone, zone=zone).stdout)


def database() -> Any:
    databases = [each for each in status()["databases"] if each["name"] == NAME]
    if not databases:
        raise Failure("there is no database")
    return databases[0]


def is_replicated() -> bool:
    state = database()
    roles = {server["role"]: server for server in state["servers"]}
    if not (state["replicated"] and state["writable"] and roles.get("standby", {}).get("streaming")):
        raise Failure(state["summary"])
    return True


def wait_until_replicated(seconds: float = 60, since: float | None = None) -> float:
    return within(seconds, "the database is replicated", is_replicated, since, interval=0.1)


def ask(zone: str, path: str, method: str = "GET", port: int = DOOR_PORT) -> tuple[int, bytes]:
    """The status and body of a health check, asked from the calling thread's zone."""
    connection = http.client.HTTPConnection(lab.address(zone), port, timeout=1)
    try:
        connection.request(method, path)
        response = connection.getresponse()
        return response.status, response.read()
    except (OSError, http.client.HTTPException) as error:
        raise Failure(f"{method} {path} in zone {zone}: {error}") from error
    finally:
        connection.close()
