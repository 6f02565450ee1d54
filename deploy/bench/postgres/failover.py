"""The measurements of deploy/bench/failover."""

import argparse
import math
import os
import shutil
import signal
import statistics
import subprocess
import sys
import time
from collections.abc import Callable
from contextlib import redirect_stdout
from dataclasses import dataclass
from functools import partial
from pathlib import Path

import cluster
import lab
import patroni
import pgbench
from checks import Failure, say, step
from inserts import Inserts
from sessions import NAME, PASSWORD
from timing import within

LIMIT_SECONDS = 120
# A round begins this long after the rejoin.
SETTLE_SECONDS = 3
# From the end of the tolerance to the first write.
TARGET_PROMOTION_SECONDS = 0.2
TARGET_REJOIN_SECONDS = 2
BASELINE_TOLERANCE = 1.1


@dataclass
class Round:
    """Seconds; infinite for what did not happen within the limit."""

    first_write: float = math.inf
    rejoin: float = math.inf
    # A lost row or a second primary, found when this round's cluster was last used.
    violation: str | None = None


@dataclass(frozen=True)
class Plan:
    rounds: int
    heal_after: float
    megabytes: int
    rate: int
    has_shop: bool


def start_tercet() -> None:
    cluster.start_managers(cluster.DEFAULT_VERSION, cluster.NO_FLAP_DAMPING)
    cluster.deploy({})


def start_shop() -> None:
    """The example with its containers, its WAL archive and a first backup."""
    os.environ["SHOP_PASSWORD"] = PASSWORD
    cluster.start_managers(cluster.DEFAULT_VERSION, cluster.NO_FLAP_DAMPING)
    for zone in lab.DATA_ZONES:
        lab.run("exec", zone, str(lab.EXAMPLES / "shop/build-image"))
    cluster.tercet("deploy", "--stack", NAME, str(lab.EXAMPLES / "shop/stack.yml"))
    cluster.tercet("backup", "create", NAME)


def is_in_sync(primary: str, port: int) -> bool:
    """Both systems answer the same health checks."""
    checks = (lab.other(primary), "/sync"), (primary, "/primary")
    return all(cluster.ask(zone, path, port=port)[0] == 200 for zone, path in checks)


def fail_over(inserts: Inserts, primary: str, port: int, plan: Plan) -> Round:
    result, successor = Round(), lab.other(primary)
    with pgbench.writing(primary, plan.rate):
        time.sleep(SETTLE_SECONDS)
        inserts.wait_for_writes(primary)
        cut = lab.cut(primary)
    try:
        result.first_write = inserts.seconds_to_first_write(successor, cut, LIMIT_SECONDS)
        with pgbench.writing(successor, plan.rate):
            time.sleep(plan.heal_after)
            lab.run("heal")
            rejoin = within(LIMIT_SECONDS, f"{primary} is back in sync", partial(is_in_sync, successor, port))
        # It counts only if the load has lasted.
        result.rejoin = rejoin
    except Failure as failure:
        say(str(failure))
    return result


def measure(name: str, start: Callable[[], None], port: int, plan: Plan) -> list[Round]:
    """The zones take turns. A cluster that does not get back in sync is replaced for the next round."""
    rounds: list[Round] = []
    while len(rounds) < plan.rounds:
        step(f"{name}: a new cluster")
        cluster.create_zones(postgres_only=not plan.has_shop)
        start()
        primary = "a"
        within(LIMIT_SECONDS, "b is in sync", partial(is_in_sync, primary, port))
        if plan.megabytes:
            pgbench.fill(primary, plan.megabytes)
            within(LIMIT_SECONDS, "b is still in sync", partial(is_in_sync, primary, port))
        with Inserts() as inserts:
            inserts.start(primary)
            while len(rounds) < plan.rounds:
                step(f"{name}: round {len(rounds) + 1}")
                rounds.append(fail_over(inserts, primary, port, plan))
                primary = lab.other(primary)
                if math.isinf(rounds[-1].rejoin):
                    break
        try:
            inserts.check_one_primary()
            inserts.check_none_lost(inserts.writes()[-1].server)
        except Failure as failure:
            rounds[-1].violation = str(failure)
    return rounds


def measure_tercet(name: str, plan: Plan) -> list[Round]:
    return measure(name, start_shop if plan.has_shop else start_tercet, cluster.DOOR_PORT, plan)


def seconds(value: float) -> str:
    return f">{LIMIT_SECONDS}" if math.isinf(value) else f"{value:.2f}"


def row(title: str, values: list[float]) -> float:
    """Prints the values and returns their median."""
    median = statistics.median(values)
    print(f"{title:<44}median {seconds(median):>6} s   rounds: {' '.join(map(seconds, values))}")
    return median


def report(tercet: list[Round], rival: list[Round]) -> None:
    def verdict(is_met: bool) -> str:
        return "met" if is_met else "MISSED"

    ours = row("first write after the cut, Tercet", [each.first_write for each in tercet])
    rejoin = row("back in sync after healing, Tercet", [each.rejoin for each in tercet])
    target = lab.tolerance_seconds() + TARGET_PROMOTION_SECONDS
    print(f"first write in {seconds(ours)} s; target {target:g}: {verdict(ours <= target)}")
    is_soon = rejoin <= TARGET_REJOIN_SECONDS
    print(f"back in sync in {seconds(rejoin)} s; target {TARGET_REJOIN_SECONDS}: {verdict(is_soon)}")
    report_violations(Tercet=tercet)
    if rival:
        theirs = row("first write after the cut, Patroni", [each.first_write for each in rival])
        row("back in sync after healing, Patroni", [each.rejoin for each in rival])
        print(f"first write {min(theirs, LIMIT_SECONDS) / ours:.1f} times sooner than Patroni")
        report_violations(Patroni=rival)


def report_violations(**systems: list[Round]) -> None:
    for name, rounds in systems.items():
        violations = [each.violation for each in rounds if each.violation]
        for text in violations or ["no acknowledged row lost, never two servers acknowledging"]:
            print(f"{name}: {text}")


def compare(plan: Plan) -> tuple[list[Round], list[Round]]:
    if not (shutil.which("patroni") and shutil.which("etcd")):
        raise Failure("Patroni or etcd is missing; run: deploy/install lab bench")
    cluster.check_lab_is_unused()
    processes: list[subprocess.Popen[bytes]] = []
    try:
        return (
            measure_tercet("Tercet", plan),
            measure("Patroni", partial(patroni.start, processes), patroni.REST_PORT, plan),
        )
    finally:
        lab.run("down")
        for process in processes:
            process.wait()


def measure_alone(plan: Plan) -> tuple[list[Round], list[Round]]:
    cluster.check_lab_is_unused()
    try:
        return measure_tercet("Tercet", plan), []
    finally:
        lab.run("down")


def compare_versions(baseline: Path, plan: Plan) -> tuple[list[Round], list[Round]]:
    if not (baseline / "tercetd").is_file():
        raise Failure(f"{baseline} has no tercetd; name the directory of the other version's programs")
    cluster.check_lab_is_unused()
    try:
        ours = measure_tercet("Tercet", plan)
        os.environ["TERCET_BIN"] = str(baseline.resolve())
        return ours, measure_tercet("baseline", plan)
    finally:
        lab.run("down")


def report_versions(tercet: list[Round], baseline: list[Round]) -> None:
    for title, field in ("first write after the cut", "first_write"), ("back in sync after healing", "rejoin"):
        ours = row(f"{title}, Tercet", [getattr(each, field) for each in tercet])
        ratio = ours / row(f"{title}, baseline", [getattr(each, field) for each in baseline])
        verdict = "met" if ratio <= BASELINE_TOLERANCE else "MISSED"
        print(f"{title}: {ratio:.2f} times the baseline; target {BASELINE_TOLERANCE}: {verdict}")
    report_violations(Tercet=tercet, baseline=baseline)


def main() -> None:
    parser = argparse.ArgumentParser(
        prog="deploy/bench/failover",
        description="Cuts off the primary's zone under inserts and heals it, first with Tercet, then with Patroni and "
        "three etcd. Prints the time to the first write and the time until the old primary is the synchronous "
        f"secondary; each wait ends after {LIMIT_SECONDS} s. Creates a lab of its own and removes it. Needs root, "
        "'deploy/install lab bench' and the programs in TERCET_BIN. "
        "Progress goes to standard error, figures to standard output.",
    )
    parser.add_argument("--rounds", type=int, default=5, help="failovers of each system (default: 5)")
    parser.add_argument(
        "--heal-after", type=float, default=3, metavar="SECONDS", help="from the first write to healing (default: 3)"
    )
    parser.add_argument("--tolerance", default=lab.SHORTEST_TOLERANCE, metavar="TIME", help="Tercet's (default: 600ms)")
    parser.add_argument(
        "--shop", action="store_true", help="run the shop example with its containers and backups; leaves Patroni out"
    )
    rivals = parser.add_mutually_exclusive_group()
    rivals.add_argument("--alone", action="store_true", help="leave Patroni out")
    rivals.add_argument(
        "--baseline", type=Path, metavar="DIRECTORY", help="compare with this tercet and tercetd, and not with Patroni"
    )
    parser.add_argument(
        "--megabytes", type=int, default=0, help="of pgbench's tables, loaded just before the first round (default: 0)"
    )
    parser.add_argument(
        "--rate", type=int, default=0, help="pgbench's transactions a second on those tables (default: 0)"
    )
    arguments = parser.parse_args()
    if arguments.rounds < 1:
        parser.error("--rounds must be at least 1")
    if not 0 <= arguments.heal_after <= 3600:
        parser.error("--heal-after must be from 0 to 3600")
    if arguments.megabytes < 0 or arguments.rate < 0:
        parser.error("--megabytes and --rate must not be negative")
    if arguments.rate and not arguments.megabytes:
        parser.error("--rate needs tables to write to; add --megabytes")
    try:
        lab.tolerance_seconds(arguments.tolerance)
    except ValueError as error:
        parser.error(str(error))
    os.environ["TERCET_LAB_TOLERANCE"] = arguments.tolerance
    plan = Plan(arguments.rounds, arguments.heal_after, arguments.megabytes, arguments.rate, arguments.shop)
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    try:
        with redirect_stdout(sys.stderr):
            if arguments.baseline:
                tercet, rival = compare_versions(arguments.baseline, plan)
            else:
                tercet, rival = measure_alone(plan) if arguments.alone or arguments.shop else compare(plan)
    except Failure as failure:
        sys.exit(f"failover: {failure}")
    (report_versions if arguments.baseline else report)(tercet, rival)
    sys.exit(1 if any(each.violation for each in tercet) else 0)


if __name__ == "__main__":
    main()
