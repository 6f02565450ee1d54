"""`tercet-sim` on the scenario files and on random seeds. These tests need neither root nor a lab."""

import os
import re
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import lab
import pytest
from checks import Failure, check

SCENARIOS = sorted((lab.ROOT / "simulations").glob("*.scn"))
# Seeds that no earlier run has seen.
FIRST_SEED = int(os.environ.get("TERCET_FIRST_SEED") or int(time.time()) * 1000)
MINUTES = os.environ.get("TERCET_MINUTES") or 5


def simulator(*arguments):
    command = [lab.program("tercet-sim"), *map(str, arguments)]
    result = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)
    print(result.stdout)
    if result.returncode != 0:
        # The seed, the violated invariant and the command that repeats the run.
        reports = re.findall(r"(?m)^FAILED .*\n.*\n.*", result.stdout)
        raise Failure("\n".join(reports) or f"tercet-sim {arguments[0]} ended with {result.returncode}")
    return result.stdout


def simulate(*arguments):
    output = simulator(*arguments)
    check(re.search(r"(?m)^[1-9]\d* (runs|worlds), .* 0 failed$", output), "there were runs, and none failed")
    return output


def traces(file, *arguments):
    simulate(*arguments, "--traces", file)
    return file.read_text().splitlines()


def in_two_processes(function):
    with ThreadPoolExecutor() as pool:
        return pool.map(function, ["one", "other"])


def check_equal(one, other):
    different = [pair for pair in zip(one, other, strict=True) if pair[0] != pair[1]]
    check(one and not different, f"{len(one)} traces are equal in two processes (different: {different[:3]})")


@pytest.mark.parametrize("file", SCENARIOS, ids=lambda file: file.stem)
def test_scenario_file(file):
    simulate("run", file)


def test_readme_replay(monkeypatch):
    """The README's first command prints the events that it quotes, in their order."""
    monkeypatch.chdir(lab.ROOT)
    pattern = r"swift run tercet-sim (.+)\n(?:    .+\n)*\n(?:\S.*\n)+\n((?:    .+\n)+)"
    example = re.search(pattern, Path("README.md").read_text())
    printed = iter(simulator(*example[1].split()).splitlines())
    for event in map(str.strip, example[2].splitlines()):
        check(any(line.endswith(event) for line in printed), f"it prints '{event}'")


def test_fixed_seeds():
    """They pass, complete every operation and request, and hit each with a fault."""
    simulate("explore", "--from-seed", 1, "--seeds", 200, "--coverage")


def test_short_stories():
    simulate("explore", "--short", "--from-seed", 1, "--seeds", 400)


@pytest.mark.parametrize("seeds", [8, pytest.param(300, marks=pytest.mark.full)], ids=["few", "many"])
def test_tolerated_faults(seeds):
    """They do no harm, and that rule is in force for most of the time."""
    simulate("explore", "--tolerated", "--from-seed", 1, "--seeds", seeds, "--coverage")


@pytest.mark.parametrize("options", [[], pytest.param(["--full"], marks=pytest.mark.full)], ids=["small", "large"])
def test_database_search(options):
    simulator("check-database", *options)


@pytest.mark.full
def test_scenario_traces():
    outputs = in_two_processes(lambda _: simulate("run", *SCENARIOS, "--verbose", "--jobs", 1))
    check_equal(*(re.findall(r".*: trace .*", output) for output in outputs))


@pytest.mark.full
def test_fresh_seeds(tmp_path):
    def explore(name, seed, *limit):
        return traces(tmp_path / name, "explore", "--from-seed", seed, "--jobs", 1, *limit)

    fewer, more = sorted(in_two_processes(lambda name: explore(name, FIRST_SEED, "--minutes", MINUTES)), key=len)
    if len(fewer) < len(more):
        fewer += explore("rest", FIRST_SEED + len(fewer), "--seeds", len(more) - len(fewer))
    check_equal(fewer, more)


@pytest.mark.full
@pytest.mark.parametrize(
    "command, seed, count",
    [
        pytest.param(["raft", "--jobs", 1], 1, 1000, id="raft-fixed"),
        pytest.param(["raft", "--jobs", 1], FIRST_SEED, 2000, id="raft-fresh"),
        pytest.param(["store"], 1, 400, id="store-fixed"),
        pytest.param(["store"], FIRST_SEED, 6000, id="store-fresh"),
    ],
)
def test_one_component(tmp_path, command, seed, count):
    """Raft or the log store alone."""
    arguments = [*command, "--from-seed", seed, "--seeds", count]
    check_equal(*in_two_processes(lambda name: traces(tmp_path / name, *arguments)))
