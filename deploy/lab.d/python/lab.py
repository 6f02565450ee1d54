"""deploy/lab and the tercet command, from Python."""

import ctypes
import json
import os
import re
import subprocess
import textwrap
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Any, Literal

from checks import Failure

ROOT = Path(__file__).resolve().parents[3]
EXAMPLES = ROOT / "deploy/examples"
SCRIPT = str(ROOT / "deploy/lab")
DIRECTORY = Path(os.environ.get("TERCET_LAB", "/var/tmp/tercet-lab"))
NAME = os.environ.get("TERCET_LAB_NAME", "tercet")
DATA_ZONES = ("a", "b")
# Values of TERCET_LAB_TOLERANCE. With the second, the lab sets nothing in the cluster.
SHORTEST_TOLERANCE, DEFAULT_TOLERANCE = "600ms", "default"
CLONE_NEWNET = 0x40000000


def host(number: int) -> str:
    parts = os.environ.get("TERCET_LAB_NET", "10.201").split(".")
    return ".".join([*parts, "0"][:3] + [str(number)])


def address(zone: str) -> str:
    return host(11 + "abcdef".index(zone))


def other(zone: str) -> str:
    return "b" if zone == "a" else "a"


def tolerance_seconds(tolerance: str | None = None) -> float:
    """By default, of the tolerance that a new lab gets. Raises ValueError for one that a cluster would refuse."""
    text = tolerance or os.environ.get("TERCET_LAB_TOLERANCE") or SHORTEST_TOLERANCE
    if text == DEFAULT_TOLERANCE:
        return 5
    match = re.fullmatch(r"(\d+(?:\.\d+)?)(m?)s", text)
    if not match or not 0.6 <= (seconds := float(match[1]) / (1000 if match[2] else 1)) <= 10:
        raise ValueError(f"the tolerance is '{text}'; give a time from 600ms to 10s")
    return seconds


def program(name: str) -> str:
    path = Path(os.environ.get("TERCET_BIN") or ROOT / ".build/debug") / name
    if not path.exists():
        raise Failure(f"{path} is missing; run deploy/build, or set TERCET_BIN")
    return str(path)


def run(*arguments: str, exit_codes: tuple[int, ...] = (0,)) -> str:
    """Runs deploy/lab and returns its standard output."""
    return complete(arguments, exit_codes).stdout


def complete(arguments: tuple[str, ...], exit_codes: tuple[int, ...]) -> subprocess.CompletedProcess[str]:
    command = f"deploy/lab {' '.join(arguments)}"
    try:
        result = subprocess.run(
            [SCRIPT, *arguments], stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=900, check=False
        )
    except subprocess.TimeoutExpired as error:
        raise Failure(f"'{command}' did not end within {error.timeout:.0f} s") from error
    if result.returncode not in exit_codes:
        raise Failure(f"'{command}' ended with {result.returncode}:\n{result.stdout}{result.stderr}")
    return result


def show(*arguments: str) -> str:
    """Prints the command and its standard output, and returns its standard error."""
    print(f"           $ deploy/lab {' '.join(arguments)}", flush=True)
    result = complete(arguments, (0,))
    print(textwrap.indent(result.stdout, " " * 11), end="", flush=True)
    return result.stderr


def tercet(*arguments: str, exit_codes: tuple[int, ...] = (0,)) -> str:
    return run("exec", "c", "tercet", *arguments, exit_codes=exit_codes)


def tercet_outside(*arguments: str, exit_codes: tuple[int, ...] = (0,)) -> str:
    """In the calling thread's network and outside all zones, so that it can power them off."""
    command = [program("tercet"), *arguments, "--home", str(DIRECTORY / "cluster/operator")]
    errors = subprocess.PIPE if "--json" in arguments else subprocess.STDOUT
    result = subprocess.run(
        command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=errors, text=True, check=False
    )
    if result.returncode not in exit_codes:
        raise Failure(f"'tercet {arguments[0]}' ended with {result.returncode}:\n{result.stdout}{result.stderr or ''}")
    return result.stdout


def docker(zone: str, *arguments: str) -> str:
    return run("exec", zone, "docker", *arguments)


def status() -> Any:
    return json.loads(tercet("status", "--json"))


def init_of(zone: str) -> str:
    """The process id of the zone's first process; empty if the zone is off."""
    pattern = f"^tercet-lab-zone .* zone-init {NAME} {zone}$"
    # The id that deploy/lab has noted saves a search of all processes.
    with suppress(OSError, ValueError):
        process = Path(f"/proc/{int((DIRECTORY / f'{zone}.pid').read_text())}")
        command_line = (process / "cmdline").read_text().replace("\0", " ").strip()
        if process.stat().st_uid == 0 and re.match(pattern, command_line):
            return process.name
    command = ["pgrep", "--euid", "0", "--oldest", "-f", pattern]
    return subprocess.run(command, capture_output=True, text=True, check=False).stdout.strip()


def join_network(zone: str) -> None:
    """Moves the calling thread, and those that it starts later, into the zone's network."""
    init = init_of(zone)
    if not init:
        raise Failure(f"zone {zone} does not run; try: deploy/lab up")
    with open(f"/proc/{init}/ns/net") as namespace:
        enter_namespace(namespace.fileno(), f"zone {zone}")


def enter_namespace(descriptor: int, name: str) -> None:
    if ctypes.CDLL(None, use_errno=True).setns(descriptor, CLONE_NEWNET) != 0:
        raise Failure(f"cannot enter {name}: {os.strerror(ctypes.get_errno())}")


@contextmanager
def restoring_network() -> Iterator[None]:
    """Afterwards the calling thread is in its present network again."""
    with open("/proc/thread-self/ns/net") as namespace:
        try:
            yield
        finally:
            enter_namespace(namespace.fileno(), "the original network")


def cut(zone: str) -> float:
    """Cuts the zone off, and returns when that happened."""
    run("cut", zone)
    return time.monotonic()


def cut_internet(zone: str) -> float:
    """Separates the zone from its visitors and the outside, and returns when that happened."""
    run("outside", "cut", zone)
    return time.monotonic()


def crash(zone: str) -> float:
    """Powers the zone off, and returns when that happened: deploy/lab goes on to clean up for a while."""
    with subprocess.Popen([SCRIPT, "crash", zone]) as process:
        while init_of(zone) and process.poll() is None:
            time.sleep(0.01)
        crashed = time.monotonic()
    if process.returncode != 0:
        raise Failure(f"'deploy/lab crash {zone}' ended with {process.returncode}")
    return crashed


def snapshot(zone: str) -> None:
    """Copies the zone's Postgres and manager directories, for `revert`. The zone may run."""
    run("snapshot", zone)


def revert(zone: str, what: Literal["database", "machine"]) -> None:
    """Puts the last snapshot back into a zone that is powered off."""
    run("revert", zone, what)
