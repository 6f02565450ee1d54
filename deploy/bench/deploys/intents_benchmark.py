"""Times deploys, scaling and updates on Tercet, Docker Swarm and plain Docker, in turns. A time runs from the start of
the command until every desired task has answered a client on the services' network. An update has a second time, until
no other task runs either. The script fails if a request to a running service of Tercet's fails. It starts a lab of its
own, and needs 'deploy/install lab'.
"""

import argparse
import json
import signal
import subprocess
import sys
import time
from collections import defaultdict
from concurrent.futures import ThreadPoolExecutor
from contextlib import redirect_stdout
from dataclasses import dataclass

import cluster
import lab
import routes
from checks import Failure, say, wait_until
from cost import positive
from deploy_peers import VERSION_LABEL, Peer, PlainDocker, Stack, Swarm, Tercet, containers

LIMIT_SECONDS = 300
POLL_SECONDS = 0.05


@dataclass(frozen=True)
class Row:
    title: str
    before: Stack | None
    after: Stack


@dataclass(frozen=True)
class Measurement:
    row: str
    peer: str
    round: int
    seconds: float
    # Until the last desired task first answered.
    answered_seconds: float
    # Until the command returned. Swarm's does not wait, and Tercet's also waits for an update's `monitor`.
    command_seconds: float
    # Both are empty for a first deploy, which has no service to interrupt.
    requests: int
    errors: list[str]

    def document(self) -> dict[str, object]:
        return {
            "row": self.row,
            "peer": self.peer,
            "round": self.round,
            "seconds": round(self.seconds, 3),
            "answeredSeconds": round(self.answered_seconds, 3),
            "commandSeconds": round(self.command_seconds, 3),
            "requests": self.requests,
            "failedRequests": len(self.errors),
        }


def make_rows(services: int, scaled: int) -> dict[str, Row]:
    """In an order that lets a row begin with the stack that the previous one has left."""
    return {
        "first": Row(f"first deploy of {services} services", None, Stack(services, 2, "1")),
        "version": Row(f"new version of {services} services", Stack(services, 2, "1"), Stack(services, 2, "2")),
        "rolling": Row("rolling update of 4 replicas", Stack(1, 4, "1"), Stack(1, 4, "2")),
        "scale": Row(f"scale from 4 to {scaled}", Stack(1, 4, "2"), Stack(1, scaled, "2")),
        "rolling-30s": Row("rolling update, interval of 30 s", Stack(1, 4, "1"), Stack(1, 4, "2", check_interval=None)),
    }


def clear(peer: Peer) -> None:
    peer.remove()
    wait_until(f"{peer.name} has no containers", lambda: not containers(), LIMIT_SECONDS)


def time_of_arrival(peer: Peer, stack: Stack) -> float | None:
    return peer.observer.time_of_last_arrival(peer.service_names(stack), stack.replicas, stack.version)


def is_healthy(stack: Stack) -> bool:
    states = [each["Status"] for each in containers() if each["State"] == "running"]
    return len(states) == stack.services * stack.replicas and all(each.endswith("(healthy)") for each in states)


def runs_other_version(stack: Stack) -> bool:
    return any(each["State"] == "running" and each["Labels"][VERSION_LABEL] != stack.version for each in containers())


def timed_deploy(peer: Peer, stack: Stack) -> float:
    peer.deploy(stack)
    return time.monotonic()


def measure(peer: Peer, name: str, row: Row, number: int) -> Measurement:
    """The peer runs `row.before`."""
    peer.observer.watch(peer.service_names(row.after))
    if before := row.before:
        wait_until("all tasks answer", lambda: time_of_arrival(peer, before) and is_healthy(before), LIMIT_SECONDS)
    with ThreadPoolExecutor(1) as pool:
        began = time.monotonic()
        command = pool.submit(timed_deploy, peer, row.after)

        def pause() -> None:
            if command.done():
                # This raises the command's failure.
                command.result()
            if time.monotonic() - began > LIMIT_SECONDS:
                raise Failure(f"{peer.name} has not finished the {row.title} within {LIMIT_SECONDS} s")
            time.sleep(POLL_SECONDS)

        while (answered := time_of_arrival(peer, row.after)) is None:
            pause()
        ended = answered
        while runs_other_version(row.after):
            pause()
            ended = time.monotonic()
        returned = command.result()
    requests = [each for each in peer.observer.read() if row.before and each.began >= began]
    peer.observer.watch([])
    return Measurement(
        row=name,
        peer=peer.name,
        round=number,
        seconds=ended - began,
        answered_seconds=answered - began,
        command_seconds=returned - began,
        requests=len(requests),
        errors=[
            f"{each.service} after {each.began - began:.2f} s: {each.error}"
            for each in requests
            if each.error is not None
        ],
    )


def take_turn(peer: Peer, rows: dict[str, Row], number: int) -> list[Measurement]:
    measurements = []
    present = None
    for name, row in rows.items():
        if present != row.before:
            if present:
                clear(peer)
            if row.before:
                peer.deploy(row.before)
        result = measure(peer, name, row, number)
        present = row.after
        times = f"all answer after {result.answered_seconds:.2f} s, and no other task runs after {result.seconds:.2f} s"
        say(f"round {number}, {peer.name}, {row.title}: {times}")
        if result.errors:
            say(f"{len(result.errors)} of {result.requests} requests failed, such as: {'; '.join(result.errors[:3])}")
        measurements.append(result)
    clear(peer)
    return measurements


def run(kinds: list[type[Peer]], rows: dict[str, Row], rounds: int) -> list[Measurement]:
    cluster.check_lab_is_unused()
    measurements = []
    try:
        say("starting the lab")
        lab.run("up")
        for zone in lab.DATA_ZONES:
            lab.run("exec", zone, "sh", "-c", routes.IMAGE)
        with lab.restoring_network():
            lab.join_network("c")
            peers = [kind() for kind in kinds]
            for peer in peers:
                peer.start()
            for peer in peers:
                # An engine's first container of a kind takes longer, and the clients must run before a first deploy.
                take_turn(peer, {"warm-up": Row("warm-up", None, Stack(1, 2, "0"))}, number=0)
            for number in range(1, rounds + 1):
                for peer in peers:
                    measurements += take_turn(peer, rows, number)
    finally:
        lab.run("down")
    return measurements


def print_tables(measurements: list[Measurement], rows: dict[str, Row]) -> None:
    answered: routes.Results = defaultdict(lambda: defaultdict(list))
    replaced: routes.Results = defaultdict(lambda: defaultdict(list))
    failures: routes.Results = defaultdict(lambda: defaultdict(list))
    for each in measurements:
        row = rows[each.row]
        answered[row.title][each.peer].append(each.answered_seconds)
        if row.before and row.before.version != row.after.version:
            replaced[row.title][each.peer].append(each.seconds)
        if row.before:
            failures[row.title][each.peer].append(len(each.errors))
    routes.print_table("Seconds until all answer", answered, digits=1)
    if replaced:
        routes.print_table("Seconds until no old task runs", replaced, digits=1)
    if failures:
        routes.print_table("Failed requests", failures, digits=0)


def main() -> None:
    kinds: dict[str, type[Peer]] = {"tercet": Tercet, "swarm": Swarm, "docker": PlainDocker}
    names = list(make_rows(services=1, scaled=1))
    parser = argparse.ArgumentParser(prog="deploy/bench/intents", description=__doc__)
    parser.add_argument("--rows", nargs="+", choices=names, default=names, help="default: all")
    parser.add_argument("--peers", nargs="+", choices=kinds, default=list(kinds), help="default: all")
    parser.add_argument("--rounds", type=positive, default=2, help="default: 2, which take about ten minutes")
    parser.add_argument("--services", type=positive, default=10, help="in 'first' and 'version' (default: 10)")
    parser.add_argument("--replicas", type=positive, default=24, help="after 'scale', which begins at 4 (default: 24)")
    parser.add_argument("--json", action="store_true", help="print each measurement as JSON in place of the tables")
    options = parser.parse_args()
    if options.replicas <= 4:
        parser.error("argument --replicas: give more than the 4 replicas that the row 'scale' begins with")
    rows = {name: row for name, row in make_rows(options.services, options.replicas).items() if name in options.rows}
    with redirect_stdout(sys.stderr):
        measurements = run([kind for name, kind in kinds.items() if name in options.peers], rows, options.rounds)
    if options.json:
        print(json.dumps([each.document() for each in measurements], indent=2))
    else:
        print_tables(measurements, rows)
    failed = sum(len(each.errors) for each in measurements if each.peer == Tercet.name)
    if failed:
        raise Failure(f"{failed} requests to Tercet's services failed; the progress above has examples")


if __name__ == "__main__":
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    try:
        main()
    except (Failure, OSError, subprocess.SubprocessError) as error:
        sys.exit(f"intents: {error}")
    except KeyboardInterrupt:
        sys.exit(130)
