"""The measurements of deploy/bench/site."""

import argparse
import json
import os
import sys
import time
from contextlib import redirect_stdout
from pathlib import Path

import baseline
import lab
import stack
import zone_loss
from checks import Failure, step
from load import Load


def row(name: str, value: float, unit: str, target: float | None = None) -> str:
    verdict = "" if target is None else f"target {target:g}: {'met' if value < target else 'MISSED'}"
    return f"{name:<72}{value:7.2f} {unit:<5}{verdict}".rstrip()


def memory() -> list[str]:
    step("Managers at rest")
    time.sleep(10)
    sizes = {zone: int(lab.run("exec", zone, "ps", "-o", "rss=", "-C", "tercetd").split()[0]) for zone in "abc"}
    return [row(f"manager {zone} at rest, resident", size / 1024, "MiB", 60) for zone, size in sizes.items()]


def latency() -> list[str]:
    step("From a backend to the Varnish of its zone")
    page = Load().page
    (backend,), (varnish,) = stack.containers("a", "backend"), stack.containers("a", "varnish")
    address = lab.docker(
        "a", "inspect", "--format", "{{range .NetworkSettings.Networks}}{{.IPAddress}} {{end}}", varnish
    )
    program = Path(__file__).with_name("latency.py").read_text()
    output = lab.docker("a", "exec", backend, "python3", "-c", program, address.split()[0], stack.HOST, page)
    rows = []
    for kind, line in zip(("keep-alive", "new connection"), output.splitlines(), strict=True):
        direct, proxied = map(float, line.split())
        rows.append(row(f"request straight to a task, {kind}, median", direct, "ms"))
        rows.append(row(f"added by the service address, {kind}", proxied - direct, "ms", 0.3))
    return rows


def outage(loss: str) -> list[str]:
    fault, zone = loss.split("-")
    title = f"{fault} {zone} (Postgres {'primary' if stack.database()['primary'] == zone else 'secondary'}"
    title += f", Solr {'leader' if zone == stack.SOLR_LEADER_ZONE else 'follower'})"
    step(title)
    lost = zone_loss.ZoneLoss(zone, zone_loss.FAULTS[fault])
    seconds = lost.begin()
    # The targets are those of the shortest tolerance, and grow with it.
    wait = lab.tolerance_seconds() - lab.tolerance_seconds(lab.SHORTEST_TOLERANCE)
    return [
        row(f"{title}: first cached page", seconds.cached, "s", wait + 1),
        row(f"{title}: first uncached page", seconds.uncached, "s", wait + 0.8),
        row(f"{title}: first saved edit", seconds.edit, "s", wait + 1),
        row(f"{title}: first search", seconds.search, "s"),
        row(f"{title}: search repaired", lost.end(), "s", zone_loss.REPAIR_SECONDS),
    ]


def main() -> None:
    parser = argparse.ArgumentParser(
        prog="deploy/bench/site",
        description="Measures the Plone example on the lab: the managers' memory, the cost of a service address, and "
        "the outage after the loss of the zone that holds the address, for clients that know only the name. "
        "Starts the lab and the site unless they run, and leaves them running. "
        "Progress goes to standard error, figures to standard output.",
    )
    parser.add_argument(
        "--lose",
        nargs="*",
        choices=[f"{fault}-{zone}" for fault in zone_loss.FAULTS for zone in lab.DATA_ZONES],
        default=["cut-b", "cut-a", "crash-b"],
        help="the losses, in order; the primary starts in zone a (default: cut-b cut-a crash-b)",
    )
    parser.add_argument(
        "--baseline",
        type=Path,
        metavar="CHECKOUT",
        help="measure only the losses, each of the primary's zone, in turns with the release build in this checkout; "
        "creates two labs and removes them",
    )
    parser.add_argument(
        "--tolerance", default=lab.SHORTEST_TOLERANCE, metavar="TIME", help="the cluster's (default: 600ms)"
    )
    options = parser.parse_args()
    try:
        tolerance = lab.tolerance_seconds(options.tolerance)
    except ValueError as error:
        parser.error(str(error))
    os.environ["TERCET_LAB_TOLERANCE"] = options.tolerance
    losses = options.lose
    if options.baseline and not losses:
        parser.error("--baseline needs at least one loss")
    rows: list[str] = []
    try:
        with redirect_stdout(sys.stderr):
            if options.baseline:
                rows += baseline.compare(options.baseline.resolve(), losses)
                return
            stack.start()
            # The stack's timeouts follow the tolerance with which the lab was created.
            running = json.loads(lab.tercet("cluster", "settings", "--json"))["tolerance"]
            if lab.tolerance_seconds(running) != tolerance:
                raise Failure(f"the running lab has a tolerance of {running}; first: deploy/lab down")
            stack.move_primary("a")
            rows += memory()
            rows += latency()
            for loss in losses:
                rows += outage(loss)
    except Failure as failure:
        sys.exit(f"site: {failure}")
    finally:
        print(*rows, sep="\n")


if __name__ == "__main__":
    main()
