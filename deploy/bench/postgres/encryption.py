"""Measures commits and failovers with WireGuard and with VXLAN, in turns.

The client is in the secondary's zone and uses the database's service address, as a container does.
"""

import argparse
import os
import signal
import statistics
import sys
import time
from contextlib import suppress

import lab
from checks import Failure, say, wait_until
from sessions import NAME, PASSWORD, Session

STACK = f"x-databases:\n  {NAME}: {{zones: [a, b], service: db, password: {PASSWORD}}}\n"
COMMITS = 2000
LIMIT_SECONDS = 30
SETTLE_SECONDS = 5
TUNNELS = {"WireGuard": [], "VXLAN": ["--off"]}


def connect(address: str) -> Session:
    return Session(LIMIT_SECONDS, host=address, dbname=NAME, user=NAME, password=PASSWORD, sslmode="disable")


def execute(session: Session, statement: str = "INSERT INTO marks DEFAULT VALUES") -> float:
    """Returns the seconds that it took."""
    began = time.monotonic()
    session.send(statement)
    session.finish(LIMIT_SECONDS)
    return time.monotonic() - began


def measure_round() -> tuple[float, float]:
    """The median milliseconds of a commit, and the seconds from a cut to the next commit."""
    status = lab.status()
    primary = status["databases"][0]["primary"]
    address = next(each["address"] for each in status["network"]["services"] if each["name"] == f"{NAME}/db")
    lab.join_network(lab.other(primary))
    with connect(address) as session:
        execute(session, "CREATE TABLE IF NOT EXISTS marks ()")
        commit = statistics.median(execute(session) for _ in range(COMMITS))
        cut = lab.cut(primary)
        # It waits until HAProxy closes the session.
        with suppress(Failure):
            execute(session)
    while time.monotonic() < cut + LIMIT_SECONDS:
        with suppress(Failure), connect(address) as session:
            execute(session)
            return commit * 1000, time.monotonic() - cut
        time.sleep(0.005)
    raise Failure(f"no commit within {LIMIT_SECONDS} s of the cut")


def measure(count: int) -> dict[str, list[tuple[float, float]]]:
    os.environ["TERCET_LAB_TIMINGS"] = "databaseFlapHoldSeconds: 0"
    lab.run("up")
    (stack := lab.DIRECTORY / "stack.yml").write_text(STACK)
    lab.tercet("deploy", "--stack", NAME, str(stack))
    is_userspace = lab.run("exec", "a", "pgrep", "-x", "wireguard-go", exit_codes=(0, 1))
    say("WireGuard is " + ("wireguard-go" if is_userspace else "the kernel's"))
    rounds: dict[str, list[tuple[float, float]]] = {name: [] for name in TUNNELS}
    for number in range(count):
        # So that each tunnel loses both zones.
        for name in sorted(TUNNELS, reverse=number % 2 == 1):
            wait_until("the cluster is healthy", lambda: lab.tercet("status", "--check"))
            lab.tercet("network", "encrypt", *TUNNELS[name])
            time.sleep(SETTLE_SECONDS)
            rounds[name].append(measure_round())
            lab.run("heal")
    return rounds


def spread(values: tuple[float, ...]) -> str:
    return f"{statistics.median(values):.2f} ({min(values):.2f}–{max(values):.2f})"


def main() -> None:
    parser = argparse.ArgumentParser(prog="deploy/bench/encryption", description=__doc__)
    parser.add_argument("--rounds", type=int, default=5, choices=range(1, 100), metavar="N", help="default: 5")
    count = parser.parse_args().rounds
    if lab.init_of("net"):
        sys.exit(f"encryption: the lab {lab.NAME} is running; take it down, or set TERCET_LAB_NAME and TERCET_LAB")
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    try:
        for name, rounds in measure(count).items():
            commits, failovers = zip(*rounds, strict=True)
            print(f"{name:10} commit {spread(commits)} ms, failover {spread(failovers)} s")
    except Failure as failure:
        sys.exit(f"encryption: {failure}")
    finally:
        lab.run("down")


if __name__ == "__main__":
    main()
