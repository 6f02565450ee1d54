"""Measures what Tercet costs, in turns with a baseline if there is one. Each figure is the median of the rounds."""

import argparse
import os
import re
import resource
import shutil
import signal
import statistics
import subprocess
import sys
import tempfile
import time
from collections import defaultdict
from collections.abc import Callable
from pathlib import Path

import cluster
import lab
import usage
from checks import Failure, say, wait_until

PROGRAMS = ("tercet", "tercetd", "tercet-sim")
SHOP = lab.EXAMPLES / "shop"
# The names of the processes that count at rest. Each includes its children that have ended.
GROUPS = {"tercetd": "managers", "tercet-guard": "guards", "postgres": "Postgres", "haproxy": "HAProxy"}
# The first backup starts after 30 s, and a manager watches HAProxy closely for a minute after a change.
SETTLING_SECONDS = 70

Figures = dict[str, float]


def size(programs: Path, _: argparse.Namespace) -> Figures:
    """As deploy/package strips them."""
    figures = {}
    with tempfile.TemporaryDirectory() as directory:
        for name in "tercet", "tercetd":
            stripped = Path(directory, name)
            subprocess.run(["strip", "--remove-section=.comment", "-o", stripped, programs / name], check=True)
            figures[f"stripped {name}, MB"] = stripped.stat().st_size / 1e6
    return figures


def simulator(programs: Path, options: argparse.Namespace) -> Figures:
    """By processor time, so that other work on the machine matters less."""

    def processor_seconds() -> float:
        return sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2])

    before = processor_seconds()
    command = [str(programs / "tercet-sim"), "explore", "--jobs", "1", "--seeds", str(options.seeds)]
    result = subprocess.run(command, capture_output=True, text=True, check=False)
    simulated = re.search(r" runs, (\d+) simulated seconds, .* 0 failed$", result.stdout, re.MULTILINE)
    if not simulated:
        raise Failure(f"'{' '.join(command)}' has failed:\n{result.stdout}{result.stderr}")
    return {"simulated seconds a second": int(simulated[1]) / (processor_seconds() - before)}


def seconds_by_group() -> dict[str, float]:
    seconds: dict[str, float] = defaultdict(float)
    for zone in "abc":
        for process in usage.processes(zone):
            if process.name in GROUPS:
                seconds[GROUPS[process.name]] += process.processor_seconds
    return seconds


def is_healthy() -> bool:
    status = lab.status()
    if status["problems"]:
        raise Failure("; ".join(status["problems"]))
    return bool(status["databases"][0]["replicated"])


def rest(programs: Path, options: argparse.Namespace) -> Figures:
    os.environ["TERCET_BIN"] = str(programs)
    cluster.check_lab_is_unused()
    lab.run("down")
    try:
        lab.run("up")
        for zone in lab.DATA_ZONES:
            lab.run("exec", zone, str(SHOP / "build-image"))
        lab.tercet("deploy", "--stack", "example", str(SHOP / "stack.yml"))
        wait_until("the shop is healthy", is_healthy)
        time.sleep(SETTLING_SECONDS)
        began = time.monotonic()
        before = seconds_by_group()
        time.sleep(options.seconds)
        after, elapsed = seconds_by_group(), time.monotonic() - began
        guards = [each for zone in lab.DATA_ZONES for each in usage.processes(zone) if each.name == "tercet-guard"]
        wait_until("it still is", is_healthy, seconds=0)
    finally:
        lab.run("down")
    shares = {group: 100 * (after[group] - before[group]) / elapsed for group in GROUPS.values()}
    return {
        "at rest, % of a core": sum(shares.values()),
        **{f"  {group}": share for group, share in shares.items()},
        "tercet-guard, resident MiB": max(each.resident_bytes for each in guards) / (1 << 20),
        "tercet-guard, anonymous MiB": max(each.anonymous_bytes for each in guards) / (1 << 20),
    }


MEASURES: dict[str, Callable[[Path, argparse.Namespace], Figures]] = {
    "size": size,
    "simulator": simulator,
    "rest": rest,
}


def build(commit: str) -> Path:
    """The commit's own release build, which is kept for later runs."""
    programs = lab.ROOT / ".build-released" / commit / "optimised"
    if programs.exists():
        return programs
    source, staging = programs.with_name("optimised-source"), programs.with_name("optimised.new")
    archive = subprocess.run(["git", "-C", lab.ROOT, "archive", commit], capture_output=True, check=False)
    if archive.returncode:
        raise Failure(f"--baseline: '{commit}' is neither a directory nor a commit")
    say(f"building commit {commit} in {source}")
    source.mkdir(parents=True, exist_ok=True)
    subprocess.run(["tar", "-x", "-C", source], input=archive.stdout, check=True)
    subprocess.run([source / "deploy/build", "--release", *PROGRAMS], check=True)
    staging.mkdir(exist_ok=True)
    for name in PROGRAMS:
        shutil.copy(source / ".build/release" / name, staging)
    staging.rename(programs)
    shutil.rmtree(source)
    return programs


def print_table(results: dict[str, dict[str, list[float]]], versions: list[str]) -> None:
    print(f"\n{'':<30}{''.join(f'{each:>26}' for each in versions)}{'ratio' if len(versions) > 1 else '':>8}")
    for figure, values in results.items():
        medians = [statistics.median(values[each]) for each in versions]
        cells = [
            f"{median:.1f} ({min(values[each]):.1f}–{max(values[each]):.1f})"
            for median, each in zip(medians, versions, strict=True)
        ]
        ratio = f"{medians[1] / medians[0]:.2f}" if len(versions) > 1 and medians[0] else ""
        print(f"{figure:<30}{''.join(f'{cell:>26}' for cell in cells)}{ratio:>8}")


def positive(text: str) -> int:
    if not text.isdecimal() or int(text) == 0:
        raise argparse.ArgumentTypeError(f"'{text}' is not a positive whole number")
    return int(text)


def parse() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="deploy/bench/cost", description=__doc__)
    parser.add_argument("measures", nargs="*", metavar="MEASURE", help=f"{', '.join(MEASURES)} (default: all)")
    parser.add_argument("--baseline", help="a directory with optimised programs, or a commit to build them from")
    parser.add_argument("--rounds", type=positive, default=3, help="default: 3; at rest each takes 3 minutes a version")
    parser.add_argument("--seconds", type=positive, default=60, help="of measuring at rest (default: 60)")
    parser.add_argument("--seeds", type=positive, default=20, help="for the simulator (default: 20)")
    options = parser.parse_args()
    if unknown := set(options.measures) - set(MEASURES):
        parser.error(f"there is no measure '{min(unknown)}'; they are {', '.join(MEASURES)}")
    return options


def main() -> None:
    options = parse()
    versions = {"Tercet": Path(os.environ["TERCET_BIN"])}
    if options.baseline:
        baseline = Path(options.baseline).resolve()
        versions = {"baseline": baseline if baseline.is_dir() else build(options.baseline)} | versions
    results: dict[str, dict[str, list[float]]] = defaultdict(lambda: defaultdict(list))
    for name in options.measures or MEASURES:
        for _ in range(1 if name == "size" else options.rounds):
            for version, programs in versions.items():
                say(f"{name}: {programs}")
                for figure, value in MEASURES[name](programs, options).items():
                    results[figure][version].append(value)
    print_table(results, list(versions))


if __name__ == "__main__":
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    try:
        main()
    except (Failure, OSError, subprocess.CalledProcessError) as error:
        sys.exit(f"cost: {error}")
    except KeyboardInterrupt:
        sys.exit(130)
